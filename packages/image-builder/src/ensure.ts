import { join, resolve } from "node:path";
import { pathExists } from "@keelson/host/optional";
import { buildImage, defaultOutput } from "./build.ts";
import { HostToolsError } from "./errors.ts";
import { whyNotBuild } from "./host.ts";
import { type Progress, silentProgress } from "./progress.ts";
import { type PinnedImage, pinImage } from "./store.ts";

/**
 * Returns an up-to-date image of this repository for a development cluster, pinned against removal. It is rebuilt when its inputs have changed, which
 * takes seconds once the Debian packages are cached. It is not in {@link defaultOutput}, which has the image that the operator built for machines.
 * A host that cannot build uses the existing image, with a warning.
 * @throws {HostToolsError} when there is no image and it cannot be built here
 */
export async function ensureImage(options: {
  readonly repository: string;
  readonly progress?: Progress;
  readonly signal?: AbortSignal | undefined;
}): Promise<PinnedImage> {
  const repository = resolve(options.repository);
  const progress = options.progress ?? silentProgress;
  const output = join(repository, "out/cluster-image");
  const problem = whyNotBuild();
  if (problem === undefined) {
    await buildImage({ repository, output, progress, signal: options.signal });
    return await pinImage(output);
  }
  for (const existing of [output, defaultOutput(repository)]) {
    if (!(await pathExists(join(existing, "manifest.json")))) continue;
    progress.warn(`using the image as it was built, since ${problem}`);
    return await pinImage(existing);
  }
  throw new HostToolsError(`there is no image yet, and it cannot be built here: ${problem}`);
}
