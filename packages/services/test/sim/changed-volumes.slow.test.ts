// Restores and backups of volumes that have been given up, removed or moved.
import { assert, describe, expect, it, onTestFinished } from "vitest";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { describeRescue } from "../../src/backups/core/rescue.ts";
import { defineService } from "../../src/testing/sim-operator.ts";
import { recoverElsewhere } from "../../src/testing/sim-recovery.ts";
import { describeShop, SimShop } from "../../src/testing/sim-shop.ts";
import type { SimVolumes } from "../../src/testing/sim-volumes.ts";
import { LOGGED, ROWS, recover, start } from "./shop-stories.ts";

it("restores a chosen backup on another machine, although the service has given up another volume", async () => {
  const { shop, sim, operator } = await start({});
  const upgrade = { version: 2, image: "db:2", mounts: { "/data": "shop_db17" } };
  await shop.deploy(describeShop(1, undefined, {}).slice(0, 1), { isPruning: true, forgetData: ["shop_uploads"] });
  await shop.deploy(describeShop(1, undefined, upgrade).slice(0, 1), { forgetData: ["shop_db"] });
  await operator.call("runBackup", { volumes: ["shop_db17"] });
  await shop.settle();
  const { backups, machineId: home } = sim.volume("shop_db17");
  const machineId = sim.fleet.machines.find(({ id }) => id !== home)?.id;
  sim.fleet.machines.find(({ id }) => id === home)?.kill();
  await sim.fleet.run(MINUTE_MS);
  await shop.restore({ volume: "shop_db17", backup: backups.at(-1)?.id, machineId, isForced: true });
  expect([sim.volume("shop_db17").machineId, sim.volume("shop_db").machineId]).toEqual([machineId, machineId]);
});

it("refuses a time that a volume could reach only with the log that it has given up", async () => {
  const { shop, pass, now } = await start();
  await pass(3);
  const atMs = now() - 2 * MINUTE_MS;
  const upgrade = { ...LOGGED, version: 2, image: "db:2", mounts: { ...LOGGED.mounts, "/data": "shop_db17" } };
  await shop.deploy(describeShop(1, undefined, upgrade), { forgetData: ["shop_db"] });
  await pass(3);
  await expect(shop.restore({ volume: "shop_db", atMs })).rejects.toThrow("it no longer has its log");
});

it.each(["shop_db", "shop_log"])("replays the log of a destroyed database after volume rm %s", async (volume) => {
  const { shop, sim, operator } = await start();
  for (const { name } of operator.listServices()) await operator.call("destroyService", {}, name);
  await shop.settle();
  await operator.call("removeVolume", { volume, scope: "volume" });
  await shop.settle();
  sim.expected.clear();
  const begun = sim.disks.history.length;
  await shop.restore({ volume: "shop_db" });
  const restored = sim.disks.history.slice(begun).flatMap(({ task }) => (task.type === "restore" ? task.volumes : []));
  expect(restored.filter(({ replay }) => replay !== undefined)).toHaveLength(1);
  expect([sim.volume("shop_db").isRemoved, sim.volume("shop_log").isRemoved]).toEqual([undefined, undefined]);
});

it.for([
  ["an unnamed volume", () => ({}), "shop-cache:/data"],
  ["the volume of ./data", (name: string) => ({ "/data": `shop-${name}.data` }), "shop-cache.data"],
] as const)("refuses a rename after a destroy that would leave %s behind", async ([, mount, volume]) => {
  const { shop, operator, pass } = await start({});
  const define = (name: string) => ({ name, version: 1, image: "cache:1", replicas: 1, declared: ["/data"] });
  const deploy = (name: string, forgetData: string[] = []) =>
    shop.deploy([{ ...define(name), mounts: mount(name) }], { forgetData });
  await deploy("cache");
  await pass(1);
  await operator.call("destroyService", {}, "shop-cache");
  await shop.settle();

  await expect(deploy("store")).rejects.toThrow(`add --forget-data ${volume}`);
  await deploy("store", [volume]);
  expect(await operator.listRunning("store")).toEqual(["v1"]);
});

