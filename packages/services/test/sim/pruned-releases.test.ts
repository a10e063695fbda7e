// Releases that prune or rename a service, and the rollbacks that undo them.
import { describe, expect, it } from "vitest";
import { type FileService, PROJECT } from "../../src/testing/sim-operator.ts";
import { writeService } from "../../src/testing/write-service.ts";
import { OFFICE, ROOT, start, web, worker } from "./release-stories.ts";

it("prunes without a client and across a crash of the controller, and a rollback brings the service back", async () => {
  const { sim, user, read, rollBack, listRunning } = await start([web(1), worker(1, { replicas: 2 })]);
  await user.deploy([web(2)], { isPruning: true });
  const leader = sim.projectLeader;
  leader?.killFleetd();
  await sim.fleet.run(2_000);
  leader?.startFleetd();
  await user.settle();
  expect([await listRunning(), read("worker")]).toEqual(["v2", undefined]);
  await expect(user.call("destroyService", {}, "shop-worker")).resolves.toBeUndefined();
  await rollBack();
  expect([await listRunning(), read("worker")?.wanted.settings.replicas]).toEqual(["v1 v1", 2]);
});

it("keeps a renamed service if its successor crashes while an atomic deploy watches it", async () => {
  const { sim, user, read, crash, listPhases } = await start([web(1)]);
  await user.deploy([worker(2, { hosts: [ROOT] })], { isPruning: true, isAtomic: true });
  await sim.fleet.until("the deploy is watching", () => listPhases().at(-1) === "observing");
  crash("shop-worker@1.service");
  await sim.fleet.until("the deploy has failed", () => listPhases().at(-1) === "failed");
  expect([read()?.phase, read()?.wanted.settings.hosts, read("worker")?.wanted.settings.hosts]).toEqual([
    "deployed",
    [ROOT],
    [],
  ]);
});

it("undoes a rename, and keeps the restriction that came with it", async () => {
  const { user, finish, read, rollBack, listRunning } = await start([web(1)]);
  await finish(user.deploy([worker(2, { hosts: [ROOT], allowedClients: OFFICE })], { isPruning: true }));
  const notice = expect.arrayContaining(["shop-worker will be destroyed when the rollback has succeeded"]);
  expect(await rollBack()).toMatchObject({ warnings: notice, access: [{ networks: ["192.0.2.0/24"] }] });
  expect([await listRunning(), read("worker")]).toEqual(["v1", undefined]);
});

it("undoes a rename without reopening the port that was closed with it", async () => {
  const open = { listeners: [{ port: 8000, target: 80 }], allowFrom: ["blog"] };
  const { user, finish, read, rollBack } = await start([web(1, open)]);
  await finish(user.deploy([worker(2, { hosts: [ROOT], allowedClients: OFFICE })], { isPruning: true }));
  expect((await rollBack()).warnings.join()).toContain("port 8000 of shop-web stays closed");
  expect(read()?.wanted.settings).toMatchObject({ listeners: [], allowFrom: [] });
});

it("undoes a rename with a new host name, and does not readmit a user who was removed with it", async () => {
  const listUsers = (...users: string[]) => users.map((user) => ({ user, hash: `{SHA}${"a".repeat(27)}=` }));
  const { user, finish, rollBack } = await start([web(1, { logins: listUsers("ann", "bob") })]);
  const hosts = [{ host: "new.example", prefix: "" }];
  await finish(user.deploy([worker(2, { hosts, logins: listUsers("bob") })], { isPruning: true }));
  expect(await rollBack()).toMatchObject({ access: [{ place: "shop.example", users: ["bob"] }] });
});

it("brings a pruned service back without the host that it had lost before", async () => {
  const { user, finish, read, rollBack } = await start([web(1), worker(1)], [web(2, { hosts: [] }), worker(1)]);
  await finish(user.deploy([worker(1)], { isPruning: true }));
  expect((await rollBack(1)).warnings.join()).toContain("the host shop.example of shop-web stays closed");
  expect(read()?.wanted.settings.hosts).toEqual([]);
});

it("refuses to undo a rename whose successor has moved to another network", async () => {
  const { user, finish, rollBack } = await start([web(1, { network: "bridge" })]);
  const confined = worker(2, { hosts: [ROOT], network: "bridge", networks: [{ name: "shop_back" }] });
  await finish(user.deploy([confined], { isPruning: true }));
  await expect(rollBack()).rejects.toThrow("shop-web would replace shop-worker, but in other networks");
});

