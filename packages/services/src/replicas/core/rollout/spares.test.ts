import type { ServiceRecord } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import { formatActions, makeObservation, makeRecord } from "../../../testing/observations.ts";
import { type SimService, SimServices } from "../../../testing/sim-services.ts";
import { propose, TestCluster } from "../../../testing/test-cluster.ts";
import { countRoomForSpares } from "./spares.ts";
import { stepService } from "./step.ts";

it.for<[string, Partial<ServiceRecord>, string, string]>([
  ["wait until the canary is ready", {}, "new,down old old old", ""],
  ["start while the canary is watched", {}, "new old old old", "put 4, put 5"],
  ["leave the number of a surplus replica alone", {}, "new old old old old", "put 5"],
  ["do not hold up the rollout while they start", { proven: 2 }, "new old old old new,down new,down", "put 1"],
  ["let all replicas be replaced at once", { proven: 2 }, "new old old old new new", "put 1, put 2, put 3"],
  ["stay until others are ready", { proven: 2 }, "new new new,down new,down new new", "remove 5"],
  ["leave at the end", { proven: 2 }, "new new new new new new,unschedulable", "remove 5, remove 4, remove 0"],
])("spares %s", ([, changes, replicas, actions]) => {
  const seen = makeObservation(makeRecord({}, changes), replicas, { spares: changes.proven === undefined ? 2 : 0 });
  expect(formatActions(stepService(seen, { idleMs: 0, readyMs: 0 }).actions)).toBe(actions);
});

it("does not fail a deploy whose spares wait for longer than the timeout", () => {
  const seen = makeObservation(makeRecord({ minReadyMs: 600_000 }), "new old old old new,down new,unschedulable");
  expect(stepService(seen, { idleMs: 300_000, readyMs: 300_000 }).record?.phase).toBe("deploying");
});

const UNDECLARED: Partial<SimService> = { network: "bridge", ports: [], surge: true };

const measure = (cluster: TestCluster) => cluster.report("web@1.service", { memoryBytes: 2 ** 20 });

function startCanary(cluster: TestCluster, openPorts: number[]): void {
  const { options } = propose({ ...UNDECLARED, version: 2 });
  cluster.startUnit("web@0.service", options).report("web@0.service", { openPorts });
}

it.for<[string, Partial<SimService>, (cluster: TestCluster) => unknown, number]>([
  ["three machines", {}, () => {}, 2],
  ["one machine", {}, (cluster) => cluster.loseMachine("m2").loseMachine("m3"), 0],
  [
    "one machine that has room for the reservations",
    { text: "[X-Fleet]\nReserve=memory=20M" },
    (cluster) => cluster.loseMachine("m2").loseMachine("m3"),
    2,
  ],
  [
    "one machine whose old replicas have been measured",
    {},
    (cluster) => measure(cluster.loseMachine("m2").loseMachine("m3")),
    2,
  ],
  [
    "a second machine with 0.6.0, which would start a spare without checking its memory",
    {},
    (cluster) => measure(cluster.loseMachine("m3").setMachine("m2", { version: "0.6.0" })),
    1,
  ],
  [
    "a container that listens on a port which it does not declare",
    UNDECLARED,
    (cluster) => startCanary(cluster, [80]),
    2,
  ],
  ["a container that listens on no port", UNDECLARED, (cluster) => startCanary(cluster, []), 0],
  ["a machine with 0.4.0", {}, (cluster) => cluster.setMachine("m3", { version: "0.4.0" }), 0],
  ["two replicas", { replicas: 2 }, () => {}, 1],
  ["Parallelism=1", { parallelism: 1 }, () => {}, 0],
  ["MinReadySec=60", { minReadyMs: 60_000 }, () => {}, 0],
  ["Surge=false", { surge: false }, () => {}, 0],
  ["a machine that is more than half full", { text: "[X-Fleet]\nReserve=memory=300M" }, () => {}, 1],
])("counts the room for spares with %s", ([, service, change, count]) => {
  const cluster = new TestCluster().setMachine("m3").run(propose(service));
  cluster.deploy(propose({ ...service, version: 2 }));
  change(cluster);
  expect(countRoomForSpares(cluster.view, cluster.read())).toBe(count);
});

it("sends no traffic to spares before the revision is proven, and keeps three replicas serving", async () => {
  await using sim = new SimServices();
  await sim.fleet.until("all machines are registered", () => sim.view.fleet.machines().length === 3);
  await sim.complete({ version: 1 });
  await sim.fleet.drive(sim.deploy([{ version: 2 }]));
  await sim.fleet.run(4_500);
  const listServing = () =>
    sim
      .serving()
      .map((one) => one.charAt("web@".length))
      .sort()
      .join("");
  expect([Object.values(sim.fleet.where()).flat().length, listServing()]).toEqual([6, "0123"]);
  const seen: string[] = [];
  sim.onTable = () => void seen.push(listServing());
  await sim.fleet.run(20_000);
  expect(seen.filter((serving) => serving.length < 3)).toEqual([]);
  expect([seen.some((serving) => serving.endsWith("45")), listServing()]).toEqual([true, "123"]);
});

it("lets spares serve as soon as the revision is proven, without waiting for their next check", async () => {
  await using sim = new SimServices(1);
  await sim.fleet.until("the machine is registered", () => sim.view.fleet.machines().length === 1);
  await sim.complete({ version: 1 });
  await sim.fleet.drive(sim.deploy([{ version: 2 }]));
  let provenMs = Number.NaN;
  using _ = sim.fleet.registry.subscribe(() => {
    if (Number.isNaN(provenMs) && sim.view.get("service", "web")?.proven === 2)
      provenMs = sim.fleet.clock.monotonicMs();
  });
  const delaysMs = new Map<string, number>();
  sim.onProbe = (unit) => {
    if (!Number.isNaN(provenMs)) delaysMs.getOrInsert(unit, sim.fleet.clock.monotonicMs() - provenMs);
    return undefined;
  };
  await sim.fleet.run(20_000);
  expect(delaysMs.get("web@4.service")).toBeLessThan(20);
  expect(delaysMs.get("web@5.service")).toBeLessThan(20);
});

it.for([
  [10, 6],
  [600, 5],
  [900, 4],
])("runs replicas of %d MiB on a single server with 4 GiB, at most %d at a time", async ([mebibytes = 0, count]) => {
  await using sim = new SimServices(1);
  sim.replicaBytes = mebibytes * 2 ** 20;
  await sim.fleet.until("the machine is registered", () => sim.view.fleet.machines().length === 1);
  await sim.complete({ version: 1 });
  const listRunning = () => [0, 1, 2, 3, 4, 5].filter((i) => sim.fleet.machines[0]?.manager.pid(`web@${i}.service`));
  const [running, serving]: [number[], number[]] = [[], []];
  sim.onTable = () => {
    running.push(listRunning().length);
    serving.push(sim.serving().length);
  };
  await sim.complete({ version: 2 });
  await sim.fleet.run(5_000);
  expect([Math.max(...running), Math.min(...serving), listRunning()]).toEqual([count, 3, [1, 2, 3]]);
});
