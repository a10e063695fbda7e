// The data of a service is protected from whatever follows it after a destroy, a rename or a rollback.
import { expect, it, onTestFinished } from "vitest";
import type { FileService } from "../../src/testing/sim-operator.ts";
import { describeShop, SimShop } from "../../src/testing/sim-shop.ts";

const DATABASE: FileService = {
  name: "db",
  version: 1,
  image: "registry.test:5000/db:1",
  replicas: 1,
  minReadyMs: 0,
  declared: ["/pg/data"],
  mounts: { "/pg/data": "shop_db" },
};

async function start(file: readonly FileService[]) {
  const shop = await SimShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  const { sim, operator } = shop;
  // The simulator expects one copy of each volume, but a global service has one on every machine.
  if (file.some(({ isGlobal }) => isGlobal)) sim.onStart = () => {};
  await shop.deploy(file);
  await sim.fleet.run(1_000);
  return {
    shop,
    listCauses: () => sim.volume("shop_db").backups.map(({ cause }) => cause),
    destroy: async () => {
      for (const { name } of operator.listServices()) await operator.call("destroyService", {}, name);
      await shop.settle();
      await sim.fleet.run(1_000);
    },
  };
}

it.each<[string, Partial<FileService>, string]>([
  ["no volume", { mounts: {} }, "left behind"],
  [
    "no volume, in an image that declares none",
    { image: "registry.test:5000/db:2", declared: [], mounts: {} },
    "left behind",
  ],
  ["no volume, in a related image", { image: "db-with-maps:1", mounts: {} }, "left behind"],
  ["another mount point", { mounts: { "/other": "shop_db" } }, "would move from /pg/data to /other"],
  ["an image that keeps its data elsewhere", { declared: ["/pg"] }, "in /pg instead of /pg/data"],
  ["another image that does so", { image: "db-with-maps:2", declared: ["/pg"] }, "in /pg instead of /pg/data"],
  ["an image with an unrelated path", { declared: ["/srv"] }, "in /srv instead of /pg/data"],
])("refuses to bring a destroyed service back with %s", async (_, changes, message) => {
  const { shop, destroy } = await start([DATABASE]);
  await destroy();
  await expect(shop.deploy([{ ...DATABASE, ...changes }])).rejects.toThrow(message);
  await shop.deploy([{ ...DATABASE, ...changes }], { forgetData: ["shop_db"] });
  expect(await shop.operator.listRunning("db")).toEqual(["v1"]);
});

it("lets another program have the name of a destroyed service", async () => {
  const { shop, destroy } = await start([DATABASE]);
  await destroy();
  await shop.deploy([{ ...DATABASE, image: "cache:1", declared: [], mounts: {} }]);
  expect(await shop.operator.listRunning("db")).toEqual(["v1"]);
});

it("does not ask again about a volume that was given up before the destroy", async () => {
  const { shop, destroy } = await start([DATABASE]);
  const upgraded = { ...DATABASE, version: 2, mounts: { "/pg/data": "shop_db18" } };
  await shop.deploy([upgraded], { forgetData: ["shop_db"] });
  await destroy();
  await shop.deploy([upgraded]);
  expect(await shop.operator.listRunning("db")).toEqual(["v2"]);
});

it("backs up the data of a destroyed project before the next migration", async () => {
  const { shop, destroy, listCauses } = await start(describeShop(1));
  await destroy();
  await shop.deploy(describeShop(2, "fail"));
  expect(listCauses()).toContain("deploy");
  const backup = shop.sim.volume("shop_db").backups.find(({ cause }) => cause === "deploy");
  await shop.restore({ volume: "shop_db", backup: backup?.id });
  expect(shop.schema).toEqual({ version: 1, isDamaged: false });
});

it("lets a service that is only renamed start without waiting for a backup", async () => {
  const { shop } = await start([DATABASE]);
  shop.sim.disks.inconsistency = "files changed during the backup";
  await shop.deploy([{ ...DATABASE, name: "pg" }], { isPruning: true });
  expect(await shop.operator.listRunning("pg")).toEqual(["v1"]);
});

it("backs up a volume before a renamed service starts a new image on it, if the user accepts the pause", async () => {
  const { shop, listCauses } = await start([DATABASE]);
  const file = [{ ...DATABASE, name: "pg", image: "db:2" }];
  await expect(shop.deploy(file, { isPruning: true })).rejects.toThrow("until the backup for the new image");
  expect(await shop.operator.listRunning("db")).toEqual(["v1"]);
  await shop.deploy(file, { isPruning: true, mayRevert: false });
  expect(listCauses()).toContain("deploy");
  expect(await shop.operator.listRunning("pg")).toEqual(["v1"]);
});

