import { join, relative } from "node:path/posix";
import { isWithin } from "./paths.ts";

interface Mount {
  readonly number: string;
  readonly root: string;
  readonly mount: string;
}

/** Returns the mount that a bind mount of a path would be. */
function locate(path: string, machine: readonly Mount[]): Mount | undefined {
  const holder = machine
    .filter(({ mount }) => isWithin(path, mount))
    .toSorted((a, b) => a.mount.length - b.mount.length)
    .at(-1);
  return holder && { number: holder.number, root: join(holder.root, relative(holder.mount, path)), mount: path };
}

/**
 * Reports whether another mount namespace has a bind mount of a path, or of something inside it. A mount of a directory above the path is
 * ignored, since monitoring agents mount the whole machine.
 */
export function isMountedIn(path: string, machine: readonly Mount[], other: readonly Mount[]): boolean {
  const place = locate(path, machine);
  return other.some(
    ({ number, root, mount }) =>
      number === place?.number &&
      isWithin(root, place.root) &&
      !machine.some((own) => own.number === number && own.root === root && mount.endsWith(own.mount)),
  );
}

/**
 * Reports whether a container has a writable mount of a path, of something inside it, or of a directory above it. A mount of the whole machine is
 * ignored, since monitoring agents have one.
 */
export function isWritableIn(
  path: string,
  machine: readonly Mount[],
  container: readonly (Mount & { readonly isReadOnly: boolean })[],
): boolean {
  const places = [locate(path, machine) ?? [], machine.filter(({ mount }) => isWithin(mount, path))].flat();
  const top = locate("/", machine);
  const wholeMachine = container.filter(({ number, root }) => number === top?.number && root === top.root);
  return container.some(
    ({ number, root, mount, isReadOnly }) =>
      !isReadOnly &&
      !wholeMachine.some((whole) => isWithin(mount, whole.mount)) &&
      places.some((place) => place.number === number && (isWithin(root, place.root) || isWithin(place.root, root))),
  );
}
