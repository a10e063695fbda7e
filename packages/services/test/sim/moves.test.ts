import { expect, it, onTestFinished } from "vitest";
import {
  orderBackups,
  orderExport,
  orderImport,
  orderMove,
  orderRemoval,
  orderRenewal,
  orderRestore,
  orderUndo,
} from "../../src/backups/core/orders.ts";
import { DAY_MS, HOUR_MS } from "../../src/backups/core/policy.ts";
import { describeVolumes } from "../../src/backups/describe.ts";
import { SimOperator } from "../../src/testing/sim-operator.ts";
import type { SimService } from "../../src/testing/sim-services.ts";
import { DATABASE, SimVolumes } from "../../src/testing/sim-volumes.ts";

async function start(...services: SimService[]) {
  const sim = await SimVolumes.start(services);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  return {
    sim,
    fleet: sim.fleet,
    move: (machineId: string) => sim.command((now) => orderMove(now, "db@1", { machineId })),
    where: (service = "db") => sim.fleet.hosts(`${service}@1.service`).join(),
    drain: async (state?: "drain") => {
      await sim.fleet.drive(sim.fleet.writer.setCordon("m1", "update", state));
      await sim.settle();
    },
  };
}

it("moves everything that is tied to a volume, and deletes the old copy after a week and a backup", async () => {
  const { sim, fleet, move, where } = await start(DATABASE, {
    ...DATABASE,
    name: "worker",
    declared: ["/data", "/own"],
  });
  await fleet.submit("sidekick@1.service", "[X-Fleet]\nMachineOf=db@1.service");
  expect(await move("m3")).toMatch(/paused .* ready on m3. m1 keeps the old copy/);
  expect(["db", "worker", "sidekick"].map(where)).toEqual(["m3", "m3", "m3"]);
  expect(await move("m3")).toBeUndefined();
  expect(await move("m1")).toContain("ready on m1");
  await sim.skip(6 * DAY_MS);
  expect(sim.disks.directories.size).toBe(4);
  await sim.skip(DAY_MS);
  expect(sim.disks.directories.size).toBe(2);
});

it.each([
  ["MachineMetadata=zone=a", "metadata"],
  ["MachineID=m1", "does not match"],
])("refuses a machine on which a service without replicas and with %s could not start", async (line, reason) => {
  const service = { ...DATABASE, text: `[X-Fleet]\n${line}` };
  const { sim, move, where } = await start(service);
  await sim.complete({ ...service, replicas: 0 });
  expect(where()).toBe("");
  await expect(move("m4")).rejects.toThrow(new RegExp(`db@1 cannot run on m4: .*${reason}`));
});

it.each([
  ["a shared socket", { "/socket": "socket" }, {}],
  ["a reader of both", {}, { "/rows": "rows:ro", "/uploads": "uploads:ro" }],
])("asks before the undo of a move sets back another service that is tied by %s", async (_, shared, read) => {
  const db = { ...DATABASE, mounts: { "/data": "rows", ...shared } };
  const web = { ...DATABASE, name: "web", mounts: { "/data": "uploads", ...shared } };
  const { sim, move } = await start(db, web, { ...DATABASE, name: "dump", replicas: 0, declared: [], mounts: read });
  await move("m3");
  for (const name of ["uploads", "web"])
    await expect(sim.submit((now) => orderUndo(now, name, {}))).rejects.toThrow(/^rows.* would be set back too/);
});

it("refuses an undo while the volume is being moved", async () => {
  const { sim, move } = await start(DATABASE);
  await move("m3");
  await sim.submit((now) => orderMove(now, "db@1", { machineId: "m2" }));
  await expect(sim.submit((now) => orderUndo(now, "db", {}))).rejects.toThrow("is being replaced or moved");
});

