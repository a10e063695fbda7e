import { join } from "node:path";
import { FLAVORS, type Flavor, flavored, lockOf, type SourceOptions, silentProgress } from "@keelson/image-builder";
import {
  applyHeld,
  type BuildInfo,
  buildInfoOf,
  byStableName,
  compareVersions,
  type ImageDefinition,
  isSourceArchive,
  keptSource,
  keyOf,
  olderPackages,
  openSource,
  packSource,
  readDefinition,
  readRecipe,
  SOURCE_ARCHIVE,
  selectHeld,
} from "@keelson/image-builder/internal";
import type { Repo } from "@keelson/ostree";
import { formatErrorChain } from "@keelson/types";
import type { StreamReleases } from "@keelson/update/release";
import { ofArchitecture, type Release } from "@keelson/update/release";
import { listAdvisories } from "./advisories.ts";
import { newestPackages } from "./archive.ts";
import { listAgeNotices } from "./core/notices.ts";
import type { HeldPackage, State } from "./core/state.ts";
import { newestOf } from "./core/streams.ts";
import { ReleaseError } from "./errors.ts";
import { compareHeld } from "./holds.ts";
import { type NodeRelease, newerNode } from "./node.ts";
import type { ReleaseOptions } from "./options.ts";
import { hasDebianFixes, hasNodeFixes } from "./urgency.ts";

/** What the next version would be built from. */
export interface Inputs {
  /** Hash of all that counts. */
  readonly id: string;
  /** How they differ from those of the newest version. */
  readonly news: readonly string[];
  /** Whether they must not wait for a batch: a security fix, another Keelson, or the successor of a withdrawn version. */
  readonly isUrgent: boolean;
  readonly held: readonly HeldPackage[];
  readonly options: SourceOptions;
  /** The version that it follows. */
  readonly base: Release;
  /** Takes the place of the Node in `options`. */
  readonly newerNode: NodeRelease | undefined;
  /** Why it is unknown whether there is one. Debian's fixes do not wait for that. */
  readonly nodeProblem: string | undefined;
  /** What only a newer Keelson can fix. */
  readonly notices: readonly string[];
}

/** Compares the newest version of a flavor with the archives and with the source. `work` is a directory of this run. @throws unless the archives are up to date */
export async function look(
  repo: Repo,
  stream: StreamReleases,
  flavor: Flavor,
  { withdrawn, holds }: State,
  work: string,
  options: ReleaseOptions,
): Promise<Inputs> {
  const { cacheDir, signal, mirror, securityMirror, keyring } = options;
  const testing = ofArchitecture(stream, FLAVORS[flavor]);
  // A withdrawn version is not built again, but nothing is taken over from it.
  const base = newestOf(testing);
  const last =
    testing.releases.findLast((release) => release === base || Object.hasOwn(withdrawn, release.version)) ?? base;
  const [baseLock, lastLock] = [await lockOf(repo, base.commit), await lockOf(repo, last.commit)];
  if (baseLock === undefined || lastLock === undefined)
    throw new ReleaseError(`${last.version} does not name its packages`);

  const { archive, source, sourceNode } = await takeSource(options, work);
  const definition = await readDefinition(join(source.directory, "image"), flavor);
  checkSource(base.version, await buildInfoOf(repo, base.commit), definition);
  const newest = await newestPackages(lastLock, definition, join(cacheDir, flavored("apt", flavor)), options);
  const store = join(repo.path, "../debs");
  const held = await selectHeld(baseLock, holds, store);
  const lock = applyHeld(newest.lock, held);
  const older = olderPackages(baseLock, lock);
  if (older.length > 0)
    throw new ReleaseError(`the mirror is older than ${base.version}: ${older.slice(0, 5).join("; ")}`);

  const recipe = await readRecipe([repo, base.commit], join(work, flavored("recipe", flavor)), definition);
  const node = compareVersions(sourceNode.version, recipe.options.node.version) > 0 ? sourceNode : recipe.options.node;
  const [asked] = await Promise.allSettled([newerNode(node.version, options)]);
  const newer = asked.status === "fulfilled" ? asked.value : undefined;
  const { version: nodeVersion } = newer ?? node;

  const info = await buildInfoOf(repo, last.commit);
  const [before, now] = [byStableName(lastLock), byStableName(lock)];
  const changed = [...before].filter(
    ([name, { version }]) => !definition.drop.includes(name) && now.get(name)?.version !== version,
  );
  const news = [
    ...changed.map(([name]) => `${name} ${now.get(name)?.version ?? "is gone"}`),
    ...(info?.node === nodeVersion || asked.status === "rejected" ? [] : [`Node ${nodeVersion}`]),
    ...(info?.source === source.id ? [] : [`Keelson ${source.version}`]),
  ];
  const isUrgent =
    last !== base ||
    info === undefined ||
    info.source !== source.id ||
    (await hasDebianFixes(changed, newest, store)) ||
    (await hasNodeFixes(info.node, nodeVersion, options));
  const bundled = (await source.programs()).bundles.flatMap(({ packages }) => packages);
  return {
    id: keyOf(base.commit, last.commit, source.id, news),
    news,
    isUrgent,
    held: await compareHeld(held?.lock, newest, store),
    base,
    options: {
      ...recipe.options,
      repository: archive,
      flavor,
      node,
      lock,
      held,
      mirror,
      securityMirror,
      keyring,
      signal,
    },
    notices: [...listAgeNotices(source, nodeVersion, Date.now() / 1_000), ...(await listAdvisories(bundled, options))],
    newerNode: newer,
    nodeProblem: asked.status === "rejected" ? formatErrorChain(asked.reason) : undefined,
  };
}

/** Copies or packs the source, so that an upgrade of the package or a change of the clone does not reach a run. */
async function takeSource({ repository, cacheDir }: ReleaseOptions, work: string) {
  // The bundles of a clone are those of osctl build.
  const given = await openSource(
    repository,
    isSourceArchive(repository) ? work : join(cacheDir, "../image"),
    silentProgress,
  );
  const archive = given.id === undefined ? join(work, SOURCE_ARCHIVE) : keptSource(work, given.id);
  if (given.id === undefined) await packSource(given, archive);
  return { archive, source: await openSource(archive, work, silentProgress), sourceNode: await given.node() };
}

/** Keeps the image of keelson-builder from replacing one that an operator has extended in a clone. */
function checkSource(version: string, info: BuildInfo | undefined, { packages }: ImageDefinition): void {
  const lost = info?.source === undefined ? (info?.packages ?? []).filter((name) => !packages.includes(name)) : [];
  if (lost.length > 0)
    throw new ReleaseError(
      `${version} was built with ${lost.join(", ")}, which this source lacks: set KEELSON_REPOSITORY to your clone, or publish a version without them`,
    );
}
