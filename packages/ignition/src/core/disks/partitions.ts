import { CoreError } from "@keelson/types";
import type { Disk, Partition } from "../schema.ts";
import { type Extent, findRoom, largestRoom, mibOfSectors, sectorsOfMib } from "./space.ts";
import type { PartitionEntry, PartitionTable } from "./table.ts";

/** What is on a disk differs from the configuration, which does not allow to replace it. */
export class DiskConflict extends CoreError<"ERR_IGNITION_DISK_CONFLICT"> {
  readonly code = "ERR_IGNITION_DISK_CONFLICT";
}

/** A partition that is created, changed or removed. */
export interface Change {
  readonly number: number;
  readonly does: "create" | "resize" | "replace" | "remove";
}

export interface TablePlan {
  readonly entries: readonly PartitionEntry[];
  readonly changes: readonly Change[];
}

const LINUX_FILESYSTEM = "0FC63DAF-8483-4772-8E79-3D69D8477DE4";

/** A partition of the configuration with its number, what is on the disk, and where it belongs, if there is room. */
interface Wanted {
  readonly partition: Partition;
  readonly number: number;
  readonly found: PartitionEntry | undefined;
  readonly extent: Extent | undefined;
  /** Sectors of the largest range that was free for it. */
  readonly room: number;
}

/**
 * Returns what the partitions of a disk become. Those that the configuration does not name stay.
 *
 * @throws DiskConflict
 */
export function planPartitions({ partitions }: Disk, table: PartitionTable): TablePlan {
  const changes: Change[] = [];
  const entries = new Map(table.entries.map((entry) => [entry.number, entry]));
  for (const wanted of locate(partitions, table)) {
    const { partition, number, found } = wanted;
    if (partition.shouldExist === false) {
      if (found === undefined) continue;
      if (partition.wipePartitionEntry !== true)
        throw new DiskConflict(`${nameOf(found)} exists, but should not: set wipePartitionEntry to remove it`);
      entries.delete(number);
      changes.push({ number, does: "remove" });
      continue;
    }
    const does = changeOf(wanted, table);
    if (does === undefined) continue;
    entries.set(number, entryOf(wanted, does, table));
    changes.push({ number, does });
  }
  return { entries: [...entries.values()].toSorted((a, b) => a.number - b.number), changes };
}

/** Finds numbers and places. Partitions without a number come last, so that they leave the numbers of the others free. */
function locate(partitions: readonly Partition[], table: PartitionTable): readonly Wanted[] {
  const ordered = partitions.toSorted((a, b) => Number((a.number ?? 0) === 0) - Number((b.number ?? 0) === 0));
  const used = new Set(table.entries.map(({ number }) => number));
  const named = new Set<number>();
  const numbered = ordered.map((partition) => {
    const number = numberOf(partition, table, used, named);
    named.add(number);
    if (partition.shouldExist === false) used.delete(number);
    else used.add(number);
    return { partition, number, found: table.entries.find((entry) => entry.number === number) };
  });
  const taken = table.entries.filter(({ number }) => !named.has(number)).map(extentOf);
  return numbered.map((one) => {
    if (one.partition.shouldExist === false) return { ...one, extent: undefined, room: 0 };
    const { start, size } = requested(one.partition, one.found, table);
    const room = largestRoom(table, taken);
    const extent = findRoom(table, taken, start, size);
    if (extent !== undefined) taken.push(extent);
    return { ...one, extent, room };
  });
}

/** Without a number, the label finds an existing partition, so that a machine that is installed again keeps its data. */
function numberOf(
  { number = 0, label }: Partition,
  table: PartitionTable,
  used: ReadonlySet<number>,
  named: ReadonlySet<number>,
): number {
  if (number !== 0) return number;
  const found = table.entries.find((entry) => entry.name === label && !named.has(entry.number));
  if (found !== undefined) return found.number;
  let free = 1;
  while (used.has(free)) free++;
  return free;
}

/** Returns start and size in sectors; 0 leaves the choice. What is not given stays as it is, unless the entry may be replaced. */
function requested(
  { startMiB, sizeMiB, wipePartitionEntry }: Partition,
  found: PartitionEntry | undefined,
  table: PartitionTable,
): { readonly start: number; readonly size: number } {
  const kept = wipePartitionEntry === true ? undefined : found;
  return {
    // 0 asks for no particular start, and any other start than the present one would move the partition off its data.
    start: startMiB ? sectorsOfMib(startMiB, table) : (kept?.start ?? 0),
    size: sizeMiB === undefined ? (kept?.size ?? 0) : sectorsOfMib(sizeMiB, table),
  };
}

