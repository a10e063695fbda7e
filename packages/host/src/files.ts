import { randomBytes } from "node:crypto";
import { closeSync, fchmodSync, fsyncSync, openSync, type PathLike, renameSync, rmSync, writeFileSync } from "node:fs";
import { mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";

/** Content of a file. */
export type FileContent = string | Uint8Array | AsyncIterable<string | Uint8Array>;

interface WriteOptions {
  /** Permissions, applied whatever the umask is. Default: 0644 less the umask. */
  readonly mode?: number;
}

/** Options of {@link createFile}. */
export interface CreateFileOptions extends WriteOptions {
  /** Whether to make the file's name durable, too. Default true. Pass false for many files, and then sync the directory once. */
  readonly syncDirectory?: boolean;
}

/** Options of {@link replaceFileSync}. */
export interface ReplaceFileSyncOptions extends WriteOptions {
  /** Whether to fsync. Without it a reader still sees either the old or the new content. Default true. */
  readonly durable?: boolean;
}

/** Options of {@link replaceFile}. */
export interface ReplaceFileOptions extends ReplaceFileSyncOptions {
  /**
   * Path of the temporary file, on the same file system. Default: a hidden file with a random name in the same directory. A process
   * that is killed leaves it behind; a fixed path limits that to one file, but then only one process may write.
   */
  readonly temporary?: string;
}

/** Makes the content of a file, or the entries of a directory, durable. */
export async function syncPath(path: PathLike): Promise<void> {
  await using handle = await open(path, "r");
  await handle.sync();
}

/** Makes a directory with everything below it durable. */
export async function syncTree(path: string): Promise<void> {
  if ((await stat(path)).isDirectory()) for (const name of await readdir(path)) await syncTree(join(path, name));
  await syncPath(path);
}

/** Creates a directory and the missing ones above it, and makes their names durable. */
export async function makeDirectories(path: string, mode?: number): Promise<void> {
  const first = await mkdir(path, { recursive: true, mode });
  if (first === undefined) return;
  for (let at = path; ; at = dirname(at)) {
    await syncPath(dirname(at));
    if (at === first) return;
  }
}

/** Creates a file durably. Rejects with `EEXIST` when there is one, and removes a half-written file when writing fails. */
export async function createFile(path: string, content: FileContent, options: CreateFileOptions = {}): Promise<void> {
  await writeNew(path, content, options.mode, true);
  if (options.syncDirectory !== false) await syncPath(dirname(path));
}

/** Replaces a file atomically and durably: after a crash at any moment it has either its old or its new content. */
export async function replaceFile(path: string, content: FileContent, options: ReplaceFileOptions = {}): Promise<void> {
  const { temporary = temporaryPath(path), durable = true, mode } = options;
  if (options.temporary !== undefined) await rm(temporary, { force: true });
  await writeNew(temporary, content, mode, durable);
  try {
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  if (durable) await syncPath(dirname(path));
}

/** Does what {@link replaceFile} does, and blocks the event loop until the disk has it. */
export function replaceFileSync(
  path: string,
  content: string | Uint8Array,
  options: ReplaceFileSyncOptions = {},
): void {
  const { mode, durable = true } = options;
  const temporary = temporaryPath(path);
  try {
    const fd = openSync(temporary, "wx", mode ?? 0o644);
    try {
      if (mode !== undefined) fchmodSync(fd, mode);
      writeFileSync(fd, content);
      if (durable) fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  if (!durable) return;
  const directory = openSync(dirname(path), "r");
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

async function writeNew(path: string, content: FileContent, mode: number | undefined, durable: boolean): Promise<void> {
  const handle = await open(path, "wx", mode ?? 0o644);
  try {
    try {
      if (mode !== undefined) await handle.chmod(mode);
      await handle.writeFile(content);
      if (durable) await handle.sync();
    } finally {
      await handle.close();
    }
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
}

function temporaryPath(path: string): string {
  return join(dirname(path), `.tmp-${randomBytes(8).toString("hex")}`);
}
