// Renames volumes. Each function can be repeated after a crash at any point, and none deletes data.
import { lstat, readlink, rename, rm, unlink } from "node:fs/promises";
import { basename, dirname, join, relative } from "node:path";
import { makeDirectories, replaceFile, syncPath } from "@keelson/host/files";
import { ignoreMissing } from "@keelson/host/optional";
import type { VolumeRef } from "../core/index.ts";
import { VOLUME_DIRECTORY } from "../core/paths.ts";
import { requireRenamable } from "./checks.ts";
import {
  checkStore,
  findCopy,
  findIncoming,
  makeParents,
  makeStore,
  type OperationFiles,
  readIncomingState,
  writeIncomingState,
} from "./layout.ts";
import { resolvePath } from "./resolve.ts";
import { runTool } from "./tools.ts";

/** Reports whether a path exists, without following a link. */
export const isPresent = async (path: string): Promise<boolean> =>
  (await lstat(path).catch(ignoreMissing)) !== undefined;

/** Puts the incoming data, or the old copy `copy`, in place. Nothing is renamed unless the data of all volumes is there. */
export async function installVolumes(
  volumes: readonly VolumeRef[],
  copy: string | undefined,
  work: OperationFiles,
): Promise<void> {
  const sources = new Map<VolumeRef, string | undefined>();
  for (const volume of volumes) {
    const source = copy === undefined ? findIncoming(volume, work) : findCopy("old", volume, copy);
    await checkStore(copy === undefined ? dirname(source) : source);
    const [state, hasSource] = [await readIncomingState(volume, work), await isPresent(source)];
    if (state === "absent" || (copy !== undefined && volume.isOptional && !hasSource && state === undefined)) continue;
    requireRenamable(volume);
    if (hasSource && (copy !== undefined || state !== undefined)) sources.set(volume, source);
    else if (state === "installing" && (await isPresent(resolvePath(volume.path)))) sources.set(volume, undefined);
    else
      throw new Error(
        `the new data for the volume ${volume.path} is ${hasSource ? "incomplete" : "missing"} at ${source}`,
      );
  }
  for (const [volume, source] of sources) {
    if (source !== undefined) {
      await setAside(volume, work.assignment.operation);
      // From here on, data at the volume's path can only be the new data.
      await writeIncomingState(volume, work, "installing");
      await makeParents(resolvePath(volume.path));
      await renameDurably(source, resolvePath(volume.path));
    } else await syncPath(dirname(resolvePath(volume.path)));
    await markFilled(volume);
  }
}

/** Turns a volume, if it exists, into the old copy of an operation. */
export async function setAside(volume: VolumeRef, operation: string): Promise<void> {
  const [path, copy] = [resolvePath(volume.path), findCopy("old", volume, operation)];
  if (await isPresent(path)) {
    await makeStore(copy);
    // If something has created the path again since an interrupted attempt, both are kept.
    await renameDurably(path, (await isPresent(copy)) ? `${copy}.${crypto.randomUUID()}` : copy);
  } else if (await isPresent(copy)) await syncPath(dirname(copy));
  await forgetVolume(volume);
}

/** Removes what rkt and systemd keep beside a volume that is gone. */
export async function forgetVolume(volume: VolumeRef): Promise<void> {
  for (const mark of findMarks(volume) ?? []) await rm(mark, { force: true });
  // systemd creates the link of DynamicUser= again, and moves a directory that it finds in its place.
  const isLink = (await lstat(volume.path).catch(ignoreMissing))?.isSymbolicLink();
  if (isLink && (await readlink(volume.path)).endsWith(`private/${relative("/var/lib", volume.path)}`))
    await unlink(volume.path);
}

async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncPath(dirname(to));
  await syncPath(dirname(from));
}

/** Returns the files with which rt-volumes records that it has filled a volume from the image, and that it is doing so. */
function findMarks({ path }: VolumeRef): [filled: string, filling: string] | undefined {
  if (!/^(?:[^./][^/]*|\.units\/[^/]+\/[^/]+)$/.test(relative(VOLUME_DIRECTORY, path))) return undefined;
  return [join(dirname(path), ".filled", basename(path)), join(dirname(path), ".filled", `.${basename(path)}`)];
}

/** Keeps rkt from giving an empty volume the contents and the owner from the image. An optional volume may never have been filled. */
async function markFilled(volume: VolumeRef): Promise<void> {
  const [mark] = findMarks(volume) ?? [];
  if (mark === undefined || volume.isOptional) return;
  await makeDirectories(dirname(mark));
  // The format of `identity` in rt-lib.
  await replaceFile(mark, await runTool(["env", "TZ=UTC0", "stat", "-c", "%i %W %w", volume.path]));
}