describe("a volume whose backups were turned on later", () => {
  async function turnOnLater() {
    const shop = await SimShop.start();
    onTestFinished(() => shop[Symbol.asyncDispose]());
    const { sim } = shop;
    const withBackup = (version: number, backup: boolean) =>
      describeShop(version).map((one) => (one.name === "web" ? { ...one, backup } : one));
    await shop.deploy(withBackup(1, false));
    await sim.skip(HOUR_MS);
    await sim.skip(MINUTE_MS);
    const atMs = sim.situation.nowMs;
    await sim.skip(MINUTE_MS);
    await shop.deploy(withBackup(2, true));
    await sim.skip(HOUR_MS);
    await sim.skip(MINUTE_MS);
    return { shop, sim, atMs };
  }

  it("keeps its service down in a recovery to the time before", async () => {
    const { sim, atMs } = await turnOnLater();
    const copy = await recoverElsewhere(sim, () => {}, { atMs });
    await using recovered = copy.sim;
    await recovered.fleet.run(5 * MINUTE_MS);
    expect([await copy.user.listRunning("db"), await copy.user.listRunning("web")]).toEqual([["v1"], []]);
    await copy.user.call("restoreBackup", { volume: "shop_uploads", machineId: recovered.volume("shop_db").machineId });
    await recovered.fleet.run(5 * MINUTE_MS);
    expect(await copy.user.listRunning("web")).toEqual(["v1"]);
  });

  it.each(["restore", "rollback"])("still has backups after a %s", async (command) => {
    const { shop, sim, atMs } = await turnOnLater();
    if (command === "restore") await shop.restore({ atMs });
    else await shop.operator.call("rollbackProject", {}, "shop");
    await shop.settle();
    await sim.skip(MINUTE_MS);
    expect(await shop.operator.listRunning("web")).toEqual(["v1"]);
    expect(sim.volume("shop_uploads").scheduledMs).toBeDefined();
  });
});

it("warns if a rollback ends the backups of a log", async () => {
  const { shop, operator } = await start({ mounts: LOGGED.mounts });
  await shop.deploy(describeShop(1, undefined, LOGGED));
  const { warnings } = await operator.call("rollbackProject", {}, "shop");
  expect(warnings).toContainEqual(expect.stringContaining("shop-db had no BackupLog= then"));
});

it("replaces the backups on a dead server, if the cluster has no off-site location", async () => {
  await using shop = await SimShop.start({});
  const { sim, operator } = shop;
  await shop.deploy(describeShop(1, undefined, LOGGED).slice(0, 1));
  await sim.skip(HOUR_MS);
  await sim.skip(MINUTE_MS);
  const deadId = sim.volume("shop_db").backups.at(-1)?.serverId;
  sim.fleet.machines.find(({ id }) => id === deadId)?.kill();
  await sim.fleet.run(5 * MINUTE_MS);
  const { recoverable } = await operator.call("getBackupStatus", {});
  expect(sim.situation.nowMs - (recoverable?.[0]?.untilMs ?? 0)).toBeLessThan(2 * MINUTE_MS);
  expect(await shop.restore({ volume: "shop-db" })).toMatch(/^restored .* and .*log/);
});

it("offers and keeps the copy of a move, if the new machine dies before the next backup", async () => {
  const { shop, sim, operator, problems } = await start({});
  const homeId = sim.volume("shop_db").machineId;
  const used = [homeId, sim.volume("shop_uploads").machineId, sim.volume("shop_db").backups.at(-1)?.serverId];
  const target = sim.fleet.machines.findLast(({ id }) => !used.includes(id));
  assert(target !== undefined);
  await sim.skip(HOUR_MS);
  sim.touch("shop-db@1.service");
  await operator.call("moveVolume", { volume: "shop_db", machineId: target.id });
  await shop.settle();
  target.kill();
  sim.removed.push(target.id);
  await sim.fleet.run(MINUTE_MS);
  expect(await problems()).toContain("run: fleetctl volume undo shop-db.");
  const [moved] = sim.volume("shop_db").oldCopies;
  await shop.restore({ volume: "shop-db", machineId: homeId, isForced: true });
  // A backup of the restored data does not have the writes of that copy, even after a further restore.
  await sim.skip(HOUR_MS);
  await shop.restore({ volume: "shop-db" });
  await sim.skip(8 * DAY_MS);
  await sim.skip(HOUR_MS);
  expect(sim.volume("shop_db").oldCopies.map(({ operation }) => operation)).toContain(moved?.operation);
});

