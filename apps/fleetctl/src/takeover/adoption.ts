// Tells the cluster which replicas must run on this machine. These functions are pure.
import { type Definition, requirementsOf } from "@keelson/services/definition";
import { unnamedVolumeTarget } from "@keelson/unit";
import { isWithin } from "@keelson/volumes/copy";
import type { Replica } from "./replicas.ts";

/** @param paths the directories that have Docker's data */
export function adoptData(
  definition: Definition,
  replicas: readonly Replica[],
  paths: readonly string[],
  home: string,
): Definition {
  // The cluster refuses a service that needs this machine, but may run elsewhere, so its own choices do not count here.
  const options = definition.options.filter(({ section }) => section !== "X-Fleet");
  const runtime = { ...definition.runtime, isGlobal: false, files: [], secrets: [] };
  const adopted: NonNullable<Definition["adopted"]> = [];
  for (const { index, mounts } of replicas) {
    const { volumes = [] } = requirementsOf({ name: definition.name, options, runtime }, index);
    const own = mounts.filter(({ kind }) => kind === "data").map(({ path }) => path);
    const filled = [...new Set(own)]
      .filter((path) => path !== undefined)
      .filter((path) => volumes.includes(path) || unnamedVolumeTarget(path) !== undefined)
      .filter((path) => paths.some((one) => isWithin(path, one)));
    const isTied = volumes.some((path) => path.endsWith(".from-docker"));
    if (filled.length > 0 || isTied) adopted.push({ index, paths: filled });
  }
  return adopted.length === 0 ? definition : { ...definition, home, adopted };
}
