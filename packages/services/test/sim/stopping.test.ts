// `fleetctl stop`, `start` and `restart`, through the real handlers and controllers.
import { expect, it, onTestFinished } from "vitest";
import { listStoredReleases } from "../../src/core/catalog.ts";
import { type FileService, PROJECT, SimOperator } from "../../src/testing/sim-operator.ts";
import { SimServices } from "../../src/testing/sim-services.ts";

const DB: FileService = { name: "db", version: 1, replicas: 1, mounts: { "/data": "db" } };
const web = (version = 1, more: Partial<FileService> = {}): FileService => ({
  name: "web",
  version,
  replicas: 2,
  after: ["db"],
  secrets: ["key"],
  ...more,
});

async function start(...files: FileService[][]) {
  const sim = new SimServices(2);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const user = await SimOperator.open(sim);
  await user.setSecret("key", "first");
  for (const file of files) await user.deploy(file).then(() => user.settle());
  const listUnits = () => sim.fleet.machines.flatMap(({ manager }) => manager.running()).sort();
  const finish = async (command: Promise<unknown>) => {
    await command;
    await user.settle();
  };
  const stop = async () => {
    await user.call("stopProject", {}, PROJECT);
    await sim.fleet.until("nothing runs", () => listUnits().length === 0);
  };
  return { sim, user, listUnits, finish, stop, read: (name = "web") => user.call("getService", {}, `shop-${name}`) };
}

it("stops and starts in the order of the dependencies, with the same replicas and data, and without a release", async () => {
  const { sim, user, listUnits, read } = await start([DB, web()]);
  const [units, pin] = [listUnits(), sim.view.fleet.pin("shop-db@1.service")];
  const watch = (count: number) => () => {
    expect(listUnits()[0] ?? "shop-db@1.service").toBe("shop-db@1.service");
    return listUnits().length === count;
  };
  await user.call("stopProject", {}, PROJECT);
  await sim.fleet.until("nothing runs", watch(0));
  expect(await read()).toMatchObject({ stopped: { replicas: 2 }, wanted: 0, phase: "deployed" });
  await user.call("startProject", { services: ["shop-web"] }, PROJECT);
  await sim.fleet.until("all run", watch(3));
  await user.settle();
  expect([listUnits(), sim.view.fleet.pin("shop-db@1.service")]).toEqual([units, pin]);
  expect(await read()).toMatchObject({ ready: 2, revision: 1, phase: "deployed" });
  expect(listStoredReleases(sim.view, PROJECT)).toHaveLength(1);
  expect((await user.call("startProject", {}, PROJECT)).changes).toEqual([]);
});

it.for(["start", "deploy"])("%s brings back a replica that was stopped by itself", async (command) => {
  const { sim, user, listUnits, finish } = await start([DB]);
  sim.fleet.etcd.commit([], [{ type: "put", key: sim.view.keys.targetState("shop-db@1.service"), value: "loaded" }]);
  await sim.fleet.until("the replica has stopped", () => listUnits().length === 0);
  await finish(command === "start" ? user.call("startProject", {}, PROJECT) : user.deploy([DB]));
  expect(listUnits()).toEqual(["shop-db@1.service"]);
});

it.for(["destroy", "--prune"])("%s ends a database only after the service that needs it", async (command) => {
  const db = { name: "db", version: 1, replicas: 1 };
  const other = { name: "other", version: 1, replicas: 1 };
  const { sim, user, listUnits, read } = await start([db, web(), other]);
  expect((await read()).needs).toEqual(["shop-db"]);
  if (command === "--prune") await user.deploy([other], { isPruning: true });
  else for (const name of ["shop-web", "shop-db"]) await user.call("destroyService", {}, name);
  const exists = (name: string) => sim.view.get("service", name) !== undefined;
  await sim.fleet.until("both are gone", () => {
    const hasClient = listUnits().some((unit) => unit.startsWith("shop-web@"));
    const isRemoved = sim.view.fleet.unit("shop-db@1.service") === undefined;
    expect({ hasClient, isRemoved }).not.toEqual({ hasClient: true, isRemoved: true });
    return !exists("shop-web") && !exists("shop-db");
  });
});

