// Reads old copies. An old copy may be the only copy of some data, so it is only ever mounted read-only.
import { lstat } from "node:fs/promises";
import { basename, dirname, join, relative } from "node:path";
import { ignoreMissing } from "@keelson/host/optional";
import { outputOf } from "@keelson/host/stream-command";
import type { TaskResult, Tasks, VolumeRef } from "../core/index.ts";
import { isWithin, keepOutermost } from "../core/paths.ts";
import type { Work } from "../worker/work.ts";
import { checkStore, findCopy, resetIncoming, sealIncoming } from "./layout.ts";
import { listFiles } from "./listing.ts";
import { canClone, cloneFiles } from "./reflinks.ts";
import { resolvePath } from "./resolve.ts";
import { requireRoom, whileRoom } from "./room.ts";
import { openView, type View } from "./view.ts";

/** Mounts an old copy under the name of its volume until the stack is disposed. @throws Error if it is gone */
export async function openOldCopy(
  stack: AsyncDisposableStack,
  volume: VolumeRef,
  copy: string,
  { runtimeDirectory }: Work,
): Promise<View> {
  const path = findCopy("old", volume, copy);
  await checkStore(path);
  const found = await lstat(path).catch(ignoreMissing);
  if (!found?.isDirectory() && !found?.isFile())
    throw new Error(`the old copy of ${volume.path} is no longer at ${path}`);
  return await openView(stack, { id: volume.id, path }, runtimeDirectory, basename(resolvePath(volume.path)));
}

/** Like `lstat` for a path in a view, but returns undefined if nothing is there or a parent is a symbolic link. */
export async function statInView(path: string) {
  return await lstat(path).catch((error: NodeJS.ErrnoException) => {
    const isUnreachable = error.code === "ELOOP" || error.code === "ENOTDIR" || error.code === "ENAMETOOLONG";
    return isUnreachable ? undefined : ignoreMissing(error);
  });
}

/** Fills and seals the incoming directories with the contents of an old copy. */
export async function cloneOldCopy({ volumes, copy }: Tasks["clone-copy"], work: Work): Promise<TaskResult> {
  work.report({ activity: "copying the old copy" });
  try {
    for (const outer of keepOutermost(volumes)) {
      await using stack = new AsyncDisposableStack();
      const view = await openOldCopy(stack, outer, copy, work);
      // A volume inside another one was set aside as a part of it.
      for (const volume of volumes.filter(({ path }) => isWithin(path, outer.path)))
        await fillIncoming(volume, join(view.path, relative(outer.path, volume.path)), work);
    }
  } catch (error) {
    // The disk may be nearly full, so the end of the operation is too late to free the space.
    if (!work.signal.aborted) await Promise.allSettled(volumes.map((volume) => resetIncoming(volume, work)));
    throw error;
  }
  return {};
}

async function fillIncoming(volume: VolumeRef, source: string, work: Work): Promise<void> {
  const found = await statInView(source);
  if (!found?.isDirectory() && !found?.isFile()) throw new Error(`the old copy does not contain ${volume.path}`);
  const view = { path: source, isFile: found.isFile(), mounts: [source], excluded: [] };
  const incoming = await resetIncoming(volume, work);
  const directory = dirname(incoming);
  if (!(await canClone(view, directory))) {
    const { diskBytes } = await listFiles(view, work.signal);
    await requireRoom(directory, diskBytes);
  }
  await whileRoom(directory, work.signal, (signal) => cloneFiles(view, incoming, signal));
  await sealIncoming(volume, work);
}

/** Returns when anything in the old copy at `path` was last changed. */
export async function findLastChangeMs(path: string, signal: AbortSignal): Promise<number> {
  // The rename that made the old copy has changed the ctime of its top.
  let latestMs = (await lstat(path)).mtimeMs;
  let unfinished = "";
  let errors = "";
  for await (const part of outputOf(["find", path, "-mindepth", "1", "-printf", "%C@\\n"], { signal })) {
    if ("exitCode" in part) {
      signal.throwIfAborted();
      if (part.exitCode !== 0) throw new Error(`cannot read the old copy at ${path}: ${errors.trim()}`);
    } else if (part.isError) {
      errors = `${errors}${part.bytes.toString()}`.slice(0, 500);
    } else {
      const text = unfinished + part.bytes.toString();
      const end = text.lastIndexOf("\n") + 1;
      unfinished = text.slice(end);
      for (const [seconds] of text.slice(0, end).matchAll(/.+/g))
        latestMs = Math.max(latestMs, 1_000 * Number(seconds));
    }
  }
  signal.throwIfAborted();
  return Math.max(0, Math.floor(latestMs));
}
