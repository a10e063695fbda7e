// Finds the files that a pod with a user namespace cannot use as it would without one.
import { closeSync, openSync, readSync } from "node:fs";
import { lstat, realpath } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { ErofsReader } from "@keelson/oci";
import type { PodPlan } from "../core/plan.ts";
import { findUnmappedFile } from "../core/unmapped-file.ts";
import { hasOtherIds } from "../core/user-namespace.ts";
import { isMappedVolume } from "../core/volumes.ts";
import { RequestError } from "../errors.ts";

/** Paths at which a container could have created a link. `rt-sources` resolves them at each start. */
const INSIDE_VOLUME = /^\/var\/lib\/rkt\/(?:volumes|projects\/[^/]+)\/[^/.][^/]*\/./;

/**
 * Returns the plan with the volumes that this machine can give to its user namespace. A read-only volume whose file system has no idmapped mounts keeps the
 * IDs of the machine. A writable one is refused, because its new files would belong to a range that the next pod may not have.
 *
 * @throws RequestError
 */
export async function fitMappedFiles(
  plan: PodPlan,
  scripts: string,
  warn: (message: string) => void,
): Promise<PodPlan> {
  if (!hasOtherIds(plan.users)) return plan;
  warnOfImages(plan, warn);
  const volumes: PodPlan["volumes"] = [];
  for (const volume of plan.volumes) {
    // The unnamed volumes of a unit do not exist yet.
    const found =
      volume.kind === "host" && isMappedVolume(volume) ? await lstat(volume.source).catch(() => undefined) : undefined;
    if (volume.kind !== "host" || found === undefined) {
      volumes.push(volume);
      continue;
    }
    // For an idmapped mount, crun does not follow a link such as /srv on Keelson OS.
    const isFollowed = found.isSymbolicLink() && !INSIDE_VOLUME.test(volume.source);
    const source = isFollowed ? await realpath(volume.source) : volume.source;
    const { stdout } = await run([
      "unshare",
      "--mount",
      "--propagation=private",
      "--",
      join(scripts, "rt-idmap"),
      source,
    ]);
    const problem = `${volume.source} is on a file system (${stdout.trim()}) that this machine cannot mount with the IDs of a user namespace`;
    const isWritten =
      !volume.readOnly &&
      plan.apps.some(({ mounts }) => mounts.some((one) => one.volume === volume.name && !one.readOnly));
    if (stdout !== "" && isWritten)
      throw new RequestError(`${problem}: mount it read-only, or run the container without a user namespace`, {
        volume: volume.name,
      });
    if (stdout !== "") warn(`${problem}, so the container can read only the files there that everybody may read`);
    volumes.push({ ...volume, source, isMapped: stdout === "" });
  }
  return { ...plan, volumes };
}

function warnOfImages({ apps, users }: PodPlan, warn: (message: string) => void): void {
  if (users === undefined) return;
  for (const { image, layers } of apps) {
    using open = new DisposableStack();
    const readers = layers.map(({ path }) => {
      const handle = open.adopt(openSync(path, "r"), closeSync);
      return new ErofsReader((offset, length) => {
        const buffer = new Uint8Array(length);
        return buffer.subarray(0, readSync(handle, buffer, 0, length, offset));
      });
    });
    const file = findUnmappedFile(readers, users);
    if (file !== undefined)
      warn(
        `${JSON.stringify(file.path)} in the image ${image.name} belongs to ${file.uid}:${file.gid}, which the user namespace lacks, so the container can neither change such files nor read private ones: change their owner in the image, or run it without a user namespace`,
      );
  }
}
