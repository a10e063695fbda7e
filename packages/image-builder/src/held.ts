import { readControl, sourceOf } from "./control.ts";
import { findDeb } from "./debs.ts";
import { PackageLockError } from "./errors.ts";
import { byStableName, isKernel, type LockedPackage, type PackageLock, toStableName } from "./lock.ts";

/** Packages that a build installs in exactly these versions, although the mirror has newer ones. */
export interface HeldPackages {
  readonly lock: PackageLock;
  /** Directory with their .deb files, which the mirror no longer has. */
  readonly store: string;
}

/**
 * Selects the named packages of a lock, and the other packages of their sources, which usually require the same version.
 * Returns undefined if the lock has none of them. The kernel's name is `linux-image`.
 * @throws {PackageLockError} if the store lacks a named package
 */
export async function selectHeld(
  lock: PackageLock,
  names: readonly string[],
  store: string,
): Promise<HeldPackages | undefined> {
  const readSource = async (locked: LockedPackage) => {
    const deb = findDeb([store], locked);
    return deb && sourceOf(await readControl(deb)).name;
  };
  const sources = new Set<string | undefined>();
  for (const [name, locked] of byStableName(lock)) {
    if (!names.includes(name)) continue;
    const source = await readSource(locked);
    if (source === undefined)
      throw new PackageLockError(
        `cannot hold ${name} at ${locked.version}, because ${store} lacks ${locked.sha256}.deb. Restore that file from a backup.`,
      );
    sources.add(source);
  }
  if (sources.size === 0) return undefined;
  const packages: Record<string, LockedPackage> = {};
  for (const [name, locked] of Object.entries(lock.packages))
    if (sources.has(await readSource(locked))) packages[name] = locked;
  return { lock: { ...lock, packages }, store };
}

/** Returns a lock in which the held packages replace their other versions. */
export function applyHeld(lock: PackageLock, held: HeldPackages | undefined): PackageLock {
  if (held === undefined) return lock;
  const hasKernel = Object.keys(held.lock.packages).some(isKernel);
  const others = Object.entries(lock.packages).filter(([name]) => !(hasKernel && isKernel(name)));
  return { ...lock, packages: { ...Object.fromEntries(others), ...held.lock.packages } };
}

/** @throws {PackageLockError} if a build has installed another version of a held package */
export function checkHeld(installed: PackageLock, held: HeldPackages | undefined): void {
  const wanted = byStableName(held?.lock);
  for (const [name, { version }] of Object.entries(installed.packages)) {
    const own = wanted.get(toStableName(name))?.version ?? version;
    if (own !== version)
      throw new PackageLockError(
        `${name} is held at ${own}, but apt has installed ${version}. Also hold the packages that need it.`,
      );
  }
}
