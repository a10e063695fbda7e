export const VOLUME_DIRECTORY = "/var/lib/rkt/volumes";
/** Contains the writable directories of each Compose project. */
export const PROJECT_DIRECTORY = "/var/lib/rkt/projects";

/** Reports whether a path is a directory or lies inside it. */
export const isWithin = (path: string, directory: string): boolean =>
  directory === "/" || `${path}/`.startsWith(`${directory}/`);

/** Reports whether a path lies inside a directory, and is not the directory itself. */
export const isBelow = (path: string, directory: string): boolean => path !== directory && isWithin(path, directory);

/** Leaves out the volumes that lie inside another one, since they are copied and renamed together with it. */
export function keepOutermost<T extends { readonly path: string }>(volumes: readonly T[]): T[] {
  return volumes.filter(({ path }) => !volumes.some((other) => isBelow(path, other.path)));
}

/** Escapes a path for the patterns of find and rsync. */
export const escapePattern = (path: string): string => path.replaceAll(/[\\*?[]/g, "\\$&");

/** Returns an id that is about to become a file name. @throws Error if it could lead to another directory */
export function checkId(id: string): string {
  if (!/^[a-z0-9-]+$/.test(id)) throw new Error(`${JSON.stringify(id)} is not a valid id`);
  return id;
}
