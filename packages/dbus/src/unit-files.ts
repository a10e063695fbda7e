import { existsSync } from "node:fs";
import { mkdir, rm, stat, utimes } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { ignoreMissing, listOptional, readOptional } from "@keelson/host/optional";
import { isTemplate, isUnitName, parseUnitName, type UnitFile } from "@keelson/unit";

/** The directory of loaded unit files, which only this package writes. */
export class UnitFiles {
  /** Path as systemd sees it. */
  readonly #directory: string;
  /** Path as this process sees it. */
  readonly #local: string;

  constructor(directory: string, root: string) {
    this.#directory = directory;
    this.#local = join(root, directory);
  }

  /** Returns a unit's path as systemd sees it. */
  path(name: string): string {
    return join(this.#directory, name);
  }

  /** Reports whether a unit is loaded. */
  has(name: string): boolean {
    return isUnitName(name) && existsSync(join(this.#local, name));
  }

  /** Returns the names of all loaded units except templates. */
  async names(): Promise<string[]> {
    const entries = await listOptional(this.#local);
    return entries.filter((name) => isUnitName(name) && !isTemplate(parseUnitName(name))).toSorted();
  }

  async read(name: string): Promise<string | undefined> {
    if (!isUnitName(name)) return undefined;
    return await readOptional(join(this.#local, name));
  }

  /** Creates or replaces a unit file atomically. There is no fsync, since /run is in memory. */
  async write({ name, content }: UnitFile): Promise<void> {
    await mkdir(this.#local, { recursive: true, mode: 0o755 });
    const path = join(this.#local, name);
    const earlier = await stat(path).catch(ignoreMissing);
    await replaceFile(path, content, { durable: false });
    // The file keeps the time of its first load, by which Ownership recognizes processes that are older.
    if (earlier !== undefined) await utimes(path, earlier.atime, earlier.mtime);
  }

  async remove(name: string): Promise<void> {
    await rm(join(this.#local, name), { force: true });
  }
}