it("refuses a machine that does not fit, before it stops anything", async () => {
  const { sim, fleet, move } = await start({ ...DATABASE, text: "[X-Fleet]\nMachineMetadata=zone=a" });
  await fleet.drive(fleet.writer.setCordon("m2", "operator", "cordon"));
  sim.disks.directories.set("m3 /var/lib/rkt/volumes/rows", 7);
  await expect(move("m4")).rejects.toThrow(/db@1 cannot run on m4: .*metadata/);
  await expect(move("m2")).rejects.toThrow("m2 is cordoned");
  await expect(move("m9")).rejects.toThrow("m9 is offline");
  expect(await move("m3")).toContain("checking m3 failed");
  expect(fleet.machines[0]?.manager.calls).not.toContain("stop db@1.service");
  await fleet.run(300_000);
  expect(describeVolumes(sim.situation).map(({ state }) => state)).toEqual(["in-use", "unused"]);
  await expect(sim.submit((now) => orderRemoval(now, "rows", { scope: "volume" }))).rejects.toThrow("rows@m1, rows@m3");
  await expect(sim.submit((now) => orderRemoval(now, "db", { scope: "volume" }))).rejects.toThrow(
    "there is no volume db",
  );
  expect(await sim.command((now) => orderRemoval(now, "rows@m3", { scope: "volume" }))).toBe("deleted");
  expect(await move("m3")).toContain("ready on m3");
});

it("starts the service where it was if the pause gets too long", async () => {
  const { sim, move, where } = await start(DATABASE);
  sim.disks.onTask = ({ task }) => (task.type === "finish-send" ? 60_000 : 10);
  expect(await move("m2")).toContain("took longer than 25s, so it stays on m1");
  expect([where(), sim.disks.directories.size]).toEqual(["m1", 1]);
});

it("lets a scheduled backup give way to a move, and joins a repeated command", async () => {
  const { sim, fleet, where } = await start(DATABASE);
  sim.disks.onTask = ({ task, machineId }) => (task.type === "backup" && machineId === "m1" ? HOUR_MS : 10);
  for (const machine of fleet.machines) sim.skewsMs.set(machine, HOUR_MS);
  await fleet.until("a backup runs", () => sim.disks.history.some(({ task }) => task.type === "backup"));
  const submit = async () => (await sim.submit((now) => orderMove(now, "rows", { machineId: "m2" })))[0]?.id;
  expect(await submit()).toBe(await submit());
  await sim.settle();
  expect([where(), sim.volume().backups.length, sim.volume().failures]).toEqual(["m2", 1, {}]);
});

it("does not stop a replica that may be migrating its data", async () => {
  const { sim, fleet, where } = await start(DATABASE);
  await sim.complete({ ...DATABASE, behaviour: "unready" });
  await sim.submit((now) => orderMove(now, "rows", { machineId: "m2" }));
  await fleet.run(30_000);
  expect(describeVolumes(sim.situation)[0]?.operation?.activity).toContain("may be migrating its data");
  sim.isEveryReplicaListening = true;
  await sim.settle();
  expect(where()).toBe("m2");
});

it("moves a service with Migrate=true in a drain, and stops it as usual if that fails", async () => {
  const { sim, drain, where } = await start({ ...DATABASE, migrate: true }, { version: 1, replicas: 4 });
  sim.disks.onTask = () => {
    throw new Error("the disk is full");
  };
  await drain("drain");
  await sim.fleet.until("the database has stopped", () => where() === "");
  expect(describeVolumes(sim.situation)[0]?.problems[0]?.message).toContain("the drain could not move it");
  sim.disks.onTask = ({ task }) => (task.type === "finish-send" ? 40_000 : 10);
  await drain();
  expect(where()).toBe("m1");
  await drain("drain");
  expect(where()).toMatch(/^m[234]$/);
});

it("asks before the undo of one volume sets back another one of the same restore", async () => {
  const { sim } = await start({ ...DATABASE, mounts: { "/data": "rows", "/files": "files" } });
  await sim.command((now) => orderBackups(now, "backup", ["db"]));
  const message = await sim.command((now) => orderRestore(now, "db", {}));
  const [, name = "", backup] = /fleetctl volume undo (\w+) --id (\w+)/.exec(message ?? "") ?? [];
  await expect(sim.submit((now) => orderUndo(now, "files", {}))).rejects.toThrow("rows would be set back too");
  expect(await sim.command((now) => orderUndo(now, name, { backup }))).toContain("returned to");
  expect(await sim.command((now) => orderUndo(now, "db", {}))).toContain("returned to");
});

it("names the other volumes that the restore of an old copy sets back", async () => {
  const { sim, move } = await start({ ...DATABASE, mounts: { "/data": "rows", "/files": "files" } });
  await move("m4");
  const user = await SimOperator.open(sim);
  const { oldCopies = [] } = await user.call("listBackups", { volume: "rows" });
  const { plan } = await user.call("planRestore", { volume: "rows", backup: oldCopies[0]?.id });
  expect(plan).toEqual([
    expect.stringContaining("rows returns to the old copy"),
    "WARNING: the volume files is set back too",
  ]);
});