it.each(["--prune", "a destroy"])("checks a service that is renamed with %s", async (way) => {
  const { shop, destroy } = await start([DATABASE]);
  const { machineId } = shop.sim.volume("shop_db");
  const other = shop.sim.fleet.machines.find(({ id }) => id !== machineId)?.id;
  if (way === "a destroy") await destroy();
  const rename = (changes: Partial<FileService>) =>
    shop.deploy([{ ...DATABASE, name: "pg", ...changes }], { isPruning: true });
  await expect(rename({ text: `[X-Fleet]\nMachineID=${other}` })).rejects.toThrow("asks for another machine");
  await expect(rename({ declared: ["/pg"] })).rejects.toThrow("in /pg instead of /pg/data");
  await rename({ text: `[X-Fleet]\nMachineID=${machineId}` });
  expect(await shop.operator.listRunning("pg")).toEqual(["v1"]);
});

it("refuses a rollback to a service whose volume has been deleted", async () => {
  const { shop } = await start([DATABASE]);
  const successor = { ...DATABASE, name: "pg", mounts: { "/pg/data": "shop_new" } };
  await shop.deploy([successor], { isPruning: true, forgetData: ["shop_db"] });
  await shop.operator.call("removeVolume", { volume: "shop_db", scope: "everything" });
  await shop.settle();
  await expect(shop.operator.call("rollbackProject", {}, "shop")).rejects.toThrow("shop_db, which no longer exists");
});

it("refuses a rollback to a volume that was given up, although another service still mounts it", async () => {
  const sidecar = { ...DATABASE, name: "dumps" };
  const { shop } = await start([DATABASE, sidecar]);
  await shop.deploy([{ ...DATABASE, version: 2, declared: [], mounts: {} }, sidecar], { forgetData: ["shop_db"] });
  await expect(shop.operator.call("rollbackProject", {}, "shop")).rejects.toThrow("which you have given up");
});

it("brings back a pruned service that shares its volume with one that has stayed", async () => {
  const { shop } = await start([DATABASE, { ...DATABASE, name: "dumps" }]);
  await shop.deploy([DATABASE], { isPruning: true });
  await shop.operator.call("rollbackProject", {}, "shop");
  await shop.settle();
  expect(await shop.operator.listRunning("dumps")).toEqual(["v1"]);
});

it("returns to Pin=false only with --force", async () => {
  const { shop } = await start([{ ...DATABASE, text: "[X-Fleet]\nPin=false" }]);
  await shop.deploy([{ ...DATABASE, version: 2 }]);
  await expect(shop.operator.call("rollbackProject", {}, "shop")).rejects.toThrow("has Pin=false");
  await shop.operator.call("rollbackProject", { isForced: true }, "shop");
  await shop.settle();
  expect(await shop.operator.listRunning("db")).toEqual(["v1"]);
});

it("does not start on the data of a destroyed service if the backup fails, until the user says so", async () => {
  const { shop, destroy } = await start([DATABASE]);
  await destroy();
  shop.sim.disks.inconsistency = "files changed during the backup";
  const next = { ...DATABASE, version: 2, image: "db:2" };
  await shop.deploy([next]);
  await shop.sim.fleet.run(60_000);
  expect(await shop.operator.listRunning("db")).toEqual([]);
  expect(shop.sim.view.get("service", "shop-db")?.failure?.reason).toContain("add --no-backup");
  await shop.deploy([next]);
  expect(await shop.operator.listRunning("db")).toEqual([]);
  await shop.deploy([next], { skipsBackup: true });
  expect(await shop.operator.listRunning("db")).toEqual(["v2"]);
});

it("checks a renamed service although another one also writes to its volume", async () => {
  const sidecar = { ...DATABASE, name: "dumps", declared: [], mounts: { "/source": "shop_db" } };
  const { shop } = await start([DATABASE, sidecar]);
  const renamed = { ...DATABASE, name: "pg", declared: ["/pg"] };
  await expect(shop.deploy([renamed, sidecar], { isPruning: true })).rejects.toThrow("in /pg instead of /pg/data");
});

