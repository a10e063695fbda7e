import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { PassThrough, Readable } from "node:stream";
import { ImageReceiver } from "@keelson/cluster-images";
import { BlobStore } from "@keelson/images/cluster";
import { createIndex, describeLayerImages } from "@keelson/images/internal";
import { makeImage } from "@keelson/images/serve";
import { digestOf } from "@keelson/images/testing";
import type { Digest } from "@keelson/oci";
import { tempDir } from "@keelson/testkit";
import { beforeEach, describe, expect, it } from "vitest";

const DATA = Buffer.alloc(100_000, "layer");
const blob = { digest: digestOf(DATA) as Digest, size: DATA.length, mediaType: "application/octet-stream" };
const asRequest = (body: Readable) => Object.assign(body, { headers: {} }) as IncomingMessage;

let store: BlobStore;
let receiver: ImageReceiver;
const plan = (project: string) => receiver.plan({ project, blobs: [blob] });
const send = (project: string, data: Buffer, offset = 0) =>
  receiver.receive({ project, offset, ...blob }, asRequest(Readable.from([data])));
const commit = (project: string) =>
  receiver.commit(
    `fleet.internal/${project}/web@${blob.digest}`,
    { root: blob.digest, blobs: [blob], architectures: ["amd64"] },
    0,
  );

beforeEach(async () => {
  const work = await tempDir("receiver");
  store = await BlobStore.open(work.path);
  receiver = new ImageReceiver(store, work.join("uploads"), {
    findShortage: async () => undefined,
    add: (_, add) => add(),
  });
  return () => work[Symbol.asyncDispose]();
});

it("continues an upload whose client has vanished", async () => {
  const body = new PassThrough();
  const first = Promise.allSettled([receiver.receive({ project: "shop", offset: 0, ...blob }, asRequest(body))]);
  body.write(DATA.subarray(0, 30_000));
  await expect
    .poll(() => readFile(`${store.locate(blob).replace("/blobs/", "/uploads/")}.shop.part`))
    .toHaveLength(30_000);
  expect(await plan("shop")).toEqual([30_000]);
  await first;
  await send("shop", DATA.subarray(30_000), 30_000);
  await commit("shop");
  expect((await readFile(store.locate(blob))).equals(DATA)).toBe(true);
});

it("discards a damaged upload", async () => {
  await expect(send("shop", Buffer.alloc(DATA.length))).rejects.toThrow("the image is damaged");
  expect(await plan("shop")).toEqual([0]);
});

it("gives no project a layer for merely naming its digest", async () => {
  await send("shop", DATA);
  await commit("shop");
  expect([await plan("shop"), await plan("blog")]).toEqual([[null], [0]]);
  await expect(commit("blog")).rejects.toThrow("push it again");
});

it("accepts the same layer from several projects at once", async () => {
  const projects = ["a", "b", "c", "d"];
  for (const project of projects) await send(project, DATA);
  await Promise.all(projects.map(commit));
  expect(store.copies.size).toBe(4);
});

describe("the description of a pushed image", () => {
  const image = makeImage({ entries: [], command: ["/app"], ports: ["8080/tcp"] });
  const blobs = [...image.blobs].map(([digest, { length }]) => ({ digest, size: length, mediaType: "text/html" }));
  const inspect = (stated: typeof blobs, architectures = ["amd64"], root = image.manifest) =>
    receiver.inspect("shop", { root, blobs: stated, architectures: ["arm64"] }, architectures);

  beforeEach(async () => {
    await send("shop", DATA);
    for (const [digest, bytes] of image.blobs)
      await receiver.receive(
        { project: "shop", offset: 0, digest, size: bytes.length },
        asRequest(Readable.from([Buffer.from(bytes)])),
      );
  });

  it("comes from its documents, whatever the client states", async () => {
    const { contents, imageConfig } = await inspect([...blobs, blob]);
    expect(imageConfig).toEqual({ user: "", volumes: [], ports: [8080] });
    expect(contents.architectures).toEqual(["amd64"]);
    expect(contents.blobs.map(({ digest }) => digest).sort()).toEqual([...image.blobs.keys()].sort());
    expect(contents.blobs.map(({ mediaType }) => mediaType)).not.toContain("text/html");
  });

  it("is the same for blobs that the store already has", async () => {
    const first = await inspect(blobs);
    await receiver.commit(`fleet.internal/shop/web@${image.manifest}`, first.contents, 0);
    expect(await inspect(blobs)).toEqual(first);
  });

  it("covers each architecture of an archive", async () => {
    const images = describeLayerImages({ digest: blob.digest, size: blob.size, open: () => [DATA] });
    const index = createIndex(images);
    const parts = [...images.flatMap((one) => [...one.blobs, one.manifest]), index];
    for (const part of parts)
      await receiver.receive({ project: "shop", offset: 0, ...part }, asRequest(Readable.from(part.open())));
    const { contents } = await inspect(parts, ["arm64"], index.digest);
    expect(contents.architectures).toEqual(["amd64", "arm64"]);
    expect(new Set(contents.blobs.map(({ digest }) => digest))).toEqual(new Set(parts.map(({ digest }) => digest)));
  });

  it("is refused if a blob is left out, if no machine can run it, or if it is no image", async () => {
    await expect(inspect(blobs.slice(1))).rejects.toThrow("is not among its blobs");
    await expect(inspect(blobs, ["arm64"])).rejects.toThrow("is built for amd64");
    await expect(inspect([blob], ["amd64"], blob.digest)).rejects.toThrow("the image is invalid");
  });
});
