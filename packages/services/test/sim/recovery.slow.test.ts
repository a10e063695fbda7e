// What a new cluster gets back from the off-site location. The judge checks the same at random.

import type { VolumeRecord } from "@keelson/service-records/schemas";
import { assert, describe, expect, it, onTestFinished } from "vitest";
import { orderImport } from "../../src/backups/core/orders.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { markLost } from "../../src/backups/core/recovery.ts";
import { defineService, type FileService, SimOperator } from "../../src/testing/sim-operator.ts";
import { recoverElsewhere } from "../../src/testing/sim-recovery.ts";
import { describeShop } from "../../src/testing/sim-shop.ts";
import type { SimVolumes } from "../../src/testing/sim-volumes.ts";
import { changeSecretUnsaved, LOGGED, ROWS, recover, start } from "./shop-stories.ts";

/** Changes what the cluster's state off-site says about a volume. */
function editSavedVolume(sim: SimVolumes, id: string, changes: Partial<VolumeRecord>): void {
  sim.offSiteState = sim.offSiteState?.map((entry) =>
    entry.key.endsWith(`/volume/${id}`)
      ? { ...entry, value: JSON.stringify({ ...JSON.parse(entry.value), ...changes }) }
      : entry,
  );
}

/** Gives the database a new volume and deletes the old one. `atMs` is a time before that. */
async function upgradeAndDelete() {
  const story = await start();
  const { shop, operator, pass, now } = story;
  await pass(2);
  const atMs = now() - MINUTE_MS;
  await pass(2);
  const upgrade = { ...LOGGED, version: 2, image: "db:2", mounts: { ...LOGGED.mounts, "/data": "shop_db17" } };
  await shop.deploy(describeShop(1, undefined, upgrade), { forgetData: ["shop_db"] });
  await operator.call("removeVolume", { volume: "shop_db", scope: "volume" });
  await shop.settle();
  await pass(3);
  return { ...story, atMs };
}

it("refuses to restore a deleted volume while the machine of its service is offline", async () => {
  const { shop, sim, atMs } = await upgradeAndDelete();
  const { machineId } = sim.volume("shop_db17");
  sim.fleet.machines.find(({ id }) => id === machineId)?.kill();
  await sim.fleet.until("the machine is offline", () => sim.view.fleet.machine(machineId) === undefined);
  await expect(shop.restore({ atMs })).rejects.toThrow("First run fleetctl backup restore shop-db --machine");
});

