// Says where the services will find the directories and files that Docker's containers have mounted.
import { resolve } from "node:path";
import { locateCopy, nameSource, type Origin, type Project } from "@keelson/compose";
import { digestFiles } from "../deploy/digest.ts";
import type { StoredOrigin } from "../deploy/origin.ts";
import { type DockerContainer, isInDataRoot } from "./inventory.ts";

/**
 * Returns all paths that Docker has mounted. On the same server they stay where they are. From another one, those that a
 * container may write to are copied, and deploys send the rest.
 */
export function listOriginPaths(
  project: Project,
  containers: readonly DockerContainer[],
  isElsewhere: boolean,
): Origin {
  const paths = new Map<string, string>();
  // A container that is left over from another directory must not decide.
  const sorted = containers.toSorted((a, b) => Number(a.isRunning) - Number(b.isRunning));
  for (const { directory = project.directory, mounts } of sorted.filter(({ isOneOff }) => !isOneOff))
    for (const { source: path, isWritable } of mounts) {
      if (path === undefined || isInDataRoot(path) || (isElsewhere && !isWritable)) continue;
      const source = nameSource(directory, path);
      paths.set(source, isElsewhere ? locateCopy(project.name, source) : path);
    }
  return {
    paths: [...paths].map(([source, path]) => ({ source, path })),
    keepsPorts: true,
    requires: isElsewhere ? "writable" : "all",
  };
}

/** Returns what the cluster stores. `used` are the paths that the services mount. */
export async function storeOrigin(project: Project, origin: Origin, used: readonly string[]): Promise<StoredOrigin> {
  const paths: StoredOrigin["paths"] = [];
  for (const { source, path } of origin.paths) {
    const local = resolve(project.directory, source);
    const isInPlace = origin.requires === "all";
    // The service of another profile may come later.
    if (used.includes(path) || (isInPlace && !source.startsWith("./..")))
      paths.push({ source, path, digest: await digestFiles(isInPlace ? path : local) });
  }
  return { paths, keepsPorts: origin.keepsPorts };
}
