/** The positions of the disks in the array. A replacement takes the slot of its predecessor. */
export const SLOTS = [0, 1] as const;
export type Slot = (typeof SLOTS)[number];

/** What is recorded about a disk when it joins the mirror, since a dead disk cannot be asked. */
export interface MirrorDisk {
  /** Random, and new whenever the disk's data is replaced. */
  readonly id: string;
  readonly serial: string;
  readonly model: string;
}

/** One half of the mirror. */
export interface MirrorHalf extends MirrorDisk {
  readonly slot: Slot;
  /** `copying`: it is being filled from the other half. `missing`: it has failed, or is not part of the array. */
  readonly state: "current" | "copying" | "missing";
  /** The device of its root partition, such as `/dev/sda4`. */
  readonly device: string | undefined;
  /** Why its boot partition is not current. */
  readonly espProblem: string | undefined;
}

export interface MirrorStatus {
  /** The UUID of the array. */
  readonly uuid: string;
  readonly epoch: number;
  readonly halves: readonly MirrorHalf[];
  /** The progress of the copy, from 0 to 1, if a half is `copying`. */
  readonly copied: number;
  /** The devices of the disks that are left out because they have a history of their own. */
  readonly leftOut: readonly string[];
  /** Set while nobody has confirmed that the only disk of this boot has the current data. `first`: it has never run alone before. */
  readonly unconfirmed: "first" | "again" | undefined;
}

/** Names a disk as a technician finds it in the server. */
export const nameDisk = ({ serial, model, slot }: MirrorHalf): string =>
  serial === ""
    ? `the ${slot === 0 ? "first" : "second"} disk`
    : `the disk with serial number ${serial}${model && ` (${model})`}`;