it("restores no deleted volume without the log that continues it", async () => {
  const { shop, sim, operator, pass, now } = await start();
  const atMs = now();
  await pass(2);
  for (const name of ["web", "migrate", "db"]) await operator.call("destroyService", {}, `shop-${name}`);
  await shop.settle();
  await operator.call("removeVolume", { volume: "shop_db", scope: "volume" });
  await shop.settle();
  sim.expected.delete(ROWS);
  await shop.deploy(describeShop(1, undefined, LOGGED));
  await pass(1);
  const restored = shop.restore({ volume: "shop-db", atMs, exactMs: atMs });
  await expect(restored).rejects.toThrow("To replay it, use fleetctl backup restore shop.");
});

it("recovers a deleted project only on request, if it has been deployed again and has no new backup", async () => {
  const { shop, sim, operator } = await start({});
  const backups = ["shop_db", "shop_uploads"].map((name) => sim.volume(name).backups.at(-1)?.id);
  for (const name of ["web", "migrate", "db"]) await operator.call("destroyService", {}, `shop-${name}`);
  await shop.settle();
  for (const volume of ["shop_db", "shop_uploads"]) await operator.call("removeVolume", { volume, scope: "volume" });
  await shop.settle();
  sim.expected.clear();
  await shop.deploy(describeShop(2));
  await sim.fleet.run(MINUTE_MS);
  const recovered = await recover(shop);
  expect(recovered.started).toEqual([]);
  const { problems } = await recovered.user.call("getBackupStatus", {});
  expect(problems.map(({ message }) => message).join()).toContain("run fleetctl backup restore shop.");
  await recovered.user.call("restoreBackup", { volume: "shop" });
  await recovered.sim.fleet.run(2 * MINUTE_MS);
  expect(await recovered.user.listRunning("web")).toEqual(["v1"]);
  const operations = [...recovered.sim.view.all("operation").values()].filter(({ kind }) => kind === "restore");
  const restores = operations.flatMap(({ plan }) => plan?.restores ?? []);
  expect(new Set(restores.map(({ backup }) => backup.id))).toEqual(new Set(backups));
});

it("backs up a database before a new image of a client that has no backups of its own", async () => {
  const { shop, sim } = await start({});
  const [db] = describeShop(1);
  const file = (version: number) =>
    [db ?? [], { name: "api", version, image: `api:${version}`, replicas: 1, after: ["db"], backup: false }].flat();
  await shop.deploy(file(1), { orphans: [] });
  const count = () => sim.volume("shop_db").backups.filter(({ cause }) => cause === "deploy").length;
  const before = count();
  await shop.deploy(file(2), { orphans: [] });
  expect(count()).toBe(before + 1);
});

describe("a log that its service no longer mounts", () => {
  const WITHOUT_LOG = { forgetData: ["shop_log"] };
  const listReplayed = ({ disks }: SimVolumes) =>
    disks.history.flatMap(({ task }) => (task.type === "restore" ? task.volumes.filter(({ replay }) => replay) : []));

  it("is not restored for a service that could not replay it", async () => {
    const { shop, pass, now } = await start();
    await pass(3);
    const atMs = now() - 2 * MINUTE_MS;
    await shop.deploy(describeShop(1), WITHOUT_LOG);
    await expect(shop.restore({ volume: "shop-db", atMs, exactMs: atMs })).rejects.toThrow(
      "use fleetctl backup restore shop.",
    );
  });

  it("is needed until the service has replayed it after a restore", async () => {
    const { shop, operator } = await start();
    await operator.call("stopProject", {}, "shop");
    await shop.restore({ volume: "shop_db" });
    const withoutLog = describeShop(1, undefined, { version: 2 });
    await expect(operator.deploy(withoutLog, WITHOUT_LOG)).rejects.toThrow("lacks the changes in the log");
    const onlyMounted = describeShop(1, undefined, { version: 2, mounts: LOGGED.mounts });
    await expect(operator.deploy(onlyMounted)).rejects.toThrow("lacks the changes in the log");
    await shop.deploy(describeShop(1, undefined, LOGGED));
    await shop.deploy(withoutLog, WITHOUT_LOG);
    expect(await operator.listRunning("db")).toEqual(["v2"]);
  });

  it("cannot be removed or left out while a destroyed service has yet to replay it", async () => {
    const { shop, sim, operator, pass } = await start();
    for (const { name } of operator.listServices()) await operator.call("destroyService", {}, name);
    await pass(3);
    const recovery = await recoverElsewhere(sim, () => {});
    onTestFinished(() => recovery.sim[Symbol.asyncDispose]());
    await recovery.sim.fleet.run(MINUTE_MS);
    const withoutLog = describeShop(1, undefined, {})
      .slice(0, 1)
      .map((db) => ({ ...db, secrets: [] }));
    await expect(recovery.user.deploy(withoutLog)).rejects.toThrow("lacks the changes in the log");

    await shop.restore({ volume: "shop_db" });
    const removal = operator.call("removeVolume", { volume: "shop_log", scope: "volume" });
    await expect(removal).rejects.toThrow("shop_db is incomplete until its service has replayed the restored log");
  });

  it("returns with its release if a recovery has nothing newer", async () => {
    const { shop, sim, operator, pass } = await start();
    await pass(3);
    sim.disks.onTask = ({ task }) => (task.type === "backup" && task.log === undefined ? HOUR_MS : 100);
    await operator.deploy(describeShop(1, undefined, { mounts: { "/data": "shop_db" } }), {
      ...WITHOUT_LOG,
      skipsBackup: true,
    });
    await sim.fleet.run(2 * MINUTE_MS);
    const { sim: copy } = await recover(shop);
    expect(listReplayed(copy)).toHaveLength(1);
    expect(copy.view.get("service", "shop-db")?.good?.settings.backupLog).toBe("/log");
  });

  it("gives way to the log that has replaced it", async () => {
    const { shop, sim, pass } = await start();
    const renamed = { ...LOGGED, mounts: { "/data": "shop_db", "/log": "shop_wal" } };
    await shop.deploy(describeShop(1, undefined, renamed), WITHOUT_LOG);
    await pass(5);
    await shop.restore({ volume: "shop_db" });
    expect(listReplayed(sim).at(-1)?.id).toBe(sim.volume("shop_wal").id);
  });
});

