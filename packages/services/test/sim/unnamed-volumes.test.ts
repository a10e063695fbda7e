// The user gives up an unnamed volume, and the service then returns to the code that has used it.
import { expect, it, onTestFinished } from "vitest";
import type { FileService } from "../../src/testing/sim-operator.ts";
import { SimShop } from "../../src/testing/sim-shop.ts";

const OLD: FileService = { name: "app", version: 1, replicas: 1, minReadyMs: 0, declared: ["/data"] };
const STATELESS: FileService = { ...OLD, version: 2, declared: [] };
const GIVE_UP = { forgetData: ["shop-app:/data"] };

async function start(...others: FileService[]) {
  const shop = await SimShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  const { operator, sim } = shop;
  await shop.deploy([OLD, ...others]);
  const locate = (name = "app") => sim.view.fleet.unit(`shop-${name}@1.service`)?.target;
  const scale = async (replicas: number) => {
    await operator.call("scale", { replicas }, "shop-app");
    await shop.settle();
  };
  return { shop, operator, sim, locate, scale, home: locate() };
}

it("keeps the volume for a fallback, and reverts to its machine", async () => {
  const { shop, operator, sim, locate, scale, home } = await start();
  await scale(0);
  // The scheduler would now prefer any other machine.
  const busy = { name: "busy", version: 1, replicas: 3, text: `[X-Fleet]\nMachineID=${home}` };
  await shop.deploy([{ ...STATELESS, replicas: undefined, behaviour: "fail" }, busy], GIVE_UP);
  const { operations } = await operator.call("removeVolume", { volume: "shop-app:/data", scope: "volume" });
  await shop.settle();
  const removal = await operator.call("getOperation", {}, operations[0]?.id);
  expect(removal.end?.message).toContain("if its new version fails");
  await scale(1);
  expect([await operator.listRunning("app"), locate()]).toEqual([["v1"], home]);
  expect(sim.view.fleet.pin("shop-app@1.service")?.created).toHaveLength(1);
});

it("pauses a failed deploy that has taken the service to other data", async () => {
  const files = { ...STATELESS, name: "files", mounts: { "/files": "shop_files" } };
  const { shop, sim, locate, home } = await start(files);
  expect(locate("files")).not.toBe(home);
  await shop.deploy([{ ...STATELESS, behaviour: "fail", mounts: files.mounts }, files], GIVE_UP);
  expect(sim.view.get("service", "shop-app")?.phase).toBe("paused");
});

it("rolls back to the volume only on request, and then on its machine", async () => {
  const { shop, operator, sim, locate, home = "" } = await start();
  await shop.deploy([STATELESS], GIVE_UP);
  await sim.fleet.drive(sim.fleet.writer.setCordon(home, "operator", "drain"));
  await sim.fleet.until("it has left", () => ![home, undefined].includes(locate()));
  await sim.fleet.drive(sim.fleet.writer.setCordon(home, "operator", undefined));
  await shop.settle();
  await expect(operator.call("rollbackProject", {}, "shop")).rejects.toThrow("which you have given up");
  await operator.call("rollbackProject", { isForced: true }, "shop");
  await shop.settle();
  expect([await operator.listRunning("app"), locate()]).toEqual([["v1"], home]);
});

it("does not take --forget-data for one service as consent for another one", async () => {
  const cache = { ...STATELESS, name: "cache" };
  const { shop, operator } = await start(cache);
  await shop.deploy([STATELESS, { ...cache, version: 3, mounts: { "/cache": "shop_cache" } }], GIVE_UP);
  const rollback = operator.call("rollbackProject", { forgetData: ["shop_cache"] }, "shop");
  await expect(rollback).rejects.toThrow("shop-app would return to the volume shop-app:/data");
});

it.each(["undo", "deploy"])("keeps a volume that a restore has left alone for a later %s", async (command) => {
  const db = { name: "db", version: 1, replicas: 1, mounts: { "/data": "shop_db" } };
  const shop = await SimShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  const { operator, sim } = shop;
  await shop.deploy([db, STATELESS]);
  await operator.call("runBackup", { volumes: ["shop_db"] });
  await shop.settle();
  const backup = sim.volume("shop_db").backups.at(-1)?.id;
  await shop.deploy([db, OLD]);
  const pin = sim.view.fleet.pin("shop-app@1.service");

  await shop.restore({ backup });
  expect(await operator.listRunning("app")).toEqual(["v2"]);
  expect(sim.view.fleet.pin("shop-app@1.service")).toEqual(pin);

  if (command === "undo") await shop.restore({}, "undoVolume");
  else await shop.deploy([db, OLD]);
  expect(await operator.listRunning("app")).toEqual(["v1"]);
  expect(sim.view.fleet.unit("shop-app@1.service")?.target).toBe(pin?.machineId);
});

it("brings back a pruned service with an unnamed volume only on request", async () => {
  const site = { name: "site", version: 1, replicas: 1 };
  const { shop, operator, sim } = await start(site);
  await shop.deploy([{ ...site, version: 2 }], { ...GIVE_UP, isPruning: true });
  const rollBack = (isForced = false) => operator.call("rollbackProject", { isForced }, "shop");
  await expect(rollBack()).rejects.toThrow("shop-app:/data, which you have given up");

  await operator.call("removeVolume", { volume: "shop-app:/data", scope: "everything" });
  await shop.settle();
  await expect(rollBack()).rejects.toThrow("shop-app:/data, which no longer exists");
  sim.expected.clear();
  await rollBack(true);
  await shop.settle();
  expect(await operator.listRunning("app")).toEqual(["v1"]);
});
