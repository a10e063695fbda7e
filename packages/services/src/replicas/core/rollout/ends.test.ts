import type { Runtime, ServiceRecord } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import { planRestart } from "../../../releases/core/commands/adjustments.ts";
import { makeObservation, makeRecord } from "../../../testing/observations.ts";
import { propose, TestCluster } from "../../../testing/test-cluster.ts";
import { hasEnded } from "./ends.ts";
import { readMinReadyMs } from "./model.ts";
import { observe } from "./observe.ts";
import { stepService } from "./step.ts";

const TASK = makeRecord({ replicas: 1, ports: [] });
const SERVER = makeRecord({ replicas: 1 });
const end = (revision: number, status: number, index = 1) => ({ revision, index, status });

/** Steps until the record no longer changes. No time passes. */
function settle(before: ServiceRecord, replicas: string): ServiceRecord {
  const { record = before, actions } = stepService(makeObservation(before, replicas), { idleMs: 0, readyMs: 0 });
  return record === before || actions.length > 0 ? record : settle(record, replicas);
}

it("completes the deploy of a task at once, and records its end", () => {
  expect(settle(TASK, "- new,completed")).toMatchObject({ phase: "deployed", ended: [end(2, 0)] });
});

it("fails at once if a replica will not be restarted, even while exits are tolerated", () => {
  const first = { ...TASK, good: undefined, mayExit: true };
  expect(settle(first, "- new,exited").phase).toBe("deploying");
  expect(settle(first, "- new,exited,final")).toMatchObject({ phase: "failed", ended: [end(2, 1)] });
});

it("does not replace a running server with a container that exits at once", () => {
  expect(settle(SERVER, "new,completed old").failure?.reason).toBe("exited with status 0");
  expect(settle({ ...SERVER, good: undefined }, "- new,completed").phase).toBe("deployed");
  expect(settle({ ...SERVER, ended: [end(1, 0)] }, "- new,completed").phase).toBe("deployed");
});

it("forgets the ends of removed replicas, and the failures of the revision to which it may revert", () => {
  const record = { ...makeRecord({ replicas: 2 }), ended: [end(1, 0), end(1, 1, 2), end(1, 0, 3)] };
  expect(settle(record, "new,down old old").ended).toEqual([end(1, 0)]);
});

it("counts a Compose service as ended only if no container of it can still serve", () => {
  const check = (replicas: number, more: Partial<ServiceRecord>) => {
    const { wanted, ...rest } = makeRecord({ replicas });
    const runtime = { ...wanted.runtime, compose: { restart: "once-ready" as const } };
    return hasEnded({ ...rest, wanted: { ...wanted, runtime }, ...more });
  };
  expect(check(2, { good: undefined, ended: [end(2, 0), end(2, 1, 2)] })).toBe(true);
  expect(check(0, { good: undefined })).toBe(true);
  expect(check(2, { good: undefined, ended: [end(2, 0)] })).toBe(false);
  expect(check(1, { ended: [end(2, 1)] })).toBe(false);
  expect(hasEnded({ ...makeRecord({ replicas: 0 }), good: undefined })).toBe(false);
});

const compose = (restart: "always" | "once-ready" = "once-ready", version = 1, more: Partial<Runtime> = {}) =>
  propose({ version, replicas: 1 }, { compose: { restart }, ...more });
const listLayers = (cluster: TestCluster) => cluster.read().history.map(({ layer }) => layer);

it("starts no surge replica for a task that has completed", () => {
  const cluster = new TestCluster().run(compose()).report("web@1.service", { end: "completed" });
  expect(observe(cluster.view, cluster.read())).toMatchObject({ maySurge: false, replicas: [{ endStatus: 0 }] });
  cluster.report("web@1.service", { end: "failed", exitCode: 3 });
  expect(observe(cluster.view, cluster.read())).toMatchObject({ maySurge: true, replicas: [{ endStatus: 3 }] });
});

it("deploys the same file again only if a container has failed for good, and keeps its files", () => {
  const cluster = new TestCluster().run(compose()).update({ ended: [end(1, 0)] });
  expect(cluster.deploy(compose()).changes).toMatchObject([{ kind: "unchanged" }]);
  cluster.update({ ended: [end(1, 1)] });
  expect(cluster.deploy(compose()).changes).toMatchObject([
    { kind: "revision", cause: "deployed again", isSame: true },
  ]);
  expect(listLayers(cluster)).toEqual(["1-0", "1-0"]);
});

it("keeps the files through a restart, but not through a change or a restart in new containers", () => {
  const cluster = new TestCluster().run(compose());
  cluster.command((view, at) => planRestart(view, [compose()], at));
  cluster.command((view, at) => planRestart(view, [{ ...compose(), isRecreating: true }], at));
  cluster.deploy(compose("always"));
  cluster.deploy(compose("always", 2));
  expect(listLayers(cluster)).toEqual(["1-0", "1-0", "3-0", "4-0", "5-0"]);
});

it("leaves a service of version 0.5.0 alone until its file changes", () => {
  const cluster = new TestCluster().run(propose({ replicas: 1 }));
  expect(cluster.deploy(compose()).changes).toMatchObject([{ kind: "unchanged" }]);
});

it("does not repeat a task on restored data", () => {
  const cluster = new TestCluster().run(compose()).update({ ended: [end(1, 0), end(1, 1, 2)] });
  cluster.restore(compose());
  expect(cluster.read().ended).toEqual([end(2, 0)]);
});

it("trusts the health check of a new Compose service, and watches an update for longer", () => {
  const cluster = new TestCluster();
  cluster.deploy(compose("always", 1, { healthPath: "/up" }));
  const record = cluster.read();
  expect([record, { ...record, good: record.wanted }, { ...TASK, good: undefined }].map(readMinReadyMs)).toEqual([
    0, 5_000, 5_000,
  ]);
});

it.each([
  [[5432], [], { name: "db", hasFailed: false, hasStarted: true }],
  [[5432], [5432], undefined],
  [[], [], undefined],
])(
  "with the declared ports %j and the open ports %j, a healthy database is awaited as %j",
  (ports, openPorts, expected) => {
    const db = {
      ...compose("always", 1, { healthPath: "/up" }),
      name: "db",
      imageConfig: { volumes: [], user: "", ports },
    };
    const cluster = new TestCluster().run(db).report("db@1.service", { openPorts }).run();
    cluster.update({ phase: "deploying", after: ["db"] });
    expect(observe(cluster.view, cluster.read()).dependency).toEqual(expected);
  },
);
