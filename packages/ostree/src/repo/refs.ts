import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ignoreMissing } from "@keelson/host/optional";
import { isChecksum } from "../core/checksum.ts";
import { OstreeRepoError } from "../core/errors.ts";
import { compareNames, isRefName, parseRefspec } from "../core/names.ts";
import type { Checksum } from "../core/objects.ts";
import { fsyncPath, mkdirDurable, writeFileDurable } from "./durable.ts";

/** Returns the path of a ref's file relative to the repository. @throws {OstreeNameError} */
export function refPath(refspec: string): string {
  const { remote, ref } = parseRefspec(refspec);
  return remote === undefined ? join("refs/heads", ref) : join("refs/remotes", remote, ref);
}

/** Reads a ref. Returns undefined if there is none. @throws {OstreeRepoError} its file is damaged */
export function readRef(repo: string, refspec: string): Checksum | undefined {
  return readRefFile(join(repo, refPath(refspec)));
}

/** Reads a ref. Returns undefined if there is none, or if its file is damaged. */
export function intactRef(repo: string, refspec: string): Checksum | undefined {
  try {
    return readRef(repo, refspec);
  } catch (error) {
    if (error instanceof OstreeRepoError) return undefined;
    throw error;
  }
}

function readRefFile(path: string): Checksum | undefined {
  let text: string;
  try {
    text = readFileSync(path, "utf8").trimEnd();
  } catch (cause) {
    const code = (cause as NodeJS.ErrnoException).code;
    // ENOTDIR for `a/b` if `a` is a ref; EISDIR for `a` if there are refs below it.
    if (code === "ENOENT" || code === "ENOTDIR" || code === "EISDIR") return undefined;
    throw cause;
  }
  if (!isChecksum(text)) throw new OstreeRepoError(`${path} does not hold a checksum`, { path });
  return text;
}

/** Writes a ref's file, or deletes it if `checksum` is undefined. */
export async function writeRef(
  repo: string,
  refspec: string,
  checksum: Checksum | undefined,
  durable: boolean,
): Promise<void> {
  const path = join(repo, refPath(refspec));
  if (checksum === undefined) {
    await rm(path, { force: true });
    if (durable) await fsyncPath(dirname(path)).catch(ignoreMissing);
    return;
  }
  try {
    if (durable) await mkdirDurable(dirname(path));
    else mkdirSync(dirname(path), { recursive: true });
    await writeFileDurable(path, `${checksum}\n`, { mode: 0o644, durable });
  } catch (cause) {
    const code = (cause as NodeJS.ErrnoException).code;
    if (code !== "EEXIST" && code !== "ENOTDIR" && code !== "EISDIR") throw cause;
    throw new OstreeRepoError(
      `ref ${refspec} conflicts with another ref: one name is a directory of the other`,
      { refspec },
      { cause },
    );
  }
}

/** Lists the refs of heads and remotes, sorted. @throws {OstreeRepoError} a file is damaged */
export function listRefs(repo: string): Map<string, Checksum> {
  const refs = new Map<string, Checksum>();
  for (const name of listRefNames(repo)) {
    const colon = name.indexOf(":");
    const file = colon < 0 ? join("heads", name) : join("remotes", name.slice(0, colon), name.slice(colon + 1));
    const checksum = readRefFile(join(repo, "refs", file));
    if (checksum !== undefined) refs.set(name, checksum);
  }
  return refs;
}

/** Lists the names of the refs, also of damaged ones, sorted. */
export function listRefNames(repo: string): string[] {
  const found: string[] = [];
  collect(join(repo, "refs/heads"), "", (ref) => found.push(ref));
  for (const remote of directories(join(repo, "refs/remotes"))) {
    collect(join(repo, "refs/remotes", remote), "", (ref) => found.push(`${remote}:${ref}`));
  }
  return found.sort(compareNames);
}

/** Lists the commits of other collections' refs, which are not used here but must survive a prune. */
export function listMirrorCommits(repo: string): Checksum[] {
  const found: Checksum[] = [];
  const mirrors = join(repo, "refs/mirrors");
  collect(mirrors, "", (ref) => {
    const checksum = readRefFile(join(mirrors, ref));
    if (checksum !== undefined) found.push(checksum);
  });
  return found;
}

function directories(path: string): string[] {
  return entriesOf(path)
    .filter((entry) => entry.isDirectory())
    .map((entry) => entry.name);
}

function entriesOf(path: string) {
  try {
    return readdirSync(path, { withFileTypes: true });
  } catch (error) {
    ignoreMissing(error);
    return [];
  }
}

function collect(root: string, prefix: string, add: (ref: string) => void): void {
  for (const entry of entriesOf(join(root, prefix))) {
    const ref = prefix === "" ? entry.name : `${prefix}/${entry.name}`;
    if (entry.isDirectory()) collect(root, ref, add);
    // Other names are temporary files.
    else if (isRefName(ref)) add(ref);
  }
}
