// The files of a log volume. docs/internals/restore-points.md describes what a service may rely on.
import { hash } from "node:crypto";
import { mkdtemp, realpath } from "node:fs/promises";
import { join } from "node:path";
import { outputOf } from "@keelson/host/stream-command";
import type { VolumeRef } from "../core/index.ts";
import { escapePattern } from "../core/paths.ts";
import { resolvePath } from "../files/resolve.ts";
import { runTool } from "../files/tools.ts";
import { bindMount, type View } from "../files/view.ts";
import type { Work } from "../worker/work.ts";

/** The file at the top of a restored log volume that asks the service to replay the log. */
export const REQUEST_FILE = "keelson-replay";
/** The file with which a service confirms that the volume is its log. A wrong path in `BackupLog=` must not delete a database's old files. */
export const MARKER_FILE = "keelson-log";
/** The service replaces a file with such a name when its log no longer continues the earlier data, as after `initdb`. */
const HISTORY_PREFIX = "keelson-history-";
/** What the service is still writing. It may vanish at any moment. */
const TEMPORARY = "*.tmp";

/** Returns the flags that keep the request and temporary files out of a snapshot of the volume at `path`. */
export function listExclusions(path: string): string[] {
  // A relative pattern would also match the directories above the volume.
  return [REQUEST_FILE, `**/${TEMPORARY}`].map((pattern) => `--exclude=${escapePattern(path)}/${pattern}`);
}

export interface LogListing {
  /** A hash of the names, sizes and times of the files. */
  readonly digest: string;
  /** The mtime of each file of the log itself, rounded down to a second. */
  readonly writtenMs: readonly number[];
  /** A hash of the name of the history, if there is one. */
  readonly history: string | undefined;
}

/** Lists the files that a snapshot would contain. */
export async function listLogFiles({ path }: View, signal: AbortSignal): Promise<LogListing> {
  const excluded = ["(", "-name", TEMPORARY, "-o", "-path", escapePattern(join(path, REQUEST_FILE)), ")", "-prune"];
  const printed = ["!", "-type", "d", "-printf", "%s %T@ %P\\0"];
  const chunks: Buffer[] = [];
  let errors = "";
  for await (const part of outputOf(["find", path, "-ignore_readdir_race", ...excluded, "-o", ...printed], { signal }))
    if (!("exitCode" in part)) {
      if (part.isError) errors = `${errors}${part.bytes.toString()}`.slice(0, 500);
      else chunks.push(part.bytes);
    } else if (part.exitCode !== 0) throw new Error(`cannot read the log volume: ${errors.trim()}`);
  signal.throwIfAborted();
  const lines = Buffer.concat(chunks).toString("latin1").split("\0").sort();
  const writtenMs: number[] = [];
  const histories: string[] = [];
  for (const line of lines) {
    const [, seconds, name] = /^\d+ (-?\d+)\S* (.*)$/s.exec(line) ?? [];
    if (name === undefined || name === MARKER_FILE) continue;
    if (name.startsWith(HISTORY_PREFIX)) histories.push(name);
    else writtenMs.push(1_000 * Number(seconds));
  }
  const history = histories.length === 0 ? undefined : hash("sha256", histories.sort().join("\0")).slice(0, 16);
  return { digest: hash("sha256", lines.join("\0")), writtenMs, history };
}

/** Deletes the files that were last written before a time, and the directories that have been empty since then. */
export async function deleteOldFiles(volume: VolumeRef, beforeMs: number, work: Work): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const path = await mkdtemp(join(await realpath(work.runtimeDirectory), "prune-"));
  await bindMount(stack, resolvePath(volume.path), path, "rw");
  const options = ["-xdev", "-mindepth", "1", "-ignore_readdir_race"];
  const isOld = ["!", "-newermt", `@${Math.floor(beforeMs / 1_000) - 1}`];
  const isSpent = ["(", "!", "-type", "d", "-o", "-empty", ")"];
  const kept = [MARKER_FILE, REQUEST_FILE, `${HISTORY_PREFIX}*`];
  const exceptions = kept.flatMap((pattern) => ["!", "-path", `${escapePattern(path)}/${pattern}`]);
  await runTool(["find", path, ...options, ...isOld, ...isSpent, ...exceptions, "-delete"], work.signal);
}
