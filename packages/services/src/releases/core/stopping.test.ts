import { expect, it } from "vitest";
import { sortForStart } from "../../core/dependencies.ts";
import { stepJob } from "../../jobs/core/step.ts";
import { findBuiltInZone } from "../../jobs/core/time-zone.ts";
import { observe } from "../../replicas/core/rollout/observe.ts";
import { positionsOf } from "../../replicas/core/rollout/replace.ts";
import { stepService } from "../../replicas/core/rollout/step.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { planRestart, planScale, planSecrets, planStart } from "./commands/adjustments.ts";
import { planStop } from "./commands/removal.ts";

const TIMERS = { idleMs: 0, readyMs: 0 };
function stop(cluster: TestCluster, name = "web"): TestCluster {
  cluster.command((view) => planStop(view, [cluster.read(name)], 5));
  return cluster;
}
const step = (cluster: TestCluster, name: string) => stepService(observe(cluster.view, cluster.read(name)), TIMERS);

it("keeps a database until the replicas of the stopped service that needs it have ended", () => {
  const cluster = new TestCluster().run(propose({ name: "db", replicas: 1 }));
  cluster.run({ ...propose({ replicas: 1 }), dependsOn: ["db"] });
  expect(sortForStart(cluster.view, [{ name: "web" }, { name: "db" }])).toEqual([{ name: "db" }, { name: "web" }]);
  const removal = [{ do: "remove", unit: "db@1.service" }];
  expect(step(stop(cluster, "db"), "db").actions).toEqual(removal);
  expect(step(stop(cluster), "db").actions).toEqual([]);
  expect(step(cluster, "web").actions).toEqual([{ do: "remove", unit: "web@1.service" }]);
});

it("does not let services that need each other wait for each other", () => {
  const cluster = new TestCluster().run({ ...propose({ name: "db", replicas: 1 }), dependsOn: ["web"] });
  stop(stop(cluster.run({ ...propose({ replicas: 1 }), dependsOn: ["db"] })), "db");
  expect([step(cluster, "db").actions.length, step(cluster, "web").actions.length]).toEqual([1, 1]);
});

const WEB = propose({ replicas: 2 });

it.each<[string, true | undefined, (cluster: TestCluster) => unknown]>([
  ["a deploy", undefined, (cluster) => cluster.deploy(WEB)],
  ["a start", undefined, (cluster) => cluster.command((view, at) => planStart(view, [WEB], at))],
  ["a restart", undefined, (cluster) => cluster.command((view, at) => planRestart(view, [WEB], at))],
  ["scaling", true, (cluster) => cluster.command((view, at) => planScale(view, WEB, 1, at))],
  ["a secret", true, (cluster) => cluster.command((view, at) => planSecrets(view, [WEB], at))],
  ["a restore", true, (cluster) => cluster.restore(WEB)],
])("after %s, isStopped is %s", (_, isStopped, run) => {
  const cluster = stop(new TestCluster().run());
  run(cluster);
  expect(cluster.read()).toMatchObject({ phase: "deploying" });
  expect(cluster.read().isStopped).toBe(isStopped);
  expect(step(cluster, "web").record?.phase).toBe(isStopped ? "deployed" : "deploying");
});

it("refuses while a new revision is on trial", () => {
  const cluster = new TestCluster().run();
  cluster.deploy(propose({ version: 2 }));
  expect(() => stop(cluster)).toThrow("web is in the middle of a deploy");
});

it("ends the run of a job, and starts none for a new secret", () => {
  const cluster = new TestCluster().run(propose({ isJob: true, replicas: 0 }));
  stop(cluster.update({ runs: [{ number: 1, revision: 1, cause: "manual", createdMs: 0 }] }));
  cluster.command((view, at) => planSecrets(view, [propose({ isJob: true, replicas: 1, version: 2 })], at));
  const { record } = stepJob(observe(cluster.view, cluster.read()), undefined, TIMERS, 9, findBuiltInZone);
  expect(record).toMatchObject({ phase: "deployed", runs: [{ end: { atMs: 5, failure: "was stopped" } }] });
});

it("gives the replicas of a global service the numbers that they have had on their machines", () => {
  const cluster = new TestCluster().setMachine("m2").setMachine("m3");
  cluster.deploy(propose({ isGlobal: true, replicas: 1, text: "StateDirectory=web" }));
  cluster.update({ indexes: { m3: 1, absent: 2, m1: 3 } });
  const positions = positionsOf(observe(cluster.view, cluster.read()));
  expect(positions.map(({ boundTo, index }) => `${boundTo} ${index}`).sort()).toEqual(["m1 3", "m2 4", "m3 1"]);
});
