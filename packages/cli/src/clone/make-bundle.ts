import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, statfsSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, isAbsolute, join } from "node:path";

/** Space that a bundle and its compiled code need at most. */
const SPACE_BYTES = 32 << 20;

/**
 * Makes the bundle of a program, and returns its directory; undefined if there is none that this user can write to. Other users of a clone have a
 * directory of their own.
 *
 * @param main the program's first module
 */
export function makeBundle(
  root: string,
  main: string,
  name: string,
  isCurrent: (bundle: string, root: string) => boolean,
): string | undefined {
  const own = ownCache(root);
  if (own !== undefined && isCurrent(join(own, name), root)) return own;
  const script = join(root, "scripts/clone-bundle.ts");
  return [join(root, "out/start"), own].find((directory) => {
    if (directory === undefined || !hasSpace(directory)) return false;
    // Without options of Node, and without output: if a source has an error, Node reports it when it loads that source.
    const env = { ...process.env, NODE_OPTIONS: "" };
    return spawnSync(process.execPath, [script, main, join(directory, name)], { env, stdio: "ignore" }).status === 0;
  });
}

/**
 * Returns the directory for bundles of a clone that this user cannot write to; undefined if another user can write there, or if the user has no home,
 * as `nobody` with its `/nonexistent`.
 */
function ownCache(root: string): string | undefined {
  const base = process.env["XDG_CACHE_HOME"] || join(home(), ".cache");
  if (!isAbsolute(base) || statSync(dirname(base), { throwIfNoEntry: false }) === undefined) return undefined;
  const cache = join(base, "keelson");
  const directory = join(cache, createHash("sha256").update(root).digest("hex").slice(0, 16));
  const isOwn = [cache, directory].every((path) => {
    const found = statSync(path, { throwIfNoEntry: false });
    return found === undefined || (found.uid === process.getuid?.() && (found.mode & 0o022) === 0);
  });
  return isOwn ? directory : undefined;
}

/** Returns the user's home, or "" without one: user IDs of containers often have no entry in /etc/passwd. */
function home(): string {
  try {
    return homedir();
  } catch {
    return "";
  }
}

/** Creates the directory if necessary. Reports whether a bundle can be written there. */
function hasSpace(directory: string): boolean {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o755 });
    const { bavail, bsize } = statfsSync(directory);
    return bavail * bsize >= SPACE_BYTES;
  } catch {
    return false;
  }
}
