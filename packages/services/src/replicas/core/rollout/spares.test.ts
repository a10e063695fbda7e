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

it.for<[string, Partial<SimService>, (cluster: TestCluster) => unknown, number]>([
  ["three machines", {}, () => {}, 2],
  ["one machine", {}, (cluster) => cluster.loseMachine("m2").loseMachine("m3"), 0],
  [
    "one machine that has room for the reservations",
    { text: "[X-Fleet]\nReserve=memory=20M" },
    (cluster) => cluster.loseMachine("m2").loseMachine("m3"),
    2,
  ],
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
