import { mkdir, writeFile } from "node:fs/promises";
import { request } from "node:http";
import { gunzipSync } from "node:zlib";
import { SimClock, tempDir } from "@keelson/testkit";
import { type Logger, silentLogger } from "@keelson/types";
import { afterEach, expect, it, vi } from "vitest";
import { buildGraph, parseGraph } from "../core/graph.ts";
import { encodeReleases, type StreamReleases } from "../core/release.ts";
import { AnswerCache } from "./answers.ts";
import { ReleasesDirectory } from "./releases.ts";
import { UpdateServer } from "./update-server.ts";

const commit = (n: number) => n.toString(16).padStart(64, "0");
const streamOf = (count: number, marker = "a"): StreamReleases => {
  const numbers = Array.from({ length: count }, (_, i) => i + 1);
  return {
    stream: "s",
    releases: numbers.map((n) => ({ version: `${marker}${n}`, commit: commit(n), timestamp: n })),
    updates: numbers.map((n) => ({ version: `${marker}${n}`, rollout: {} })),
  };
};

afterEach(() => void vi.restoreAllMocks());

/** A server on loopback, with the numbers of files parsed and of answers built or taken from the cache. */
async function serve(stream: StreamReleases) {
  const dir = await tempDir("graph-endpoint");
  await mkdir(dir.join("releases"));
  await writeFile(dir.join("releases/s.json"), encodeReleases(stream));
  let parsed = 0;
  const logger: Logger = {
    ...silentLogger,
    info: (message) => {
      if (message === "read release metadata") parsed++;
    },
  };
  const server = await UpdateServer.start({ root: dir.path, port: 0, clock: new SimClock(), logger });
  const { port } = new URL(server.url);
  const get = (more = "", headers: Record<string, string> = {}) =>
    new Promise<{ status: number; headers: Record<string, unknown>; body: Buffer }>((resolve, reject) => {
      const path = `/v1/graph?stream=s&basearch=x86_64${more}`;
      const sent = request({ host: "127.0.0.1", port, path, headers, agent: false }, (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("end", () =>
          resolve({ status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) }),
        );
      });
      sent.on("error", reject).end();
    });
  return {
    get,
    parsed: () => parsed,
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      await dir[Symbol.asyncDispose]();
    },
  };
}

it("parses the file once for concurrent clients, and answers 304 without building a graph", async () => {
  await using server = await serve(streamOf(100));
  const answers = await Promise.all(Array.from({ length: 50 }, (_, i) => server.get(`&node_uuid=n${i}`)));
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200]));
  expect(server.parsed()).toBe(1);
  const built = vi.spyOn(AnswerCache.prototype, "get");
  const etag = String(answers[0]?.headers["etag"]);
  expect((await server.get("&node_uuid=n0", { "If-None-Match": etag })).status).toBe(304);
  expect(built).not.toHaveBeenCalled();
});

it("sends a machine that names its commit only its own release and its targets", async () => {
  await using server = await serve(streamOf(100));
  const graphOf = async (n: number) => parseGraph((await server.get(`&os_checksum=${commit(n)}`)).body.toString());
  const last = await graphOf(98);
  expect(last.nodes.map(({ version }) => version)).toEqual(["a98", "a99", "a100"]);
  expect(last.edges).toEqual([
    [0, 1],
    [0, 2],
  ]);
  expect((await graphOf(100)).edges).toEqual([]);
  expect(await graphOf(500)).toEqual({ nodes: [], edges: [] });
});

it("compresses for clients that accept gzip, and has an ETag for each form", async () => {
  await using server = await serve(streamOf(100));
  const plain = await server.get();
  const packed = await server.get("", { "Accept-Encoding": "br, gzip;q=0.8" });
  expect([plain.headers["content-encoding"], packed.headers["content-encoding"]]).toEqual([undefined, "gzip"]);
  expect(packed.body.length).toBeLessThan(plain.body.length / 2);
  expect(gunzipSync(packed.body)).toEqual(plain.body);
  expect(packed.headers["etag"]).not.toBe(plain.headers["etag"]);
  for (const { headers } of [plain, packed]) {
    expect((await server.get("", { "If-None-Match": String(headers["etag"]) })).status).toBe(304);
  }
  expect((await server.get("", { "Accept-Encoding": "gzip;q=0" })).headers["content-encoding"]).toBeUndefined();
});

it("notices a second write within the resolution of file times, and then stops reading the file again", async () => {
  await using dir = await tempDir("releases");
  const clock = new SimClock();
  const releases = new ReleasesDirectory(dir.path, clock, silentLogger, async () => "the same times and size");
  const write = (marker: string) => writeFile(dir.join("s.json"), encodeReleases(streamOf(1, marker)));
  const version = async () => (await releases.stream("s"))?.routes.get("x86_64")?.places[0]?.node.version;
  await write("a");
  expect(await version()).toBe("a1");
  await write("b");
  expect(await version()).toBe("b1");
  clock.run(2_001);
  expect(await version()).toBe("b1");
  // With these times, this file could only be as old as the first: what has settled is not read again.
  await write("c");
  expect(await version()).toBe("b1");
});

it("caches responses and their compressed forms, and drops the least recently used", async () => {
  const cache = new AnswerCache(5_000);
  const built: string[] = [];
  const get = async (tag: string) =>
    await cache.get(tag, false, () => {
      built.push(tag);
      return tag.repeat(2_000);
    });
  for (const tag of ["a", "b", "a", "c", "a", "b"]) await get(tag);
  expect(built).toEqual(["a", "b", "c", "b"]);
});

it("sends all releases to a client that does not name its own", async () => {
  await using server = await serve(streamOf(20));
  expect(parseGraph((await server.get()).body.toString())).toEqual(buildGraph(streamOf(20)));
});