describe("code does not start without its data", () => {
  const UPGRADE = { version: 2, image: "db:2", mounts: { "/data": "shop_db17" } };

  async function upgrade() {
    const story = await start({});
    const { shop, sim, operator } = story;
    const atMs = story.now();
    await sim.skip(HOUR_MS);
    const [db] = describeShop(1, undefined, UPGRADE);
    await shop.deploy(db === undefined ? [] : [db], { forgetData: ["shop_db"], orphans: [] });
    await operator.call("runBackup", { volumes: [] });
    await shop.settle();
    return { ...story, atMs };
  }

  it("if an undo needs a volume that has been deleted", async () => {
    const { shop, operator, atMs } = await upgrade();
    await shop.restore({ atMs });
    await operator.call("removeVolume", { volume: "shop_db17", scope: "volume" });
    await shop.settle();
    await expect(shop.restore({}, "undoVolume")).rejects.toThrow("used the volume shop_db17, which has been deleted");
  });

  it("if a recovery returns to a time whose volume has been deleted with its backups", async () => {
    const { shop, operator, atMs } = await upgrade();
    await operator.call("removeVolume", { volume: "shop_db", scope: "everything" });
    await shop.settle();
    await expect(shop.recover({ atMs })).rejects.toThrow("Repeat the command with a later time");
  });

  it("if it is switched to a volume on another machine", async () => {
    const { shop, sim, operator } = await start({});
    const machineId = sim.fleet.machines.find(({ id }) => id !== sim.volume("shop_db").machineId)?.id;
    await shop.restore({ volume: "shop_new", from: "shop_db", machineId });
    const services = describeShop(1, undefined, { version: 2, mounts: { "/data": "shop_new" } }).map(defineService);
    await expect(operator.call("deploy", { services, forgetData: ["shop_db"] })).rejects.toThrow(
      `First run fleetctl move shop-db ${machineId}`,
    );
  });

  it("if the migration that it waits for is rolled back", async () => {
    const { shop, operator } = await start({});
    await operator.deploy(describeShop(2));
    await operator.call("rollback", {}, "shop-migrate");
    await shop.settle();
    expect([await operator.listRunning("web"), shop.schema.version]).toEqual([["v1"], 1]);
  });
});

