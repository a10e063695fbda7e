import { join } from "node:path";
import { makeDeltas, setHead } from "@keelson/image-builder/internal";
import { openRepo, updateSummary } from "@keelson/ostree";
import { architectureOf, ofArchitecture } from "@keelson/update/release";
import { withdraw } from "./core/promotion.ts";
import { hastenRollout, newestOf, offered, promoted, unpromoted, versionsOf } from "./core/streams.ts";
import type { ReleaseDirectory } from "./directory.ts";
import { ReleaseError } from "./errors.ts";
import type { ReleaseOptions } from "./options.ts";

/** Offers a version of `testing` in `stable`, as the same commit, or shortens its rollout there. @throws {ReleaseError} it does not wait there */
export async function promoteVersion(
  directory: ReleaseDirectory,
  version: string,
  { rolloutS, progress, signal }: Pick<ReleaseOptions, "rolloutS" | "progress" | "signal">,
): Promise<void> {
  const { streams, state, root } = directory;
  if (Object.hasOwn(state.withdrawn, version))
    throw new ReleaseError(
      `${version} is withdrawn (${state.withdrawn[version]}); osctl release --force makes a new version`,
    );
  const rollout = { start_epoch: Math.floor(Date.now() / 1_000), duration_minutes: Math.ceil(rolloutS / 60) };
  const releases = unpromoted(streams).filter((each) => each.version === version);
  if (
    releases.length === 0 &&
    [versionsOf(streams.stable).at(-1), newestOf(streams.stable).version].includes(version)
  ) {
    if (hastenRollout(streams.stable, version, rollout) === streams.stable)
      return progress.step(`${version} is in stable already, and reaches all machines within that time`);
    await directory.change("stable", ({ stable }) => hastenRollout(stable, version, rollout));
    const when = rolloutS === 0 ? "now" : `within ${rollout.duration_minutes} minutes`;
    return progress.step(`${version} is offered to all machines of stable ${when}`);
  }
  if (releases.length === 0)
    throw new ReleaseError(`${version} is no version of testing that is newer than those of stable`);
  progress.step(`promote ${version} to stable`);
  await using repo = await openRepo(join(root, "repo"));
  for (const release of releases) {
    await makeDeltas(
      repo,
      offered(ofArchitecture(streams.stable, architectureOf(release))).slice(-1),
      release.commit,
      progress,
      signal,
    );
    await setHead(repo, "stable", release);
  }
  await updateSummary(repo);
  await directory.change("stable", (now) => hastenRollout(promoted(now, version, rollout), version, rollout));
  await directory.reconcile();
}

/** Ends the offer of a version in both streams. Machines that run it keep it until the next one. @throws {ReleaseError} it is unknown */
export async function withdrawVersion(directory: ReleaseDirectory, version: string, reason: string): Promise<void> {
  await directory.reconcile();
  const { state, streams } = directory;
  if (!streams.testing.releases.some((each) => each.version === version))
    throw new ReleaseError(`there is no version ${version}; see osctl release status`);
  await directory.save(withdraw({ ...state, withdrawn: { ...state.withdrawn, [version]: reason } }, streams, []));
  await directory.reconcile();
}
