import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile, syncPath } from "@keelson/host/files";
import { ifMissing, readOptional } from "@keelson/host/optional";
import { readBootId } from "@keelson/host/proc";
import type { MachineId } from "@keelson/types";
import type { VolumeRef } from "../core/index.ts";
import { keepOutermost } from "../core/paths.ts";
import { requireRenamable, requireUnused } from "../files/checks.ts";
import { DisturbedError, Freezer, PauseLimitError } from "../files/freezer.ts";
import { isPresent } from "../files/install.ts";
import { listFiles } from "../files/listing.ts";
import { resolvePath } from "../files/resolve.ts";
import { copyChanges, type Destination, preCopy } from "../files/rsync.ts";
import { openView } from "../files/view.ts";
import type { TaskHandlers, Work } from "../worker/work.ts";
import { requestStep } from "./client.ts";

/** The two passes of a move, on the machine that has the volumes. */
export const TRANSFER_TASKS: TaskHandlers<"send" | "finish-send"> = {
  async send({ volumes, users, targetId }, work) {
    const { signal } = work;
    await using stack = new AsyncDisposableStack();
    for (const volume of volumes) requireRenamable(volume);
    const sources = [];
    for (const volume of keepOutermost(volumes)) {
      for (const file of Object.values(findRecords(volume, work))) await rm(file, { force: true });
      await syncPath(work.operationDirectory);
      await requestStep({ volume, step: "reset" }, targetId, work);
      if (await isSkipped(volume)) continue;
      const view = await openView(stack, volume, work.runtimeDirectory);
      sources.push({ volume, view, listing: await listFiles(view, signal) });
    }
    // As for a consistent copy, the pause and the sync of preCopy make sure that every later write changes a ctime.
    const isSettled = await settleWrites(
      new Freezer(
        users.map(({ unit }) => unit),
        signal,
      ),
    );
    for (const { volume, view, listing } of sources) {
      await preCopy(view, makeDestination(volume, targetId, work, listing.sizeBytes), listing, signal);
      await requestStep({ volume, step: "sync" }, targetId, work);
      if (isSettled) await replaceFile(findRecords(volume, work).baseline, new Uint8Array(listing.baseline.buffer));
    }
    return {};
  },

  async "finish-send"({ volumes, targetId }, work) {
    await requireUnused(volumes);
    let sizeBytes = 0;
    for (const volume of keepOutermost(volumes)) {
      const step = (await isSkipped(volume)) ? "skip" : "seal";
      if (step === "seal") sizeBytes += await sendChanges(volume, targetId, work);
      await requestStep({ volume, step }, targetId, work);
    }
    return { sizeBytes };
  },
};

/** Lets the writes that are under way end. Returns false if the units cannot be paused, for example because one keeps restarting. */
async function settleWrites(freezer: Freezer): Promise<boolean> {
  try {
    await freezer.pause(async () => {});
    return true;
  } catch (error) {
    if (error instanceof DisturbedError || error instanceof PauseLimitError) return false;
    throw error;
  }
}

/** Makes the final pass, and returns the size of the volume. */
async function sendChanges(volume: VolumeRef, targetId: MachineId, work: Work): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const view = await openView(stack, volume, work.runtimeDirectory);
  const records = findRecords(volume, work);
  const digest = await readOptional(records.digest);
  // The controller may already rely on an earlier success, so the target's copy must not change any more.
  if (digest) {
    const listing = await listFiles(view, work.signal);
    if (listing.digest !== digest) throw new Error(`the volume ${volume.path} has changed since it was sent`);
    return listing.sizeBytes;
  }
  await replaceFile(records.digest, "");
  // Without a baseline, all files are sent again.
  const baseline = new BigUint64Array(new Uint8Array(await readFile(records.baseline).catch(ifMissing([]))).buffer);
  const listing = await copyChanges(
    view,
    makeDestination(volume, targetId, work),
    baseline,
    work.signal,
    digest !== undefined,
  );
  // A power cut of the target must not lose what the digest promises.
  await requestStep({ volume, step: "sync" }, targetId, work);
  await replaceFile(records.digest, listing.digest);
  return listing.sizeBytes;
}

/** `baseline` is valid for one boot, since a power cut can lose a ctime. `digest` is empty while the final pass is incomplete. */
function findRecords({ id }: VolumeRef, { operationDirectory }: Work) {
  return {
    baseline: join(operationDirectory, `${id}.${readBootId()}.baseline`),
    digest: join(operationDirectory, `${id}.digest`),
  };
}

async function isSkipped({ path, isOptional }: VolumeRef): Promise<boolean> {
  return isOptional === true && !(await isPresent(resolvePath(path)));
}

function makeDestination(volume: VolumeRef, targetId: MachineId, work: Work, totalBytes?: number): Destination {
  const activity = `copying to ${work.peers[targetId]?.name}`;
  return {
    path: "target::incoming/data",
    tunnel: (stream, signal) => requestStep({ volume, step: "copy" }, targetId, { ...work, signal }, stream),
    onBytes: (doneBytes) => work.report({ activity, doneBytes, totalBytes }),
  };
}
