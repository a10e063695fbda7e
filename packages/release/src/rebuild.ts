import { mkdir, mkdtempDisposable } from "node:fs/promises";
import { join, resolve } from "node:path";
import { buildCommit, FLAVORS, type Flavor, lockOf, openBuildRepo, releasesOfOthers } from "@keelson/image-builder";
import { buildInfoOf, keptSource, readRecipe } from "@keelson/image-builder/internal";
import { diffCommits, openRepo, pullLocal } from "@keelson/ostree";
import { architectureOf } from "@keelson/update/release";
import { ReleaseError } from "./errors.ts";
import type { ReleaseOptions } from "./options.ts";

/**
 * Builds a published version again from its kept packages and source, with an empty cache and without a network. Node, keys and extensions are
 * taken from the version. Returns its commit. @throws {ReleaseError} the result is another one
 */
export async function rebuildVersion(
  root: string,
  version: string,
  flavor: Flavor,
  options: Pick<ReleaseOptions, "cacheDir" | "progress" | "signal">,
): Promise<string> {
  const release = (await releasesOfOthers(root, "")).find(
    (each) => each.version === version && architectureOf(each) === FLAVORS[flavor],
  );
  if (release === undefined) throw new ReleaseError(`${root} has no version ${version} of the flavor ${flavor}`);
  await using repo = await openRepo(join(root, "repo"));
  const source = (await buildInfoOf(repo, release.commit))?.source;
  const debs = join(root, "debs");
  if (source === undefined)
    throw new ReleaseError(`${version} was built from a clone: at its git commit, run osctl build --debs ${debs}`);
  await mkdir(options.cacheDir, { recursive: true });
  await using work = await mkdtempDisposable(resolve(options.cacheDir, "rebuild-"));
  const recipe = await readRecipe([repo, release.commit], join(work.path, "recipe"), { kernelArguments: "" });
  const kept = { repository: keptSource(root, source), debs, lock: await lockOf(repo, release.commit) };
  const { commit } = await buildCommit(
    { ...options, ...recipe.options, ...kept, flavor, version, cacheDir: work.path },
    { notBefore: recipe.time, keys: [] },
  );
  if (commit === release.commit) return commit;
  await using built = await openBuildRepo(work.path);
  await pullLocal(built, repo, { commits: [release.commit] });
  const paths = (await diffCommits(built, release.commit, commit)).map(({ path }) => path);
  throw new ReleaseError(
    `the build differs from ${version} in ${paths.slice(0, 10).join(", ") || "its metadata"}; use the osctl that has made it`,
  );
}
