import { execFileSync } from "node:child_process";
import { ROOT } from "./lib.ts";

/** Runs git in the repository, and returns its output. */
export function git(...args: string[]): string {
  return execFileSync("git", args, { cwd: ROOT, encoding: "utf8", stdio: "pipe", maxBuffer: 2 ** 26 }).trim();
}

/** Returns the id of a commit, or undefined if this clone does not have it. */
export function findCommit(name: string): string | undefined {
  try {
    return git("rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`);
  } catch {
    return undefined;
  }
}

/** Returns the files of the clone that differ from a commit. A renamed file appears with both of its names. */
export function listChangedFiles(commit: string): string[] {
  return git("diff", "--name-only", "--no-renames", "-z", commit).match(/[^\0]+/g) ?? [];
}
