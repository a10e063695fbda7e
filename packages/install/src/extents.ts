import { type FileHandle, mkdtempDisposable, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { PARTITION_NAMES, SECTOR_BYTES } from "@keelson/boot/core";
import type { PartitionEntry } from "@keelson/ignition/table";
import { InstallError } from "./core/errors.ts";
import { tool } from "./tool.ts";

/** A range of bytes, from the start of its partition. */
type Extent = readonly [start: number, end: number];

export async function readAt(file: FileHandle, at: number, bytes: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(bytes), 0, bytes, at);
  if (bytesRead < bytes) throw new InstallError(`cannot read byte ${at + bytesRead}: the image or the disk is damaged`);
  return buffer;
}

export async function writeAt(file: FileHandle, at: number, data: Uint8Array): Promise<void> {
  for (let done = 0; done < data.length; )
    done += (await file.write(data, done, data.length - done, at + done)).bytesWritten;
}

/** Returns what the file system of a partition uses. The holes of an image do not tell: a journal needs its zeros. */
export async function usedExtents(
  path: string,
  image: FileHandle,
  { name, start, size }: PartitionEntry,
): Promise<Extent[]> {
  const [at, bytes] = [start * SECTOR_BYTES, size * SECTOR_BYTES];
  if (name === PARTITION_NAMES.root) return usedOfExt4(await dumpExt4(path, at), bytes);
  return [[0, name === PARTITION_NAMES.esp ? await endOfFat(image, at) : bytes]];
}

async function dumpExt4(path: string, offset: number): Promise<string> {
  await using work = await mkdtempDisposable(join(tmpdir(), "keelson-dump-"));
  const withOffset = `./image?offset=${offset}`;
  // dumpe2fs 1.47.2 takes a name with = for a label, unless a file has that name.
  for (const name of ["image", withOffset]) await symlink(resolve(path), join(work.path, name));
  return await tool(["dumpe2fs", withOffset], { cwd: work.path });
}

function usedOfExt4(dump: string, bytes: number): Extent[] {
  const blockBytes = Number(/^Block size: +(\d+)/m.exec(dump)?.[1]);
  const free = dump.matchAll(/^ +Free blocks: (.*)/gm).flatMap(([, list = ""]) => list.matchAll(/(\d+)-(\d+)/g));
  const used: Extent[] = [];
  let start = 0;
  for (const [, first, last] of free) {
    used.push([start, Number(first) * blockBytes]);
    start = (Number(last) + 1) * blockBytes;
  }
  return [...used, [start, bytes]];
}

/** Returns the end of the last cluster that a FAT32 uses. */
async function endOfFat(image: FileHandle, at: number): Promise<number> {
  const boot = await readAt(image, at, SECTOR_BYTES);
  const [clusterSectors, reserved, copies, tableSectors] = [
    boot.readUInt8(13),
    boot.readUInt16LE(14),
    boot.readUInt8(16),
    boot.readUInt32LE(36),
  ];
  const table = await readAt(image, at + reserved * SECTOR_BYTES, tableSectors * SECTOR_BYTES);
  // Entries have four bytes, and the first cluster has the number 2.
  const clusters = Math.floor(table.findLastIndex((byte) => byte !== 0) / 4) - 1;
  return (reserved + copies * tableSectors + clusters * clusterSectors) * SECTOR_BYTES;
}
