import { listOpen } from "@keelson/service-records/core";
import type { OperationRecord } from "@keelson/service-records/schemas";
import { expect, it, onTestFinished } from "vitest";
import { readSavedServices } from "../../src/agent/saved-units.ts";
import { orderBackups, orderRestore } from "../../src/backups/core/orders.ts";
import { DAY_MS, HOUR_MS } from "../../src/backups/core/policy.ts";
import { readPhase } from "../../src/backups/core/queue.ts";
import { listSavedFiles, orderBrowse, orderExec } from "../../src/backups/core/session-orders.ts";
import { describeBackupStatus } from "../../src/backups/describe.ts";
import { SimOperator } from "../../src/testing/sim-operator.ts";
import { DATABASE, OFF_SITE, SimVolumes } from "../../src/testing/sim-volumes.ts";

const FIRST = { ...DATABASE, image: "db:1" };
const SECOND = { ...DATABASE, image: "db:2", version: 2 };

async function start(settings = {}) {
  const sim = await SimVolumes.start([FIRST], settings);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const backUp = () => sim.command((now) => orderBackups(now, "backup", []));
  await backUp();
  return {
    sim,
    backUp,
    exec: async (name: string, request: OperationRecord["request"] = {}) => {
      const context = { registry: sim.fleet.registry, view: sim.view };
      const saved = await sim.fleet.drive(readSavedServices(context, listSavedFiles(sim.situation, name, request)));
      return await sim.submit((now) => [orderExec(now, name, request, saved)]);
    },
    /** Returns the version that the last copy has run, or `loaded`. */
    findCopy: () => {
      const [user] =
        sim.disks.history
          .flatMap(({ task }) => (task.type === "exec" || task.type === "trial" ? [task.users] : []))
          .at(-1) ?? [];
      return user && (/ v\d$/m.exec(user.saved?.content ?? "")?.[0].trim() ?? "loaded");
    },
  };
}

it("runs the release of the backup in tests and sessions, also after the service is destroyed", async () => {
  const { sim, backUp, exec, findCopy } = await start();
  const atMs = sim.situation.nowMs;
  await sim.complete(SECOND);
  await backUp();
  await sim.command((now) => orderBackups(now, "test", ["db"]));
  expect(findCopy()).toBe("loaded");
  await sim.command((now) => orderBackups(now, "test", ["db"], { atMs }));
  expect(findCopy()).toBe("v1");
  const operator = await SimOperator.open(sim);
  await operator.call("destroyService", {}, "db");
  await operator.settle();
  for (const [name, request, version] of [
    ["db", {}, "v2"],
    ["db@1", { atMs }, "v1"],
    ["rows", { machineId: "m4" }, "v2"],
  ] as const) {
    await exec(name, request);
    await sim.settle();
    expect(findCopy()).toBe(version);
  }
  // A backup from after the service's end names no release.
  await sim.command((now) => orderBackups(now, "backup", ["rows"]));
  await expect(exec("rows")).rejects.toThrow("no service is known to have run on this backup");
  const [session] = await exec("db");
  await sim.settle();
  expect(sim.view.get("operation", session?.id ?? "")?.end?.message).toContain(sim.volume().backups.at(-2)?.id);
  await expect(exec("db@2")).rejects.toThrow("db@2 is not a service with such a backup");
  await expect(exec("bd")).rejects.toThrow("bd is not a service with such a backup");
  await expect(exec("rows", { atMs: 1 })).rejects.toThrow("rows has no consistent backup up to");
});

it("lets scheduled backups and deploys go on during sessions, whose failure raises no alert", async () => {
  const { sim, exec } = await start();
  await sim.skip(HOUR_MS);
  sim.disks.onTask = ({ task }) => (task.type === "exec" || task.type === "browse" ? HOUR_MS : 10);
  const sessions = [
    ...(await exec("db")),
    ...(await exec("db")),
    ...(await sim.submit((now) => [orderBrowse(now, "rows", {})])),
  ];
  const listPhases = () => listOpen(sim.view).map(readPhase).join();
  await sim.fleet.until("all sessions are open", () => listPhases() === "exec,exec,browse");
  const lastMs = sim.volume().backups.at(-1)?.atMs ?? 0;
  for (const machine of sim.fleet.machines) sim.skewsMs.set(machine, 2 * DAY_MS);
  await sim.fleet.until("a backup is made", () => (sim.volume().backups.at(-1)?.atMs ?? 0) > lastMs, 60_000);
  await sim.complete(SECOND);
  expect(listPhases()).toMatch(/^exec,exec,browse/);
  for (const { id } of sessions)
    await sim.decide(({ view }, change) =>
      change.put("operation", id, { ...(view.get("operation", id) as OperationRecord), isCancelled: true }),
    );
  await sim.settle();
  expect(describeBackupStatus(sim.situation).problems.filter(({ severity }) => severity === "error")).toEqual([]);
  expect([...sim.disks.directories.keys()].filter((key) => key.includes("incoming"))).toEqual([]);
});

it("reads files where the repository is, or else off-site, without a temporary copy", async () => {
  const { sim } = await start(OFF_SITE);
  const browse = async () => {
    sim.disks.history.length = 0;
    await sim.command((now) => [orderBrowse(now, "rows", {})]);
    return sim.disks.history.filter(({ task }) => ["fetch", "browse"].includes(task.type));
  };
  const { id, backups } = sim.volume();
  const serverId = backups.at(-1)?.serverId;
  expect(await browse()).toMatchObject([{ machineId: serverId, task: { source: { serverId } } }]);
  await sim.decide((_, change) =>
    change.updateVolumes([id], (volume) => ({
      backups: volume.backups.map((one) => ({ ...one, serverId: undefined })),
    })),
  );
  expect(await browse()).toMatchObject([{ task: { source: { location: "s3" } } }]);
});

it("restores into a new volume only from a backup that is named and exists", async () => {
  const { sim } = await start();
  const restore = (name: string, request: OperationRecord["request"]) =>
    sim.command((now) => orderRestore(now, name, request));
  await expect(restore("lookup", {})).rejects.toThrow("there is no volume lookup");
  await expect(restore("lookup", { from: "rows", atMs: 1 })).rejects.toThrow("has no consistent backup");
  await expect(restore("../lookup", { from: "rows" })).rejects.toThrow("a new one can only have");
  expect(await restore("lookup", { from: "rows", machineId: "m4" })).toMatch(/^restored .* now on m4$/);
  expect(sim.disks.directories.get("m4 /var/lib/rkt/volumes/lookup")).toBe(
    Number(sim.volume().backups.at(-1)?.snapshot),
  );
});