describe("a recovery", () => {
  it("finds a log of which the saved state knows only the base", async () => {
    const { shop, sim, pass, now } = await start();
    await shop.restore({ volume: "shop_db" });
    await pass(2);
    const { id, backups } = sim.volume("shop_log");
    const series = backups.at(-1)?.log?.series;
    const earlier = backups.filter(({ log }) => log?.series !== series);
    editSavedVolume(sim, id, { backups: earlier });
    const { sim: copy } = await recover(shop);
    const restored = copy.disks.history.flatMap(({ task }) => (task.type === "restore" ? task.volumes : []));
    expect(restored.find((one) => one.id === id)?.replay).toEqual({ series });
    expect(now() - (copy.view.get("restore", "shop")?.atMs ?? 0)).toBeLessThan(2 * MINUTE_MS);
  });

  it("reads a log where it has continued, although the saved state knows it at an earlier location", async () => {
    const { shop, sim } = await start();
    const { id, backups } = sim.volume("shop_log");
    const moved = backups.map((backup) => ({ ...backup, location: "earlier" }));
    editSavedVolume(sim, id, { backups: moved });
    const { sim: copy } = await recover(shop);
    const restored = copy.disks.history.flatMap(({ task }) => (task.type === "restore" ? task.volumes : []));
    expect(restored.find((one) => one.id === id)).toMatchObject({ source: { location: "s3" } });
  });

  it("does not bring back the data that a restore has just given up", async () => {
    const { shop, sim, pass } = await start({});
    const [first] = sim.volume("shop_db").backups;
    await sim.skip(DAY_MS);
    await pass(2);
    expect(sim.volume("shop_db").backups.at(-1)?.id).not.toBe(first?.id);
    await shop.restore({ volume: "shop_db", backup: first?.id });
    await pass(5);
    expect((await recover(shop)).plan).toMatch(new RegExp(`shop_db returns to .*the backup ${first?.id}`));
  });

  it("does not replay what a restore has given up, although the uploads have a later backup", async () => {
    const { shop, sim, operator, pass, now } = await start();
    const atMs = now();
    await pass(3);
    await operator.call("runBackup", { volumes: ["shop_uploads"] });
    await pass(2);
    await operator.call("scale", { replicas: 0 }, "shop-db");
    await shop.settle();
    await shop.restore({ volume: "shop-db", atMs, exactMs: atMs });
    await pass(5);
    const { sim: copy } = await recover(shop);
    const { id } = sim.volume("shop_log");
    const log = copy.view.get("restore", "shop")?.choices.find(({ volume }) => volume === id);
    expect(log?.replay).toMatchObject({ untilMs: atMs });
  });

  it("gives a database the secret that it had when its data was backed up", async () => {
    const { shop, sim, pass } = await start({});
    const first = sim.view.get("secret", "key")?.content;
    await changeSecretUnsaved(shop);
    await shop.settle();
    await pass(1);
    const { sim: copy, plan } = await recover(shop);
    expect(plan).toContain("the secret key returns to its value of that time");
    expect(copy.view.get("service", "shop-db")?.good?.runtime.secrets).toEqual([{ name: "key", content: first }]);
  });

  it.each([
    ["a database without a log", {}, []],
    ["an application with uploads", { ...LOGGED, secrets: [] }, ["key"]],
  ])("keeps the new secret of %s, because the change is followed by a backup", async (_, db, secrets) => {
    const { shop, sim, operator, pass } = await start(db);
    await shop.deploy(describeShop(1, undefined, db).map((one) => (one.name === "web" ? { ...one, secrets } : one)));
    await pass(2);
    await operator.setSecret("key", "two");
    await shop.settle();
    await pass(3);
    const { sim: copy } = await recover(shop);
    expect(copy.view.get("secret", "key")?.content).toBe(sim.view.get("secret", "key")?.content);
  });

  it("keeps the present secret after the restore of a volume from before its change", async () => {
    const { shop, sim, operator, pass, now } = await start({});
    const atMs = now();
    await operator.setSecret("key", "two");
    await shop.settle();
    await pass(3);
    await shop.restore({ volume: "shop_db", atMs });
    await pass(3);
    const { sim: copy } = await recover(shop);
    expect(copy.view.get("secret", "key")?.content).toBe(sim.view.get("secret", "key")?.content);
  });

  it("changes nothing but that secret in the services that use it", async () => {
    const { shop, sim, pass } = await start({});
    const first = sim.view.get("secret", "key")?.content;
    const client = { name: "report", version: 1, replicas: 1, minReadyMs: 0, secrets: ["key"] };
    // The database keeps its image, so its new version stands for a changed setting.
    await shop.deploy([...describeShop(1, undefined, { version: 2 }), client]);
    await changeSecretUnsaved(shop);
    await shop.settle();
    await pass(1);
    const { sim: copy, plan } = await recover(shop);
    expect(plan).toContain("the secret key returns");
    expect(plan).not.toContain("the service");
    expect(await new SimOperator(copy).listRunning("db")).toEqual(["v2"]);
    for (const name of ["shop-db", "shop-report"])
      expect(copy.view.get("service", name)?.good?.runtime.secrets).toEqual([{ name: "key", content: first }]);
  });

  it("does not bring back a destroyed service together with that secret", async () => {
    const { shop, operator, pass } = await start({});
    await shop.deploy([...describeShop(1), { name: "adminer", version: 1, replicas: 1, secrets: ["key"] }]);
    await operator.call("runBackup", { volumes: ["shop_db"] });
    await pass(2);
    await operator.call("destroyService", {}, "shop-adminer");
    await changeSecretUnsaved(shop);
    await shop.settle();
    await pass(1);
    const { sim: copy, plan } = await recover(shop);
    expect(plan).toContain("the secret key returns");
    expect(copy.view.get("service", "shop-adminer")).toBeUndefined();
  });

  it("gives it that secret also after the rollback of an upgrade to another volume", async () => {
    const { shop, sim, operator, pass } = await start({});
    const first = sim.view.get("secret", "key")?.content;
    const upgrade = { version: 2, image: "db:2", mounts: { "/data": "shop_db17" } };
    const db = describeShop(1, undefined, {}).slice(0, 1);
    await shop.deploy(db, { isPruning: true, forgetData: ["shop_uploads"] });
    await shop.deploy(describeShop(1, undefined, upgrade).slice(0, 1), { forgetData: ["shop_db"] });
    await operator.call("runBackup", { volumes: ["shop_db17"] });
    await pass(2);
    await operator.call("rollback", { forgetData: ["shop_db17"] }, "shop-db");
    await shop.settle();
    await changeSecretUnsaved(shop);
    await shop.settle();
    await pass(2);
    expect((await recover(shop)).sim.view.get("secret", "key")?.content).toBe(first);
  });

  it("does not take the abandoned volume of an upgrade that was rolled back", async () => {
    const { shop, sim, operator, pass } = await start({});
    const upgrade = { version: 2, image: "db:2", mounts: { "/data": "shop_db17" } };
    await shop.deploy(describeShop(1, undefined, {}).slice(0, 1), { isPruning: true, forgetData: ["shop_uploads"] });
    await shop.deploy(describeShop(1, undefined, upgrade).slice(0, 1), { forgetData: ["shop_db"] });
    await pass(5);
    await operator.call("rollback", { forgetData: ["shop_db17"] }, "shop-db");
    await shop.settle();
    await pass(3);
    expect(sim.volume("shop_db17").backups).not.toEqual([]);
    const { plan } = await operator.call("planRestore", { volume: "shop" });
    expect(plan.join("\n")).toContain("the volume shop_db returns");
  });

  it("does not wait for an unused volume whose backups a restore has given up", async () => {
    const { shop, sim, operator, pass, now } = await start({});
    const upgrade = { version: 2, image: "db:2", mounts: { "/data": "shop_db17" } };
    await shop.deploy(describeShop(1, undefined, upgrade), { forgetData: ["shop_db"] });
    await operator.call("runBackup", { volumes: ["shop_db17", "shop_uploads"] });
    await shop.settle();
    await pass(3);
    const { id } = sim.volume("shop_db");
    const replaced = { operation: "restore", atMs: now(), lastBackupMs: 0 };
    editSavedVolume(sim, id, { replaced });
    const { started } = await recover(shop);
    expect(started).toContain("shop-db@1.service");
  });

  it("waits for the import of a successor whose backups were on another server's disk", async () => {
    const { shop, sim, operator, pass } = await start({});
    const upgrade = { version: 2, image: "db:2", mounts: { "/data": "shop_db17" } };
    await shop.deploy(describeShop(1, undefined, upgrade), { forgetData: ["shop_db"] });
    await operator.call("runBackup", { volumes: ["shop_db17"] });
    await shop.settle();
    await pass(3);
    const successor = sim.volume("shop_db17");
    const local = successor.backups.map((backup) => ({ ...backup, location: undefined }));
    const rescued = { serverId: "another", location: "disk" };
    editSavedVolume(sim, successor.id, markLost({ ...successor, backups: local }, rescued));
    const { sim: copy, started } = await recover(shop);
    expect(started).not.toContain("shop-db@1.service");
    expect(await copy.command((now) => orderImport(now, "shop_db17", undefined))).toContain("ready on n1");
    expect(started).toContain("shop-db@1.service");
  });

  it("brings back a deleted volume that was restored while its service was stopped", async () => {
    const { shop, sim, operator, atMs, pass } = await upgradeAndDelete();
    await operator.call("stopProject", {}, "shop");
    await shop.settle();
    await shop.restore({ atMs });
    await pass(3);
    const restored = sim.disks.directories.get(`${sim.volume("shop_db").machineId} ${ROWS}`);
    const { sim: copy } = await recover(shop);
    expect(restored).toBeDefined();
    expect(copy.disks.directories.has(`n1 ${ROWS}`)).toBe(true);
  });

  it("does not let a service start empty on a volume that was imported while it had no replicas", async () => {
    const { shop, sim, operator, pass } = await start({});
    await operator.call("scale", { replicas: 0 }, "shop-db");
    await sim.command((now) => orderImport(now, "shop_data", sim.volume("shop_db").machineId));
    const db = { replicas: 0, mounts: { "/data": "shop_data" } };
    await shop.deploy(describeShop(1, undefined, db).slice(0, 1), { forgetData: ["shop_db"] });
    await sim.skip(HOUR_MS);
    await pass(3);
    const { sim: copy } = await recover(shop);
    // The deploy has pinned the service to the volume, so the recovery knows that it is needed.
    const path = "/var/lib/rkt/volumes/shop_data";
    expect(copy.disks.directories.has(`n1 ${path}`)).toBe(true);
    expect(copy.view.fleet.pin("shop-db@1.service")).toMatchObject({
      machineId: "n1",
      volumes: expect.arrayContaining([path]),
    });
  });

  it("saves a new release before the next backup of the log, even after an outage of the storage", async () => {
    const { shop, sim, pass } = await start();
    sim.disks.isOffSiteDown = true;
    await shop.deploy(describeShop(2, undefined, LOGGED));
    await shop.deploy(describeShop(3, undefined, LOGGED));
    await pass(3);
    sim.disks.isOffSiteDown = false;
    const begun = sim.disks.history.length;
    await pass(2);
    const { id } = sim.volume("shop_log");
    const tasks = sim.disks.history.slice(begun).map(({ task }) => task);
    const state = tasks.findIndex(({ type }) => type === "save-state");
    const log = tasks.findIndex((task) => task.type === "backup" && task.volumes.some((one) => one.id === id));
    expect(state).toBeGreaterThanOrEqual(0);
    expect(log).toBeGreaterThan(state);
  });

  it("replays the log of the history to which an undo has just returned", async () => {
    const { shop, sim, operator, pass, now, readStatus, problems } = await start();
    const atMs = now() - MINUTE_MS;
    await pass(5);
    await shop.restore({ atMs, exactMs: atMs });
    await pass(3);
    sim.disks.onTask = ({ task }) => (task.type === "backup" ? 10 * MINUTE_MS : 100);
    await operator.call("undoVolume", { volume: "shop" });
    const isRunning = () => sim.fleet.hosts("shop-db@1.service").length > 0;
    const isBack = () => sim.view.get("restore", "shop")?.phase === "starting" && isRunning();
    await sim.fleet.until("the database has started again", isBack, 5 * MINUTE_MS);
    // Which of the two it says depends on whether a save of the state has seen the undo yet.
    expect(await problems()).toMatch(
      /volume shop_db: (it is recoverable only up to|a recovery would bring back the data)/,
    );
    await sim.fleet.run(40_000);
    expect(await problems()).toContain("volume shop_db: it is recoverable only up to");
    const shownMs = (await readStatus()).recoverable?.find(({ volume }) => volume === "shop_db")?.untilMs ?? 0;
    expect(shownMs).toBeGreaterThan(atMs + 4 * MINUTE_MS);
    expect((await recover(shop)).sim.view.get("restore", "shop")?.atMs).toBeGreaterThanOrEqual(shownMs);
  });

  it("keeps the present release of a project whose backups were turned off", async () => {
    const { shop, sim, pass } = await start({});
    const file = (version: number) => describeShop(version).map((one) => (one.isJob ? one : { ...one, backup: false }));
    await shop.deploy(file(1));
    await sim.skip(DAY_MS);
    await shop.deploy(file(2));
    await pass(2);
    expect((await recover(shop)).sim.view.get("service", "shop-web")?.wanted.revision).toBe(2);
  });

  it("needs no backup that the operator has just deleted", async () => {
    const { shop, sim, operator, pass } = await start({});
    await operator.call("runBackup", { volumes: [] });
    await shop.settle();
    await pass(2);
    const begun = sim.disks.history.length;
    const last = sim.volume("shop_db").backups.at(-1);
    assert(last !== undefined);
    await operator.call("removeBackup", { volume: "shop_db", backup: last.id });
    await shop.settle();
    const types = sim.disks.history.slice(begun).map(({ task }) => task.type);
    expect(types.filter((type) => type === "save-state" || type.startsWith("prune"))[0]).toBe("save-state");
  });

  it("starts a database before its clients", async () => {
    const { shop, pass } = await start();
    await shop.deploy([...describeShop(1, undefined, LOGGED), { name: "api", version: 1, replicas: 1, after: ["db"] }]);
    await pass(2);
    const { started } = await recover(shop, 15_000);
    expect([started[0], started.length]).toEqual(["shop-db@1.service", 3]);
  });

  it("does not let a client wait for itself if it shares the volume of its database", async () => {
    const { shop, pass } = await start({});
    const client = { name: "api", version: 1, replicas: 1, after: ["db"], mounts: { "/rows": "shop_db" } };
    await shop.deploy([...describeShop(1), client]);
    await pass(2);
    expect((await recover(shop)).started).toContain("shop-api@1.service");
  });

  it("lets one server stand in for machines with different labels", async () => {
    const { shop, operator, sim, pass } = await start();
    await sim.fleet.drive(
      sim.fleet.writer.setMetadata(sim.fleet.machines.map(({ id }) => ({ machineId: id, key: "disk", value: "ssd" }))),
    );
    const label = (service: FileService, value: string) => {
      const definition = defineService(service);
      return {
        ...definition,
        options: [...definition.options, { section: "X-Fleet", name: "MachineMetadata", value }],
      };
    };
    const file = [...describeShop(1, undefined, LOGGED), { name: "api", version: 1, replicas: 1 }];
    const services = file.map((one) => label(one, one.name === "api" ? "zone=b" : "disk=ssd"));
    await operator.call("deploy", { services });
    await shop.settle();
    await pass(2);
    const { started } = await recover(shop);
    expect(started.toSorted()).toEqual(["shop-api@1.service", "shop-db@1.service", "shop-web@1.service"]);
  });
});

