import { randomBytes } from "node:crypto";
import { lstat, readFile, rename, symlink } from "node:fs/promises";
import { dirname } from "node:path";
import { syncPath } from "@keelson/host/files";
import { ignoreMissing, isMissing } from "@keelson/host/optional";

/** Creates or replaces a symbolic link atomically. */
export async function replaceLink(path: string, target: string): Promise<void> {
  const temporary = `${path}.${randomBytes(4).toString("hex")}.new`;
  await symlink(target, temporary);
  await rename(temporary, path);
  await syncPath(dirname(path));
}

/** Renames a directory durably. Returns false when it is missing, because another process was faster. */
export async function moveDirectory(from: string, to: string): Promise<boolean> {
  try {
    await rename(from, to);
  } catch (error) {
    if (isMissing(error)) return false;
    throw error;
  }
  await syncPath(dirname(to));
  await syncPath(dirname(from));
  return true;
}

/** Reads a text file. Returns undefined when it is missing, and throws when it is longer than `lengthMax` bytes. */
export async function readText(path: string, lengthMax = 16 * 1024 * 1024): Promise<string | undefined> {
  try {
    const { size } = await lstat(path);
    if (size > lengthMax) throw new Error(`${path} is longer than ${lengthMax} bytes`);
    return await readFile(path, "utf8");
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** Returns the time of a file's last modification in milliseconds, or undefined when it is missing. */
export async function modifiedAtMs(path: string): Promise<number | undefined> {
  const found = await lstat(path).catch(ignoreMissing);
  return found && Math.floor(found.mtimeMs);
}

/** Reports whether an error means that a file already exists. */
export function isThere(error: unknown): boolean {
  return error instanceof Error && "code" in error && (error.code === "EEXIST" || error.code === "ENOTEMPTY");
}
