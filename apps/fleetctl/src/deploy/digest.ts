// Identifies the content of a directory or file, so that two computers can tell whether their copies differ.
import { createHash } from "node:crypto";
import { lstat, readdir, readFile, readlink, stat } from "node:fs/promises";
import { join } from "node:path";

/** The digest of a path that is missing, or that has only placeholders, as a data directory has in a fresh clone. */
export const NOTHING = "";

const ENTRIES_MAX = 10_000;
const BYTES_MAX = 64 * 2 ** 20;
const IGNORED = /^\.(?:git|gitkeep|keep|gitignore)$/;
/** It is short, so that it does not reveal the content of a small secret. */
const DIGEST_LENGTH = 8;

/**
 * Returns a digest of the names and contents of all files. Returns undefined if they are too many, or cannot be read.
 */
export async function digestFiles(root: string): Promise<string | undefined> {
  const hash = createHash("sha256");
  const pending = [""];
  let bytes = 0;
  let files = 0;
  try {
    for (const name of pending) {
      const path = join(root, name);
      const found = await (name === "" ? stat(path) : lstat(path));
      if (found.isDirectory()) {
        const names = (await readdir(path)).filter((one) => !IGNORED.test(one)).sort();
        if (pending.length + names.length > ENTRIES_MAX) return undefined;
        pending.push(...names.map((one) => `${name}/${one}`));
      } else if (found.isFile() || found.isSymbolicLink()) {
        bytes += found.size;
        if (bytes > BYTES_MAX) return undefined;
        files++;
        hash.update(`${name}\0${found.size}\0`).update(found.isFile() ? await readFile(path) : await readlink(path));
      }
    }
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT" && pending.length === 1;
    return isMissing ? NOTHING : undefined;
  }
  return files === 0 ? NOTHING : hash.digest("hex").slice(0, DIGEST_LENGTH);
}
