import { join } from "node:path";
import { FLAVORS, lockOf } from "@keelson/image-builder";
import { byStableName, type PackageLock, selectHeld, toStableName } from "@keelson/image-builder/internal";
import { openRepo } from "@keelson/ostree";
import { ofArchitecture } from "@keelson/update/release";
import type { NewestPackages } from "./archive.ts";
import type { HeldPackage } from "./core/state.ts";
import { newestOf, reconcile } from "./core/streams.ts";
import { type ReleaseDirectory, readState } from "./directory.ts";
import { ReleaseError } from "./errors.ts";

/** Returns the names of the packages that the operator holds back. */
export async function readHolds(root: string): Promise<readonly string[]> {
  return (await readState(root)).holds;
}

/** Adds and removes holds durably. @throws if a name is not valid, and then changes nothing */
export async function changeHolds(
  directory: ReleaseDirectory,
  changes: { readonly hold?: readonly string[]; readonly unhold?: readonly string[] },
): Promise<void> {
  const [added = [], removed = []] = [changes.hold, changes.unhold].map((names) => names?.map(toStableName));
  if (added.length + removed.length === 0) return;
  const { holds } = directory.state;
  const locks = await readNewestLocks(directory);
  const known = [...new Set([...holds, ...locks.flatMap((lock) => [...byStableName(lock).keys()])])];
  for (const name of [...added, ...removed]) {
    if (added.includes(name) && removed.includes(name))
      throw new ReleaseError(`use either --hold or --unhold for ${name}`);
    if (known.includes(name)) continue;
    const similar = known.filter((each) => each.includes(name)).slice(0, 5);
    const hint =
      similar.length > 0
        ? `Did you mean ${similar.join(" or ")}?`
        : "The kernel is called linux-image, and osctl diff names the packages that an update changes.";
    throw new ReleaseError(`the image has no Debian package ${JSON.stringify(name)}. ${hint}`);
  }
  for (const lock of locks) await selectHeld(lock, added, join(directory.root, "debs"));
  await directory.save({ holds: [...new Set([...holds, ...added]).difference(new Set(removed))].toSorted() });
}

/** Returns what each held package misses. `store` contains the held versions. */
export async function compareHeld(
  held: PackageLock | undefined,
  newest: NewestPackages,
  store: string,
): Promise<HeldPackage[]> {
  const available = byStableName(newest.lock);
  return await Array.fromAsync(byStableName(held), async ([name, locked]) => ({
    name,
    version: locked.version,
    newest: available.get(name)?.version ?? locked.version,
    openCves: await newest.listFixes(name, locked, store),
  }));
}

/** Returns the packages of the newest version of each flavor. */
async function readNewestLocks({ root, streams, state }: ReleaseDirectory): Promise<PackageLock[]> {
  await using repo = await openRepo(join(root, "repo"));
  const testing = reconcile("testing", streams, state);
  const flavors = Object.values(FLAVORS)
    .map((architecture) => ofArchitecture(testing, architecture))
    .filter(({ releases }) => releases.length > 0);
  const locks = await Array.fromAsync(flavors, (stream) => lockOf(repo, newestOf(stream).commit));
  return locks.filter((lock) => lock !== undefined);
}
