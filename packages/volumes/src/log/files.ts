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
  /** The mtime of each file but the marker, rounded down to a second. */
  readonly writtenMs: readonly number[];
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
  for (const line of lines) {
    const [, seconds, name] = /^\d+ (-?\d+)\S* (.*)$/s.exec(line) ?? [];
    if (name !== undefined && name !== MARKER_FILE) writtenMs.push(1_000 * Number(seconds));
  }
  return { digest: hash("sha256", lines.join("\0")), writtenMs };
}

/** Deletes the files that were last written before a time, and the directories that have been empty since then. */
export async function deleteOldFiles(volume: VolumeRef, beforeMs: number, work: Work): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const path = await mkdtemp(join(await realpath(work.runtimeDirectory), "prune-"));
  await bindMount(stack, resolvePath(volume.path), path, "rw");
  const options = ["-xdev", "-mindepth", "1", "-ignore_readdir_race"];
  const isOld = ["!", "-newermt", `@${Math.floor(beforeMs / 1_000) - 1}`];
  const isSpent = ["(", "!", "-type", "d", "-o", "-empty", ")"];
  const exceptions = [MARKER_FILE, REQUEST_FILE].flatMap((name) => ["!", "-path", escapePattern(join(path, name))]);
  await runTool(["find", path, ...options, ...isOld, ...isSpent, ...exceptions, "-delete"], work.signal);
}
