import { lstatSync } from "node:fs";
import { rm, truncate } from "node:fs/promises";
import { dirname } from "node:path";
import { syncPath } from "@keelson/host/files";
import { type Journal, PATH_STEP } from "../journal.ts";
import { setAccess } from "./access.ts";
import { removeEmpty } from "./node-writer.ts";
import type { Root } from "./root.ts";
import { type Original, originalSize, parseOriginal } from "./state.ts";

/**
 * Removes what interrupted attempts with another configuration created, and the texts that they added to files. What they replaced stays as it is.
 *
 * @param paths those that the configuration names
 */
export async function undoOthers(root: Root, journal: Journal, paths: ReadonlySet<string>): Promise<void> {
  for (const [name, before] of journal.found.toReversed()) {
    const path = name.slice(PATH_STEP.length);
    if (!name.startsWith(PATH_STEP) || paths.has(path)) continue;
    if (await undo(root.resolve(path), parseOriginal(before))) await journal.forget(name);
  }
}

/** Reports whether a path is as it was. */
async function undo(path: string, original: Original | undefined): Promise<boolean> {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) return original === undefined;
  if (original === undefined) {
    if (found.isDirectory()) return await removeEmpty(path);
    await rm(path);
    await syncPath(dirname(path));
    return true;
  }
  const isFile = found.isFile() && original.is === "file";
  if (isFile && (await originalSize(path, original)) === original.size) await truncate(path, original.size);
  else if (!found.isDirectory() || original.is !== "directory") return false;
  await setAccess(path, original);
  await syncPath(path);
  return true;
}
