import { stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { ignoreMissing, listOptional } from "@keelson/host/optional";
import { StoreFullError } from "./errors.ts";

/** Number of bytes that one pull may still write. */
export class Budget {
  #left: number;
  readonly #max: number;

  private constructor(left: number, max: number) {
    this.#left = left;
    this.#max = max;
  }

  /**
   * Creates a budget from the free space and the size of the store's directories.
   *
   * @param max maximum size of all files in bytes; Infinity for no limit
   * @param reserve number of bytes that stay free on the disk
   */
  static async of(directories: readonly string[], max: number, reserve: number): Promise<Budget> {
    let used = 0;
    for (const directory of Number.isFinite(max) ? directories : []) used += await directorySize(directory);
    const [first] = directories;
    const disk = first === undefined ? undefined : await statfs(first);
    const free = disk === undefined ? Number.POSITIVE_INFINITY : disk.bavail * disk.bsize - reserve;
    return new Budget(Math.min(max - used, free), max);
  }

  /** Number of bytes that are still available. */
  get left(): number {
    return this.#left;
  }

  /** Checks that `bytes` are available, without reserving them. @throws StoreFullError */
  check(bytes: number): void {
    if (this.#left >= bytes) return;
    const limit = Number.isFinite(this.#max) ? ` (the store may hold ${this.#max} bytes)` : "";
    throw new StoreFullError(`there is no room for the image${limit}: remove images (rkt image gc) or allow more`);
  }

  /** @throws StoreFullError */
  take(bytes: number): void {
    this.check(bytes);
    this.#left -= bytes;
  }

  /** Releases reserved bytes whose file was removed. */
  giveBack(bytes: number): void {
    this.#left += bytes;
  }
}

/** Returns the size of all files in a directory. */
export async function directorySize(directory: string): Promise<number> {
  let sum = 0;
  for (const name of await listOptional(directory)) {
    sum += (await stat(join(directory, name)).catch(ignoreMissing))?.size ?? 0;
  }
  return sum;
}
