// Finds our side of each of Docker's containers, for the way back. These functions are pure.
import { resolve } from "node:path";
import { locateCopy, nameAnonymousVolume, nameOf, nameSource, type Project } from "@keelson/compose";
import type { ServiceEntity } from "@keelson/services/client";
import { serviceName } from "@keelson/services/definition";
import { type UnitOption, unnamedVolumePath } from "@keelson/unit";
import { isWithin, VOLUME_DIRECTORY } from "@keelson/volumes/copy";
import type { DockerContainer } from "./inventory.ts";
import { groupByService } from "./matching.ts";
import { listMounts, type Replica, type ReplicaMount } from "./replicas.ts";

type Named = Pick<Project, "name" | "directory">;

/** Returns the volumes of the cluster that stand for a container's mounts, by the paths that a deploy gives them. */
function findMounts(project: Named, container: DockerContainer, index: number, stored: readonly string[]) {
  const key = nameOf(container.service);
  const mounts: ReplicaMount[] = [];
  for (const { name, source, target, isVolume } of container.mounts) {
    const relative = source && nameSource(container.directory ?? project.directory, source);
    const candidates = [
      isVolume ? `${VOLUME_DIRECTORY}/${name}` : undefined,
      `${VOLUME_DIRECTORY}/${nameAnonymousVolume(project.name, key, target)}.${index}`,
      unnamedVolumePath(`${serviceName(project.name, key)}@${index}.service`, target),
      relative && locateCopy(project.name, relative),
      source,
      relative && resolve(project.directory, relative),
    ];
    const path = candidates.find((one) => one !== undefined && stored.includes(one));
    if (path !== undefined) mounts.push({ target, kind: "data", path });
  }
  return mounts;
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
 * Returns a replica for each of Docker's containers. A unit says where its data is. A service that is stopped or
 * destroyed, or a job between its runs, has none, but its volumes are still in the cluster.
 */
export function listDeployedReplicas(
  project: Named,
  services: readonly Pick<ServiceEntity, "name" | "volumes">[],
  units: readonly { readonly name: string; readonly options: readonly UnitOption[] }[],
  containers: readonly DockerContainer[],
  volumes: readonly { readonly path: string }[],
): Replica[] {
  const stored = [...volumes, ...services.flatMap((service) => service.volumes ?? [])].map(({ path }) => path);
  const replicas: Replica[] = [];
  for (const [service, own] of groupByService(containers))
    for (const [i, container] of own.entries()) {
      const index = i + 1;
      const unit = units.find(({ name }) => name === `${serviceName(project.name, service)}@${index}.service`);
      const declared = unit === undefined ? [] : listMounts(unit.options, unit.name, []);
      const known = declared.filter(({ kind }) => kind !== "temporary");
      const mounts = [...known, ...findMounts(project, container, index, stored)];
      const sent = container.mounts
        .filter(({ isVolume, isWritable }) => !isVolume && !isWritable)
        .filter(({ target }) => !mounts.some((one) => one.target === target))
        .map(({ target }) => ({ target, kind: "sent" }) as const);
      replicas.push({ service, index, mounts: [...mounts, ...listInnerMounts(container, mounts), ...sent] });
    }
  return replicas;
}
