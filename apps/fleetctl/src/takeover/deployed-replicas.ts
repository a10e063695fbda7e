// Finds our side of each of Docker's containers, for the way back. These functions are pure.
import type { ServiceEntity } from "@keelson/services/client";
import { serviceName } from "@keelson/services/definition";
import { type UnitOption, unnamedVolumePath } from "@keelson/unit";
import { isWithin } from "@keelson/volumes/copy";
import type { DockerContainer } from "./inventory.ts";
import { groupByService } from "./matching.ts";
import { listMounts, type Replica, type ReplicaMount } from "./replicas.ts";

interface UnitFile {
  readonly name: string;
  readonly options: readonly UnitOption[];
}

interface Cluster {
  readonly services: readonly Pick<ServiceEntity, "name" | "volumes">[];
  readonly units: readonly UnitFile[];
  /** What a deploy of the project's files would send. */
  readonly definitions: readonly UnitFile[];
  readonly volumes: readonly { readonly path: string }[];
  /**
   * Looks at this machine's disk, because the cluster lists a new volume only after a while. A file in the place of an
   * unnamed volume says that the data is in the named volume above it.
   */
  readonly isDirectory: (path: string) => boolean;
}

/** Docker gives a volume of the image its own directory even inside a named volume, where we keep its files. */
function listInnerMounts(container: DockerContainer, ours: readonly ReplicaMount[]): ReplicaMount[] {
  const inner: ReplicaMount[] = [];
  for (const { target, isVolume } of container.mounts) {
    const above = ours.filter((mount) => isWithin(target, mount.target));
    const outer = above.toSorted((a, b) => a.target.length - b.target.length).at(-1);
    if (isVolume && outer?.kind === "data" && outer.target !== target)
      inner.push({ target, kind: "data", path: outer.path + target.slice(outer.target.length) });
  }
  return inner;
}

/**
 * A unit says where its data is. A service that is stopped or destroyed, or a job between its runs, has none, so its
 * definition says where the next unit would look.
 */
function listOwnMounts(cluster: Cluster, service: string, index: number, container: DockerContainer): ReplicaMount[] {
  const name = `${service}@${index}.service`;
  const known = [...cluster.volumes, ...cluster.services.flatMap(({ volumes = [] }) => volumes)];
  const isStored = ({ path }: ReplicaMount) => path !== undefined && known.some((one) => isWithin(path, one.path));
  const unit = cluster.units.find((one) => one.name === name);
  const options = (unit ?? cluster.definitions.find((one) => one.name === service))?.options ?? [];
  const declared = listMounts(options, name, []).filter(({ kind }) => kind !== "temporary");
  // Without a unit, the service may never have run.
  const used = declared.filter((mount) => unit !== undefined || mount.kind !== "data" || isStored(mount));
  const ofImage = container.mounts.map(
    ({ target }) => ({ target, kind: "data", path: unnamedVolumePath(name, target) }) as const,
  );
  return [...used, ...ofImage.filter((mount) => isStored(mount) || cluster.isDirectory(mount.path))];
}

/** Returns a replica for each of Docker's containers. */
export function listDeployedReplicas(
  project: string,
  cluster: Cluster,
  containers: readonly DockerContainer[],
): Replica[] {
  const replicas: Replica[] = [];
  for (const [service, own] of groupByService(containers))
    for (const [i, container] of own.entries()) {
      const index = i + 1;
      const mounts = listOwnMounts(cluster, serviceName(project, service), index, container);
      const sent = container.mounts
        .filter(({ isVolume, isWritable }) => !isVolume && !isWritable)
        .filter(({ target }) => !mounts.some((one) => one.target === target))
        .map(({ target }) => ({ target, kind: "sent" }) as const);
      replicas.push({ service, index, mounts: [...mounts, ...listInnerMounts(container, mounts), ...sent] });
    }
  return replicas;
}
