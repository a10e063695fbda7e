import type { Config } from "@keelson/ignition";

/** A device whose contents a configuration can erase. */
export interface Erasure {
  /** Its name in the configuration. */
  readonly name: string;
  /** The node that this name leads to at present. */
  readonly path: string;
  /** Whether it is wiped, becomes a member of an array unless it is one, or has partitions replaced or resized. */
  readonly kind: "wipe" | "array" | "partitions";
  /** Devices of one group are treated alike, as the members of an array are. */
  readonly group: string;
}

/** Returns the devices that the first boot writes to even if they are not empty. */
export function listErasures({ disks, raid, luks, filesystems }: Config["storage"]): Omit<Erasure, "path">[] {
  const wiped = [
    ...disks.filter(({ wipeTable }) => wipeTable),
    ...luks.filter(({ wipeVolume }) => wipeVolume),
    ...filesystems.filter(({ wipeFilesystem }) => wipeFilesystem),
  ];
  const wipedDevices = wiped.map(({ device }) => device).filter((device) => device !== undefined);
  const changed = disks.filter(({ partitions }) => partitions.some((each) => each.wipePartitionEntry || each.resize));
  const erasure = (kind: Erasure["kind"], name: string, group = name) => ({ kind, name, group });
  return [
    ...wipedDevices.map((device) => erasure("wipe", device)),
    ...changed.map(({ device }) => erasure("partitions", device)),
    ...raid.flatMap(({ name, devices }) => devices.map((device) => erasure("array", device, name))),
  ];
}