it("stays stopped through scaling, a new secret and a rollback, and starts with all three", async () => {
  const { user, listUnits, finish, stop, read } = await start([DB, web(1)], [DB, web(2)]);
  await stop();
  await finish(user.call("scale", { replicas: 3 }, "shop-web"));
  await finish(user.setSecret("key", "second"));
  await finish(user.call("rollbackProject", {}, PROJECT));
  expect([listUnits(), (await read()).stopped]).toEqual([[], { replicas: 3 }]);
  await finish(user.call("startProject", {}, PROJECT));
  expect([await user.listRunning("web"), (await read()).ready]).toEqual([["v1"], 3]);
});

it.for(["deploy", "restart"])("is started by a %s, even if nothing has changed", async (command) => {
  const { user, listUnits, finish, stop } = await start([DB, web()]);
  await stop();
  await finish(command === "deploy" ? user.deploy([DB, web()]) : user.call("restartProject", {}, PROJECT));
  expect(listUnits()).toHaveLength(3);
});

it("refuses to stop during the rollout of a new revision, but stops a start that is under way", async () => {
  const { user, stop, read } = await start([DB, web()]);
  await user.deploy([DB, web(2)]);
  await expect(user.call("stopProject", {}, PROJECT)).rejects.toThrow("shop-web is in the middle of a deploy");
  expect((await read("db")).stopped).toBeUndefined();
  await user.settle();
  await stop();
  await user.call("startProject", {}, PROJECT);
  await stop();
  await user.settle();
  expect(await read()).toMatchObject({ phase: "deployed", stopped: { replicas: 2 }, replicas: [] });
});

it("does not take a failed revision for a good one while the service is stopped", async () => {
  const { user, finish, stop, read } = await start([DB, web()]);
  await finish(user.deploy([DB, web(2, { behaviour: "fail" })], { mayRevert: false }));
  await stop();
  await finish(user.setSecret("key", "second"));
  expect(await read()).toMatchObject({ phase: "paused", goodRevision: 1 });
});

it("holds back a schedule, and does not make up for the missed runs", async () => {
  const job = {
    name: "job",
    version: 1,
    replicas: 1,
    isJob: true,
    schedule: { cron: "0 * * * *", zone: "UTC" },
  } as const;
  const { sim, user, finish, stop, read } = await start([job]);
  await stop();
  const endMs = sim.fleet.clock.wallMs() + 3_700_000;
  await sim.fleet.until("an hour has passed", () => sim.fleet.clock.wallMs() > endMs, 4_000_000);
  await finish(user.call("startProject", {}, PROJECT));
  const { runs, nextMs } = (await read("job")).job ?? {};
  expect(runs).toEqual([]);
  expect(nextMs).toBeGreaterThan(endMs);
});

it("brings a global service back to every machine", async () => {
  const { user, listUnits, finish, stop } = await start([{ ...DB, isGlobal: true }]);
  await stop();
  await finish(user.call("startProject", {}, PROJECT));
  expect(listUnits()).toHaveLength(2);
});

it.for(["stopProject", "startProject"] as const)("%s reaches no service of another project", async (call) => {
  const { user } = await start([DB]);
  await expect(user.call(call, { services: ["other"] }, PROJECT)).rejects.toThrow("shop has no service other");
  await expect(user.call(call, {}, "none")).rejects.toThrow("project none does not exist");
});

it("keeps the new number of replicas if scaling up from 0 fails for a while", async () => {
  const { sim, user, listUnits, finish, read } = await start([DB]);
  await finish(user.call("scale", { replicas: 0 }, "shop-db"));
  const drain = (cordon: "drain" | undefined) =>
    sim.fleet.drive(
      Promise.all(sim.fleet.machines.map(({ id }) => sim.fleet.writer.setCordon(id, "operator", cordon))),
    );
  await drain("drain");
  await finish(user.call("scale", { replicas: 1 }, "shop-db"));
  expect(await read("db")).toMatchObject({ phase: "failed", wanted: 1, ready: 0 });
  await drain(undefined);
  await sim.fleet.until("the database runs", () => listUnits().includes("shop-db@1.service"));
});
