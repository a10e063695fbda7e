import { join } from "node:path";
import { buildCommit, flavored, openBuildRepo, type SourceOptions } from "@keelson/image-builder";
import { makeNotes, type ReleaseNotes, stripNode } from "@keelson/image-builder/internal";
import type { Repo } from "@keelson/ostree";
import type { Target } from "@keelson/update";
import type { Release } from "@keelson/update/release";
import type { Attempt } from "./core/state.ts";
import type { Inputs } from "./look.ts";
import { fetchNode } from "./node.ts";
import type { ReleaseOptions } from "./options.ts";

/** A version that is built and not published. */
export interface Candidate extends Target {
  readonly base: Release;
  readonly notes: ReleaseNotes;
  /** Time of its commit. */
  readonly time: number;
  readonly options: SourceOptions & { readonly cacheDir: string };
}

/** Builds one flavor of a version in the cache of `options`, and compares it with the published one that it follows. */
export async function buildCandidate(
  inputs: Inputs,
  { version, time }: Attempt,
  published: Repo,
  { cacheDir, progress, signal }: ReleaseOptions,
): Promise<Candidate> {
  const { base, newerNode } = inputs;
  progress.step(`build ${flavored(version, inputs.options.flavor)}`);
  const node = newerNode && (await stripNode(await fetchNode(newerNode, cacheDir, signal), cacheDir, progress));
  const options = { ...inputs.options, ...(node && { node }), version, cacheDir };
  const { commit } = await buildCommit({ ...options, progress }, { notBefore: time, keys: [] });

  progress.step("write the notes");
  await using built = await openBuildRepo(cacheDir);
  const notes = await makeNotes(
    [published, base.commit],
    [built, commit],
    [join(cacheDir, "debs"), join(published.path, "../debs")],
  );
  return { version, commit, time, options, base, notes };
}
