// How long small reads take while others read much, next to Debian's etcd-server 3.5, in turns:
//   node bench/neighbours.ts [--keys 20000] [--reads 50] [--rounds 3]
// --reads is how often two others read all keys in a round.
import { parseArgs } from "node:util";
import { Channel } from "@keelson/grpc";
import { KV } from "@keelson/proto";
import { type Figure, notMeasured, saveFigures, tempDir } from "@keelson/testkit";
import { findH2load, runH2load } from "./h2load.ts";
import { type Subject, startOurs, startTheirs, THEIRS } from "./subject.ts";

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "20000" },
    reads: { type: "string", default: "50" },
    rounds: { type: "string", default: "3" },
  },
});
const KEYS = Number(values.keys);
const ROUNDS = Number(values.rounds);
const PUTS_A_TXN = 100;

const value = new Uint8Array(64).fill(120);
const keyOf = (i: number) => new TextEncoder().encode(`neighbours/${String(i).padStart(9, "0")}`);
const ALL = { key: new Uint8Array([0]), rangeEnd: new Uint8Array([0]) };
const LARGE = { method: KV.method.range, request: ALL, connections: 2, streams: 1, requests: Number(values.reads) };

interface Latency {
  readonly medianMs: number;
  readonly p99Ms: number;
}

async function fill(subject: Subject): Promise<void> {
  using channel = new Channel(new URL(subject.endpoints[0] as string).host);
  for (let from = 0; from < KEYS; from += PUTS_A_TXN) {
    const success = Array.from({ length: Math.min(PUTS_A_TXN, KEYS - from) }, (_, i) => ({
      request: { case: "requestPut" as const, value: { key: keyOf(from + i), value } },
    }));
    await channel.unary(KV.method.txn, { success });
  }
}

/** Reads one key after the other for as long as the others read all of them. */
async function measure(subject: Subject): Promise<Latency> {
  const endpoint = subject.endpoints[0] as string;
  await using dir = await tempDir("neighbours");
  using channel = new Channel(new URL(endpoint).host);
  let isOver = false;
  const others = runH2load(endpoint, LARGE, dir).finally(() => {
    isOver = true;
  });
  const times: number[] = [];
  for (let i = 0; !isOver; i++) {
    const start = performance.now();
    await channel.unary(KV.method.range, { key: keyOf(i % KEYS) });
    times.push(performance.now() - start);
  }
  await others;
  times.sort((a, b) => a - b);
  const at = (part: number) => times[Math.floor(times.length * part)] as number;
  return { medianMs: at(0.5), p99Ms: at(0.99) };
}

function median(numbers: readonly number[]): number {
  return Number((numbers.toSorted((a, b) => a - b)[numbers.length >> 1] as number).toPrecision(3));
}

async function compare(): Promise<Figure[]> {
  await using ours = await startOurs(1);
  const upstream = await startTheirs(1);
  await using theirs = typeof upstream === "string" ? undefined : upstream;
  const subjects = theirs === undefined ? [ours] : [ours, theirs];
  const results = subjects.map((): Latency[] => []);
  for (const subject of subjects) {
    await fill(subject);
    await measure(subject); // not at its speed before that
  }
  for (let round = 0; round < ROUNDS; round++) {
    for (const [i, subject] of subjects.entries()) results[i]?.push(await measure(subject));
  }
  return (["medianMs", "p99Ms"] as const).map((field): Figure => {
    const [mine = 0, other] = results.map((latencies) => median(latencies.map((latency) => latency[field])));
    return {
      part: "etcd",
      what: `read of a key while others read ${KEYS}: ${field === "p99Ms" ? "99 of 100 within" : "median"}`,
      unit: "ms",
      value: mine,
      ...(other === undefined ? {} : { upstream: { name: THEIRS, value: other } }),
      note: typeof upstream === "string" ? upstream : "less is better",
    };
  });
}

const missing = await findH2load();
const figures =
  missing === undefined ? await compare() : [notMeasured("etcd", "reads beside large ones", "ms", missing)];
for (const f of figures)
  process.stderr.write(`${f.what}: ${f.value} ${f.unit}, upstream ${f.upstream?.value ?? "-"}; ${f.note}\n`);
saveFigures(figures);
