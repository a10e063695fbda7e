import { lstat, rm } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { listOptional } from "@keelson/host/optional";
import { keptName } from "../core/make-plan.ts";
import type { PodStore } from "./pod-store.ts";

const GUARD = `The data of this path is in the named volume above it. Keelson 0.4.0 and earlier would hide it
behind an empty volume, so this file keeps them from starting the container. Upgrade the machine.
`;

/** Splits the directory of a unit into its volumes and the files of {@link guardCoveredVolumes}. */
async function listDirectory(directory: string): Promise<{ volumes: string[]; guards: string[] }> {
  const [volumes, guards]: [string[], string[]] = [[], []];
  for (const name of await listOptional(directory))
    ((await lstat(join(directory, name))).isFile() ? guards : volumes).push(name);
  return { volumes, guards };
}

/** Returns the names of the unnamed volumes that a unit has, including any that rkt 0.1.0 kept in its pod. */
export async function listUnitVolumes(pods: PodStore, unit: string): Promise<string[]> {
  const uuid = await pods.named(unit);
  const place = uuid === undefined ? undefined : await pods.find(uuid);
  const { apps = [], volumes = [] } = (place && (await pods.intactPlan(place))) ?? {};
  const inPod = apps
    .flatMap(({ mounts }) => mounts)
    .filter(({ volume }) => volumes.some(({ name, kind }) => name === volume && kind === "empty"));
  return [...(await listDirectory(pods.unitVolumes(unit))).volumes, ...inPod.map(({ path }) => keptName(path))];
}

/** Puts a file where an earlier release would create a volume for each path. After a rollback, a database then fails to start instead of starting empty. */
export async function guardCoveredVolumes(pods: PodStore, unit: string, paths: readonly string[]): Promise<void> {
  const directory = pods.unitVolumes(unit);
  const [wanted, present] = [new Set(paths.map(keptName)), new Set((await listDirectory(directory)).guards)];
  for (const name of present.difference(wanted)) await rm(join(directory, name));
  for (const name of wanted.difference(present)) {
    await makeDirectories(directory, 0o755);
    await replaceFile(join(directory, name), GUARD);
  }
}
