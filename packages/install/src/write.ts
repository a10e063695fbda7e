import { randomBytes } from "node:crypto";
import { constants } from "node:fs";
import { type FileHandle, mkdir, mkdtempDisposable, open, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { CONFIG_LABEL, PARTITION_NAMES, SECTOR_BYTES } from "@keelson/boot/core";
import { formatSize } from "./core/choice.ts";
import { InstallError } from "./core/errors.ts";
import { NOT_BOOTABLE } from "./core/evidence.ts";
import { ALIGNMENT, type Layout } from "./core/layout.ts";
import { readAt, usedExtents, writeAt } from "./extents.ts";
import { AFTER_ENTRIES, ENTRIES_AT, readBootCode, readPartitions, writeTable } from "./table.ts";
import { tool } from "./tool.ts";

const CHUNK_BYTES = 4 << 20;
/** Offsets of a FAT32's id, in its boot sector and in the copy. */
const VOLUME_ID_AT = [67, 6 * SECTOR_BYTES + 67];

/** A disk with its partitions after the installation. */
export interface Target {
  /** A disk, or a file of that size. */
  readonly target: string;
  readonly diskBytes: number;
  readonly layout: Layout;
}

export interface Progress {
  readonly log: (message: string) => void;
  readonly signal: AbortSignal;
}

export interface WriteOptions extends Target, Progress {
  /** A `disk.img` of osctl build. */
  readonly image: string;
  /** Ignition JSON. */
  readonly config: string | undefined;
  /** Id of the ESP's file system, such as 1A2B-3C4D. Default: a random one. */
  readonly volumeId?: string | undefined;
}

/** A range of sectors. */
interface Place {
  readonly start: number;
  readonly size: number;
}

/** Bytes for a place on the disk. */
type Chunk = readonly [at: number, data: Buffer];

/** Where a chunk was written, and what it must read back as. */
export interface Written {
  readonly at: number;
  readonly bytes: number;
  readonly checksum: number;
}

/**
 * Writes the system to a disk. While it does, the table has only the partitions that are kept, so nothing boots and a second run finds them. The
 * others appear when all has been read back. Nothing is mounted.
 */
export async function writeSystem(options: WriteOptions): Promise<void> {
  await using image = await open(options.image);
  const chunks = await chunksOf(image, options.layout.own, withVolumeId(options));
  await using disk = await openTarget(options);
  await hideSystem(disk, options);
  options.log("writing the system");
  await writeVerified(disk, options.target, chunks, options);
  await revealSystem(disk, options, image);
}

/** For a disk this fails if it is in use, also by another installation. */
export const openTarget = ({ target }: Target): Promise<FileHandle> =>
  open(target, constants.O_RDWR | constants.O_EXCL);

/** Makes a disk unbootable, and leaves only the partitions that are kept in its table. */
export async function hideSystem(disk: FileHandle, target: Target): Promise<void> {
  await writeTable(disk, target.diskBytes, target.layout.kept, ENTRIES_AT.interim, NOT_BOOTABLE);
  for (const [at, data] of oldSignatures(target)) await writeAt(disk, at, data);
  await disk.sync();
}

/** Writes the boot code of `source`, and then the whole table. */
export async function revealSystem(disk: FileHandle, { diskBytes, layout }: Target, source: FileHandle): Promise<void> {
  const entries = [...layout.own, ...layout.kept.map((entry) => ({ ...entry, number: entry.newNumber }))];
  await writeTable(disk, diskBytes, entries, ENTRIES_AT.final, await readBootCode(source));
}

/** Writes chunks durably, and reads them back from the device. @throws {InstallError} if they differ */
export async function writeVerified(
  file: FileHandle,
  path: string,
  chunks: AsyncIterable<Chunk> | Iterable<Chunk>,
  { log, signal }: Progress,
): Promise<Written[]> {
  const written: Written[] = [];
  for await (const [at, data] of chunks) {
    signal.throwIfAborted();
    await writeAt(file, at, data);
    written.push({ at, bytes: data.length, checksum: crc32(data) });
  }
  await file.sync();
  log(`verifying ${formatSize(written.reduce((sum, { bytes }) => sum + bytes, 0))}`);
  await verify(file, path, written, signal);
  return written;
}

/** Reads places from the device instead of the cache. @throws {InstallError} if one has another checksum */
export async function verify(
  file: FileHandle,
  path: string,
  places: readonly Written[],
  signal: AbortSignal,
): Promise<void> {
  if ((await file.stat()).isBlockDevice()) await tool(["blockdev", "--flushbufs", path]);
  for (const { at, bytes, checksum } of places) {
    signal.throwIfAborted();
    if (crc32(await readAt(file, at, bytes)) !== checksum)
      throw new InstallError(`${path} returns other data than was written, after byte ${at}: replace it`);
  }
}

/** Returns zeros for both ends of a range of sectors, where file systems and arrays have their signatures. */
export const zerosAtEnds = ({ start, size }: Place): Chunk[] => {
  const count = Math.min(size, ALIGNMENT);
  return [start, start + size - count].map((sector) => [sector * SECTOR_BYTES, Buffer.alloc(count * SECTOR_BYTES)]);
};

/** Returns the options of a new installation, whose ESP must not have the id of the image. */
export const withVolumeId = <T extends Pick<WriteOptions, "volumeId">>(options: T): T => ({
  ...options,
  volumeId: options.volumeId ?? randomBytes(4).toString("hex"),
});

/**
 * Returns the data to write into these places for the partitions of an image. Every step that can fail for a reason
 * other than a disk error runs before this function returns.
 * Without a `volumeId`, the ESP keeps its id. An unattended medium recognizes its own work by that id, also on a
 * mirror's new disk.
 */
export async function chunksOf(
  image: FileHandle,
  places: readonly (Place & { readonly name: string })[],
  options: Pick<WriteOptions, "image" | "volumeId"> & { readonly config?: string | undefined },
): Promise<AsyncIterable<Chunk>> {
  const { config = "", volumeId } = options;
  const sources = await readPartitions(options.image);
  const small: Chunk[] = [];
  const copies: { from: number; to: number; bytes: number; hasId: boolean }[] = [];
  for (const { name, start, size } of places) {
    const source = sources.find((entry) => entry.name === name);
    if (source === undefined) {
      small.push([start * SECTOR_BYTES, await configFilesystem(config, size)]);
      continue;
    }
    // An array has its signature at the end of its partition, where the root may end, too.
    if (size > source.size)
      small.push([(start + size - ALIGNMENT) * SECTOR_BYTES, Buffer.alloc(ALIGNMENT * SECTOR_BYTES)]);
    for (const [first, end] of await usedExtents(options.image, image, source))
      for (let at = first; at < end; at += CHUNK_BYTES)
        copies.push({
          from: source.start * SECTOR_BYTES + at,
          to: start * SECTOR_BYTES + at,
          bytes: Math.min(CHUNK_BYTES, end - at),
          hasId: name === PARTITION_NAMES.esp && at === 0,
        });
  }
  return (async function* () {
    yield* small;
    for (const { from, to, bytes, hasId } of copies) {
      const data = await readAt(image, from, bytes);
      if (hasId && volumeId !== undefined) setVolumeId(data, volumeId);
      yield [to, data] as const;
    }
  })();
}

function setVolumeId(bootSectors: Buffer, volumeId: string): void {
  const value = Number.parseInt(volumeId.replace("-", ""), 16);
  for (const at of VOLUME_ID_AT) bootSectors.writeUInt32LE(value, at);
}

/** Returns zeros for both ends of the disk, where arrays, pools and discs have their signatures. */
function oldSignatures({ diskBytes, layout }: Target): Chunk[] {
  const sectors = diskBytes / SECTOR_BYTES;
  const used = Math.max(sectors - ALIGNMENT, ...layout.kept.map(({ start, size }) => start + size));
  const ranges = [
    [AFTER_ENTRIES, ALIGNMENT],
    [used, sectors - ENTRIES_AT.interim],
  ] as const;
  return ranges.map(([start, end]) => [start * SECTOR_BYTES, Buffer.alloc(Math.max(0, end - start) * SECTOR_BYTES)]);
}

async function configFilesystem(config: string, sectors: number): Promise<Buffer> {
  await using work = await mkdtempDisposable(join(tmpdir(), "keelson-config-"));
  await mkdir(join(work.path, "files"));
  await writeFile(join(work.path, "files/config.ign"), config, { mode: 0o600 });
  await tool(["mkfs.ext4", "-q", "-O", "^has_journal", "-L", CONFIG_LABEL, "-d", "files", "image", `${sectors / 2}k`], {
    cwd: work.path,
  });
  return await readFile(join(work.path, "image"));
}
