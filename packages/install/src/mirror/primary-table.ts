// The firmware, GRUB and Linux read only the GPT at the start of a disk, while sfdisk falls back on its backup.
import { type FileHandle, open } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { SECTOR_BYTES } from "@keelson/boot";
import { InstallError } from "../core/errors.ts";
import { readAt } from "../extents.ts";
import { AFTER_ENTRIES, ENTRIES_AT, readBootCode, readPartitions, writeTable } from "../table.ts";
import { tool } from "../tool.ts";
import { openUncached } from "./boot-partitions.ts";

const HEADER_BYTES = 92;
/** The places of some fields in the header. */
const FIELDS = { checksum: 16, entriesAt: 72, entryCount: 80, entryBytes: 84, entriesChecksum: 88 };

/** Reports whether the header and the entries of the first GPT have the right checksums. */
export async function hasIntactTable(file: FileHandle): Promise<boolean> {
  const header = await readAt(file, SECTOR_BYTES, HEADER_BYTES);
  const checksum = header.readUInt32LE(FIELDS.checksum);
  header.writeUInt32LE(0, FIELDS.checksum);
  if (crc32(header) !== checksum) return false;
  const at = Number(header.readBigUInt64LE(FIELDS.entriesAt)) * SECTOR_BYTES;
  const bytes = header.readUInt32LE(FIELDS.entryCount) * header.readUInt32LE(FIELDS.entryBytes);
  if (at + bytes > AFTER_ENTRIES * SECTOR_BYTES) return false;
  return crc32(await readAt(file, at, bytes)) === header.readUInt32LE(FIELDS.entriesChecksum);
}

/** Writes the first GPT again from its backup, if it has wrong contents. @throws {InstallError} */
export async function restoreTable(disk: string): Promise<void> {
  await using model = await openUncached(disk);
  if (await hasIntactTable(model)) return;
  const entries = await readPartitions(disk);
  if (entries.length === 0) throw new InstallError("both copies of the partition table are damaged");
  const bytes = Number(await tool(["blockdev", "--getsize64", disk]));
  await using file = await open(disk, "r+");
  await writeTable(file, bytes, entries, ENTRIES_AT.final, await readBootCode(model));
}
