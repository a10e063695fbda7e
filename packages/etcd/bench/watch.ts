// Events to many watchers, next to Debian's etcd-server 3.5: node bench/watch.ts [--watchers 10000] [--rounds 5]
import { parseArgs } from "node:util";
import { Channel } from "@keelson/grpc";
import { KV, Watch } from "@keelson/proto";
import { type Figure, saveFigures } from "@keelson/testkit";
import { CountingStream, openConnection } from "./counting-stream.ts";
import { type Subject, startOurs, startTheirs, THEIRS } from "./subject.ts";

const { values } = parseArgs({
  options: { watchers: { type: "string", default: "10000" }, rounds: { type: "string", default: "5" } },
});
const WATCHERS = Number(values.watchers);
const ROUNDS = Number(values.rounds);
const STREAMS = 10;
const PUTS_AT_A_TIME = 16;

interface Result {
  readonly perSecond: number;
  readonly cpuUs: number;
}

const keyOf = (i: number) => new TextEncoder().encode(`watched/${String(i).padStart(6, "0")}`);
const value = new Uint8Array(256).fill(120);

/** Measures events to watchers. A round changes every key once, and ends when every watcher has received its events. */
async function fanOut(subject: Subject, keys: number): Promise<Result> {
  const endpoint = subject.endpoints[0] as string;
  using channel = new Channel(new URL(endpoint).host);
  const sessions = Array.from({ length: STREAMS }, () => openConnection(endpoint));
  try {
    const streams = sessions.map((session) => new CountingStream(session, Watch.method.watch));
    const each = WATCHERS / STREAMS;
    for (const [s, stream] of streams.entries()) {
      for (let i = 0; i < each; i++) {
        const key = keyOf((s * each + i) % keys);
        stream.send({ requestUnion: { case: "createRequest", value: { key } } });
      }
    }
    await Promise.all(streams.map((stream) => stream.until(each)));
    const cpuBefore = subject.cpuMs();
    const start = performance.now();
    for (let round = 1; round <= ROUNDS; round++) {
      const received = streams.map((stream) => stream.until(each * (round + 1)));
      for (let i = 0; i < keys; i += PUTS_AT_A_TIME) {
        const some = Array.from({ length: Math.min(PUTS_AT_A_TIME, keys - i) }, (_, j) => keyOf(i + j));
        await Promise.all(some.map((key) => channel.unary(KV.method.put, { key, value })));
      }
      await Promise.all(received);
    }
    const events = WATCHERS * ROUNDS;
    const seconds = (performance.now() - start) / 1000;
    return { perSecond: events / seconds, cpuUs: ((subject.cpuMs() - cpuBefore) * 1000) / events };
  } finally {
    for (const session of sessions) session.destroy();
  }
}

function toFigures(what: string, a: Result, b: Result | string): Figure[] {
  const isAlone = typeof b === "string";
  const upstream = (v: (r: Result) => number) =>
    isAlone ? {} : { upstream: { name: THEIRS, value: Number(v(b).toFixed(1)) } };
  const why = isAlone ? `; ${b}` : "";
  return [
    {
      part: "etcd",
      what,
      unit: "events/s",
      value: Math.round(a.perSecond),
      ...upstream((r) => r.perSecond),
      note: `more is better${why}`,
    },
    {
      part: "etcd",
      what: `${what}: CPU`,
      unit: "µs each",
      value: Number(a.cpuUs.toFixed(1)),
      ...upstream((r) => r.cpuUs),
      note: "less is better",
    },
  ];
}

await using ours = await startOurs(1);
const upstream = await startTheirs(1);
await using theirs = typeof upstream === "string" ? undefined : upstream;
for (const keys of [1, 1_000]) {
  const mine = await fanOut(ours, keys);
  const other = theirs === undefined ? (upstream as string) : await fanOut(theirs, keys);
  const figures = toFigures(`watch, ${keys} keys with ${WATCHERS / keys} watchers each`, mine, other);
  for (const f of figures)
    process.stderr.write(`${f.what}: ${f.value} ${f.unit}, upstream ${f.upstream?.value ?? "-"}\n`);
  saveFigures(figures);
}
