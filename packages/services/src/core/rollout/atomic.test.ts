import { expect, it } from "vitest";
import type { SimService } from "../../testing/sim-services.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { planProjectRollback } from "../deploy/project.ts";
import { observeRelease } from "./atomic.ts";
import { advance } from "./states.ts";

/** Starts an atomic deploy of `web` and `worker`, in which the worker is already complete. */
function deployBoth(worker: Partial<SimService> = {}) {
  const cluster = new TestCluster().run(propose()).run(propose({ name: "worker", ...worker }));
  cluster.deploy([propose({ version: 2 }), propose({ name: "worker", ...worker, version: 2 })], { atomicId: "id" });
  const apply = (name: string, ...event: [Parameters<typeof advance>[1], Parameters<typeof advance>[2]?]) =>
    cluster.put("service", name, advance(cluster.read(name), ...event));
  apply("worker", "complete");
  return { cluster, apply, observe: () => observeRelease(cluster.view, cluster.read("worker")) };
}

it("takes a complete service back when another one fails", () => {
  const { cluster, apply, observe } = deployBoth();
  expect(observe()).toEqual({ failed: undefined, isOpen: true });
  apply("web", "fail", { reason: "exited" });
  expect(observe().failed).toBe("web");
  apply("worker", "undo", { reason: "web has failed" });
  expect(cluster.read("worker")).toMatchObject({ phase: "reverting", wanted: { revision: 1 }, good: { revision: 1 } });
});

it("ends when all services are complete", () => {
  const { apply, observe } = deployBoth();
  apply("web", "complete");
  expect(observe()).toEqual({ failed: undefined, isOpen: false });
});

it("leaves a service with a volume on its new revision", () => {
  const { apply, observe } = deployBoth({ replicas: 1, declared: [], mounts: { "/data": "data" } });
  apply("web", "fail", { reason: "exited" });
  expect(observe().failed).toBeUndefined();
});

it("rolls a project back to the release before the current one", () => {
  const { cluster, apply } = deployBoth();
  apply("web", "complete");
  const records = cluster.view.listedServices();
  expect(Object.fromEntries(planProjectRollback("default", records).revisions)).toEqual({ web: 1, worker: 1 });
  expect(() => planProjectRollback("default", records, 9)).toThrow("has no release 9");
});