it("refuses to undo a rename whose successor has left a shared network", async () => {
  const networks = [{ name: "shop_default" }, { name: "shared" }];
  const { user, finish, rollBack } = await start([web(1, { network: "bridge", networks })]);
  await finish(user.deploy([worker(2, { hosts: [ROOT], network: "bridge" })], { isPruning: true }));
  await expect(rollBack()).rejects.toThrow("shop-web would replace shop-worker, but in other networks");
});

describe("a client that calls another service by an alias", () => {
  const describeFile = (version: number, alias: string) => {
    const networks = [{ name: "shop_back", aliases: [alias] }, { name: "shop_default" }];
    return [web(version, { network: "bridge", after: ["worker"] }), worker(1, { network: "bridge", networks })];
  };

  it("keeps that alias until its new version runs", async () => {
    const { user } = await start(describeFile(1, "pg"));
    await expect(user.deploy(describeFile(2, "store"))).rejects.toThrow("shop-web cannot reach pg");
  });

  it("gets that alias back in the rollback of its project, and is not rolled back without it", async () => {
    const { user, finish, read, rollBack } = await start(describeFile(1, "pg"));
    await finish(user.deploy(describeFile(2, "store"), { mayRevert: false }));
    await expect(user.call("rollback", {}, "shop-web")).rejects.toThrow("may call pg");
    await rollBack();
    expect(read("worker")?.wanted.settings.networks?.[0]?.aliases).toEqual(["pg"]);
  });
});

it("does not report a rollback that cannot repair the networks of a failed deploy", async () => {
  const file = (version: number, more: Partial<FileService> = {}) => [
    web(version, { network: "bridge", after: ["worker"], ...more }),
    worker(1, { network: "bridge" }),
  ];
  const { user, finish, rollBack } = await start(file(1));
  const separated = file(2, { behaviour: "fail", networks: [{ name: "shop_wrong" }] });
  await expect(user.deploy(separated)).rejects.toThrow("the running version of shop-web cannot reach shop-worker");
  await finish(user.deploy(separated, { mayRevert: false }));
  await expect(rollBack(1)).rejects.toThrow("shop-web would share no network with shop-worker");
});

it("undoes a rename without starting a stopped project or ending its maintenance", async () => {
  const { sim, user, finish, read, rollBack, listRunning } = await start([web(1)]);
  await finish(user.deploy([worker(2, { hosts: [ROOT] })], { isPruning: true }));
  const maintenance = { page: "back soon", exempt: [] };
  const writes = user.listServices().map((record) => writeService(sim.view, { ...record, maintenance }));
  await sim.fleet.drive(sim.fleet.writer.attempt(() => ({ conditions: [], writes, then: undefined })));
  await finish(user.call("stopProject", {}, PROJECT));
  await rollBack();
  expect(read()).toMatchObject({ isStopped: true, maintenance });
  expect(await listRunning()).toBe("");
});

describe("a volume that has passed to another program", () => {
  const store = (name: string): FileService => ({ name, version: 1, image: `${name}:1`, mounts: { "/data": "rows" } });

  it.for([false, true])("has one writer after a rollback, with a stop in between: %s", async (isStopped) => {
    const { user, finish, read, rollBack } = await start([store("redis")]);
    await finish(user.deploy([{ ...store("valkey"), version: 2 }], { isPruning: true, mayRevert: false }));
    if (isStopped) await finish(user.call("stopProject", {}, PROJECT));
    await rollBack();
    expect([read("redis")?.phase, read("valkey")]).toEqual(["deployed", undefined]);
  });

  it("needs --prune even if the first service is stopped", async () => {
    const { sim, user } = await start([store("redis")]);
    await user.call("stopProject", {}, PROJECT);
    await sim.fleet.run(10_000);
    await expect(user.deploy([store("valkey")])).rejects.toThrow(/shop-redis has no replicas, but still uses.*--prune/);
  });
});

it("undoes the rename of a database, which keeps its volume and never has two writers", async () => {
  const database = (name: string): FileService => ({
    name,
    version: 1,
    image: "db:1",
    declared: ["/data"],
    mounts: { "/data": "rows" },
  });
  const { sim, user, finish, read, rollBack } = await start([database("db")]);
  await finish(user.deploy([database("store")], { isPruning: true }));
  const others: string[] = [];
  sim.onStart = () => void others.push(...Object.values(sim.fleet.where()).flat());
  expect(await rollBack()).toMatchObject({ displaced: ["shop-store"] });
  expect([read("db")?.phase, read("store"), others]).toEqual(["deployed", undefined, []]);
});
