// The backup of a log volume. Its files are written only once, so they are read in place.
import { lstat, realpath } from "node:fs/promises";
import { join } from "node:path";
import { ignoreMissing } from "@keelson/host/optional";
import type { LogShipment, Snapshot, TaskResult, Tasks, VolumeRef } from "../core/index.ts";
import { checkId } from "../core/paths.ts";
import { openView } from "../files/view.ts";
import type { Work } from "../worker/work.ts";
import { runLogCommand } from "./command.ts";
import { formatEndTag } from "./ends.ts";
import { deleteOldFiles, listExclusions, listLogFiles, MARKER_FILE, REQUEST_FILE } from "./files.ts";
import { countMissing, describeNeeded } from "./needed.ts";

const NOT_MARKED = `the service has not created the file ${MARKER_FILE} in the volume, so it does not seem to keep a log there. Check its entrypoint and BackupLog=`;

/** Stores the directory `copy` as a snapshot of a volume, with further flags for restic. */
type Store = (volume: VolumeRef & { readonly copy: string; readonly flags: readonly string[] }) => Promise<Snapshot>;

export async function shipLog(
  { volumes, users }: Tasks["backup"],
  { series, previous, deleteBeforeMs, needed, lastProblem }: LogShipment,
  work: Work,
  store: Store,
): Promise<TaskResult> {
  const [volume, ...others] = volumes;
  if (volume === undefined || others.length > 0) throw new Error("a log volume must be backed up on its own");
  await using stack = new AsyncDisposableStack();
  const view = await openView(stack, volume, work.runtimeDirectory);
  if (view.isFile) throw new Error(`the log volume ${volume.path} is a file, but must be a directory`);
  const has = async (name: string) => (await lstat(join(view.path, name)).catch(ignoreMissing)) !== undefined;
  // The files of a restored log may be old, and are all needed until it is replayed.
  const isReplaying = await has(REQUEST_FILE);
  const isMarked = await has(MARKER_FILE);
  // On a full disk, the command needs the space that this frees.
  if (isMarked && !isReplaying && deleteBeforeMs !== undefined) {
    // The needed files stay until the next backup. Otherwise a repeated task would take its own deletion for a loss.
    await deleteOldFiles(volume, Math.min(deleteBeforeMs, needed?.fromMs ?? deleteBeforeMs), work);
  }
  const commandStartMs = Date.now();
  let inconsistency = isMarked ? undefined : NOT_MARKED;
  for (const user of users) inconsistency = (await runLogCommand(user, lastProblem, work)) ?? inconsistency;

  // A file that appears from now on may be missing in the snapshot. It is not in the digest either, so the next backup
  // stores it.
  let listing = await listLogFiles(view, work.signal);
  if (needed !== undefined && countMissing(listing.writtenMs, needed) > 0) {
    // A listing can miss a file that the service is just renaming.
    listing = await listLogFiles(view, work.signal);
    const missingFiles = countMissing(listing.writtenMs, needed);
    if (missingFiles > 0) return { missingFiles };
  }
  const { digest, history } = listing;
  if (needed !== undefined && history !== needed.history) return { hasNewHistory: true };

  const flags = [`--tag=${checkId(series)}`, ...listExclusions(await realpath(volume.path))];
  if (inconsistency === undefined) flags.push(`--tag=${formatEndTag(commandStartMs)}`);
  // An inconsistent snapshot has no end tag, so a recovery would ignore it even though its files have proved complete.
  const hasRecovered = previous?.inconsistency !== undefined && inconsistency === undefined;
  const isUnchanged = previous?.digest === digest && !hasRecovered;
  const { snapshot, files, sizeBytes } = isUnchanged ? previous : await store({ ...volume, copy: view.path, flags });
  const nextNeeded = { ...describeNeeded(listing.writtenMs, deleteBeforeMs ?? 0), history };
  const stored = { snapshot, files, sizeBytes, digest, inconsistency, needed: nextNeeded };
  return { snapshots: { [volume.id]: stored }, pauseMs: 0 };
}
