import { lstat, readdir, rename, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { run } from "@keelson/host/command";
import { makeDirectories, syncPath } from "@keelson/host/files";
import { isMissing, pathExists } from "@keelson/host/optional";
import type { PodPlan } from "../core/plan.ts";
import { appFile } from "../core/start-files.ts";
import { hasOtherIds } from "../core/user-namespace.ts";
import type { PodStore } from "./pod-store.ts";

/** Fills the pod's new volumes from its images, so that the start need not do it. */
export async function fillVolumes(scripts: string, directory: string, plan: PodPlan): Promise<void> {
  for (const { name } of plan.apps) {
    if (!(await pathExists(join(directory, appFile(name, "volumes"))))) continue;
    const script = [join(scripts, "rt-volumes"), "prepare", directory, name];
    // A large image on a slow disk takes its time. The unit that prepares the pod has a limit.
    await run(["unshare", "--mount", "--propagation=private", "--", ...script], {
      timeoutMs: Number.POSITIVE_INFINITY,
    });
  }
}

/**
 * Creates a null device for each app whose user is not root on the machine. crun before 1.24 gives the files of its standard streams to the
 * app's user, who would then own the machine's /dev/null.
 */
export async function makeNullDevices(directory: string, plan: PodPlan): Promise<void> {
  for (const { name, process } of plan.apps) {
    if (process.user.uid === 0 && process.user.gid === 0 && !hasOtherIds(plan.users)) continue;
    // Without the permission to create devices, as in some containers, the app gets the stream of its caller.
    await run(["mknod", "--mode=666", join(directory, "apps", name, "null"), "c", "1", "3"], { check: false });
  }
}

/**
 * Moves volumes out of the unit's previous pod, if that was prepared by rkt 0.1.0, which kept them there. A link in their place keeps that pod
 * usable until the new one replaces it.
 */
export async function adoptVolumes(pods: PodStore, unit: string, plan: PodPlan): Promise<void> {
  const uuid = await pods.named(unit);
  const place = uuid === undefined ? undefined : await pods.find(uuid);
  const before = place === undefined ? undefined : await pods.intactPlan(place);
  if (place === undefined || before === undefined) return;
  const mounts = before.apps.flatMap((app) => app.mounts);
  for (const { volume: name, path } of plan.apps.flatMap((app) => app.mounts)) {
    const volume = plan.volumes.find((each) => each.name === name);
    const old = mounts.find((mount) => mount.path === path)?.volume;
    const isOwn = before.volumes.some((each) => each.name === old && each.kind === "empty");
    if (volume?.kind !== "host" || !volume.source.startsWith(pods.unitVolumes(unit)) || old === undefined || !isOwn)
      continue;
    const from = join(place.directory, "volumes", old);
    if ((await pathExists(volume.source)) || !(await hasContent(from))) continue;
    await makeDirectories(dirname(volume.source), 0o755);
    await rename(from, volume.source);
    await symlink(volume.source, from);
    await syncPath(dirname(volume.source));
    await syncPath(dirname(from));
  }
}

async function hasContent(path: string): Promise<boolean> {
  try {
    return (await lstat(path)).isDirectory() && (await readdir(path)).length > 0;
  } catch (error) {
    if (isMissing(error)) return false;
    throw error;
  }
}
