// The recorder with real files, a clock that the test turns, and control groups that are ordinary directories.
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { ServicesContext } from "@keelson/fleet/internal";
import { scaled, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import type { UnitStatus } from "@keelson/unit";
import { expect, it, onTestFinished, vi } from "vitest";
import type { TrafficEntity } from "../src/api/entities.ts";
import { ROUND_MS, STEP_MS, STEPS } from "../src/monitoring/history/core/steps.ts";
import { HistoryFiles } from "../src/monitoring/history/files.ts";
import { type MeteredReplica, Meters } from "../src/monitoring/history/meters.ts";
import { Recorder } from "../src/monitoring/history/recorder.ts";

const DAY_MS = STEPS * STEP_MS;
const START_MS = 20_000 * DAY_MS;
const UNIT = "shop-web@1.service";

class Machine {
  readonly replicas: Record<string, MeteredReplica> = {};
  readonly samples: TrafficEntity["samples"][number][] = [];
  readonly warn = vi.fn<() => void>();
  readonly root: string;
  readonly directory: string;
  wallMs = START_MS;
  bootId = "first";
  recorder!: Recorder;
  meters!: Meters;
  stop = async () => {};
  #monotonicMs = 0;
  #round: () => unknown = () => {};
  readonly #pids = new Map<string, number>();

  constructor(root: string) {
    this.root = root;
    this.directory = join(root, "state/history");
  }

  async startFleetd(): Promise<void> {
    const clock = { wallMs: () => this.wallMs, monotonicMs: () => this.#monotonicMs } as ServicesContext["clock"];
    const stopped = Promise.withResolvers<void>();
    const run: ServicesContext["loops"]["run"] = (loop) => {
      this.#round = () => loop.round();
      return stopped.promise;
    };
    const findService = (name: string) => ({
      history: [{ revision: 1, createdMs: START_MS }] as never,
      isOneOff: name.startsWith("once") || undefined,
    });
    this.meters = new Meters({ replicas: this.replicas, clock, findService, root: this.root });
    this.recorder = new Recorder({
      clock,
      loops: { run } as ServicesContext["loops"],
      logger: { ...silentLogger, warn: this.warn },
      manager: {
        subscribe: () => ({ [Symbol.dispose]() {} }),
        list: async () => [...this.#pids].map(([name, mainPid]) => ({ name, mainPid }) as UnitStatus),
      },
      files: new HistoryFiles(this.directory),
      meters: this.meters,
      traffic: { after: () => ({ stepMs: 5_000, samples: this.samples }) },
      findProject: (name) => name.split("-")[0],
      bootId: this.bootId,
    });
    const running = this.recorder.run(new AbortController().signal);
    this.stop = () => {
      stopped.resolve();
      return running;
    };
    await this.#round();
  }

  /** Starts a replica in a new control group. */
  launch(unit: string, readiness: MeteredReplica["readiness"] = { invocationId: "a" }): void {
    const runtime = { project: unit.split("-")[0] ?? "", network: "bridge" } as const;
    this.replicas[unit] = { hash: "h", revision: 1, runtime, readiness };
    const mainPid = this.#pids.getOrInsert(unit, this.#pids.size + 2);
    const group = join(this.root, "sys/fs/cgroup/a.slice", unit);
    // The old directory stays, so that its inode is not used again.
    if (readiness.lastExit !== undefined) renameSync(group, `${group}.${readiness.invocationId}`);
    this.#write(`proc/${mainPid}/cgroup`, `0::/a.slice/${unit}\n`);
    this.use(unit, 0, 100);
    this.meters.noteStatus({ name: unit, mainPid });
  }

  use(unit: string, cpuMs: number, memoryBytes: number): void {
    this.#write(`sys/fs/cgroup/a.slice/${unit}/cpu.stat`, `usage_usec ${1_000 * cpuMs}\n`);
    this.#write(`sys/fs/cgroup/a.slice/${unit}/memory.current`, `${memoryBytes}\n`);
  }

  /** Lets time pass, with a measurement after each `everyMs`. */
  async pass(ms: number, everyMs = ROUND_MS): Promise<void> {
    for (let left = ms; left > 0; left -= everyMs) {
      this.wallMs += everyMs;
      this.#monotonicMs += everyMs;
      await this.#round();
    }
  }

  async steps(project?: string) {
    return (await this.recorder.read(0, project)).steps;
  }

  /** Returns the measured seconds of each step, by its distance from the start. */
  async coverage(): Promise<Record<number, number>> {
    const steps = (await this.steps()).filter(({ coveredMs }) => coveredMs > 0);
    return Object.fromEntries(steps.map(({ atMs, coveredMs }) => [(atMs - START_MS) / STEP_MS, coveredMs / 1_000]));
  }

  #write(path: string, text: string): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true });
    writeFileSync(join(this.root, path), text);
  }
}

async function start(): Promise<Machine> {
  const directory = await tempDir("history");
  onTestFinished(() => directory[Symbol.asyncDispose]());
  const machine = new Machine(directory.path);
  await machine.startFleetd();
  machine.launch(UNIT);
  return machine;
}

it("records traffic, CPU, the peak of memory, and every restart between two measurements", async () => {
  const machine = await start();
  machine.use(UNIT, 3_000, 900);
  machine.samples.push({ atMs: START_MS + 5_000, services: { "shop-web": { requests: 10, errors: 2, latencyMs: 4 } } });
  await machine.pass(ROUND_MS);
  machine.launch(UNIT, { invocationId: "b", lastExit: "exited with status 1" });
  machine.launch(UNIT, { invocationId: "c", lastExit: "ran out of memory" });
  machine.use(UNIT, 4_000, 200);
  await machine.pass(2 * ROUND_MS);
  const row = { service: "shop-web", requests: 10, errors: 2, latencySumMs: 40, cpuMs: 7_000, memoryBytes: 900 };
  const marks = { restarts: { count: 2, reason: "ran out of memory" }, deploy: { revision: 1 } };
  expect(await machine.steps()).toMatchObject([{ atMs: START_MS, coveredMs: 90_000, rows: [{ ...row, ...marks }] }]);
  const { recent } = await machine.recorder.read(0, undefined);
  expect(recent.map(({ rows }) => rows[0]?.memoryBytes)).toEqual([900, 200, 200]);
});

it("continues after a restart of fleetd and after a reboot, and leaves a gap in between", async () => {
  const machine = await start();
  machine.use(UNIT, 5_000, 100);
  await machine.pass(60_000);
  await machine.stop();
  machine.wallMs += 60_000;
  await machine.startFleetd();
  await machine.pass(60_000);
  await machine.stop();
  [machine.wallMs, machine.bootId] = [START_MS + 3 * STEP_MS, "second"];
  await machine.startFleetd();
  await machine.pass(ROUND_MS);
  expect(await machine.coverage()).toEqual({ 0: 120, 3: 30 });
  const steps = await machine.steps();
  expect(steps.map(({ bootedMs, rows }) => [bootedMs, rows[0]?.cpuMs, rows[0]?.restarts])).toEqual([
    [undefined, 5_000, undefined],
    [START_MS + 3 * STEP_MS, 0, undefined],
  ]);
});

it("shows a project only what was stored for it", async () => {
  const machine = await start();
  machine.launch("blog-db@1.service");
  await machine.pass(2 * STEP_MS);
  const { steps, recent } = await machine.recorder.read(0, "blog");
  expect(new Set([...steps, ...recent].flatMap(({ rows }) => rows.map(({ service }) => service)))).toEqual(
    new Set(["blog-db"]),
  );
  expect(machine.meters.readStats("blog").replicas).toMatchObject([{ unit: "blog-db@1.service", memoryBytes: 100 }]);
});

it("writes one file for each step, and loses only the step of a damaged file", async () => {
  const machine = await start();
  await machine.pass(3 * STEP_MS + ROUND_MS);
  const identify = () => readdirSync(machine.directory).map((name) => statSync(join(machine.directory, name)).mtimeMs);
  const before = identify();
  await machine.pass(STEP_MS - ROUND_MS);
  expect(identify()).toEqual(before);
  const bytes = readFileSync(join(machine.directory, "0.json.gz"));
  writeFileSync(join(machine.directory, "0.json.gz"), bytes.with(40, (bytes[40] ?? 0) ^ 1));
  writeFileSync(join(machine.directory, "2.json.gz"), "");
  expect(await machine.coverage()).toEqual({ 1: 300, 3: 300 });
});

it("keeps steps in memory while the disk refuses them, warns once, and saves them later", async () => {
  const machine = await start();
  rmSync(machine.directory, { recursive: true });
  writeFileSync(machine.directory, "in the way");
  await machine.pass(3 * STEP_MS);
  expect([await machine.coverage(), machine.warn.mock.calls.length]).toEqual([{ 0: 300, 1: 300, 2: 300 }, 1]);
  rmSync(machine.directory);
  await machine.pass(ROUND_MS);
  await machine.startFleetd();
  expect(await machine.coverage()).toEqual({ 0: 300, 1: 300, 2: 300 });
});

it("keeps the day when the clock jumps by a year and returns", async () => {
  const machine = await start();
  await machine.pass(2 * STEP_MS);
  const jumpMs = 365 * DAY_MS + DAY_MS / 2;
  machine.wallMs += jumpMs;
  await machine.pass(STEP_MS);
  const { nextMs } = await machine.recorder.read(0, undefined);
  machine.wallMs -= jumpMs;
  await machine.pass(STEP_MS);
  expect(await machine.coverage()).toEqual({ 0: 300, 1: 300, 3: 300 });
  const { steps, recent } = await machine.recorder.read(nextMs, undefined);
  expect([steps.length, recent.length]).toEqual([3, 10]);
});

it("does not grow while services come and go, and sends a large history in parts", {
  timeout: scaled(120_000),
}, async () => {
  const machine = await start();
  machine.launch("once-1@1.service");
  for (let i = 0; i < STEPS + 30; i++) {
    const names = Array.from({ length: i < STEPS ? 5 : 500 }, (_, n) => `p${i}-service${n}`);
    const services = Object.fromEntries(names.map((name) => [name, { requests: i, errors: 0 }]));
    machine.samples.splice(0, 1, { atMs: machine.wallMs, services });
    await machine.pass(STEP_MS, STEP_MS);
  }
  expect(readdirSync(machine.directory)).toHaveLength(STEPS + 1);
  const first = await machine.recorder.read(0, undefined);
  const second = await machine.recorder.read(first.nextMs, undefined);
  const steps = [...first.steps, ...second.steps];
  expect([first.hasMore, second.hasMore, steps.length]).toEqual([true, false, STEPS - 1]);
  expect(steps.flatMap(({ rows }) => rows).filter(({ project }) => project === "once")).toEqual([]);
});
