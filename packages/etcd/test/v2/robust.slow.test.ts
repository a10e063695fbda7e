import { Agent, get, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import type { HttpRequest } from "@keelson/grpc";
import { eventually } from "@keelson/testkit";
import { expect, it } from "vitest";
import { Etcd } from "../../src/index.ts";
import { parseRequest, summary } from "./answers.ts";
import { type CurlResponse, curl } from "./curl.ts";

// The server must survive many watchers, requests that are too large, and bytes that are no request.

const WATCHERS = Number(process.env["KEELSON_V2_WATCHERS"] ?? 1_000);

it(`notifies ${WATCHERS} watchers of one change, and removes those that disconnect`, async () => {
  await using etcd = await Etcd.start({ inMemory: true, enableV2: true });
  const url = etcd.clientUrls[0] as string;
  const agent = new Agent({ keepAlive: false, maxSockets: Number.POSITIVE_INFINITY });
  const watch = (path: string) =>
    new Promise<IncomingMessage>((resolve, reject) => {
      get(`${url}/v2/keys${path}?wait=true`, { agent }, resolve).on("error", reject);
    });
  const rss = process.memoryUsage.rss();
  const polls: IncomingMessage[] = [];
  for (let i = 0; i < WATCHERS; i += 100) {
    polls.push(...(await Promise.all(Array.from({ length: 100 }, (_, j) => watch((i + j) % 2 === 0 ? "/a" : "/b")))));
  }
  expect(etcd.server.v2?.watchers.size).toBe(WATCHERS);
  const kib = Math.round((process.memoryUsage.rss() - rss) / WATCHERS / 1024);
  const start = performance.now();
  const responses = polls.filter((_, i) => i % 2 === 0).map((response) => response.toArray());
  await curl(url, [parseRequest("PUT /a value=x")]);
  const bodies = (await Promise.all(responses)).map((chunks) => Buffer.concat(chunks as Buffer[]).toString());
  const ms = Math.round(performance.now() - start);
  process.stderr.write(`${WATCHERS} watchers: ${kib} KiB each with their clients; half of them notified in ${ms} ms\n`);
  expect(new Set(bodies).size).toBe(1);
  expect(bodies[0]).toContain('"value":"x"');
  for (const [i, response] of polls.entries()) if (i % 2 === 1) response.destroy();
  await eventually(() => etcd.server.v2?.watchers.size === 0);
});

it("ends the watch of a client that disconnects before the response is read", async () => {
  await using etcd = await Etcd.start({ inMemory: true, enableV2: true });
  const { v2 } = etcd.server;
  const client = new AbortController();
  const request: HttpRequest = {
    method: "GET",
    path: "/v2/keys/a",
    query: new URLSearchParams("wait=true"),
    search: "wait=true",
    headers: {},
    peer: "unix",
    certificateName: undefined,
    secure: false,
    signal: client.signal,
    chunks: (async function* () {})(),
    body: async () => new Uint8Array(0),
  };
  expect(await v2?.handle(request)).toMatchObject({ status: 200 });
  expect(v2?.watchers.size).toBe(1);
  client.abort();
  expect(v2?.watchers.size).toBe(0);
});

it("rejects requests that are too large or too deep, and changes nothing", async () => {
  await using etcd = await Etcd.start({ inMemory: true, enableV2: true, maxRequestBytes: 10_000 });
  const answers = await curl(etcd.clientUrls[0] as string, [
    parseRequest(`PUT /fits value=${"x".repeat(9_000)}`),
    parseRequest(`PUT /large value=${"x".repeat(10_001)}`),
    parseRequest(`PUT /larger value=${"x".repeat(100_000)}`),
    parseRequest(`PUT ${"/a".repeat(1_001)} value=x`),
    parseRequest("GET /"),
  ]);
  expect(answers.map((answer: CurlResponse) => summary(answer))).toEqual([
    "201 set",
    "400 210 etcdserver: request is too large",
    "400 210 etcdserver: request is too large",
    "400 210 the path has more than 1000 elements",
    "200 get",
  ]);
  expect(answers.at(-1)?.headers["x-etcd-index"]).toBe("4");
});

it.each([
  ["an empty line", "\r\n\r\n"],
  ["another protocol", "SSH-2.0-OpenSSH_9.2\r\n"],
  ["an invalid length", "PUT /v2/keys/a HTTP/1.1\r\nHost: a\r\nContent-Length: x\r\n\r\n"],
  ["two lengths", "PUT /v2/keys/a HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nContent-Length: 4\r\n\r\nabc"],
  [
    "half a body",
    "PUT /v2/keys/a HTTP/1.1\r\nHost: a\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 99\r\n\r\nvalue=x",
  ],
  ["bytes in the path", "GET /v2/keys/\xff\xfe HTTP/1.1\r\nHost: a\r\n\r\n"],
  ["a whole URL as path", "GET http://x/v2/keys HTTP/1.1\r\nHost: a\r\n\r\n"],
])("serves other clients after %s", async (_title, bytes) => {
  await using etcd = await Etcd.start({ inMemory: true, enableV2: true });
  const url = new URL(etcd.clientUrls[0] as string);
  const socket = connect(Number(url.port), url.hostname);
  socket.on("error", () => undefined);
  await new Promise<void>((resolve) => socket.end(Buffer.from(bytes, "latin1"), resolve));
  const [answer] = await curl(url.origin, [parseRequest("GET /")]);
  expect(answer).toMatchObject({ status: 200, body: '{"action":"get","node":{"dir":true}}\n' });
  socket.destroy();
});