function changeOf(wanted: Wanted, table: PartitionTable): Change["does"] | undefined {
  const { partition, found, extent } = wanted;
  if (found === undefined) return "create";
  const differences = differencesOf(partition, found, extent, table);
  if (differences.size === 0) return undefined;
  if (partition.wipePartitionEntry === true) return "replace";
  const isSizeOnly = differences.size === 1 && differences.has("size");
  if (isSizeOnly && partition.resize === true) return "resize";
  const flags = isSizeOnly
    ? "resize to change it, or wipePartitionEntry to replace it"
    : "wipePartitionEntry to replace it";
  const warning = differences.has("start") ? ", which loses its data, or remove startMiB to keep it" : "";
  throw new DiskConflict(`${nameOf(found)} exists and ${[...differences.values()].join(", ")}: set ${flags}${warning}`);
}

/** Returns what differs, by property. */
function differencesOf(
  partition: Partition,
  found: PartitionEntry,
  extent: Extent | undefined,
  table: PartitionTable,
): ReadonlyMap<string, string> {
  const differences = new Map<string, string>();
  const asked = requested(partition, found, table);
  const start = extent?.start ?? asked.start;
  const size = extent === undefined ? asked.size : sizeOf(extent);
  const mib = (sectors: number) => Number(mibOfSectors(sectors, table).toFixed(3));
  const same = (a: string, b: string) => a.toLowerCase() === b.toLowerCase();
  const { typeGuid = "", guid = "", label } = partition;
  if (start !== found.start) differences.set("start", `starts at ${mib(found.start)} MiB, not ${mib(start)}`);
  if (size !== found.size && !isRest(partition, found, start + size, table))
    differences.set("size", `has ${mib(found.size)} MiB, not ${mib(size)}`);
  if (typeGuid !== "" && !same(typeGuid, found.type))
    differences.set("type", `has the type ${found.type}, not ${typeGuid}`);
  if (guid !== "" && !same(guid, found.guid ?? "")) differences.set("guid", `has the GUID ${found.guid}, not ${guid}`);
  if (label !== undefined && label !== found.name)
    differences.set("label", `has the label ${JSON.stringify(found.name)}, not ${JSON.stringify(label)}`);
  return differences;
}

/** Reports whether a partition that shall have the rest of the disk has it: other programs align its end, and the disk may have grown. */
function isRest({ sizeMiB, resize }: Partition, found: PartitionEntry, end: number, table: PartitionTable): boolean {
  const foundEnd = found.start + found.size;
  const isNear = (other: number) => Math.abs(other - foundEnd) < sectorsOfMib(1, table);
  return sizeMiB === 0 && (isNear(end) || (resize !== true && isNear(table.lastBefore + 1)));
}

function entryOf(
  { partition, number, found, extent, room }: Wanted,
  does: Change["does"],
  table: PartitionTable,
): PartitionEntry {
  if (extent === undefined) {
    const { startMiB = 0, sizeMiB = 0 } = partition;
    const what = `partition ${number}${sizeMiB === 0 ? "" : ` with ${sizeMiB} MiB`}${startMiB === 0 ? "" : ` at ${startMiB} MiB`}`;
    const free = Math.floor(mibOfSectors(room, table));
    throw new DiskConflict(`there is no room for ${what}: the largest free range has ${free} MiB`);
  }
  const place = { start: extent.start, size: sizeOf(extent) };
  if (does === "resize" && found !== undefined) return { ...found, ...place };
  const { typeGuid = "", guid = "", label = "" } = partition;
  return {
    ...place,
    number,
    type: typeGuid === "" ? LINUX_FILESYSTEM : typeGuid.toUpperCase(),
    guid: guid === "" ? undefined : guid.toUpperCase(),
    name: label,
    attributes: "",
  };
}

const extentOf = ({ start, size }: PartitionEntry): Extent => ({ start, end: start + size - 1 });
const sizeOf = ({ start, end }: Extent): number => end - start + 1;
const nameOf = ({ number, name }: PartitionEntry): string => `partition ${number}${name === "" ? "" : ` (${name})`}`;
