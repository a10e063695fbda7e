// Reads a file or a directory as a tar archive. The calls are synchronous, which is several times faster for small files.
import {
  type BigIntStats,
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
  statfsSync,
} from "node:fs";
import { encodeTarHeader, type TarHeader } from "@keelson/oci";
import { CopyError, explainFailure, fromText, nameSource, quotePath, toBytes } from "./names.ts";

export interface PackOptions {
  /** Whether a source that is a symbolic link stands for its target. Links below it are never followed. */
  readonly followsLink: boolean;
  readonly warn: (message: string) => void;
}

const BLOCK = 512;
const CHUNK_BYTES = 256 * 1024;
/** The types of /proc and /sys, whose files are not the container's. */
const KERNEL_FILES = [0x9fa0, 0x62656572];

/** Yields the archive of `source`, whose first entry has the name that {@link nameSource} returns. @throws CopyError */
export function* packFiles(source: string, { followsLink, warn }: PackOptions): Generator<Uint8Array> {
  const firstNames = new Map<string, string>();

  function* pack(path: string, name: string, stats: BigIntStats): Generator<Uint8Array> {
    const identity = `${stats.dev} ${stats.ino}`;
    const earlier = firstNames.get(identity);
    if (earlier !== undefined) yield encodeHeader(stats, { name, kind: "hardlink", linkName: earlier });
    else if (stats.isFile()) {
      if (stats.nlink > 1) firstNames.set(identity, name);
      yield* packFile(path, name);
    } else if (stats.isSymbolicLink())
      yield encodeHeader(stats, { name, kind: "symlink", linkName: readlinkSync(toBytes(path), "latin1") });
    else if (stats.isDirectory()) {
      yield encodeHeader(stats, { name: `${name}/`, kind: "directory" });
      if (KERNEL_FILES.includes(statfsSync(toBytes(path)).type)) return;
      for (const child of readdirSync(toBytes(path), "latin1").sort())
        yield* packIfPresent(`${path.replace(/\/$/, "")}/${child}`, `${name}/${child}`);
    } else warn(`${quotePath(path)} is left out, because it is a device, a pipe or a socket`);
  }

  function* packIfPresent(path: string, name: string): Generator<Uint8Array> {
    try {
      yield* pack(path, name, lstatSync(toBytes(path), { bigint: true }));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw explainFailure("read", path, error);
      warn(`${quotePath(path)} is left out, because it was deleted during the copy`);
    }
  }

  const given = fromText(source);
  try {
    const path = followsLink ? realpathSync.native(toBytes(given), "latin1") : given;
    const stats = lstatSync(toBytes(path), { bigint: true });
    if (!stats.isFile() && !stats.isDirectory() && !stats.isSymbolicLink())
      throw new CopyError(`${quotePath(given)} is a device, a pipe or a socket`);
    yield* pack(path, nameSource(given), stats);
  } catch (error) {
    throw explainFailure("read", given, error);
  }
  yield new Uint8Array(2 * BLOCK);
}

/** A file that grows is copied up to its earlier size. */
function* packFile(path: string, name: string): Generator<Uint8Array> {
  // Its owner may have replaced it with something else in the meantime.
  const file = openSync(toBytes(path), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(file, { bigint: true });
    const size = Number(stats.size);
    if (!stats.isFile()) throw new CopyError(`${quotePath(path)} was replaced during the copy`);
    yield encodeHeader(stats, { name, kind: "file", size });
    for (let left = size; left > 0; ) {
      const chunk = Buffer.allocUnsafe(Math.min(left, CHUNK_BYTES));
      const count = readSync(file, chunk);
      if (count === 0) throw new CopyError(`${quotePath(path)} became shorter during the copy`);
      left -= count;
      yield chunk.subarray(0, count);
    }
    if (size % BLOCK > 0) yield new Uint8Array(BLOCK - (size % BLOCK));
  } finally {
    closeSync(file);
  }
}

function encodeHeader(stats: BigIntStats, entry: Pick<TarHeader, "name" | "kind" | "linkName" | "size">): Uint8Array {
  const [mode, uid, gid] = [Number(stats.mode), Number(stats.uid), Number(stats.gid)];
  return encodeTarHeader({ ...entry, mode, uid, gid, mtimeSeconds: Math.floor(Number(stats.mtimeMs) / 1_000) });
}
