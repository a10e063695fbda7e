import { createReadStream } from "node:fs";
import { join } from "node:path";
import type { AdminClient } from "@keelson/admin-client";
import { readOptional } from "@keelson/host/optional";
import { type Digest, digestFileName } from "@keelson/oci";
import { type CallInput, ServicesClient } from "@keelson/services/client";
import { uploadBlobs } from "@keelson/services/push-client";
import { formatErrorChain } from "@keelson/types";
import { IMAGE_INDEX } from "@keelson/volumes/recovery";
import { patiently, say } from "../admin/common.ts";
import { fleetOf } from "../admin/fleet.ts";
import type { Io } from "../io.ts";

type BackedUp = CallInput<"restoreImage">["contents"] & { readonly name: string };

/** Uploads the pushed images of a backup. An image that cannot be restored must not keep the volumes from being restored. */
export async function restoreImages(io: Io, client: AdminClient, directory: string): Promise<void> {
  const images: BackedUp[] = JSON.parse((await readOptional(join(directory, IMAGE_INDEX))) ?? "[]");
  const services = new ServicesClient(fleetOf(client));
  for (const { name, ...contents } of images) {
    const blobs = contents.blobs.map((blob) => ({
      ...blob,
      open: () => createReadStream(join(directory, digestFileName(blob.digest as Digest))),
    }));
    // Several releases can have the same tag, so the start of the digest tells their images apart.
    const shown = name.replace(/@sha256:(.{12}).*/, " ($1)");
    try {
      await patiently(io, () => uploadBlobs(services, blobs, { project: name.split("/")[1] ?? "", signal: io.signal }));
      await services.call("restoreImage", { image: name, contents });
      say(io, `restored the image ${shown}`);
    } catch (error) {
      io.signal.throwIfAborted();
      say(io, `WARNING: the image ${shown} was not restored, so deploy its service again: ${formatErrorChain(error)}`);
    }
  }
}
