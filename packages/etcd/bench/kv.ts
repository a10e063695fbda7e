// Requests a second next to Debian's etcd-server 3.5, both under the same native load, in turns, when both are at their speed:
//   node bench/kv.ts [--scale 1] [--rounds 3] [--members 1,3]
// --scale multiplies the number of requests, --rounds repeats; each figure is the median.
import { parseArgs } from "node:util";
import { Channel } from "@keelson/grpc";
import { KV, Lease, Maintenance } from "@keelson/proto";
import { type Figure, notMeasured, ProgramError, saveFigures, tempDir } from "@keelson/testkit";
import { findH2load, type Load, type LoadResult, runH2load } from "./h2load.ts";
import { type Subject, startOurs, startTheirs, THEIRS } from "./subject.ts";

const { values } = parseArgs({
  options: {
    scale: { type: "string", default: "1" },
    rounds: { type: "string", default: "3" },
    members: { type: "string", default: "1,3" },
  },
});
const SCALE = Number(values.scale);
const ROUNDS = Number(values.rounds);

const key = new TextEncoder().encode("k0000001");
const value = new Uint8Array(256).fill(120);
const LEASE = 4711n;

/** Clients as upstream counts them: 1,000 are 100 connections with 10 requests under way, and 128 are 8 with 16. */
const one = { connections: 1, streams: 1, requests: 3_000 * SCALE };
const hundred = { connections: 100, streams: 1, requests: 20_000 * SCALE };
const few = { connections: 8, streams: 16, requests: 40_000 * SCALE };
const thousand = { connections: 100, streams: 10, requests: 60_000 * SCALE };
const put = { method: KV.method.put, request: { key, value } };
const range = { method: KV.method.range, request: { key } };
const txn = {
  method: KV.method.txn,
  request: {
    compare: [{ key, target: 1, result: 1, targetUnion: { case: "createRevision" as const, value: 0n } }],
    success: [{ request: { case: "requestPut" as const, value: { key, value } } }],
  },
};
const keepAlive = { method: Lease.method.leaseKeepAlive, request: { ID: LEASE } };

type Loads = readonly (readonly [what: string, load: Load])[];
const PUTS: Loads = [
  ["put, 1 client", { ...put, ...one }],
  ["put, 100 clients", { ...put, ...hundred }],
  ["put, 1000 clients", { ...put, ...thousand }],
];
const LOADS: Readonly<Record<1 | 3, Loads>> = {
  1: [
    ...PUTS,
    ["put, 128 clients on 8 connections", { ...put, ...few }],
    ["range linearizable, 1 client", { ...range, ...one }],
    ["range linearizable, 1000 clients", { ...range, ...thousand }],
    ["range serializable, 1000 clients", { ...range, request: { key, serializable: true }, ...thousand }],
    ["txn of a compare and a put, 100 clients", { ...txn, ...hundred }],
    ["lease keep-alive, 100 clients", { ...keepAlive, ...hundred }],
  ],
  3: [...PUTS, ["range linearizable, 1000 clients", { ...range, ...thousand }]],
};

interface Measured extends LoadResult {
  /** Processor time of all members for one request. */
  readonly cpuUs: number;
}

type Role = "leader" | "follower";

/** Finds a member with the role. A follower forwards requests, so both sides must be measured in the same role. */
async function endpointOf({ endpoints }: Subject, role: Role): Promise<string> {
  for (const endpoint of endpoints) {
    using channel = new Channel(new URL(endpoint).host);
    const { header, leader } = await channel.unary(Maintenance.method.status, {});
    if ((header?.memberId === leader ? "leader" : "follower") === role) return endpoint;
  }
  throw new ProgramError(`the cluster has no ${role}. Run the benchmark again when the host is less busy`);
}

