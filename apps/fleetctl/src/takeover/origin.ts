// Says where the services will find the directories and files that Docker's containers have mounted.
import { isAbsolute, resolve } from "node:path";
import { locateCopy, nameOf, nameSource, type Origin, type Project } from "@keelson/compose";
import { isWithin } from "@keelson/volumes/copy";
import { digestFiles } from "../deploy/digest.ts";
import { listInactivePaths } from "./inactive-services.ts";
import { type DockerContainer, type DockerMount, isInDataRoot } from "./inventory.ts";
import { isWritten } from "./matching.ts";
import type { StoredOrigin } from "./record.ts";
import type { Replica } from "./replicas.ts";

/**
 * Returns all paths that Docker has mounted. On the same server they stay where they are. From another one, those are
 * copied that have writable parts, and the rest is used in the project's directory here. An absolute path keeps its name.
 */
export function listOriginPaths(
  project: Project,
  containers: readonly DockerContainer[],
  isElsewhere: boolean,
): Origin {
  const paths = new Map<string, string>();
  if (!isElsewhere)
    for (const path of listInactivePaths(project, containers))
      paths.set(nameSource(containers[0]?.directory ?? project.directory, path), path);
  // A container that is left over from another directory must not decide.
  const sorted = containers.toSorted((a, b) => Number(a.isRunning) - Number(b.isRunning));
  for (const container of sorted.filter(({ isOneOff }) => !isOneOff))
    for (const path of listSources(container.mounts)) {
      const source = nameSource(container.directory ?? project.directory, path);
      const here = resolve(project.directory, source);
      if (!isElsewhere) paths.set(source, path);
      else if (!isWritten(path, containers) || isMountedAbsolutely(project, here)) paths.set(source, here);
      else paths.set(source, locateCopy(project.name, source));
    }
  return {
    paths: [...paths].map(([source, path]) => ({ source, path })),
    keepsPorts: true,
    requires: isElsewhere ? "writable" : "all",
  };
}

/** Reports whether the file names a path in the project's directory in full, as `${PWD}/uploads` does. */
function isMountedAbsolutely({ directory, services }: Project, path: string): boolean {
  const mounts = services.values().flatMap((service) => service.peek("volumes")?.items ?? []);
  const sources = mounts.map((mount) => mount.peek("source")?.text).filter((source) => source !== undefined);
  return isWithin(path, resolve(directory)) && sources.some((source) => isAbsolute(source) && resolve(source) === path);
}

/** Returns the paths of Docker's computer behind some mounts, apart from Docker's own volumes. */
function listSources(mounts: readonly DockerMount[]): string[] {
  const sources = mounts.map(({ source }) => source);
  return sources.filter((path) => path !== undefined).filter((path) => !isInDataRoot(path));
}

/**
 * Returns what the cluster stores: the paths of the services, and those of the inactive ones that may follow later.
 */
export async function storeOrigin(
  project: Project,
  origin: Origin,
  replicas: readonly Replica[],
  containers: readonly DockerContainer[],
): Promise<StoredOrigin> {
  const later = containers.filter((one) => !replicas.some(({ service }) => service === nameOf(one.service)));
  const used = [
    ...replicas.flatMap(({ mounts }) => mounts.map(({ path }) => path)),
    ...listSources(later.flatMap(({ mounts }) => mounts)),
    ...listInactivePaths(project, containers),
  ];
  const paths: StoredOrigin["paths"] = [];
  for (const { source, path } of origin.paths.filter((one) => used.includes(one.path))) {
    const digest = await digestFiles(origin.requires === "all" ? path : resolve(project.directory, source));
    paths.push({ source, path, digest });
  }
  return { paths, keepsPorts: origin.keepsPorts };
}