describe("a return to the time before a major upgrade, whose old volume has been removed", () => {
  async function upgrade() {
    const story = await start({});
    const { shop, operator, pass, now } = story;
    const atMs = now();
    const services = describeShop(1, undefined, { version: 2, mounts: { "/data": "shop_db17" } }).map(defineService);
    await operator.call("deploy", { services, forgetData: ["shop_db"] });
    await shop.settle();
    await operator.call("runBackup", { volumes: ["shop_db17"] });
    await shop.settle();
    await operator.call("removeVolume", { volume: "shop_db", scope: "volume" });
    await pass(3);
    return { ...story, atMs };
  }

  it("is refused in a rollback, which would start empty", async () => {
    const { shop, operator } = await upgrade();
    const rollBack = () => operator.call("rollback", { forgetData: ["shop_db17"] }, "shop-db");
    await expect(rollBack()).rejects.toThrow("the volume shop_db has been deleted, so it would start empty");
    await shop.restore({ volume: "shop_db", machineId: shop.sim.volume("shop_db17").machineId });
    await rollBack();
    await shop.settle();
    expect(await operator.listRunning("db")).toEqual(["v1"]);
  });

  it("works in a recovery", async () => {
    const { sim, atMs } = await upgrade();
    const recovery = await recoverElsewhere(sim, () => {}, { atMs });
    onTestFinished(() => recovery.sim[Symbol.asyncDispose]());
    await recovery.sim.fleet.run(90_000);
    expect(await recovery.user.listRunning("db")).toEqual(["v1"]);
  });

  it("works after the database has moved", async () => {
    const { shop, sim, operator, atMs } = await upgrade();
    await operator.call("moveVolume", { volume: "shop_db17" });
    await shop.settle();
    await shop.restore({ atMs });
    expect(await operator.listRunning("db")).toEqual(["v1"]);
    expect(sim.volume("shop_db").machineId).toBe(sim.volume("shop_db17").machineId);
  });
});

describe("a third volume of a database, if it is deleted with its backups,", () => {
  async function deleteDumps() {
    const story = await start({ ...LOGGED, mounts: { ...LOGGED.mounts, "/dumps": "shop_dumps" } });
    const { shop, operator, pass, now } = story;
    const atMs = now();
    await pass(2);
    await shop.deploy(describeShop(1, undefined, LOGGED), { forgetData: ["shop_dumps"] });
    await operator.call("removeVolume", { volume: "shop_dumps", scope: "everything" });
    await shop.settle();
    return { ...story, atMs };
  }

  it("leaves the earlier times of the log restorable", async () => {
    const { shop, pass, atMs } = await deleteDumps();
    await pass(2);
    expect(await shop.restore({ volume: "shop-db", atMs, exactMs: atMs })).toContain("and its log up to");
  });

  it("is not needed by a recovery right afterwards", async () => {
    const { shop } = await deleteDumps();
    expect((await recover(shop)).started).toContain("shop-db@1.service");
  });
});

it("warns in a recovery about the last backup of a volume whose backups were turned off", async () => {
  const { shop, sim, pass } = await start({});
  await shop.deploy(describeShop(2, undefined, { backup: false }));
  await sim.skip(DAY_MS);
  await pass(2);
  expect((await recover(shop)).plan).toContain("WARNING: the volume shop_db is not part of this restore point");
});

it.each(["shop_db", "shop"])("asks which copy an undo of %s means after a restore and a move", async (volume) => {
  const { shop, sim, operator } = await start({});
  await shop.restore({ volume });
  const [restored] = sim.volume("shop_db").oldCopies;
  const id = restored?.restore ?? restored?.operation;
  const target = sim.fleet.machines.find((machine) => machine.id !== sim.volume("shop_db").machineId);
  await operator.call("moveVolume", { volume: "shop_db", machineId: target?.id });
  await shop.settle();
  await expect(shop.restore({ volume }, "undoVolume")).rejects.toThrow(`add --id ${id}`);
  expect(await shop.restore({ volume, backup: id }, "undoVolume")).toMatch(/^returned to/);
});

it("undoes no restore of another volume in place of a move", async () => {
  const { shop, sim, operator } = await start({ mounts: { "/data": "shop_db", "/files": "shop_files" } });
  const target = sim.fleet.machines.find((machine) => machine.id !== sim.volume("shop_db").machineId);
  await operator.call("moveVolume", { volume: "shop_db", machineId: target?.id });
  await shop.settle();
  await shop.restore({ volume: "shop_db" });
  await expect(shop.restore({ volume: "shop_files" }, "undoVolume")).rejects.toThrow("shop_db would be set back too");
});

