// A new version must not silently lose the security fixes of the version before it, its baseline.
import { join } from "node:path";
import { openRepo } from "@keelson/ostree";
import { architectureOf, ofArchitecture, type Release, type StreamReleases } from "@keelson/update/release";
import { buildInfoOf } from "./build-info.ts";
import { compareVersions } from "./debian-version.ts";
import { lockOf } from "./debs.ts";
import { unlessDamaged } from "./earlier.ts";
import { findOlder } from "./lock.ts";
import { type Located, makeNotes } from "./notes.ts";
import type { SourceOptions } from "./prepare.ts";
import { extractNode } from "./recipe.ts";
import { readStream, releasesOfOthers } from "./streams.ts";

/** Canaries get the versions of both of these streams. */
const BUILDER_STREAMS = ["stable", "testing"];

/** Returns the newest offered release that machines would leave for a version. */
export async function findBaseline(
  root: string,
  stream: StreamReleases,
  { version, architecture }: { readonly version: string; readonly architecture: string },
): Promise<Release | undefined> {
  const others = (await releasesOfOthers(root, stream.stream)).filter((each) => architectureOf(each) === architecture);
  const own = findNewestOffered(stream, architecture);
  // A version that is copied from another stream has its place there already.
  if (others.some((release) => release.version === version)) return own;
  if (!BUILDER_STREAMS.includes(stream.stream)) return own ?? others.at(-1);
  const newest = await Array.fromAsync(
    BUILDER_STREAMS,
    async (name) => findNewestOffered(await readStream(root, name), architecture) ?? [],
  );
  return (
    newest
      .flat()
      .toSorted((a, b) => a.timestamp - b.timestamp)
      .at(-1) ?? others.at(-1)
  );
}

/** Returns the newest release of a stream that is not withdrawn. */
export function findNewestOffered(stream: StreamReleases, architecture: string): Release | undefined {
  const offered = new Set(
    stream.updates.filter(({ rollout, barrier }) => rollout ?? barrier).map(({ version }) => version),
  );
  return ofArchitecture(stream, architecture).releases.findLast(({ version }) => offered.has(version));
}

/** Returns the options with which a build has at least the packages and the Node of a release. That Node is copied to `work` if it is needed. */
export async function inheritFixes(
  root: string,
  { commit }: Release,
  work: string,
): Promise<Pick<SourceOptions, "previousLock" | "previousNode">> {
  await using repo = await openRepo(join(root, "repo"));
  const info = await unlessDamaged(buildInfoOf(repo, commit));
  const extract = async () => {
    await using reopened = await openRepo(repo.path);
    return await extractNode([reopened, commit], work);
  };
  return {
    previousLock: await unlessDamaged(lockOf(repo, commit)),
    previousNode: info && { version: info.node, extract },
  };
}

/** Describes the packages, and the Node, that are older in a build than in a release. */
export async function listDowngrades(root: string, { commit }: Release, built: Located): Promise<string[]> {
  await using repo = await openRepo(join(root, "repo"));
  const [before, after] = [await unlessDamaged(lockOf(repo, commit)), await lockOf(...built)];
  const [from, to] = [(await unlessDamaged(buildInfoOf(repo, commit)))?.node, (await buildInfoOf(...built))?.node];
  const older = before && after ? findOlder(before, after) : [];
  if (from && to && compareVersions(to, from) < 0) older.push({ name: "Node", from, to });
  return older.map((each) => `${each.name} ${each.to} instead of ${each.from}`);
}

/** Returns the CVE ids that one of these releases has closed, and that a build with older packages opens again. */
export async function listReopened(root: string, releases: readonly Release[], built: Located): Promise<string[]> {
  const ids: string[] = [];
  for (const release of releases) {
    if ((await listDowngrades(root, release, built)).length === 0) continue;
    const notes = await unlessDamaged(makeNotes(built, [built[0], release.commit], [join(root, "debs")]));
    ids.push(...(notes?.fixes ?? []));
  }
  return [...new Set(ids)].toSorted();
}
