// A real agent, and a server whose graph and metadata come from different directories.

import { once } from "node:events";
import { readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { SystemClock } from "@keelson/log";
import { generateKeys, type KeyPair } from "@keelson/ostree";
import { memoryDir, scaled } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { AgentClient } from "../src/client/index.ts";
import { buildGraph } from "../src/core/graph.ts";
import type { Graph } from "../src/core/graph-node.ts";
import { updateProblem } from "../src/core/problem.ts";
import { encodeReleases, parseReleases, type StreamReleases, setUpdate } from "../src/core/release.ts";
import { retireReleases } from "../src/core/retire.ts";
import { UpdateServer } from "../src/server/update-server.ts";
import { Publisher } from "../src/testing/publisher.ts";
import { TestMachine } from "../src/testing/test-machine.ts";

vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });
const PATIENTLY = { timeout: scaled(100_000) };

let parts: AsyncDisposableStack;
let publisher: Publisher;
let machine: TestMachine;
/** Takes the place of the real graph. */
let graph: Graph | undefined;
let first: StreamReleases;

const published = async () => parseReleases(await readFile(join(publisher.root, "releases/stable.json"), "utf8"));
const write = (stream: StreamReleases, keys?: KeyPair) => publisher.write(encodeReleases(stream), keys);
const runs = (version: string) =>
  expect
    .poll(() => `${machine.booted.version} ${machine.updater?.agent.phase.state}`, PATIENTLY)
    .toBe(`${version} idle`);

async function ask<T>(call: (client: AgentClient) => Promise<T>): Promise<T> {
  const { api, socket } = await machine.serve();
  await using _ = api;
  return await call(new AgentClient(socket));
}
const problem = () => ask(async (client) => updateProblem(await client.status(), Date.now() / 1_000));

beforeEach(async () => {
  parts = new AsyncDisposableStack();
  graph = undefined;
  const dir = parts.use(await memoryDir("metadata"));
  publisher = new Publisher(dir.path);
  const commit = await publisher.publish("1.0.0");
  first = await published();
  const real = parts.use(
    await UpdateServer.start({ root: dir.path, port: 0, clock: new SystemClock(), logger: silentLogger }),
  );
  const front = createServer(({ url = "" }, response) => {
    if (graph !== undefined && url.startsWith("/v1/graph")) response.end(JSON.stringify(graph));
    else response.writeHead(307, { Location: real.url + url }).end();
  });
  parts.defer(() => front.close().closeAllConnections());
  await once(front.listen(0, "127.0.0.1"), "listening");
  const serverUrl = `http://127.0.0.1:${(front.address() as AddressInfo).port}`;
  machine = parts.use(
    await TestMachine.install({
      root: dir.join("m1"),
      repo: dir.join("repo"),
      commit,
      version: "1.0.0",
      key: publisher.keys.publicKey,
      serverUrl,
    }),
  );
  await publisher.publish("2.0.0");
  await runs("2.0.0");
  await machine.stopAgent();
});
afterEach(() => parts.disposeAsync());

const reversed = (stream: StreamReleases) => ({ ...stream, serial: 99, releases: stream.releases.toReversed() });

it.each<[string, RegExp, (now: StreamReleases) => Promise<unknown>]>([
  ["replayed metadata", /serial 1 is below 2/, () => write(first)],
  ["metadata without a serial", /serial 0 is below 2/, (now) => write({ ...now, serial: undefined })],
  ["reordered metadata of another key", /no trusted key/, (now) => write(reversed(now), generateKeys())],
  [
    "reordered metadata with the old signature",
    /offers 1\.0\.0, which/,
    (now) => writeFile(join(publisher.root, "releases/stable.json"), encodeReleases(reversed(now))),
  ],
  [
    "the metadata of another stream",
    /of the stream testing/,
    (now) => write({ ...now, serial: 99, stream: "testing" }),
  ],
  ["a removed signature", /lacks it, or its signature/, () => rm(join(publisher.root, "releases/stable.json.sig"))],
  ["a reordered graph", /offers 1\.0\.0, which/, async (now) => (graph = buildGraph(reversed(now)))],
  ["a frozen server", /no fresh release data/, (now) => write({ ...now, expires: 1_000 })],
  [
    "a frozen graph",
    /withholds 3\.0\.0/,
    async (now) => {
      graph = buildGraph(now);
      await publisher.publish("3.0.0");
    },
  ],
  [
    "a graph with a withdrawn version",
    /offers 3\.0\.0, which/,
    async () => {
      await publisher.publish("3.0.0");
      graph = buildGraph(await published());
      await write(setUpdate(await published(), { version: "3.0.0" }));
    },
  ],
])(
  "reports %s after a restart, stays healthy where it is, and goes on with an honest server",
  async (_title, want, forge) => {
    await forge(await published());
    await machine.startAgent();
    await expect.poll(problem, PATIENTLY).toMatch(want);
    expect(await ask((client) => client.status())).toMatchObject({ target: null, health: { green: true } });
    await machine.stopAgent();
    graph = undefined;
    await publisher.publish("4.0.0");
    await machine.startAgent();
    await runs("4.0.0");
    expect([await problem(), machine.boots]).toEqual([undefined, ["1.0.0", "2.0.0", "4.0.0"]]);
  },
);

it("updates from a server that never had metadata, and says so", async () => {
  await publisher.publish("3.0.0");
  await rm(join(machine.root, "releases"), { recursive: true });
  await rm(join(publisher.root, "releases/stable.json.sig"));
  await machine.startAgent();
  await runs("3.0.0");
  await expect.poll(problem, PATIENTLY).toMatch(/has no signed metadata/);
});

it("tells the fixes that it has from those that it lacks, also of retired versions", async () => {
  await publisher.publish("3.0.0", { update: { version: "3.0.0" } });
  const now = await published();
  const releases = now.releases.map((release, i) => ({ ...release, fixes: [`CVE-${i + 1}`] }));
  await write(retireReleases({ ...now, releases, pending: ["CVE-4"] }, 1, 0).stream);
  await machine.startAgent();
  await expect
    .poll(() => ask((client) => Promise.all([1, 2, 3, 4, 5].map((n) => client.cve(`CVE-${n}`)))), PATIENTLY)
    .toEqual([
      { state: "fixed", version: "1.0.0" },
      { state: "fixed", version: "2.0.0" },
      { state: "open", version: "3.0.0" },
      { state: "open" },
      { state: "unknown" },
    ]);
});
