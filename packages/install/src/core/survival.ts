import { OWN_PARTITIONS, PARTITION_NAMES } from "@keelson/boot/core";
import type { Region } from "./contents.ts";
import { InstallError } from "./errors.ts";
import type { Layout } from "./layout.ts";
import type { Match } from "./regions.ts";

/** A disk that an installation writes to. */
interface Written {
  readonly regions: readonly Region[];
  readonly layout: Layout;
  /** Whether it is only erased, and does not get the system. */
  readonly isErased?: boolean;
}

/** Checks that a device of the configuration survives the installation under its name. @throws {InstallError} */
export function checkSurvives(device: string, { disk, region, isMember }: Match<Written>): void {
  const { number, name, path } = region;
  const uses = `the configuration uses ${device}`;
  if (number === undefined)
    throw new InstallError(
      isMember
        ? `${uses}, but the installation would erase a disk of that array (${path}): choose another disk, or remove the array from the configuration`
        : `${uses}, which is the disk that the installation would erase: choose another disk, or name the data disk by its link in /dev/disk/by-id`,
    );
  const kept = disk.layout.kept.find((entry) => entry.number === number);
  if (kept === undefined) {
    // The installation creates a partition of this name again.
    if (OWN_PARTITIONS.includes(name) && device.endsWith(`/${name}`)) return;
    const lost = isMember ? "a partition of that array" : "that partition";
    throw new InstallError(
      `${uses}, but the installation would delete ${lost} (${path}): ${adviseKeeping(disk, number, name)}, or remove it from the configuration`,
    );
  }
  if (kept.newNumber !== number && !isMember && !/\/by-(?:part)?(?:label|uuid)\//.test(device))
    throw new InstallError(
      `${uses}, but that partition gets the number ${kept.newNumber}: use /dev/disk/by-partuuid/${kept.guid?.toLowerCase()}`,
    );
}

function adviseKeeping({ regions, layout, isErased }: Written, number: number, name: string): string {
  if (isErased === true) {
    const path = regions[0]?.path;
    const own = regions
      .filter((each) => OWN_PARTITIONS.includes(each.name) && each.number !== undefined)
      .map((each) => each.number);
    const leave = `use --leave ${path} instead of --erase`;
    return regions.some((each) => each.name === PARTITION_NAMES.bootlog)
      ? `delete the old Keelson OS with sfdisk --delete ${path} ${own.join(" ")} and ${leave}`
      : leave;
  }
  if (layout.deleted.some((entry) => entry.number === number))
    return `add --keep ${/^[\w-]+$/.test(name) ? name : number}`;
  return "only GPT partitions can be kept, so move its data to another disk";
}
