import { mkdir, rm, writeFile } from "node:fs/promises";
import { blobPath } from "@keelson/oci";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { sha256 } from "../registry/blob.ts";
import { describeLayerImages, openOutgoingImage } from "./outgoing.ts";

it("refuses an image whose archive lacks a layer", async () => {
  await using layout = await tempDir("layout");
  const bytes = Buffer.alloc(1_024);
  const layer = { digest: sha256(bytes), size: bytes.length, open: () => [bytes] };
  const images = describeLayerImages(layer).slice(0, 1);
  await mkdir(layout.join("blobs/sha256"), { recursive: true });
  for (const blob of images.flatMap(({ manifest, blobs }) => [manifest, ...blobs]))
    await writeFile(layout.join(blobPath(blob.digest)), blob.open());
  const manifests = images.map(({ manifest }) => manifest);
  await writeFile(layout.join("index.json"), JSON.stringify({ schemaVersion: 2, manifests }));
  await writeFile(layout.join("oci-layout"), JSON.stringify({ imageLayoutVersion: "1.0.0" }));
  const options = { architectures: ["amd64"], scratch: layout.path, signal: new AbortController().signal };

  await using complete = await openOutgoingImage(layout.path, options);
  expect(complete.blobs).toHaveLength(2);
  await rm(layout.join(blobPath(layer.digest)));
  await expect(openOutgoingImage(layout.path, options)).rejects.toThrow(`has no file ${blobPath(layer.digest)}`);
});
