// The record of `npm run verify`: a directory with one file for each attempt. Runs never share a file, and records are merged by copying.
import { readFile } from "node:fs/promises";
import { availableParallelism, cpus, homedir, hostname } from "node:os";
import { join, resolve } from "node:path";
import { makeDirectories, replaceFile } from "../../packages/host/src/files.ts";
import { listOptional } from "../../packages/host/src/optional.ts";
import { findCommit, git, listChangedFiles } from "../git.ts";
import { ROOT } from "../lib.ts";
import { type Attempt, type Verification, verificationOf } from "./attempts.ts";
import { PARTS } from "./parts.ts";

const CACHE = process.env["KEELSON_CACHE"] ?? join(homedir(), ".cache", "keelson");
export const RECORD = resolve(ROOT, process.env["KEELSON_RECORD"] ?? join(CACHE, "verify"));

export const HOST = `${hostname()} (${availableParallelism()} × ${cpus()[0]?.model})`;

/** Returns the commit of the clone, and whether its files are exactly that commit. */
export function readTree(): Pick<Attempt, "commit" | "isClean"> {
  return { commit: git("rev-parse", "HEAD"), isClean: git("status", "--porcelain", "--untracked-files=normal") === "" };
}

/** Writes an attempt durably, in place of its earlier state. */
export async function saveAttempt(attempt: Attempt): Promise<void> {
  await makeDirectories(RECORD);
  const name = `${attempt.startedAt.replaceAll(/\D/g, "")}-${attempt.part}-${process.pid}.json`;
  await replaceFile(join(RECORD, name), `${JSON.stringify(attempt, undefined, 2)}\n`);
}

/** Reads all attempts. @throws Error if a file is damaged, since it may have been a failure */
export async function readAttempts(): Promise<Attempt[]> {
  const attempts: Attempt[] = [];
  for (const name of (await listOptional(RECORD)).filter((one) => /^\d.*\.json$/.test(one))) {
    const path = join(RECORD, name);
    try {
      const attempt = JSON.parse(await readFile(path, "utf8")) as Attempt;
      if (!/^[0-9a-f]{40,64}$/.test(attempt.commit) || Number.isNaN(Date.parse(attempt.startedAt)))
        throw new Error("it has no commit or no time");
      attempts.push(attempt);
    } catch (cause) {
      throw new Error(`${path} is damaged: delete it, and run its part again`, { cause });
    }
  }
  return attempts;
}

/** Returns what the record proves about the files of the clone. It proves nothing about uncommitted changes. */
export async function readVerification(): Promise<Verification> {
  const { commit, isClean } = readTree();
  const names = PARTS.map(({ name }) => name);
  const attempts = isClean ? await readAttempts() : [];
  const known = [...new Set(attempts.map((attempt) => attempt.commit))].filter(
    (other) => findCommit(other) !== undefined,
  );
  const changes = new Map(known.map((other) => [other, listChangedFiles(other)]));
  return verificationOf(commit, names, attempts, (other) => changes.get(other));
}