it("returns to no copy whose log was never replayed, once the service has given up its log", async () => {
  const { shop, operator, pass, now } = await start();
  const atMs = now() - MINUTE_MS;
  const scale = async (replicas: number) => {
    await operator.call("scale", { replicas }, "shop-db");
    await shop.settle();
  };
  await scale(0);
  await shop.restore({ volume: "shop-db", atMs, exactMs: atMs });
  await shop.restore({ volume: "shop-db" });
  await scale(1);
  await pass(2);
  await shop.deploy(describeShop(1), { forgetData: ["shop_log"] });
  await expect(shop.restore({ volume: "shop_db" }, "undoVolume")).rejects.toThrow("is incomplete without a log");
});

it("remembers after a further restore which backups an undo has given up", async () => {
  const { shop, sim, pass, now } = await start({});
  const readLast = () => sim.volume("shop_db").backups.at(-1)?.id;
  const wrongMs = now();
  await sim.skip(DAY_MS);
  await pass(2);
  const wanted = readLast();
  await shop.restore({ volume: "shop_db", atMs: wrongMs });
  await sim.skip(20 * MINUTE_MS);
  await pass(1);
  expect(readLast()).not.toBe(wanted);
  await shop.restore({ volume: "shop_db" }, "undoVolume");
  await pass(2);
  const atMs = now();
  await sim.skip(20 * MINUTE_MS);
  await pass(1);
  await shop.restore({ volume: "shop_db" });
  expect(await shop.restore({ volume: "shop_db", atMs })).toContain(`restored the backup ${wanted}`);
});

it("recovers no import that an undo has given up, although the log was not replaced", async () => {
  const { shop, sim, operator, pass, now } = await start();
  const importedMs = now();
  await operator.call("importVolume", { volume: "shop_db" });
  await shop.settle();
  await pass(4);
  sim.disks.onTask = ({ task }) => (task.type === "backup" ? 10 * MINUTE_MS : 100);
  await operator.call("undoVolume", { volume: "shop_db" });
  await sim.fleet.run(MINUTE_MS);
  expect((await recover(shop)).sim.view.get("restore", "shop")?.atMs).toBeLessThanOrEqual(importedMs);
});

it("waits for the replay of a stopped project that a restore has given its log again", async () => {
  const { shop, operator, pass, now, problems } = await start();
  const atMs = now();
  await pass(2);
  await shop.deploy(describeShop(1), { forgetData: ["shop_log"] });
  await pass(2);
  await operator.call("stopProject", {}, "shop");
  await shop.settle();
  await shop.restore({ atMs, exactMs: atMs });
  await pass(2);
  expect(await problems()).toContain("volume shop_db: its backups wait until its service has started");
});

it("offers no old copy of a move only because a volume that was given up has no recent backup", async () => {
  const { shop, sim, operator, pass } = await start({});
  const upgrade = { version: 2, image: "db:2", mounts: { "/data": "shop_db17" } };
  await shop.deploy(describeShop(1, undefined, upgrade), { forgetData: ["shop_db"] });
  await pass(2);
  const target = sim.fleet.machines.at(-1);
  await operator.call("moveVolume", { volume: "shop_db17", machineId: target?.id });
  await shop.settle();
  await sim.skip(DAY_MS);
  await pass(2);
  target?.kill();
  await sim.fleet.run(MINUTE_MS);
  expect(describeRescue(sim.situation, sim.volume("shop_db17"))).toContain("run: fleetctl backup restore shop-db");
});

it("refuses a rename that leaves an anonymous volume of Compose behind", async () => {
  await using shop = await SimShop.start();
  const define = (name: string) => [{ name, version: 1, replicas: 1, mounts: { "/data": `shop_${name}.data.1` } }];
  await shop.deploy(define("db"));
  const problem = /shop_db.data.1 on m\d would be left behind if this is a rename/;
  await expect(shop.deploy(define("pg"))).rejects.toThrow(problem);
});

it("offers no backup as the way back from a restore in place, if that backup lacks the changes in the log", async () => {
  const { shop, operator, pass, now } = await start();
  await pass(2);
  const atMs = now() - MINUTE_MS;
  await operator.call("scale", { replicas: 0 }, "shop-db");
  await shop.settle();
  const request = { volume: "shop-db", atMs, isInPlace: true };
  expect(await shop.restore(request)).toContain("--in-place --id");
  expect(await shop.restore(request)).toMatch(/had not replayed its log yet; to return to its data, repeat it$/);
});
