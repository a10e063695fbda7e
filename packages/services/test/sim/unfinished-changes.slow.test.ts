// Commands that would leave code without its data, because another change is unfinished or cannot be taken back.
import { assert, expect, it } from "vitest";
import { HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { defineService } from "../../src/testing/sim-operator.ts";
import { describeShop } from "../../src/testing/sim-shop.ts";
import { start } from "./shop-stories.ts";

it("keeps the volume and the secret to which untried code would be reverted", async () => {
  const { shop, operator } = await start({});
  const scale = async (replicas: number) => {
    await operator.call("scale", { replicas }, "shop-db");
    await shop.settle();
  };
  const removeVolume = () => operator.call("removeVolume", { volume: "shop_db", scope: "volume" });
  const removeSecret = () => operator.call("removeSecret", {}, "key");
  await scale(0);
  const upgrade = { version: 2, image: "db:2", replicas: 0, mounts: { "/data": "shop_db17" }, secrets: [] };
  await shop.deploy(describeShop(1, undefined, upgrade), { forgetData: ["shop_db"] });
  await expect(removeVolume()).rejects.toThrow("shop-db returns to shop_db if its new version fails");
  await expect(removeSecret()).rejects.toThrow("is used by shop-db");

  await scale(1);
  await expect(removeVolume()).resolves.toBeDefined();
  await expect(removeSecret()).resolves.toBeUndefined();
});

it("does not start a database on a volume that its predecessor gives up in the same deploy", async () => {
  const { shop } = await start({});
  const pooler = { version: 2, image: "pooler:1", mounts: {}, declared: [], after: ["pg"] };
  const moved = describeShop(1).flatMap((one) => (one.name === "db" ? { ...one, name: "pg" } : []));
  const file = [...moved, ...describeShop(1, undefined, pooler)];
  await expect(shop.deploy(file, { forgetData: ["shop_db"] })).rejects.toThrow("would not stop first");
});

it.each([
  ["Backup=false", { backup: false }],
  ["Pin=false", { text: "[X-Fleet]\nPin=false" }],
] as const)("asks before a restore starts earlier code on a migrated database with %s", async (_, db) => {
  const { shop, pass, now } = await start(db);
  const atMs = now();
  await pass(1);
  await shop.deploy(describeShop(2, undefined, db));
  await expect(shop.restore({ atMs })).rejects.toThrow("may not understand what shop-migrate has done to it");
});

it("undoes a restore to the code that was still starting on the data", async () => {
  const { shop, sim, operator } = await start({});
  sim.onProbe = (unit) => (unit.startsWith("shop-db") ? "nothing listens" : undefined);
  await operator.deploy(describeShop(1, undefined, { version: 2, image: "db:2" }));
  await sim.fleet.until("the deploy has paused", () => sim.view.get("service", "shop-db")?.phase === "paused", HOUR_MS);
  await operator.call("restoreBackup", { volume: "shop" });
  await sim.fleet.until("the database has stopped", () => sim.view.get("restore", "shop")?.phase === "releasing");
  sim.onProbe = () => undefined;
  await shop.settle();
  expect(await operator.listRunning("db")).toEqual(["v1"]);
  await shop.restore({}, "undoVolume");
  expect(await operator.listRunning("db")).toEqual(["v2"]);
});

it("gives the replicas of a global service their own volumes again after a stop", async () => {
  const { shop, sim, operator } = await start({});
  const queue = { name: "queue", version: 1, replicas: 1, isGlobal: true, text: "StateDirectory=queue" };
  const listPlaces = () =>
    sim.fleet.machines.map(({ manager }) => manager.running().find((unit) => unit.startsWith("shop-queue@")));
  const idle = sim.fleet.machines.find(({ manager }, index) => index > 0 && manager.running().length === 0);
  assert(idle !== undefined, "a machine has nothing to do");
  idle.kill();
  await sim.fleet.run(2 * MINUTE_MS);
  await shop.deploy([...describeShop(1), queue]);
  idle.startFleetd();
  await sim.fleet.until("all machines have a replica", () => !listPlaces().includes(undefined), HOUR_MS);
  const before = listPlaces();
  for (const call of ["stopProject", "startProject"] as const) {
    await operator.call(call, {}, "shop");
    await sim.fleet.run(2 * MINUTE_MS);
  }
  expect(listPlaces()).toEqual(before);
});

it("does not hand the volume of a global service to an ordinary one", async () => {
  const { shop } = await start({});
  const queue = { name: "queue", version: 1, replicas: 1, text: "StateDirectory=queue" };
  await shop.deploy([...describeShop(1), { ...queue, isGlobal: true }]);
  const renaming = shop.deploy([...describeShop(1), { ...queue, name: "jobs" }], { isPruning: true });
  await expect(renaming).rejects.toThrow("would be left behind, since shop-jobs is not global");
});

it("restores the code that belongs to a volume which was renamed while its service had no replicas", async () => {
  const { shop, sim, operator, pass } = await start({});
  await operator.call("scale", { replicas: 0 }, "shop-db");
  await shop.settle();
  const renamed = { replicas: 0, mounts: { "/data": "shop_new" } };
  await shop.deploy(describeShop(1, undefined, renamed), { forgetData: ["shop_db"] });
  sim.disks.directories.set(`${sim.volume("shop_db").machineId} /var/lib/rkt/volumes/shop_new`, 1);
  await pass(20);
  await operator.call("runBackup", { volumes: ["shop_new"] });
  await shop.settle();
  await shop.restore({ backup: sim.volume("shop_new").backups.at(-1)?.id });
  expect(sim.view.get("service", "shop-db")?.wanted.writes).toEqual(["/var/lib/rkt/volumes/shop_new"]);
});

it("asks before a restore brings back a destroyed service in the network of its machine", async () => {
  const { shop, sim, operator } = await start({});
  await shop.deploy([...describeShop(1), { name: "admin", version: 1, replicas: 1, declared: [], ports: [] }]);
  await operator.call("runBackup", { volumes: ["shop_db"] });
  await shop.settle();
  const backup = sim.volume("shop_db").backups.at(-1)?.id;
  await operator.call("destroyService", {}, "shop-admin");
  await shop.settle();
  await expect(shop.restore({ backup })).rejects.toThrow("shop-admin was destroyed, and would answer again");
});

it("asks before a restore leaves a destroyed service without a volume that has no backup", async () => {
  const { shop, sim, operator } = await start({});
  const files = { name: "files", version: 1, replicas: 1, backup: false } as const;
  await shop.deploy([...describeShop(1), { ...files, mounts: { "/data": "shop_files", "/db": "shop_db:ro" } }]);
  await operator.call("runBackup", { volumes: ["shop_db"] });
  await operator.call("destroyService", {}, "shop-files");
  await shop.settle();
  const home = sim.volume("shop_db").machineId;
  const machineId = sim.fleet.machines.find(({ id }) => id !== home)?.id;
  sim.fleet.machines.find(({ id }) => id === home)?.kill();
  await sim.fleet.run(MINUTE_MS);
  await expect(shop.restore({ volume: "shop_db", machineId, isForced: true })).rejects.toThrow(
    "--forget-data shop_files",
  );
});

it("asks before a restore leaves out a volume that is backed up with another project", async () => {
  const { shop, sim, operator, pass } = await start({});
  const own = defineService({ name: "tool", version: 1, replicas: 1, image: "tool:1", mounts: { "/db": "shop_db" } });
  await operator.call("deploy", {
    services: [{ ...own, name: "tools-tool", runtime: { ...own.runtime, project: "tools" } }],
  });
  await shop.settle();
  await operator.call("destroyService", {}, "shop-db");
  await pass(1);
  await operator.call("runBackup", { volumes: ["shop_db"] });
  await shop.settle();
  await shop.deploy(describeShop(1));
  await operator.call("runBackup", { volumes: ["shop_uploads"] });
  await shop.settle();
  const backup = sim.volume("shop_uploads").backups.at(-1)?.id;
  await expect(shop.restore({ backup })).rejects.toThrow("it is backed up with the project tools");
});
