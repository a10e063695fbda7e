import { readFileSync } from "node:fs";
import { join } from "node:path";
import { DiskConflict, planPartitions, type TablePlan } from "../../core/disks/partitions.ts";
import { type PartitionTable, parseTable, scriptOf } from "../../core/disks/table.ts";
import type { Disk } from "../../core/schema.ts";
import type { Journal } from "../journal.ts";
import { isMarkedActive, markActive } from "./active-flag.ts";
import { claim, type Device, settle } from "./device.ts";
import { readSignature } from "./format.ts";
import { type DiskContext, runProgram } from "./program.ts";
import { isOwn, noteOf } from "./steps.ts";
import { partitionsOf } from "./sysfs.ts";

/** The unit of sizes in sysfs. */
const SYS_SECTOR = 512;

/** Writes the partitions of a disk. */
export async function partitionDisk(disk: Disk, device: Device, journal: Journal, context: DiskContext): Promise<void> {
  const look = async (earlier?: string) =>
    isOwn(earlier, [device]) || (await readSignature(device.path, context)) === undefined ? noteOf([device]) : "used";
  const act = async (isRepeated: boolean, before: string | undefined) => {
    // All that is on a disk that was empty comes from an earlier attempt.
    const wipeTable = disk.wipeTable === true || (isRepeated && isOwn(before, [device]));
    await writePartitions({ ...disk, wipeTable }, device, context);
  };
  await journal.step(`disk ${device.name}`, look, act, {
    content: JSON.stringify([disk, device.identity]),
    isThere: () => true,
  });
}

async function writePartitions(disk: Disk, device: Device, context: DiskContext): Promise<void> {
  const found = disk.wipeTable === true ? undefined : await findTable(device, context);
  const table = found ?? (await createTable(device, context));
  const { entries, changes } = planFor(disk, table);
  const partitions = partitionsOf(device.sys);
  for (const { number } of changes) {
    const sys = partitions.get(number);
    if (sys !== undefined) await claim(`partition ${number} of ${device.name}`, sys, context);
  }
  if (changes.length > 0) {
    context.log(`${device.name}: ${changes.map(({ does, number }) => `${does} partition ${number}`).join(", ")}`);
    // The kernel reads a whole table again only if no partition is in use, so partx reports the changes to it.
    const quiet = ["--no-reread", "--no-tell-kernel", "--wipe", "never", "--wipe-partitions", "never"];
    const wasActive = await isMarkedActive(device.path);
    await runProgram(["sfdisk", ...quiet, device.path], context, { input: scriptOf({ ...table, entries }) });
    // sfdisk has written a new MBR.
    if (wasActive) await markActive(device.path);
  }
  // An interrupted run may have written the table only.
  if (isKnown(device, { ...table, entries })) return;
  await runProgram(["partx", "--update", device.path], context);
  await settle(device, context);
  if (!isKnown(device, { ...table, entries }))
    throw new Error(`the kernel does not see the new partitions of ${device.name}`);
}

function planFor(disk: Disk, table: PartitionTable): TablePlan {
  try {
    return planPartitions(disk, table);
  } catch (error) {
    throw error instanceof DiskConflict ? new DiskConflict(`${disk.device}: ${error.message}`) : error;
  }
}

/** Returns the table of a disk; undefined if the disk is empty. */
async function findTable(device: Device, context: DiskContext): Promise<PartitionTable | undefined> {
  const found = await readSignature(device.path, context);
  if (found === undefined) return undefined;
  const table = await readTable(device, context);
  if (table !== undefined) return table;
  const what = found.type ?? "a partition table other than GPT";
  throw new DiskConflict(`${device.name} has ${what}: set wipeTable to delete everything on it`);
}

async function readTable({ path, sys }: Device, context: DiskContext): Promise<PartitionTable | undefined> {
  const { stdout, exitCode } = await runProgram(["sfdisk", "--json", path], context, { check: false });
  const bytes = Number(readFileSync(join(sys, "size"), "utf8")) * SYS_SECTOR;
  return exitCode === 0 ? parseTable(stdout, bytes) : undefined;
}

/** Deletes everything that is known on a disk and writes an empty table. */
async function createTable(device: Device, context: DiskContext): Promise<PartitionTable> {
  await claim(device.name, device.sys, context);
  context.log(`${device.name}: new partition table`);
  await runProgram(["sfdisk", "--wipe", "always", device.path], context, { input: "label: gpt\n" });
  const table = await readTable(device, context);
  if (table === undefined) throw new Error(`${device.name} has no partition table after one was written`);
  return table;
}

/** Reports whether the kernel sees the partitions of a table. */
function isKnown(device: Device, { entries, sectorBytes }: PartitionTable): boolean {
  const partitions = partitionsOf(device.sys);
  const sectors = (path: string, name: string) =>
    Number(readFileSync(join(path, name), "utf8")) / (sectorBytes / SYS_SECTOR);
  return (
    partitions.size === entries.length &&
    entries.every(({ number, start, size }) => {
      const path = partitions.get(number);
      return path !== undefined && sectors(path, "start") === start && sectors(path, "size") === size;
    })
  );
}
