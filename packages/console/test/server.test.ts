import { request } from "node:http";
import { text } from "node:stream/consumers";
import { SystemClock } from "@keelson/log/system";
import { SimClock } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type ClusterState, ConsoleError, ConsoleServer, type ConsoleSource } from "../src/index.ts";

const STATE: ClusterState = {
  name: "default",
  machines: [{ name: "m1", state: "running", facts: [], logs: ["etcd"] }],
  units: [],
  hasQuorum: true,
  sides: [],
  lockHolders: [],
};
const READ_ONLY: ConsoleSource = {
  look: async () => STATE,
  machineLog: async (machine, log) => `${log} of ${machine}`,
  unitLog: async (unit) => {
    throw new Error(`${unit} is on no machine`);
  },
};

interface Answer {
  readonly status: number | undefined;
  readonly headers: Record<string, unknown>;
  readonly body: string;
}

/** Sends a request with any headers, unlike `fetch`, which sets `Host` itself. */
function send(url: string, path: string, options: { method?: string; headers?: Record<string, string> } = {}) {
  return new Promise<Answer>((resolve, reject) => {
    const sent = request(new URL(path, url), options, (response) => {
      text(response).then((body) => resolve({ status: response.statusCode, headers: response.headers, body }), reject);
    });
    sent.once("error", reject).end();
  });
}

/** Reads a stream until a line matches. */
async function firstLine(url: string): Promise<unknown> {
  const response = await fetch(url);
  for await (const chunk of response.body ?? []) {
    const line = /^data: (.*)\n\n/.exec(Buffer.from(chunk).toString())?.[1];
    if (line !== undefined) return JSON.parse(line);
  }
  throw new Error("the stream ended without a line");
}

describe("a page with a token and buttons", () => {
  const acts: string[] = [];
  let server: ConsoleServer;
  let token = "";
  beforeAll(async () => {
    const act = async (action: string, machine: string) => {
      if (machine !== "m1") throw new Error(`there is no machine ${machine}`);
      acts.push(`${action} ${machine}`);
    };
    const options = { token: "secret", clock: new SystemClock(), everyMs: 10 };
    server = await ConsoleServer.start({ ...options, source: { ...READ_ONLY, act } });
    token = new URLSearchParams(new URL(server.url).hash.slice(1)).get("token") ?? "";
  });
  afterAll(() => server[Symbol.asyncDispose]());

  it("serves its files to everybody, and no script but its own may run in them", async () => {
    const page = await send(server.url, "/");
    expect([page.status, page.headers["content-type"]]).toEqual([200, "text/html; charset=utf-8"]);
    expect(page.headers["content-security-policy"]).toContain("script-src 'self'");
    const scripts = [...page.body.matchAll(/(?:src|href)="([a-z.]+)"/g)].map(([, path = ""]) => path);
    expect(scripts).toEqual(["style.css", "services.css", "timeline.css", "main.mjs"]);
    for (const path of scripts) expect((await send(server.url, path)).status).toBe(200);
    expect((await send(server.url, "/../package.json")).status).toBe(401);
    const head = await send(server.url, "/", { method: "HEAD" });
    expect([head.status, head.headers["content-type"], head.body]).toEqual([200, "text/html; charset=utf-8", ""]);
  });

  it("sends the cluster and logs to those who have the token", async () => {
    expect(await firstLine(`${new URL("events", server.url).href}?token=${token}`)).toMatchObject({ name: "default" });
    const log = (query: string) => firstLine(`${new URL("log", server.url).href}?token=${token}&${query}`);
    expect(await log("machine=m1&log=etcd")).toEqual({ text: "etcd of m1" });
    expect(await log("unit=a.service")).toEqual({ problem: "a.service is on no machine" });
    for (const path of ["/events", "/log?unit=a.service", "/events?token=wrong"])
      expect((await send(server.url, path)).status).toBe(401);
  });

  it("acts for its own page only", async () => {
    const headers = { authorization: `Bearer ${token}` };
    const path = "/act?action=kill&machine=m1";
    const act = (more: Record<string, string>, where = path) =>
      send(server.url, where, { method: "POST", headers: { ...headers, ...more } });
    expect((await act({ origin: "http://other.example" })).status).toBe(403);
    expect((await act({ "sec-fetch-site": "cross-site" })).status).toBe(403);
    expect((await act({ host: "other.example" })).status).toBe(403);
    expect((await act({ authorization: "Bearer wrong" })).status).toBe(401);
    expect((await send(server.url, `${path}&token=${token}`)).status).toBe(404);
    expect(acts).toEqual([]);
    expect((await act({})).status).toBe(200);
    expect(acts).toEqual(["kill m1"]);
    const refused = [await act({}, "/act?action=explode&machine=m1"), await act({}, "/act?action=kill&machine=m9")];
    expect(refused.map(({ status, body }) => [status, body])).toEqual([
      [400, "action is not one of kill, cut-off, restore"],
      [409, "there is no machine m9"],
    ]);
  });
});

it("without a token everybody may read, and nobody may act", async () => {
  await using server = await ConsoleServer.start({ source: READ_ONLY, clock: new SystemClock(), everyMs: 10 });
  expect(server.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/$/);
  expect(await firstLine(`${server.url}events`)).toMatchObject({ machines: [{ name: "m1", actions: [] }] });
  const refused = await send(server.url, "/act?action=kill&machine=m1", { method: "POST" });
  expect([refused.status, refused.body]).toEqual([403, "this page is read-only"]);
});

it("stops looking when it is closed", async () => {
  const clock = new SimClock();
  const server = await ConsoleServer.start({ source: READ_ONLY, clock });
  await clock.runAsync(10_000);
  expect(clock.pending).toBe(1);
  await server[Symbol.asyncDispose]();
  await clock.runAsync(20_000);
  expect(clock.pending).toBe(0);
});

it("names the address that it cannot listen on", async () => {
  const options = { source: READ_ONLY, clock: new SystemClock() };
  await using first = await ConsoleServer.start(options);
  const port = Number(new URL(first.url).port);
  const second = ConsoleServer.start({ ...options, port });
  await expect(second).rejects.toThrow(new ConsoleError(`cannot listen on 127.0.0.1:${port}`));
});
