import type { Runtime, ServiceRecord } from "@keelson/service-records/schemas";
import type { UnitStatus } from "@keelson/unit";
import { expect, it } from "vitest";
import { chooseSafeguards } from "../../releases/core/safeguards.ts";
import { makeRecord } from "../../testing/observations.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { noteComposeStatus, STOPPED } from "./health/readiness.ts";
import { formatPolicy, mayReturn } from "./policy.ts";

it.each<[Runtime["compose"], Partial<ServiceRecord>, string]>([
  [{ restart: "once-ready" }, {}, "RKT_RESTARTS=0"],
  [{ restart: "once-ready" }, { proven: 2 }, ""],
  [{ restart: "once-ready" }, { isRestored: true }, ""],
  [
    { restart: "once-ready" },
    { proven: 2, ended: [{ revision: 2, index: 1, status: 0 }] },
    "RKT_RESTARTS=0 RKT_ENDED=0",
  ],
  [{ restart: "always", input: "open" }, { ended: [{ revision: 1, index: 1, status: 0 }] }, "RKT_INPUT=open"],
  [{ restart: "on-failure", restartsMax: 3, windowMs: 1_500 }, {}, "RKT_RESTARTS=3 RKT_WINDOW=2"],
])("turns %j in the record %j into %j", (compose, changes, expected) => {
  const text = formatPolicy({ runtime: propose({}, { compose }).runtime, revision: 2 }, 1, makeRecord({}, changes));
  expect((text?.match(/^\w+=.+/gm) ?? []).join(" ")).toBe(expected);
});

it("gives no policy to a job, which starts fresh, or to a service of another kind", () => {
  for (const { runtime } of [propose(), propose({ isJob: true }, { compose: { restart: "always" } })])
    expect(formatPolicy({ runtime, revision: 1 }, 1, undefined)).toBeUndefined();
});

it.each<[Partial<Runtime>, string, string]>([
  [{ compose: { restart: "always" } }, "0.6.0", ""],
  [{ compose: { restart: "on-failure", restartsMax: 0 } }, "0.6.0", "Restart=on-failure"],
  [{ compose: { restart: "on-failure", restartsMax: 0 } }, "0.5.0", "Restart=no"],
  [{ compose: { restart: "on-failure", restartsMax: 2 }, isJob: true }, "0.6.0", "StartLimitBurst=3"],
])("lets systemd restart %j beside a machine with %s by %j", (runtime, version, expected) => {
  const added = chooseSafeguards(new TestCluster().setMachine("m2", { version }).view, propose({}, runtime));
  const lines = added.map(({ name, value }) => `${name}=${value}`);
  expect(lines.filter((line) => /^(?:Restart|StartLimit)/.test(line)).join()).toBe(expected);
});

it("keeps the layer of a replica that has no machine or is stopped, but not of one that has moved or is gone", () => {
  const cluster = new TestCluster().run(propose({ replicas: 1 }));
  const ask = (unit = "web@1.service") => mayReturn(cluster.view, unit, "m2");
  expect([ask(), ask("web@2.service"), ask("gone@1.service")]).toEqual([false, false, false]);
  cluster.set(cluster.keys.target("web@1.service"), undefined).deploy(propose({ replicas: 0 }));
  expect([ask(), ask("web@2.service")]).toEqual([true, true]);
  cluster.deploy(propose({ replicas: 2 }));
  expect([0, 2, 3].map((index) => ask(`web@${index}.service`))).toEqual([false, true, false]);
});

it.each<[Partial<UnitStatus>, object]>([
  [
    { activeState: "active", subState: "exited", statusText: "starting" },
    { end: "completed", isUp: true, lastExit: undefined },
  ],
  [{ statusText: "not restarted" }, { end: "failed", lastExit: "exited with status 3" }],
  [
    { statusText: "post_start has failed, not restarted" },
    { end: "failed", lastExit: expect.stringContaining("post_start") },
  ],
  // A container that is killed at a shutdown must come back.
  [{ statusText: "healthy" }, { end: undefined }],
])("reads the status %j of a Compose service as %j", (changes, expected) => {
  const failed = { loadState: "loaded", activeState: "failed", subState: "failed", result: "exit-code" } as const;
  const status = { ...failed, name: "web@1.service", invocationId: "a", execMainStatus: 3, ...changes };
  expect(noteComposeStatus({ ...STOPPED, isStarted: true }, status, 0)).toMatchObject(expected);
  expect(noteComposeStatus(STOPPED, status, 0)).toBe(STOPPED);
});
