import { AssertionError } from "node:assert";
import { isDeepStrictEqual } from "node:util";
import { Prng, scaled, startUpstreamEtcd, type UpstreamEtcd, upstreamEtcdServer, withSeeds } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Etcd } from "../../src/index.ts";
import { comparable, parseRequest, summary } from "./answers.ts";
import { type CurlResponse, curl } from "./curl.ts";
import { nastyRequest } from "./nasty.ts";
import { randomRequest } from "./random.ts";
import { DIFFERENT, SPECIFICATION, UNTIL_3_4 } from "./specification.ts";

// Curl sends the same to Debian's etcd 3.5 and to ours. Without Debian's, ours is held against the table alone.

const STEPS = Number(process.env["KEELSON_V2_STEPS"] ?? 400);

let theirs: UpstreamEtcd | undefined;
let ours: Etcd;

beforeAll(async () => {
  const found = await upstreamEtcdServer("3.5");
  if (found.ok) theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags: ["--enable-v2"] });
  else process.stderr.write(`skipped: the comparison with Debian's etcd: ${found.reason}\n`);
  ours = await Etcd.start({ inMemory: true, enableV2: true });
}, scaled(300_000));

afterAll(async () => {
  await ours?.close();
  await theirs?.[Symbol.asyncDispose]();
});

/** The answers of both; without Debian's etcd, ours twice. */
async function ask(requests: readonly string[]): Promise<{ upstream: CurlResponse; ours: CurlResponse }[]> {
  const parsed = requests.map(parseRequest);
  const all = [ours.clientUrls[0] as string, ...(theirs?.endpoints ?? [])].map((url) => curl(url, parsed));
  const [own = [], upstream = own] = await Promise.all(all);
  return own.map((response, i) => ({ upstream: upstream[i] as CurlResponse, ours: response }));
}

describe("responds as in the table, and exactly like Debian's etcd 3.5", () => {
  it.each(Object.entries(SPECIFICATION))("%s", async (_title, cases) => {
    const answers = await ask(cases.map(([request]) => request));
    const lines = (which: "ours" | "upstream") => answers.map((a, i) => [cases[i]?.[0], summary(a[which])]);
    expect(lines("upstream")).toEqual(cases);
    expect(lines("ours")).toEqual(cases);
    const whole = (which: "ours" | "upstream") => answers.map((a, i) => [cases[i]?.[0], comparable(a[which])]);
    expect(whole("ours")).toEqual(whole("upstream"));
  });
});

it.each([
  ["random", randomRequest],
  ["nasty", nastyRequest],
])(`answers ${STEPS} %s requests alike`, async (kind, make) => {
  const [first] = await ask(["GET /"]);
  const base = Number(first?.ours.headers["x-etcd-index"]);
  await withSeeds(`v2 ${kind}`, {
    seeds: 1,
    run: async ({ seed }) => {
      const rng = new Prng(seed);
      const requests = Array.from({ length: STEPS }, (_, step) => make(rng, base, step));
      const answers = await ask([...requests, "GET /?recursive=true"]);
      // After the first difference nothing is comparable.
      const at = answers.findIndex((a) => !isDeepStrictEqual(comparable(a.ours), comparable(a.upstream)));
      const different = answers[at];
      if (different !== undefined) {
        const [actual, expected] = [comparable(different.ours), comparable(different.upstream)];
        throw new AssertionError({ message: `step ${at}: ${requests[at]}`, actual, expected });
      }
      const statuses = Object.groupBy(answers, (a) => String(a.ours.status));
      const counts = Object.entries(statuses).map(([status, list]) => `${list?.length} times ${status}`);
      process.stderr.write(`SEED=${seed}: ${counts.join(", ")}\n`);
    },
  });
});

// Last: from here on the two count differently.
it.each(DIFFERENT)("%s: upstream %s, ours %s", async (request, upstream, own) => {
  const [answer] = await ask([request]);
  const answered = [answer?.upstream, answer?.ours].map((response) => summary(response as CurlResponse));
  expect(answered).toEqual([theirs === undefined ? own : upstream, own]);
});

it("changes the TTL of directories, like Debian's etcd 3.4", async ({ skip }) => {
  const found = await upstreamEtcdServer("3.4");
  if (!found.ok) return skip(found.reason);
  await using old = await startUpstreamEtcd({ version: "3.4", members: 1, flags: ["--enable-v2"] });
  await using fresh = await Etcd.start({ inMemory: true, enableV2: true });
  const requests = UNTIL_3_4.map(([request]) => parseRequest(request));
  const urls = [fresh.clientUrls[0] as string, old.endpoints[0] as string];
  const [own = [], upstream = []] = await Promise.all(urls.map((url) => curl(url, requests)));
  expect(own.map(summary)).toEqual(UNTIL_3_4.map(([, want]) => want));
  expect(own.map(comparable)).toEqual(upstream.map(comparable));
});