async function measure(subject: Subject, role: Role, what: Load): Promise<Measured> {
  const endpoint = await endpointOf(subject, role);
  await using dir = await tempDir("h2load");
  const before = subject.cpuMs();
  const result = await runH2load(endpoint, what, dir);
  return { ...result, cpuUs: ((subject.cpuMs() - before) * 1000) / what.requests };
}

async function prepare({ endpoints }: Subject): Promise<void> {
  using channel = new Channel(new URL(endpoints[0] as string).host);
  await channel.unary(KV.method.put, { key, value });
  await channel.unary(Lease.method.leaseGrant, { ID: LEASE, TTL: 3_600n });
}

/** The middle one by rate. */
function median(results: readonly Measured[]): Measured {
  return results.toSorted((a, b) => a.perSecond - b.perSecond)[results.length >> 1] as Measured;
}

async function compare(size: 1 | 3, role: Role): Promise<Figure[]> {
  await using ours = await startOurs(size);
  const upstream = await startTheirs(size);
  await using theirs = typeof upstream === "string" ? undefined : upstream;
  for (const subject of [ours, theirs]) if (subject !== undefined) await prepare(subject);
  const figures: Figure[] = [];
  for (const [name, what] of LOADS[size]) {
    const mine: Measured[] = [];
    const other: Measured[] = [];
    // A just-in-time compiler needs a warm-up for each kind of request.
    for (const subject of [ours, theirs]) if (subject !== undefined) await measure(subject, role, what);
    for (let round = 0; round < ROUNDS; round++) {
      const turns = [async () => mine.push(await measure(ours, role, what))];
      if (theirs !== undefined) turns.push(async () => other.push(await measure(theirs, role, what)));
      for (const turn of round % 2 === 0 ? turns : turns.toReversed()) await turn();
    }
    const label = size === 1 ? name : `${name}, ${role} of ${size} members`;
    figures.push(...toFigures(label, mine, other.length > 0 ? other : (upstream as string)));
  }
  return figures;
}

/** Returns the range of the ratios of the rounds. A difference is noise if it includes 1. */
function spread(mine: readonly Measured[], other: readonly Measured[]): string {
  const ratios = mine.map((one, i) => one.perSecond / (other[i] as Measured).perSecond);
  return `rounds from ${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)} times`;
}

function toFigures(what: string, mine: readonly Measured[], other: readonly Measured[] | string): Figure[] {
  const a = median(mine);
  const b = typeof other === "string" ? other : median(other);
  const isAlone = typeof b === "string";
  const of = (pick: (m: Measured) => number, digits: number) => ({
    value: Number(pick(a).toFixed(digits)),
    ...(isAlone ? {} : { upstream: { name: THEIRS, value: Number(pick(b).toFixed(digits)) } }),
  });
  const mean = `mean ${a.meanMs.toFixed(2)} ms`;
  const note = isAlone ? `${mean}; ${b}` : `${mean} against ${b.meanMs.toFixed(2)}; more is better`;
  const rounds = typeof other === "string" ? "" : `; ${spread(mine, other)}`;
  return [
    { part: "etcd", what, unit: "1/s", ...of((m) => m.perSecond, 0), note: note + rounds },
    {
      part: "etcd",
      what: `${what}: CPU`,
      unit: "µs each",
      ...of((m) => m.cpuUs, 0),
      note: "all members; less is better",
    },
  ];
}

const missing = await findH2load();
if (missing !== undefined) saveFigures([notMeasured("etcd", "requests a second", "1/s", missing)]);
else {
  for (const size of values.members.split(",").map(Number)) {
    const figures = await compare(size === 3 ? 3 : 1, "leader");
    if (size === 3) figures.push(...(await compare(3, "follower")));
    for (const { what, value, unit, upstream, note } of figures) {
      process.stderr.write(`${what}: ${value} ${unit}, upstream ${upstream?.value ?? "-"}; ${note}\n`);
    }
    saveFigures(figures);
  }
}
if (missing !== undefined) process.stderr.write(`${missing}\n`);
