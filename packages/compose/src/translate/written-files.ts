// A single file that is mounted without `:ro`. It may be a database or just a configuration, and nothing in a Compose file tells which.
import { isWithin, PROJECTS } from "./colocate.ts";
import { flatten } from "./copies.ts";
import { addMount, type Mount, statSource } from "./mount.ts";
import type { Origin } from "./origin.ts";
import type { Output } from "./output.ts";

/** What the cluster has already. */
export interface Deployed {
  /** False while a machine runs a release that mounts such files read-only. */
  readonly canWriteFiles: boolean;
  /** The paths of all volumes of its services. */
  readonly volumes: readonly string[];
  /** Those of the services that are not being translated, for example because their profile is inactive. */
  readonly volumesOfOthers?: readonly string[];
  /** Returns the number of replicas of a service of the project. */
  readonly countReplicas: (service: string) => number | undefined;
  /** Set if the project was taken over from Docker. */
  readonly origin?: Origin | undefined;
}

export const NOTHING_DEPLOYED: Deployed = { canWriteFiles: true, volumes: [], countReplicas: () => undefined };

/** Has the copies of single replicas. It is a cache, and so pins no service. */
const COPIES = "/var/cache/rkt/files";
/** A larger file does not travel with a revision. */
const COPY_BYTES_MAX = 1 << 20;

function mayRunAnywhere(out: Output, data: readonly Mount[], { countReplicas }: Deployed): boolean {
  if (out.last("Global") === "true" || /^(?:false|no|off|0)$/i.test(out.last("Pin") ?? "")) return true;
  if (out.last("AtMostOnce") !== undefined) return true;
  return Number(out.last("Replicas") ?? countReplicas(out.name) ?? 1) > 1 && !data.some((one) => one.out === out);
}

/**
 * Mounts the files that some service may write, and returns those mounts. `kept` are the ones that are data.
 *
 * @param files the mounts of single files with relative paths
 * @param data the other mounts that pin their services
 */
export function mountWrittenFiles(files: readonly Mount[], data: readonly Mount[], deployed: Deployed) {
  const [mounted, kept]: [Mount[], Mount[]] = [[], []];
  for (const [source, mounts] of Map.groupBy(files, (mount) => mount.source)) {
    const writers = mounts.filter(({ isReadOnly }) => !isReadOnly);
    const [first] = writers;
    if (first === undefined) continue;
    const { project } = first.out;
    const path = `/var/lib/${PROJECTS}/${project.name}/${flatten(source)}`;
    const [found, isStored] = [statSource(first), deployed.volumes.includes(path)];
    if (found === undefined && !isStored) continue;
    const isData = isStored || writers.some(({ out }) => !mayRunAnywhere(out, data, deployed));
    const obstacle = isStored ? undefined : findObstacle(first, isData, data, deployed);
    if (obstacle !== undefined) {
      for (const { node } of writers) node.warn(`mounts ${source} read-only, ${obstacle}; add :ro if that is enough`);
      continue;
    }
    for (const mount of isData ? mounts : writers) {
      const { out, node } = mount;
      const own = isData ? path : `${COPIES}/${project.name}.${out.name}.%i.${flatten(source)}`;
      out.directories.push({ path: own, owner: "0:0", seed: found && source, isFile: true, position: node.position });
      addMount(mount, own);
      mounted.push(mount);
      if (isData) kept.push(mount);
      if (mount.isReadOnly) continue;
      node.warn(
        isData
          ? `copies ${source} to ${path}, which pins the service; if it is below 1 MiB, later deploys update it unless the container has changed it; if the container only reads it, add :ro`
          : `gives each replica its own copy of ${source}, whose changes are neither shared nor backed up; if the container only reads it, add :ro`,
      );
    }
  }
  return { mounted, kept };
}

function findObstacle(file: Mount, isData: boolean, data: readonly Mount[], deployed: Deployed): string | undefined {
  if (!deployed.canWriteFiles) return "until all machines have Keelson 0.6.0";
  const outer = data.find(({ source, isReadOnly }) => !isReadOnly && isWithin(file.source, source));
  if (outer !== undefined) return `since it lies in the writable directory ${outer.source}, which has its own copy`;
  const isTooLarge = !isData && (statSource(file)?.size ?? 0) > COPY_BYTES_MAX;
  return isTooLarge ? "since it is too large to be copied for each replica" : undefined;
}
