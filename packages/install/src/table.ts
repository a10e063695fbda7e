import { randomUUID } from "node:crypto";
import { type FileHandle, mkdtempDisposable, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { SECTOR_BYTES } from "@keelson/boot/core";
import { ACTIVE_FLAG_AT } from "@keelson/ignition";
import { type PartitionEntry, parseTable, scriptOf } from "@keelson/ignition/table";
import { ALIGNMENT } from "./core/layout.ts";
import { readAt, writeAt } from "./extents.ts";
import { tool } from "./tool.ts";

/** Sectors of the entries of a GPT. */
const ENTRY_SECTORS = 32;
/** Two places for the entries. A header that changes from one to the other replaces the table in a single sector. */
export const ENTRIES_AT = { final: 2, interim: 2 + ENTRY_SECTORS } as const;
export const AFTER_ENTRIES = ENTRIES_AT.interim + ENTRY_SECTORS;

/** Returns the partitions of a disk or file; none without a GPT. */
export async function readPartitions(path: string): Promise<readonly PartitionEntry[]> {
  const printed = await tool(["sfdisk", "--json", path], { check: false });
  const start = printed.indexOf("{");
  return start < 0 ? [] : (parseTable(printed.slice(start), 0)?.entries ?? []);
}

/** Returns the boot code of a disk, followed by the flag that marks the disk as active. */
export const readBootCode = (disk: FileHandle): Promise<Buffer> => readAt(disk, 0, ACTIVE_FLAG_AT + 1);

/** Replaces the GPT and the boot code of a disk. After a power cut it has the old table or the new one. */
export async function writeTable(
  disk: FileHandle,
  diskBytes: number,
  entries: readonly PartitionEntry[],
  entriesAt: number,
  bootCode: Uint8Array,
): Promise<void> {
  // sfdisk encodes the table, but its own writes are in no safe order.
  await using work = await mkdtempDisposable(join(tmpdir(), "keelson-table-"));
  await using model = await open(join(work.path, "disk"), "w+");
  await model.truncate(diskBytes);
  const input = scriptOf({ guid: randomUUID(), first: ALIGNMENT, entries });
  await tool(["sfdisk", "--quiet", "--no-tell-kernel", join(work.path, "disk")], { input });
  const sectors = (at: number, count = 1) => readAt(model, at * SECTOR_BYTES, count * SECTOR_BYTES);

  const [mbr, header] = [await sectors(0), await sectors(1)];
  mbr.set(bootCode);
  header.writeBigUInt64LE(BigInt(entriesAt), 72);
  header.writeUInt32LE(crc32(header.fill(0, 16, 20).subarray(0, 92)), 16);
  const backupAt = diskBytes / SECTOR_BYTES - ENTRY_SECTORS - 1;
  // The boot code is first, so that the header completes an installation for BIOS and UEFI at once.
  const writes = [
    [0, mbr],
    [entriesAt, await sectors(ENTRIES_AT.final, ENTRY_SECTORS)],
    [1, header],
    [backupAt, await sectors(backupAt, ENTRY_SECTORS + 1)],
  ] as const;
  for (const [sector, data] of writes) {
    await writeAt(disk, sector * SECTOR_BYTES, data);
    await disk.sync();
  }
}
