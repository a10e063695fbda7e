import { Prng, SimClock } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { readSituation } from "../../backups/situation.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { assessCertificate, listClusterFindings } from "./cluster.ts";

const UNIT = "web@1.service";
const CRASH = { health: "unhealthy", lastExit: "exited with status 1" } as const;
const clock = new SimClock();
const find = ({ view }: TestCluster) =>
  listClusterFindings(readSituation({ view, clock, random: new Prng(1), membership: () => undefined }));
const failure = { reason: "exited" };
const failedRun = {
  number: 1,
  revision: 1,
  cause: "manual",
  createdMs: 0,
  end: { atMs: 0, failure: "exited" },
} as const;
const unschedule = (cluster: TestCluster) =>
  cluster.set(cluster.keys.target(UNIT), undefined).set(cluster.keys.why(UNIT), "no room");

it.each<[string, (cluster: TestCluster) => unknown, object[]]>([
  ["a healthy service", () => {}, []],
  ["a deploy", (c) => c.deploy(propose({ version: 2 })), []],
  ["a first deploy", (c) => c.update({ phase: "deploying", good: undefined }).report(UNIT, CRASH), []],
  ["an unhealthy replica", (c) => c.report(UNIT, { health: "unhealthy" }), [{ type: "ServiceDegraded", graceMs: 0 }]],
  ["a starting replica", (c) => c.report(UNIT, { health: "starting" }), [{ graceMs: propose().settings.timeoutMs }]],
  [
    "a crash",
    (c) => c.report(UNIT, CRASH),
    [{ type: "CrashLooping", message: expect.stringContaining("web@1 on m1 exited") }],
  ],
  ["a replica between two crashes", (c) => c.report(UNIT, { recurringExit: "died" }), [{ type: "RepeatedCrashes" }]],
  ["a busy replica", (c) => c.report(UNIT, { health: "unhealthy", isBusy: true }), [{ graceMs: 900_000 }]],
  [
    "a crash after a failed first deploy",
    (c) => c.update({ phase: "failed", failure, good: undefined }).report(UNIT, CRASH),
    [{ type: "DeployFailed" }, { severity: "notice" }],
  ],
  [
    "a crash while a deploy is paused",
    (c) => c.update({ phase: "paused", failure }).report(UNIT, CRASH),
    [{ type: "DeployPaused" }, { severity: "problem" }],
  ],
  ["a lost machine", (c) => c.loseMachine("m1"), [{ type: "ServiceDown", machineId: "m1" }]],
  ["a replica without a machine", unschedule, [{ type: "Unschedulable", graceMs: 0 }]],
  ["a drain", (c) => unschedule(c).set(c.keys.machineCordon("m1", "update"), "drain"), [{ graceMs: 900_000 }]],
  ["a paused deploy", (c) => c.update({ phase: "paused", failure }), [{ type: "DeployPaused" }]],
  ["a failed deploy", (c) => c.update({ phase: "failed", failure }), [{ type: "DeployFailed", severity: "problem" }]],
  ["a reverted deploy", (c) => c.update({ phase: "reverted", failure }), [{ severity: "notice" }]],
  ["a failed run", (c) => c.update({ runs: [failedRun] }), [{ type: "JobFailed" }]],
])("judges %s", (_, change, expected) => {
  const cluster = new TestCluster().run();
  change(cluster);
  expect(find(cluster)).toMatchObject(expected);
});

it("assesses the replicas again only when the cluster has changed", () => {
  const cluster = new TestCluster().run();
  expect(find(cluster)).toEqual([]);
  const readUnits = vi.spyOn(cluster.view.fleet, "unitsAfter");
  expect(find(cluster)).toEqual([]);
  expect(readUnits).not.toHaveBeenCalled();
  cluster.report(UNIT, CRASH);
  expect(find(cluster)).toMatchObject([{ type: "CrashLooping" }]);
});

it.each([
  [90, 60, undefined, undefined],
  [90, 60, "refused", "notice"],
  [90, 85, undefined, "problem"],
  [6, 3, undefined, undefined],
  [6, 7, undefined, "problem"],
])("judges a certificate for %d days on day %d, with the error %s", (days, day, error, severity) => {
  expect(
    assessCertificate({ host: "a.example", fromMs: 0, untilMs: days * 86_400_000, error }, day * 86_400_000)[0]
      ?.severity,
  ).toBe(severity);
});

it.each([
  ["is down", ["shop-db"], 1, true],
  ["has lost one of three replicas", ["shop-db"], 3, false],
  ["is down, but the application does not need it", [], 1, false],
])("reports a failing application whose database %s", (_, after, replicas, isCause) => {
  const cluster = new TestCluster()
    .run(propose({ name: "shop-db", replicas }, { project: "shop" }))
    .run(propose({ name: "shop-web", after }, { project: "shop" }));
  for (const name of ["shop-db", "shop-web"]) cluster.report(`${name}@1.service`, CRASH);
  expect(find(cluster).map((finding) => finding.severity)).toEqual(["problem", "problem"]);
  expect(find(cluster)[1]?.message.endsWith("Likely cause: it needs shop-db, which is down")).toBe(isCause);
});
