import type { KvStore } from "@keelson/storage";
import { fewerIfQuick, Prng, scaled, Trace, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { logKey, META } from "../../src/core/keys.ts";
import { type Handshake, NOTHING_KNOWN } from "../../src/core/peer-record.ts";
import type { Sabotage } from "./sim-member.ts";
import { type SimStats, simulate } from "./sim-run.ts";

/** Default number of seeds. `SIM_SEEDS=2000` or `npm run sim` runs more. */
const SEEDS = 60;
/** Maximum number of seeds until a build that is broken on purpose must fail. The rarest defect causes a failure in 1 % of the seeds. */
const SABOTAGE_SEEDS = 600;

it("whole clusters: nothing acknowledged is lost, histories are linearizable, members are equal", {
  timeout: scaled(7_200_000),
}, async () => {
  const total = { operations: 0, acknowledged: 0, events: 0, emptyDisks: 0, oldDisks: 0 };
  const { seedsRun } = await withSeeds("etcd", {
    seeds: fewerIfQuick(SEEDS),
    run: async (run) => {
      const stats = await simulate(run);
      for (const key of Object.keys(total) as (keyof typeof total)[]) total[key] += stats[key];
    },
  });
  process.stdout.write(
    `etcd simulator: ${seedsRun} seeds, ${total.operations} operations, ${total.acknowledged} acknowledged writes, ${total.events} events, ` +
      `members started on ${total.emptyDisks} empty disks and ${total.oldDisks} old copies\n`,
  );
  // A replay of one seed may lack some kinds of faults.
  const counts = seedsRun >= SEEDS ? Object.values(total) : [total.acknowledged];
  for (const count of counts) expect(count).toBeGreaterThan(0);
});

it("one seed gives one run", async () => {
  const runs: SimStats[] = [];
  for (let i = 0; i < 2; i++) runs.push(await simulate({ rng: new Prng(7), trace: new Trace() }));
  expect(runs[0]).toEqual(runs[1]);
});

/** Returns a store that ignores `sync`, except for batches for which `keeps` returns true. */
function forgetful(store: KvStore, keeps: (ops: Parameters<KvStore["write"]>[0]) => boolean): KvStore {
  return {
    get: (key) => store.get(key),
    scan: (options) => store.scan(options),
    close: () => store.close(),
    [Symbol.asyncDispose]: () => store[Symbol.asyncDispose](),
    write: (ops, { sync }) => store.write(ops, { sync: sync && keeps(ops) }),
  };
}

type Ops = Parameters<KvStore["write"]>[0];
/** Reports whether a batch appends to the log. */
const appends = (ops: Ops): boolean => ops.some((op) => op.type === "put" && op.key[0] === logKey(1)[0]);
/** Reports whether a batch has a hard state without entries. */
const votes = (ops: Ops): boolean =>
  !appends(ops) && ops.some((op) => op.type === "put" && Buffer.compare(op.key, META.hardState) === 0);

/** Changes a peer's handshake so that the member does not detect another disk. */
const withoutDisks = ({ disk, known }: Handshake, own: Handshake): Handshake => ({
  disk: own.known?.disk ?? disk,
  known: known === undefined ? undefined : { ...known, disk: undefined },
});
/** Changes a peer's handshake so that the member does not detect missing log entries. */
const withoutPositions = ({ disk, known }: Handshake): Handshake => ({
  disk,
  known: { ...NOTHING_KNOWN, disk: known?.disk },
});

/** `firstSeed` is shortly before a seed that fails, to keep the test short. */
const broken: [title: string, sabotage: Sabotage, paceMs: number, firstSeed: number][] = [
  ["appends are not synced", { store: (store) => forgetful(store, (ops) => !appends(ops)) }, 1_500, 1],
  ["votes are not synced", { store: (store) => forgetful(store, (ops) => !votes(ops)) }, 500, 745],
  ["disk ids are not compared", { handshake: withoutDisks }, 1_500, 1],
  ["positions are not compared", { handshake: withoutPositions }, 1_500, 50],
  ["reads are answered without ReadIndex", { readWithoutReadIndex: true }, 1_500, 1],
];

// The quick tier tries two of them, since the others take long to fail.
it.each(broken.slice(0, fewerIfQuick(broken.length, 2)))(
  "a build in which %s is caught",
  { timeout: scaled(600_000) },
  async (title, sabotage, paceMs, firstSeed) => {
    for (let seed = firstSeed; seed < firstSeed + SABOTAGE_SEEDS; seed++) {
      try {
        await simulate({ rng: new Prng(seed), trace: new Trace() }, { sabotage, paceMs });
      } catch (error) {
        process.stdout.write(`caught by seed ${seed}: ${title}: ${String((error as Error).message).split("\n")[0]}\n`);
        return;
      }
    }
    expect.unreachable(`${SABOTAGE_SEEDS} seeds did not catch it`);
  },
);
