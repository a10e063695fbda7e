// Files that may be missing. All other errors are thrown: an unreadable file is not an empty one.
import { readdir, readFile, stat } from "node:fs/promises";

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
