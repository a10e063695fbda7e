// Files that may be missing. No other error is ignored: an unreadable file is not an empty one.
import { opendir, readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";

/** Reports whether an error means that a path does not exist. */
export function isMissing(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  return code === "ENOENT" || code === "ENOTDIR";
}

/** Returns a handler for `catch` that returns a value if the path does not exist. */
export function ifMissing<T>(value: T): (error: unknown) => T {
  return (error) => {
    if (!isMissing(error)) throw error;
    return value;
  };
}

/** A handler for `catch` that returns undefined if the path does not exist. */
export const ignoreMissing: (error: unknown) => undefined = ifMissing(undefined);

/** Returns the text of a file, or undefined if it does not exist. */
export function readOptional(path: string): Promise<string | undefined> {
  return readFile(path, "utf8").catch(ignoreMissing);
}

/** Returns the sorted names in a directory, or none if it does not exist. */
export async function listOptional(path: string): Promise<string[]> {
  return (await readdir(path).catch(ignoreMissing))?.sort() ?? [];
}

/** Reports whether a path exists. Follows symbolic links. */
export async function pathExists(path: string): Promise<boolean> {
  return (await stat(path).catch(ignoreMissing)) !== undefined;
}

/** Returns false if a directory is missing or contains only empty directories. One that cannot be read may hold files. */
export async function mayHoldFiles(directory: string): Promise<boolean> {
  try {
    for await (const entry of await opendir(directory))
      if (!entry.isDirectory() || (await mayHoldFiles(join(directory, entry.name)))) return true;
    return false;
  } catch (error) {
    return !isMissing(error);
  }
}