describe.each([
  ["a database", {}],
  ["a database with a log", LOGGED],
])("a recovery on the old server of %s", (_, db) => {
  const PLACE = `m1 ${ROWS}`;
  /** The content of the rows on a disk from a snapshot. */
  const STALE = 1;

  async function recoverOnStaleDisk(hasTime: boolean) {
    const { sim: original, now } = await start(db);
    assert(original.volume("shop_db").machineId === "m1");
    const wanted = { atMs: hasTime ? now() : undefined, reusesServer: true };
    const { sim, user } = await recoverElsewhere(original, ({ disks }) => disks.directories.set(PLACE, STALE), wanted);
    onTestFinished(() => sim[Symbol.asyncDispose]());
    await sim.fleet.run(2 * MINUTE_MS);
    return { sim, user };
  }

  it("keeps the service stopped, and asks whether the disk or the backup counts", async () => {
    const { sim, user } = await recoverOnStaleDisk(false);
    expect(sim.fleet.hosts("shop-db@1.service")).toEqual([]);
    const { problems } = await user.call("getBackupStatus", {});
    const message = expect.stringMatching(/m1 still has shop_db.*volume undo shop-db.*backup restore shop-db/);
    expect(problems).toContainEqual({ severity: "error", message });
  });

  it.each([
    ["undoVolume", true],
    ["restoreBackup", false],
  ] as const)("goes on after %s", async (call, isKept) => {
    const { sim, user } = await recoverOnStaleDisk(false);
    await user.call(call, { volume: "shop-db" });
    await sim.fleet.run(2 * MINUTE_MS);
    expect(sim.view.get("restore", "shop")?.end?.isSuccess).toBe(true);
    expect(sim.fleet.hosts("shop-db@1.service")).toEqual(["m1"]);
    expect(sim.disks.directories.get(PLACE) === STALE).toBe(isKept);
    expect(sim.volume("shop_db").oldCopies).toHaveLength(isKept ? 0 : 1);
  });

  it("takes the backup without asking if it is to return to an earlier time", async () => {
    const { sim } = await recoverOnStaleDisk(true);
    expect(sim.view.get("restore", "shop")?.end?.isSuccess).toBe(true);
    expect(sim.volume("shop_db").oldCopies).toHaveLength(1);
  });
});

