import { Etcd } from "@keelson/etcd";
import { Channel } from "@keelson/grpc";
import { Prng, startUpstreamEtcd, type UpstreamEtcd, upstreamEtcdServer } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Comparison } from "./compare.ts";
import { askJson, type Statuses, speller, spoil } from "./json.ts";
import { Target } from "./target.ts";

// As in differential.test.ts.
const { DIFF_STEPS, SEED } = process.env;
const STEPS = Number(DIFF_STEPS ?? 600);
const FIRST_SEED = Number(SEED ?? 1);
const BUDGET_MS = DIFF_STEPS === undefined ? 7_000 : Number.POSITIVE_INFINITY;

const upstream = await upstreamEtcdServer("3.5");

if (!upstream.ok) process.stderr.write(`skipped: the gateway beside upstream's: ${upstream.reason}\n`);
describe.skipIf(!upstream.ok)("the JSON gateway and that of Debian's etcd 3.5", () => {
  let theirs: UpstreamEtcd;
  let ours: Etcd;
  const urls = () => [theirs.endpoints[0] as string, ours.clientUrls[0] as string] as const;

  beforeAll(async () => {
    theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags: ["--unsafe-no-fsync"] });
    ours = await Etcd.start({ inMemory: true });
  });
  afterAll(async () => {
    await theirs[Symbol.asyncDispose]();
    await ours.close();
  });

  it("refuse the same malformed texts with the same words", async () => {
    const rng = new Prng(FIRST_SEED);
    const deadline = performance.now() + BUDGET_MS;
    const good =
      '{"key":"YWI=","range_end":"AA==","limit":"5","sort_order":"DESCEND","serializable":true,"revision":1}';
    const ask = async (url: string, body: string) => {
      const response = await fetch(`${url}/v3/kv/range`, { method: "POST", body });
      const text = await response.text();
      // Go's protojson chooses between two kinds of spaces, so that nobody relies on its words.
      const said = response.ok ? "" : (JSON.parse(text) as { message: string }).message.replaceAll("\u00a0", " ");
      return `${response.status} ${said}`;
    };
    let refusals = 0;
    for (let i = 0; i < STEPS && (refusals <= 20 || performance.now() < deadline); i++) {
      const text = spoil(rng, good);
      const [expected, actual] = await Promise.all(urls().map((url) => ask(url, text)));
      // Debian's protojson is older: it takes "5/" for 5, which was mended since.
      if (expected === "200 " && /invalid value for int64 field \w+: "-?\d.*"$/.test(actual ?? "")) continue;
      expect(actual, `SEED=${FIRST_SEED} text ${i}: ${text}`).toBe(expected);
      if (actual?.startsWith("4") === true) refusals++;
    }
    expect(refusals).toBeGreaterThan(20);
  });

  it("let a browser watch over a WebSocket", async () => {
    const watch = async (url: string) => {
      const put = (value: string) =>
        fetch(`${url}/v3/kv/put`, { method: "POST", body: `{"key":"d3M=","value":"${value}"}` });
      await put("b25l");
      const socket = new WebSocket(`${url.replace("http", "ws")}/v3/watch`);
      const seen: string[] = [];
      const two = new Promise<void>((resolve, reject) => {
        socket.onerror = () => reject(new Error(`${url} refuses the socket`));
        socket.onmessage = ({ data }: MessageEvent) => {
          const { result } = JSON.parse(String(data)) as {
            result: { created?: boolean; events?: { kv: { value: string } }[] };
          };
          seen.push(result.created === true ? "created" : (result.events ?? []).map(({ kv }) => kv.value).join());
          if (seen.length === 1) void put("dHdv");
          if (seen.length === 2) resolve();
        };
      });
      socket.onopen = () => socket.send('{"create_request":{"key":"d3M="}}');
      await two;
      socket.close();
      return seen;
    };
    const [expected, actual] = await Promise.all(urls().map(watch));
    expect(expected).toEqual(["created", "dHdv"]);
    expect(actual).toEqual(expected);
  });

  it("answer random requests alike", async () => {
    const spell = speller(new Prng(FIRST_SEED));
    const statuses: readonly [Statuses, Statuses] = [new Map(), new Map()];
    const connect = (i: 0 | 1) => {
      const url = urls()[i];
      return Target.connect(new Channel(new URL(url).host), askJson(url, spell, statuses[i]));
    };
    using a = await connect(0);
    using b = await connect(1);
    const comparison = new Comparison(a, b);
    const done = await comparison.run(FIRST_SEED, STEPS, performance.now() + BUDGET_MS);
    process.stderr.write(`SEED=${FIRST_SEED}: ${done} steps over the gateway\n`);
    const reproduce = `SEED=${FIRST_SEED} DIFF_STEPS=${STEPS} npm test -- packages/etcd/test/differential/gateway.slow.test.ts`;
    expect(comparison.differences, `reproduce: ${reproduce}`).toEqual([]);
    expect(statuses[1]).toEqual(statuses[0]);
  });
});