it("knows the volumes of a global service while it is stopped", async () => {
  const { shop } = await start([{ ...DATABASE, isGlobal: true }]);
  await shop.operator.call("stopProject", {}, "shop");
  await shop.settle();
  const renamed = { ...DATABASE, isGlobal: true, mounts: { "/pg/data": "shop_new" } };
  await expect(shop.deploy([renamed])).rejects.toThrow("left behind");
});

it("destroys the successor of a global service that a rollback brings back", async () => {
  const { shop } = await start([{ ...DATABASE, isGlobal: true }]);
  await shop.deploy([{ ...DATABASE, isGlobal: true, name: "pg" }], { isPruning: true });
  await shop.operator.call("rollbackProject", {}, "shop");
  await shop.settle();
  expect(shop.operator.listServices().map(({ name }) => name)).toEqual(["shop-db"]);
});

it("still guards a volume that its service has made read-only, but not one that it has only ever read", async () => {
  const reader = { ...DATABASE, name: "reports", mounts: { "/pg/data": "shop_db:ro" } };
  const { shop } = await start([DATABASE, reader]);
  await shop.deploy([{ ...DATABASE, mounts: reader.mounts }, reader]);
  const moved = { ...DATABASE, mounts: { "/pg/data": "shop_new" } };
  await expect(shop.deploy([moved, reader])).rejects.toThrow("left behind");
  await expect(shop.deploy([{ ...DATABASE, declared: ["/pg"] }, reader])).rejects.toThrow("in /pg instead of /pg/data");
  await expect(shop.deploy([reader], { isPruning: true })).rejects.toThrow("left behind");
  await shop.deploy([DATABASE], { isPruning: true });
  expect(shop.operator.listServices().map(({ name }) => name)).toEqual(["shop-db"]);
});

it("keeps a service pinned when a restore returns to its release with Pin=false", async () => {
  const media = { name: "media", version: 1, mounts: { "/files": "shop_files" } };
  const { shop } = await start([DATABASE, { ...media, text: "[X-Fleet]\nPin=false" }]);
  const { sim, operator } = shop;
  await operator.call("runBackup", { volumes: ["shop"] });
  await shop.settle();
  const { points = [] } = await operator.call("listBackups", { volume: "shop" });
  await shop.deploy([DATABASE, { ...media, version: 2 }]);
  await shop.restore({ backup: points.at(-1)?.id });
  expect(await operator.listRunning("media")).toEqual(["v1"]);
  expect(sim.view.fleet.pin("shop-media@1.service")?.volumes).toEqual([expect.stringMatching(/shop_files$/)]);
});

it.each<[string, Partial<FileService>]>([
  ["Pin=false", { text: "[X-Fleet]\nPin=false" }],
  ["Global=true", { isGlobal: true }],
])("asks before a successor with %s leaves the machine of its data", async (cause, change) => {
  const { shop, destroy } = await start([DATABASE]);
  const successor = { ...DATABASE, ...change, name: "pg" };
  await expect(shop.operator.deploy([successor], { isPruning: true })).rejects.toThrow(`with ${cause}, the volume`);
  await destroy();
  await expect(shop.operator.deploy([successor])).rejects.toThrow("add --forget-data shop_db");
});

it("asks before a service with an unnamed volume returns as a global one", async () => {
  const unnamed = { ...DATABASE, mounts: {} };
  const { shop, destroy } = await start([unnamed]);
  await destroy();
  await expect(shop.operator.deploy([{ ...unnamed, isGlobal: true }])).rejects.toThrow(
    "--forget-data shop-db:/pg/data",
  );
});

it("gives the replicas of a destroyed global service their numbers again, even if a machine is away", async () => {
  const file = [{ ...DATABASE, isGlobal: true }];
  const { shop, destroy } = await start(file);
  const { fleet, view } = shop.sim;
  const locate = (index: number) => view.fleet.unit(`shop-db@${index}.service`)?.target;
  const [first, ...others] = [1, 2, 3].map(locate);
  await destroy();
  fleet.machines.find(({ id }) => id === first)?.kill();
  await fleet.run(60_000);
  await shop.deploy(file);
  expect([2, 3].map(locate)).toEqual(others);
});

it("backs up a volume that only the one-off commands of a service have used", async () => {
  const { shop } = await start([{ name: "tool", version: 1, replicas: 0, mounts: { "/keys": "shop_keys" } }]);
  await shop.operator.call("runCommand", { command: ["generate"] }, "shop-tool");
  await shop.settle();
  const { volumes } = await shop.operator.call("listVolumes", {});
  expect(volumes).toMatchObject([{ path: expect.stringMatching(/shop_keys$/), schedule: "daily" }]);
});
