import type { Config } from "../../core/schema.ts";
import type { Journal } from "../journal.ts";
import type { Device } from "./device.ts";

/** First word of the note of a step that found nothing to keep. The identities of its devices follow. */
const NEW = "new";
const KEEP = "keep";

/** Something that a step creates on devices. */
interface Creation {
  /** The devices on which something was found. */
  readonly used: readonly Device[];
  /** Whether everything exists that the step creates. */
  readonly isThere: boolean;
  /**
   * Compares what was found with the configuration.
   *
   * @throws DiskConflict if something must be kept that differs
   */
  readonly mustCreate: () => boolean;
  readonly act: (isNew: boolean) => Promise<void>;
}

/**
 * Steps that create something on devices. Their notes in the journal say which devices had nothing to keep at the first attempt: what is on them
 * later comes from an attempt, whole or in part, and is replaced when the configuration was corrected.
 */
export class DiskSteps {
  readonly #journal: Journal;
  /** What all the steps depend on: another size of a partition or an array needs another file system. */
  readonly #below: readonly unknown[];

  constructor(journal: Journal, { storage }: Config) {
    this.#journal = journal;
    this.#below = [storage.disks, storage.raid, storage.luks];
  }

  async run(name: string, item: object, devices: readonly Device[], creation: Creation): Promise<void> {
    const { used, isThere, mustCreate, act } = creation;
    const isNew = (note: string | undefined) => isOwn(note, used) || mustCreate();
    const content = JSON.stringify([item, this.#below, noteOf(devices)]);
    await this.#journal.step(
      name,
      (earlier) => (isNew(earlier) ? noteOf(devices) : KEEP),
      async (_, before) => await act(isNew(before)),
      // For a step that is done: what somebody has made of it since is not ours.
      { content, isThere: () => isThere || !mustCreate() },
    );
  }
}

/** Returns the note for devices on which there was nothing to keep. */
export const noteOf = (devices: readonly Device[]): string =>
  [NEW, ...devices.map(({ identity }) => identity)].join("\n");

/** Reports whether everything on these devices comes from an earlier attempt. */
export function isOwn(note: string | undefined, devices: readonly Device[]): boolean {
  const [kind, ...identities] = (note ?? "").split("\n");
  return kind === NEW && devices.every(({ identity }) => identities.includes(identity));
}
