// Recognizes the directories of a project by their paths.
import { isWithin, NAMED } from "../../data/core/volumes.ts";

/** Reports whether a path is a replica's writable copy of a file. Project names have no dots. */
export const isFileCopy = (project: string, path: string): boolean =>
  new RegExp(`^/var/cache/rkt/files/${project}\\.[\\w-]+\\.%i\\.[\\w.-]+$`).test(path);

/** Reports whether a path is named like a volume or a directory of a project. */
export function isProjectDirectory(project: string, path: string): boolean {
  const prefix = [`${NAMED}${project}_`, `/var/lib/rkt/projects/${project}/`].find((one) => path.startsWith(one));
  // No subdirectory, because the container of its parent could turn it into a link.
  return prefix !== undefined && /^\w[\w.-]*(?:\.%i)?$/.test(path.slice(prefix.length));
}

/** Returns the names of the volumes that begin with the name of a project, without the number of a replica. */
export function listOwnVolumes(project: string, paths: readonly string[]): string[] {
  const own = paths.filter((path) => path.startsWith(`${NAMED}${project}_`));
  return own.map((path) => path.slice(NAMED.length).replace(/(?:\.\d+)?(?:\/.*)?$/, ""));
}

/** Reports whether a volume can belong to more than one project. A name with one underscore fits only one. */
export const isAmbiguous = (volume: string): boolean => /_.*_/.test(volume);

/** Reports whether a path lies in a directory that a credential can mount, for any of the replicas that use them. */
export function liesInDirectory(path: string, directory: string): boolean {
  const ofFirstReplica = (one: string) => one.replaceAll("%i", "1").replace(/\.\d+(?=\/|$)/, ".1");
  const isMountable = /^\/var\/(?:lib\/rkt\/(?:volumes|projects\/[^/]+)|cache\/rkt\/files)\/./.test(directory);
  return isMountable && isWithin(ofFirstReplica(path), ofFirstReplica(directory));
}