it("returns to the old copy if the target is lost after the commit", async () => {
  const { sim, fleet, where } = await start(DATABASE);
  await expect(sim.submit((now) => orderUndo(now, "rows", {}))).rejects.toThrow("has no old copy");
  await sim.submit((now) => orderMove(now, "rows", { machineId: "m4" }));
  await fleet.until("the move is committed", () => sim.volume().machineId === "m4");
  fleet.machines[3]?.kill();
  await sim.skip(30 * DAY_MS);
  await expect(sim.submit((now) => orderUndo(now, "rows", {}))).rejects.toThrow("may only be cut off");
  expect(await sim.command((now) => orderUndo(now, "rows", { isForced: true }))).toContain("ready on m1");
  fleet.machines[3]?.startFleetd();
  await fleet.run(10_000);
  expect([where(), sim.disks.directories.size]).toEqual(["m1", 1]);
});

it("restores on another machine once the lost one is removed, and leaves no volume empty unless it is named", async () => {
  const { sim, fleet, move } = await start(DATABASE);
  await sim.command((now) => orderBackups(now, "backup", ["rows"]));
  await sim.complete({ ...DATABASE, mounts: { "/data": "rows", "/new": "fresh" } });
  await expect(sim.submit((now) => orderRestore(now, "rows", { machineId: "m2" }))).rejects.toThrow(
    "fresh would have to come along",
  );
  fleet.machines[0]?.kill();
  await fleet.run(10_000);
  const restore = (...forgetData: string[]) =>
    sim.command((now) => orderRestore(now, "rows", { machineId: "m2", forgetData }));
  await expect(move("m2")).rejects.toThrow("m1, which is offline");
  await expect(sim.submit((now) => orderRestore(now, "rows", {}))).rejects.toThrow("with --machine");
  await expect(restore("fresh")).rejects.toThrow("osctl cluster remove");
  sim.removed.push("m1");
  expect(describeVolumes(sim.situation)[1]?.problems[0]?.message).toContain("m1 has been removed");
  await expect(restore()).rejects.toThrow("--forget-data fresh");
  sim.expected.delete(sim.volume("fresh").path);
  expect(await restore("fresh")).toMatch(/ready on m2$/);
  // m2 had the backups.
  expect(sim.volume().backups.at(-1)?.serverId).toBe("m3");
});

it("brings the first deploy to an imported volume, and undoes the restore of a wrong one", async () => {
  const { sim, where } = await start({ ...DATABASE, name: "other", mounts: { "/data": "files" } });
  await expect(sim.submit((now) => orderImport(now, "../rows", "m3"))).rejects.toThrow("a new one can only have");
  expect(await sim.command((now) => orderImport(now, "rows", "m3"))).toContain("now on m3");
  await sim.complete(DATABASE);
  expect(where()).toBe("m3");
  await expect(sim.submit((now) => orderImport(now, "rows", "m2"))).rejects.toThrow("rows is on m3");
  await expect(sim.submit((now) => orderBackups(now, "test", ["files"]))).rejects.toThrow("no backup yet");
  expect(await sim.command((now) => orderExport(now, "db"))).toContain("exported");
  await sim.command((now) => orderBackups(now, "backup", ["files"]));
  expect(await sim.command((now) => orderRestore(now, "rows", { from: "files" }))).toContain(
    "fleetctl volume undo rows",
  );
  expect(await sim.command((now) => orderUndo(now, "rows", {}))).toContain("returned to the old copy");
  expect(await sim.command((now) => orderRemoval(now, "rows", { scope: "old-copies" }))).toBe("deleted the old copies");
  expect([where(), sim.disks.directories.size]).toEqual(["m3", 2]);
});

it("renews a volume so that rkt fills it from the image, and keeps its data as an old copy", async () => {
  const { sim } = await start(DATABASE);
  await sim.command((now) => orderRenewal(now, "db@1"));
  const installed = sim.disks.history.flatMap(({ task }) => (task.type === "install" ? task.volumes : []));
  expect(installed).toMatchObject([{ isOptional: true }]);
  expect(describeVolumes(sim.situation)).toMatchObject([{ state: "in-use", oldCopies: [{ machine: "m1" }] }]);
});
