import { readJsonObject } from "@keelson/types";
import * as z from "zod";
import { compareVersions } from "./debian-version.ts";
import { PackageLockError } from "./errors.ts";

/** A package of a build. */
export interface LockedPackage {
  readonly version: string;
  /** SHA-256 of the .deb file, lower-case hex. */
  readonly sha256: string;
}

/** Content of `image/packages.lock.json`: all packages of a build, by name. */
export interface PackageLock {
  readonly suite: string;
  readonly architecture: string;
  readonly packages: Readonly<Record<string, LockedPackage>>;
}

const lockSchema = z.strictObject({
  suite: z.string(),
  architecture: z.string(),
  packages: z.record(
    z.string(),
    z.strictObject({ version: z.string().min(1), sha256: z.string().regex(/^[0-9a-f]{64}$/) }),
  ),
});

/** Parses a lock file. @throws {PackageLockError} */
export function parseLock(text: string, path: string): PackageLock {
  const json = readJsonObject(
    text,
    (problem, cause) => new PackageLockError(`${path} ${problem}: delete it, or restore it from git`, {}, { cause }),
  );
  const parsed = lockSchema.safeParse(json);
  if (!parsed.success) throw new PackageLockError(`${path}: ${z.prettifyError(parsed.error)}`);
  return parsed.data;
}

/** Encodes a lock file, sorted by name for readable diffs. */
export function formatLock(lock: PackageLock): string {
  const packages = Object.fromEntries(Object.entries(lock.packages).toSorted(([a], [b]) => (a < b ? -1 : 1)));
  return `${JSON.stringify({ suite: lock.suite, architecture: lock.architecture, packages }, null, 2)}\n`;
}

/** A difference between the lock and the installed packages. */
export type LockChange =
  | { readonly kind: "added"; readonly name: string; readonly version: string }
  | { readonly kind: "removed"; readonly name: string; readonly version: string }
  | { readonly kind: "changed"; readonly name: string; readonly from: string; readonly to: string }
  | { readonly kind: "rebuilt"; readonly name: string; readonly version: string };

/** Returns the differences, sorted by name. `rebuilt` is the same version with another checksum, which a correct mirror never has. */
export function compareLock(locked: PackageLock, got: PackageLock): LockChange[] {
  const names = new Set([...Object.keys(locked.packages), ...Object.keys(got.packages)]);
  return [...names].toSorted().flatMap((name): LockChange[] => {
    const before = locked.packages[name];
    const after = got.packages[name];
    if (before === undefined) return after === undefined ? [] : [{ kind: "added", name, version: after.version }];
    if (after === undefined) return [{ kind: "removed", name, version: before.version }];
    if (before.version !== after.version) return [{ kind: "changed", name, from: before.version, to: after.version }];
    return before.sha256 === after.sha256 ? [] : [{ kind: "rebuilt", name, version: after.version }];
  });
}

/** Describes a change in a sentence. */
export function describeChange(change: LockChange): string {
  switch (change.kind) {
    case "added":
      return `${change.name} ${change.version} is new`;
    case "removed":
      return `${change.name} ${change.version} is no longer needed`;
    case "changed":
      return `${change.name}: locked ${change.from}, the mirror has ${change.to}`;
    case "rebuilt":
      return `${change.name} ${change.version} has other bytes than locked`;
  }
}

/**
 * Returns the changes to warn about.
 * @throws {PackageLockError} for the same version with another checksum; with `frozen` for any change
 */
export function checkChanges(changes: readonly LockChange[], options: { frozen: boolean }): string[] {
  const texts = changes.map(describeChange);
  const rebuilt = changes.filter((change) => change.kind === "rebuilt");
  if (rebuilt.length > 0) {
    throw new PackageLockError(
      `the mirror's packages are not those of image/packages.lock.json: ${rebuilt.map(describeChange).join("; ")}. ` +
        "Check the mirror; if the change is meant: osctl build --update-lock",
    );
  }
  if (options.frozen && changes.length > 0) {
    throw new PackageLockError(
      `the mirror no longer has the locked packages (--frozen): ${texts.join("; ")}. ` +
        "Use the packages of a published version (--debs) or a snapshot mirror (--mirror, --snapshot), or accept them: osctl build --update-lock",
    );
  }
  return texts;
}

/** Reports whether a package is a kernel. Its name contains its version, so it changes with each one. */
export function isKernel(name: string): boolean {
  return name.startsWith("linux-image-");
}

/** Returns the name that all versions of a package share. */
export function toStableName(name: string): string {
  return isKernel(name) ? "linux-image" : name;
}

/** Returns the packages of a lock, the kernel without the version in its name. */
export function byStableName(lock: PackageLock | undefined): Map<string, LockedPackage> {
  return new Map(Object.entries(lock?.packages ?? {}).map(([name, locked]) => [toStableName(name), locked]));
}

/** Describes the packages that are older than the locked ones. */
export function olderPackages(locked: PackageLock, got: PackageLock): string[] {
  return findOlder(locked, got).map((older) => describeChange({ kind: "changed", ...older }));
}

/** Returns the packages that are older than the locked ones. */
export function findOlder(locked: PackageLock, got: PackageLock): { name: string; from: string; to: string }[] {
  const before = byStableName(locked);
  return [...byStableName(got)].flatMap(([name, { version: to }]) => {
    const from = before.get(name)?.version;
    return from !== undefined && compareVersions(to, from) < 0 ? { name, from, to } : [];
  });
}

/** Returns `minimum` with those packages of `lock` that are newer. */
export function mergeNewest(minimum: PackageLock, lock: PackageLock): PackageLock {
  const kernel = Object.keys(lock.packages).find(isKernel) ?? "";
  const packages = Object.entries(minimum.packages).map(([name, least]) => {
    const ownName = isKernel(name) ? kernel : name;
    const own = lock.packages[ownName];
    return own !== undefined && compareVersions(own.version, least.version) > 0
      ? ([ownName, own] as const)
      : ([name, least] as const);
  });
  return { ...minimum, packages: Object.fromEntries(packages) };
}

/** @throws {PackageLockError} a package is older than the locked one, and so can lack its security fixes */
export function refuseOlder(locked: PackageLock, got: PackageLock): void {
  const older = olderPackages(locked, got);
  if (older.length === 0) return;
  throw new PackageLockError(
    `the mirror has older packages than image/packages.lock.json: ${older.join("; ")}. ` +
      "Use mirrors that are up to date (--mirror, --security-mirror), or accept them: osctl build --update-lock",
  );
}

/** Returns apt preferences that select the locked versions if the mirror still has them. */
export function pinPreferences(lock: PackageLock): string {
  return Object.entries(lock.packages)
    .map(([name, { version }]) => `Package: ${name}\nPin: version ${version}\nPin-Priority: 1001\n`)
    .join("\n");
}
