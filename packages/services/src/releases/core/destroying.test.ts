import { expect, it } from "vitest";
import { listNeeded, sortForStop } from "../../core/stop-order.ts";
import { observe } from "../../replicas/core/rollout/observe.ts";
import { stepService } from "../../replicas/core/rollout/step.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { planDestroy, planStop } from "./commands/removal.ts";

/** Returns a cluster in which services with these dependencies run. */
function run(services: Record<string, string[]>): TestCluster {
  const cluster = new TestCluster();
  for (const [name, dependsOn] of Object.entries(services))
    cluster.run({ ...propose({ name, replicas: 1 }), dependsOn });
  return cluster;
}

function destroy(cluster: TestCluster, ...names: string[]): TestCluster {
  for (const name of names) cluster.command((view) => planDestroy(view, name));
  return cluster;
}

function removesReplicas(cluster: TestCluster, name: string): boolean {
  return stepService(observe(cluster.view, cluster.read(name)), { idleMs: 0, readyMs: 0 }).actions.length > 0;
}

it("keeps a destroyed database while the destroyed service that needs it has replicas", () => {
  const cluster = destroy(run({ db: [], web: ["db"] }), "web", "db");
  expect(removesReplicas(cluster, "web")).toBe(true);
  expect(removesReplicas(cluster, "db")).toBe(false);
});

it("does not let a destroyed database wait for a service that keeps running", () => {
  expect(removesReplicas(destroy(run({ db: [], web: ["db"] }), "db"), "db")).toBe(true);
});

it.each([
  ["web", "db"],
  ["db", "web"],
])("keeps the database when %s is stopped and %s is destroyed", (stopped, destroyed) => {
  const cluster = destroy(run({ db: [], web: ["db"] }), destroyed);
  cluster.command((view) => planStop(view, [cluster.read(stopped)], 0));
  expect(removesReplicas(cluster, "db")).toBe(false);
});

it("keeps the database after the service between it and its client is gone", () => {
  const cluster = destroy(run({ db: [], migrate: ["db"], web: ["migrate"] }), "web", "migrate", "db");
  expect(removesReplicas(cluster.put("service", "migrate", undefined), "db")).toBe(false);
});

it("does not let destroyed services that need each other wait for each other", () => {
  const cluster = destroy(run({ db: ["web"], web: ["db"] }), "web", "db");
  expect(removesReplicas(cluster, "web")).toBe(true);
  expect(removesReplicas(cluster, "db")).toBe(true);
});

it("knows the order of orphans that the last release no longer lists", () => {
  const cluster = run({ db: [], web: ["db"] });
  const other = propose({ name: "other" });
  cluster.deploy(other, { isPruning: true, orphans: ["db", "web"], together: [other] });
  expect(listNeeded(cluster.view, cluster.read("web"))).toEqual(["db"]);
  const sorted = sortForStop(cluster.view, [cluster.read("db"), cluster.read("web")]);
  expect(sorted.map(({ name }) => name)).toEqual(["web", "db"]);
});
