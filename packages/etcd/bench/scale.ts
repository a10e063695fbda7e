// Many keys, next to Debian's etcd-server 3.5: memory, start, counting, snapshots. node bench/scale.ts [--keys 100000]
import { open } from "node:fs/promises";
import { parseArgs } from "node:util";
import { Channel } from "@keelson/grpc";
import { KV, Maintenance } from "@keelson/proto";
import { type Figure, saveFigures, tempDir } from "@keelson/testkit";
import { type Subject, startOurs, startTheirs, THEIRS } from "./subject.ts";

const { values } = parseArgs({ options: { keys: { type: "string", default: "100000" } } });
const KEYS = Number(values.keys);
const PUTS_A_TXN = 100;
const TXNS_AT_A_TIME = 8;
const COUNTS = 21;
const SNAPSHOTS = 5;

const value = new Uint8Array(64).fill(120);
const keyOf = (i: number) => new TextEncoder().encode(`/registry/pods/default/pod-${String(i).padStart(9, "0")}`);
const ALL = { key: new Uint8Array([0]), rangeEnd: new Uint8Array([0]) };

async function fill(channel: Channel): Promise<void> {
  let next = 0;
  const worker = async () => {
    while (next < KEYS) {
      const from = next;
      next += PUTS_A_TXN;
      const count = Math.min(PUTS_A_TXN, KEYS - from);
      const success = Array.from({ length: count }, (_, i) => ({
        request: { case: "requestPut" as const, value: { key: keyOf(from + i), value } },
      }));
      await channel.unary(KV.method.txn, { success });
    }
  };
  await Promise.all(Array.from({ length: TXNS_AT_A_TIME }, worker));
}

/** Milliseconds, the middle one of some. */
async function countAll(channel: Channel): Promise<number> {
  const times: number[] = [];
  for (let i = 0; i < COUNTS; i++) {
    const start = performance.now();
    const { count } = await channel.unary(KV.method.range, { ...ALL, countOnly: true });
    times.push(performance.now() - start);
    if (count !== BigInt(KEYS)) throw new Error(`${KEYS} keys were put, and ${count} are there`);
  }
  return median(times);
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] as number;
}

/** Seconds to save a snapshot as a file, and to make a data directory of it. */
async function snapshot(subject: Subject, channel: Channel): Promise<readonly [saveS: number, restoreS: number]> {
  await using dir = await tempDir("snapshot");
  const path = dir.join("snapshot.db");
  const saving = performance.now();
  {
    await using file = await open(path, "w");
    for await (const { blob } of channel.serverStream(Maintenance.method.snapshot, {})) await file.write(blob);
    await file.sync();
  }
  const restoring = performance.now();
  await subject.restoreSnapshot(path, dir.join("restored"));
  return [(restoring - saving) / 1000, (performance.now() - restoring) / 1000];
}

async function measure(subject: Subject): Promise<readonly number[]> {
  const seconds = (start: number) => (performance.now() - start) / 1000;
  const target = new URL(subject.endpoints[0] as string).host;
  using before = new Channel(target);
  const filling = performance.now();
  await fill(before);
  const fillS = seconds(filling);
  const rssMb = subject.rssMb();
  const countMs = await countAll(before);
  const runs: (readonly [number, number])[] = [];
  // The first one warms the server up, since its code is compiled just in time.
  for (let i = 0; i <= SNAPSHOTS; i++) runs.push(await snapshot(subject, before));
  const snapshots = [0, 1].map((i) => median(runs.slice(1).map((run) => run[i] as number)));
  const starting = performance.now();
  await subject.restart();
  using after = new Channel(target);
  await countAll(after);
  return [KEYS / fillS, rssMb, countMs, seconds(starting), subject.rssMb(), ...snapshots];
}

const WHAT = [
  ["written in transactions of 100", "keys/s"],
  ["resident memory", "MB"],
  ["count of all", "ms"],
  ["restart until all are counted", "s"],
  ["resident memory after it", "MB"],
  ["snapshot, saved", "s"],
  ["snapshot, restored by etcdutl", "s"],
] as const;

const upstream = await startTheirs(1);
let theirs: readonly number[] | undefined;
if (typeof upstream !== "string") {
  await using subject = upstream;
  theirs = await measure(subject);
}
await using ours = await startOurs(1);
const mine = await measure(ours);
const figures = WHAT.map(([what, unit], i): Figure => {
  const other = theirs?.[i];
  return {
    part: "etcd",
    what: `${KEYS} keys: ${what}`,
    unit,
    value: Number((mine[i] as number).toPrecision(3)),
    ...(other === undefined ? {} : { upstream: { name: THEIRS, value: Number(other.toPrecision(3)) } }),
    ...(typeof upstream === "string" ? { note: upstream } : {}),
  };
});
for (const f of figures)
  process.stderr.write(`${f.what}: ${f.value} ${f.unit}, upstream ${f.upstream?.value ?? "-"}\n`);
saveFigures(figures);
