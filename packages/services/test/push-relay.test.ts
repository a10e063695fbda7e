// m1 gets the calls of a push. m2 and m3 are other servers with real stores.
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { json } from "node:stream/consumers";
import { zstdCompressSync } from "node:zlib";
import { ImageReceiver, PushRelay } from "@keelson/cluster-images";
import { BlobStore } from "@keelson/images/cluster";
import { digestOf } from "@keelson/images/testing";
import type { Digest } from "@keelson/oci";
import { tempDir } from "@keelson/testkit";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { parseRequest } from "../src/api/validation.ts";
import { TestCluster } from "../src/testing/test-cluster.ts";

const DATA = Buffer.alloc(20 * 2 ** 20, "layer");
const blob = { digest: digestOf(DATA) as Digest, size: DATA.length, mediaType: "application/octet-stream" };
const REQUEST = { project: "shop", blobs: [blob] };
const [ROOMY, FULL] = [null, "m1 is full"];

let records: TestCluster;
let relay: PushRelay;

beforeEach(() => {
  records = new TestCluster();
  relay = new PushRelay({ view: records.view, machineId: "m1", tls: undefined });
});

async function startServer(machineId: string, { shortage, isOld }: { shortage?: string; isOld?: boolean } = {}) {
  const work = await tempDir("relay");
  const keeper = { findShortage: async () => shortage, add: async () => {} };
  const receiver = new ImageReceiver(await BlobStore.open(work.path), work.join("uploads"), keeper);
  const answer = async (raw: IncomingMessage) => {
    const { pathname, searchParams } = new URL(raw.url ?? "", "http://fleet");
    if (pathname.endsWith("/blob"))
      await receiver.receive(parseRequest("pushBlob", Object.fromEntries(searchParams)), raw);
    else {
      const plan = await receiver.planRoom(parseRequest("planPush", await json(raw)));
      return isOld ? { offsets: plan.offsets } : plan;
    }
    return {};
  };
  const server = createServer((raw, response) => void answer(raw).then((body) => response.end(JSON.stringify(body))));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => work[Symbol.asyncDispose]());
  onTestFinished(() => void server.close());
  records.setMachine(machineId, { apiUrl: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  records.set(records.keys.engineElection + machineId, JSON.stringify({ MachineID: machineId }));
  return server;
}

const choose = (shortage: string | null) => relay.choose(REQUEST, { offsets: [0], shortage });

it("passes an upload to a server with room, and afterwards prefers the one that has the layer", async () => {
  await startServer("m2", { shortage: "m2 is full" });
  await startServer("m3");
  expect((await choose(ROOMY)).server).toBeUndefined();
  expect(await choose(FULL)).toEqual({ offsets: [0], shortage: null, server: "m3" });
  const body = Object.assign(Readable.from([zstdCompressSync(DATA)]), { headers: { "content-encoding": "zstd" } });
  await relay.sendBlob(
    "m3",
    { project: "shop", digest: blob.digest, size: blob.size, offset: 0 },
    body as IncomingMessage,
  );
  expect(await choose(ROOMY)).toEqual({ offsets: [null], shortage: null, server: "m3" });
});

it("names all servers that are full, and chooses none that is down or of an earlier release", async () => {
  await startServer("m2", { shortage: "m2 is full" });
  await startServer("m3", { isOld: true });
  (await startServer("m4")).close();
  await expect(choose(FULL)).rejects.toThrow("too little free space for the image: m1 is full; m2 is full");
});
