import { join, relative } from "node:path/posix";
import { isWithin } from "./paths.ts";

interface Mount {
  readonly number: string;
  readonly root: string;
  readonly mount: string;
}

/**
 * Reports whether another mount namespace has a bind mount of a path, or of something inside it. A mount of a directory above the path is
 * ignored, since monitoring agents mount the whole machine.
 */
export function isMountedIn(path: string, machine: readonly Mount[], other: readonly Mount[]): boolean {
  const holder = machine
    .filter(({ mount }) => isWithin(path, mount))
    .toSorted((a, b) => a.mount.length - b.mount.length)
    .at(-1);
  if (holder === undefined) return false;
  const inFileSystem = join(holder.root, relative(holder.mount, path));
  return other.some(
    ({ number, root, mount }) =>
      number === holder.number &&
      isWithin(root, inFileSystem) &&
      !machine.some((own) => own.number === number && own.root === root && mount.endsWith(own.mount)),
  );
}
