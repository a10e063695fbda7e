import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { UEFI_LOADERS_PATH } from "@keelson/boot";
import { openRepo } from "@keelson/ostree";
import { architectureOf } from "@keelson/update/release";
import { findNewestOffered } from "./baseline.ts";
import { buildInfoOf } from "./build-info.ts";
import { lockOf } from "./debs.ts";
import { ImageBuildError } from "./errors.ts";
import { FLAVORS } from "./flavor.ts";
import { requireBuildHost } from "./host.ts";
import { KEYS_DIRECTORY } from "./keys.ts";
import { LIVE_PARTS_DIRECTORY } from "./live.ts";
import { imagePaths, MANIFEST_VERSION } from "./manifest.ts";
import type { SourceOptions } from "./prepare.ts";
import { extractFiles, extractNode, makeDiskOf } from "./recipe.ts";
import { keptSource } from "./source.ts";
import { readStream, releasesOfOthers } from "./streams.ts";

/**
 * Writes the files of a published version from which `osctl image` makes a medium. `root` is the directory of the update server, and `directory` is on the
 * file system of the cache. The default version is the newest one of `stable`. @throws {ImageBuildError} if there is no such version
 */
export async function unpackPublishedImage(root: string, directory: string, options: SourceOptions): Promise<void> {
  const { version: wanted, flavor = "vm" } = options;
  const release =
    wanted === undefined
      ? findNewestOffered(await readStream(root, "stable"), FLAVORS[flavor])
      : (await releasesOfOthers(root, "")).find(
          (each) => each.version === wanted && architectureOf(each) === FLAVORS[flavor],
        );
  if (release === undefined)
    throw new ImageBuildError(
      `${root} has no version ${wanted ?? "in stable"} of the flavor ${flavor}: publish one with osctl publish --flavor ${flavor}`,
    );
  requireBuildHost();
  const { version, commit } = release;
  options.progress?.step(`write the disk of ${version}`);
  await using repo = await openRepo(join(root, "repo"));
  const [info, lock] = [await buildInfoOf(repo, commit), await lockOf(repo, commit)];
  // The boot loaders come from Debian's packages. With the version's own source, the kept packages suffice.
  const inputs =
    info?.source === undefined
      ? { previousLock: lock }
      : {
          repository: keptSource(root, info.source),
          lock,
          debs: join(root, "debs"),
          node: { version: info.node, path: await extractNode([repo, commit], directory) },
        };
  const { bootOptions } = await makeDiskOf([repo, commit], directory, { ...options, ...inputs });

  // A live system needs only these from the root file system.
  const { rootfs } = imagePaths(directory);
  await rm(rootfs);
  for (const path of [UEFI_LOADERS_PATH, LIVE_PARTS_DIRECTORY, KEYS_DIRECTORY])
    await extractFiles([repo, commit], path, join(rootfs, path));
  const manifest = { manifestVersion: MANIFEST_VERSION, version, flavor, commit, options: bootOptions };
  await writeFile(join(directory, "manifest.json"), JSON.stringify(manifest));
}
