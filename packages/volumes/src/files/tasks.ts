import { lstat, opendir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { syncPath } from "@keelson/host/files";
import { ignoreMissing, listOptional } from "@keelson/host/optional";
import type { TaskResult, VolumeRef } from "../core/index.ts";
import { isWithin, keepOutermost } from "../core/paths.ts";
import type { TaskHandlers, Work } from "../worker/work.ts";
import { requireNoTwin, requireRenamable, requireUnused } from "./checks.ts";
import { forgetVolume, installVolumes, isPresent, setAside } from "./install.ts";
import { checkStore, findCopy } from "./layout.ts";
import { cloneOldCopy, findLastChangeMs } from "./old-copies.ts";
import { resolvePath } from "./resolve.ts";
import { requireRoom } from "./room.ts";
import { removeTree, runTool } from "./tools.ts";

/** The tasks that check, rename and delete the volumes of this machine. */
export const FILE_TASKS: TaskHandlers<
  "check-target" | "check-unused" | "check-copy" | "clone-copy" | "install" | "set-aside" | "remove"
> = {
  async "check-target"({ volumes, sizeBytes, mayReplace, cleared = [] }, { signal }) {
    const freedBytes = await measureUsage(
      volumes.filter(({ id }) => cleared.includes(id)),
      signal,
    );
    for (const volume of volumes) {
      requireRenamable(volume);
      const path = resolvePath(volume.path);
      if (!mayReplace && (await holdsData(path)))
        throw new Error(
          `${volume.path} already contains data on this machine. Rename it there, or delete it with fleetctl volume rm`,
        );
      await requireRoom(path, sizeBytes - freedBytes);
    }
    return {};
  },

  async "check-unused"({ volumes }) {
    await requireUnused(volumes);
    return {};
  },

  async "check-copy"({ volumes, copy, isMeasuring }, { signal }) {
    const changedMs: Record<string, number> = {};
    for (const volume of keepOutermost(volumes)) {
      requireRenamable(volume);
      const path = findCopy("old", volume, copy);
      const exists = await isPresent(path);
      if (!exists && !volume.isOptional) throw new Error(`the old copy of ${volume.path} is no longer at ${path}`);
      if (!exists || !isMeasuring) continue;
      const lastChangeMs = await findLastChangeMs(path, signal);
      // A volume inside another one shares its old copy.
      for (const inner of volumes) if (isWithin(inner.path, volume.path)) changedMs[inner.id] = lastChangeMs;
    }
    return isMeasuring ? { changedMs } : {};
  },

  "clone-copy": cloneOldCopy,

  async install({ volumes, copy }, work) {
    await installVolumes(keepOutermost(volumes), copy, work);
    return await reportOldCopies(volumes, work);
  },

  async "set-aside"({ volumes }, work) {
    for (const volume of volumes) requireRenamable(volume);
    for (const volume of keepOutermost(volumes)) await setAside(volume, work.assignment.operation);
    return await reportOldCopies(volumes, work);
  },

  async remove({ volumes, copies, isWhole }, { signal }) {
    const remove = async (path: string) => {
      await removeTree(path, signal);
      await syncPath(dirname(path)).catch(ignoreMissing);
    };
    if (isWhole) {
      for (const volume of volumes) requireRenamable(volume);
      for (const volume of volumes) await requireNoTwin(volume);
      await requireUnused(volumes);
    }
    for (const volume of volumes) {
      for (const copy of copies.map((operation) => findCopy("old", volume, operation))) {
        await checkStore(copy);
        for (const name of await listOptional(dirname(copy)))
          if (`${name}.`.startsWith(`${basename(copy)}.`)) await remove(join(dirname(copy), name));
      }
      if (!isWhole) continue;
      await remove(resolvePath(volume.path));
      await forgetVolume(volume);
    }
    return {};
  },
};

async function measureUsage(volumes: readonly VolumeRef[], signal: AbortSignal): Promise<number> {
  if (volumes.length === 0) return 0;
  // du fails if a file is missing or vanishes, but still prints the sum.
  const script = 'du --summarize --total --block-size=1 -- "$@" | tail -n 1';
  const paths = volumes.map(({ path }) => resolvePath(path));
  return Number.parseInt(await runTool(["sh", "-c", script, "sh", ...paths], signal), 10) || 0;
}

async function holdsData(path: string): Promise<boolean> {
  const found = await lstat(path).catch(ignoreMissing);
  if (!found?.isDirectory()) return found !== undefined && found.size > 0;
  await using directory = await opendir(path);
  return (await directory.read()) !== null;
}

async function reportOldCopies(volumes: readonly VolumeRef[], { assignment }: Work): Promise<TaskResult> {
  const ids: string[] = [];
  for (const outer of keepOutermost(volumes))
    if (await isPresent(findCopy("old", outer, assignment.operation)))
      ids.push(...volumes.flatMap(({ id, path }) => (isWithin(path, outer.path) ? id : [])));
  return { setAside: ids };
}
