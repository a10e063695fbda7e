import { constants } from "node:fs";
import { mkdir, open, readdir, readFile, rename, rmdir, statfs, unlink } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { ifMissing, ignoreMissing } from "@keelson/host/optional";

/** File system operations on an ESP. Paths are absolute, with `/` as the root of the ESP. */
export interface EspFs {
  /** Lists a directory. Returns nothing if it does not exist. */
  list(directory: string): Promise<readonly { readonly name: string; readonly isDirectory: boolean }[]>;
  /** Reads a file. Returns undefined if it does not exist. */
  read(path: string): Promise<Uint8Array | undefined>;
  /** Creates a directory if it does not exist. Its parent must exist. */
  makeDirectory(path: string): Promise<void>;
  /** Creates or replaces a file. It is durable after {@link sync} of the file and of its directory. */
  write(path: string, data: Uint8Array): Promise<void>;
  /** Replaces bytes within a file without changing its size. */
  writeAt(path: string, offset: number, data: Uint8Array): Promise<void>;
  /** Makes the content of a file or the entries of a directory durable. */
  sync(path: string): Promise<void>;
  /** Renames a file within its directory. The new name must not exist. */
  rename(from: string, to: string): Promise<void>;
  removeFile(path: string): Promise<void>;
  /** Removes an empty directory. */
  removeDirectory(path: string): Promise<void>;
  space(): Promise<{ readonly freeBytes: number; readonly clusterBytes: number }>;
}

/** A mounted ESP. */
export class MountedEsp implements EspFs {
  readonly #root: string;

  constructor(root: string) {
    this.#root = resolve(root);
  }

  async list(directory: string) {
    const entries = await readdir(this.#at(directory), { withFileTypes: true }).catch(ifMissing([]));
    return entries.map((entry) => ({ name: entry.name, isDirectory: entry.isDirectory() }));
  }

  async read(path: string): Promise<Uint8Array | undefined> {
    return await readFile(this.#at(path)).catch(ignoreMissing);
  }

  async makeDirectory(path: string): Promise<void> {
    await mkdir(this.#at(path)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
    });
  }

  async write(path: string, data: Uint8Array): Promise<void> {
    await using file = await open(this.#at(path), "w", 0o600);
    await file.writeFile(data);
  }

  async writeAt(path: string, offset: number, data: Uint8Array): Promise<void> {
    await using file = await open(this.#at(path), "r+");
    await file.write(data, 0, data.length, offset);
  }

  async sync(path: string): Promise<void> {
    await using file = await open(this.#at(path), constants.O_RDONLY);
    await file.sync();
  }

  async rename(from: string, to: string): Promise<void> {
    await rename(this.#at(from), this.#at(to));
  }

  async removeFile(path: string): Promise<void> {
    await unlink(this.#at(path)).catch(ignoreMissing);
  }

  async removeDirectory(path: string): Promise<void> {
    await rmdir(this.#at(path)).catch(ignoreMissing);
  }

  async space() {
    const { bavail, bsize } = await statfs(this.#root);
    return { freeBytes: bavail * bsize, clusterBytes: bsize };
  }

  #at(path: string): string {
    return join(this.#root, path);
  }
}

/** Creates a directory and its missing parents durably. */
export async function makeDirectories(fs: EspFs, path: string): Promise<void> {
  if (path === "/") return;
  const parent = dirname(path);
  await makeDirectories(fs, parent);
  if ((await fs.list(parent)).some((entry) => entry.isDirectory && entry.name === basename(path))) return;
  await fs.makeDirectory(path);
  await fs.sync(parent);
}

/** Writes a file and makes its content and its directory entry durable. */
export async function writeDurably(fs: EspFs, path: string, data: Uint8Array): Promise<void> {
  await makeDirectories(fs, dirname(path));
  await fs.write(path, data);
  await fs.sync(path);
  await fs.sync(dirname(path));
}
