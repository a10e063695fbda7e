// Decides where the entries of an archive go, by the rules of `docker cp`.
import { realpathSync, statSync } from "node:fs";
import { posix } from "node:path";
import type { TarEntry } from "@keelson/oci";
import { CopyError, explainFailure, quotePath, toBytes } from "./names.ts";

/** An existing directory, and the names that stand for the source in it. They are empty if its contents go right there. */
export interface Placement {
  readonly directory: string;
  readonly top: readonly string[];
}

/**
 * @param source the name of the source in the archive, or undefined for an archive of the user, which may have any entries
 * @param kind that of the archive's first entry
 * @throws CopyError
 */
export function placeCopy(destination: string, source: string | undefined, kind: TarEntry["kind"]): Placement {
  const quoted = quotePath(destination);
  try {
    const found = statSync(toBytes(destination), { throwIfNoEntry: false });
    if (found?.isDirectory())
      return { directory: destination, top: source === undefined || source === "." ? [] : [source] };
    if (source === undefined) throw new CopyError(`${quoted} must be a directory, to unpack an archive there`);
    if (found === undefined && kind !== "directory" && /\/\.?$/.test(destination))
      throw new CopyError(`the directory ${quoted} does not exist`);
    if (found !== undefined && !found.isFile()) throw new CopyError(`${quoted} must be a directory or a regular file`);
    if (found !== undefined && kind === "directory")
      throw new CopyError(`cannot copy a directory to the file ${quoted}`);
    const path =
      found === undefined ? destination.replace(/\/\.$/, "") : realpathSync.native(toBytes(destination), "latin1");
    const directory = posix.dirname(path);
    if (statSync(toBytes(directory), { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new CopyError(`the directory ${quotePath(directory)} does not exist`);
    return { directory, top: [posix.basename(path)] };
  } catch (error) {
    throw explainFailure("write", destination, error);
  }
}

/** Returns the parts of an entry's name that follow the name of the source. @throws CopyError if it is not a part of the source */
export function splitName(name: string, source: string | undefined): string[] {
  const parts = name.split("/").filter((part) => part !== "" && part !== ".");
  const isNamed = source !== undefined && source !== ".";
  if (parts.includes("..") || (isNamed && parts[0] !== source))
    throw new CopyError(`the entry ${quotePath(name)} of the archive leads outside the destination`);
  return isNamed ? parts.slice(1) : parts;
}