describe("a recovery that keeps the database of the old server, and restores the uploads", () => {
  async function keepDatabase(original: SimVolumes) {
    assert(original.volume("shop_db").machineId === "m1" && original.volume("shop_uploads").machineId !== "m1");
    const { sim, user } = await recoverElsewhere(original, () => {}, { reusesServer: true });
    onTestFinished(() => sim[Symbol.asyncDispose]());
    await sim.fleet.run(2 * MINUTE_MS);
    await user.call("undoVolume", { volume: "shop-db" });
    await sim.fleet.run(2 * MINUTE_MS);
    expect(sim.view.get("restore", "shop")?.end?.isSuccess).toBe(true);
    return { sim, user };
  }

  it("keeps the password that the database has got since its backup", async () => {
    const { shop, sim: original, operator, pass } = await start({});
    await operator.setSecret("key", "two");
    await shop.settle();
    await pass(1);
    const { sim } = await keepDatabase(original);
    const content = original.view.get("secret", "key")?.content;
    expect(sim.view.get("service", "shop-db")?.good?.runtime.secrets).toEqual([{ name: "key", content }]);
  });

  it("keeps the release that has migrated the database since", async () => {
    const { shop, sim: original, pass } = await start({});
    original.disks.onTask = ({ task }) => {
      if (task.type === "upload") throw new Error("the bucket is full");
      return 100;
    };
    await shop.deploy(describeShop(2));
    await pass(2);
    const { user } = await keepDatabase(original);
    expect(await user.listRunning("web")).toEqual(["v2"]);
  });
});
