// Releases, deployments and rollbacks, through the real handlers and controllers.
import { describe, expect, it } from "vitest";
import { planDeploy } from "../../src/releases/core/commands/deploy.ts";
import { defineService, type FileService, PROJECT } from "../../src/testing/sim-operator.ts";
import { proposalOf } from "../../src/testing/sim-services.ts";
import { writeService } from "../../src/testing/write-service.ts";
import { OFFICE, ROOT, start, web, worker } from "./release-stories.ts";

it.for(["rollBack", "rollBackWeb"] as const)("%s passes over restarts, scaling and secrets", async (command) => {
  const world = await start([web(1)], [web(2)]);
  const { user, finish, read } = world;
  for (let count = 0; count < 11; count++) await finish(user.call("restart", {}, "shop-web"));
  await finish(user.call("scale", { replicas: 2 }, "shop-web"));
  await finish(user.setSecret("key", "second"));
  const { secrets } = read()?.wanted.runtime ?? {};
  await world[command]();
  expect(await world.listRunning()).toBe("v1");
  expect(read()?.wanted).toMatchObject({ settings: { replicas: 2 }, runtime: { secrets } });
});

it.for(["rollBack", "rollBackWeb"] as const)("%s undoes a deploy that changed only a setting", async (command) => {
  const world = await start([web(1)], [web(2)], [web(2, { isGrpc: true })]);
  await world[command]();
  expect([await world.listRunning(), world.read()?.wanted.settings.isGrpc]).toEqual(["v2", undefined]);
});

it("warns when a deploy makes a site public, and restores the restriction with the old code", async () => {
  const { user, finish, rollBack } = await start([web(1, { allowedClients: OFFICE })]);
  const { warnings } = await finish(user.deploy([web(2)]));
  expect(warnings).toEqual(["shop.example BECOMES PUBLIC: it is no longer limited to certain addresses"]);
  const access = [{ place: "shop.example", networks: ["192.0.2.0/24"] }];
  expect(await rollBack()).toMatchObject({ access, warnings: [] });
  expect(await user.call("getService", {}, "shop-web")).toMatchObject({ access, release: 3 });
});

it("keeps a restriction that the earlier release lacks, and says so", async () => {
  const { rollBack, listRunning } = await start([web(1)], [web(2, { allowedClients: OFFICE })]);
  expect(await rollBack()).toMatchObject({
    access: [{ networks: ["192.0.2.0/24"] }],
    warnings: [expect.stringMatching(/^shop-web keeps its current AllowIP= for shop.example/)],
  });
  expect(await listRunning()).toBe("v1");
});

it("refuses a rollback that would change nothing", async () => {
  const { rollBack } = await start([web(1)], [web(2)], [web(2, { allowedClients: OFFICE })]);
  await expect(rollBack()).rejects.toThrow(/release 2 would change nothing:.*keeps its current AllowIP=/s);
});

it("keeps the restriction of a deploy that is reverted", async () => {
  const { user } = await start([web(1)], [web(2, { behaviour: "fail", allowedClients: OFFICE })]);
  expect(await user.call("getService", {}, "shop-web")).toMatchObject({
    phase: "reverted",
    failure: { kept: ["AllowIP= for shop.example"] },
    access: [{ networks: ["192.0.2.0/24"] }],
  });
});

it("keeps an inherited restriction when the service that has it is destroyed", async () => {
  const api = worker(1, { hosts: [{ ...ROOT, prefix: "/api" }] });
  const { user, finish } = await start([web(1, { allowedClients: OFFICE }), api]);
  await finish(user.call("destroyService", {}, "shop-web"));
  expect((await user.call("getService", {}, "shop-worker")).access).toMatchObject([{ networks: ["192.0.2.0/24"] }]);
});

it("keeps the restrictions of the old code when untried code is reverted", async () => {
  const { user, finish, read, listRunning } = await start([web(1, { allowedClients: OFFICE })]);
  await finish(user.call("scale", { replicas: 0 }, "shop-web"));
  await finish(user.deploy([web(2, { behaviour: "fail", listeners: [{ port: 8000, target: 80 }], allowFrom: ["*"] })]));
  await finish(user.call("scale", { replicas: 1 }, "shop-web"));
  expect(await listRunning()).toBe("v1");
  expect(read()?.wanted.settings).toMatchObject({ allowedClients: OFFICE, listeners: [], allowFrom: [] });
});

it("keeps a project out that a failed deploy has removed from AllowFrom=", async () => {
  const { user, finish, read } = await start([web(1, { allowFrom: ["blog", "wiki"] })]);
  await finish(user.deploy([web(2, { behaviour: "fail", allowFrom: ["blog", "docs"] })]));
  expect(read()).toMatchObject({ phase: "reverted", wanted: { settings: { allowFrom: ["blog"] } } });
});

it("keeps a project out that a paused deploy has removed from AllowFrom=", async () => {
  const { sim, user, finish, read } = await start([web(1, { allowFrom: ["blog", "wiki"] })]);
  await finish(user.deploy([web(2, { behaviour: "fail", allowFrom: ["blog"] })], { mayRevert: false }));
  expect(read()?.phase).toBe("paused");
  for (const machine of sim.fleet.machines)
    expect(sim.tableOf(machine)?.services.find(({ name }) => name === "shop-web")?.callers).toEqual(["blog"]);
});

it("runs a one-off command once, whatever is done to it", async () => {
  const { sim, user, finish } = await start([web(1)]);
  const starts: string[] = [];
  sim.onStart = (_, unit) => void starts.push(unit);
  const name = (await finish(user.call("runCommand", { command: ["charge"] }, "shop-web"))).changes[0]?.name ?? "";
  await finish(user.setSecret("key", "second"));
  await expect(user.call("scale", { replicas: 0 }, name)).rejects.toThrow("runs only once");
  await expect(user.call("startRun", {}, name)).rejects.toThrow("runs only once");
  await expect(user.call("rollback", { revision: 1 }, name)).rejects.toThrow("runs only once");
  await user.settle();
  expect(starts.filter((unit) => unit.startsWith(name))).toHaveLength(1);
});

it("starts no job by hand that a failed migration has left behind", async () => {
  const migrate: FileService = { name: "migrate", version: 1, isJob: true, secrets: ["key"] };
  const report: FileService = { name: "report", version: 1, isJob: true, after: ["migrate"] };
  const { user, finish } = await start(
    [migrate, web(1, { after: ["migrate"] })],
    [{ ...migrate, version: 2, behaviour: "fail" }, web(2, { after: ["migrate"] }), report],
  );
  await expect(user.call("startRun", {}, "shop-report")).rejects.toThrow("may not understand the data");
  await expect(user.call("startRun", {}, "shop-migrate")).rejects.toThrow("would run its previous revision");
  await finish(user.setSecret("key", "second"));
  await expect(user.call("startRun", {}, "shop-migrate")).rejects.toThrow("would run its previous revision");
});

it("lets a job wait for its database when a secret runs it again", async () => {
  const job: FileService = { name: "migrate", version: 1, isJob: true, secrets: ["key"], after: ["web"] };
  const { user, read } = await start([web(1), job]);
  await user.setSecret("key", "second");
  expect(read("migrate")?.after).toEqual(["shop-web"]);
});

it("reverts an atomic deploy as a whole, although a service was scaled meanwhile", async () => {
  const { sim, user, read, listRunning, listPhases } = await start([web(1), worker(1)]);
  await user.deploy([web(2, { behaviour: "unready", timeoutMs: 60_000 }), worker(2)], { isAtomic: true });
  await sim.fleet.until("the worker is complete", () => read("worker")?.phase === "deployed");
  await user.call("scale", { replicas: 2 }, "shop-worker");
  await user.settle();
  expect([await listRunning(), read("worker")?.wanted.settings.replicas]).toEqual(["v1 v1", 2]);
  expect(listPhases()).toEqual(["deployed", "reverted"]);
});

it("does not revert a deploy with --no-revert that was scaled meanwhile", async () => {
  const { user, read } = await start([web(1)]);
  await user.deploy([web(2, { behaviour: "unready" })], { mayRevert: false });
  await user.call("scale", { replicas: 2 }, "shop-web");
  await user.settle();
  expect(read()?.phase).toBe("paused");
});

it("leaves a service with a volume on its new revision when an atomic deploy fails", async () => {
  const data = { mounts: { "/data": "data" } };
  const { user, finish, listRunning } = await start([web(1), worker(1, data)]);
  await finish(user.deploy([web(2, { behaviour: "unready", timeoutMs: 30_000 }), worker(2, data)], { isAtomic: true }));
  expect(await listRunning()).toBe("v1 v2");
});

it("reverts an atomic deploy when a replica crashes shortly after the rollout, and prunes nothing", async () => {
  const { sim, user, read, crash, listRunning, listPhases } = await start([web(1), worker(1)]);
  await user.deploy([web(2)], { isAtomic: true, isPruning: true });
  await sim.fleet.until("the rollout is complete", () => listPhases().at(-1) === "observing");
  await sim.fleet.run(30_000);
  expect(await user.call("getService", {}, "shop-web")).toMatchObject({ isUnderway: true });
  crash("shop-web@1.service");
  await user.settle();
  expect([await listRunning(), listPhases()]).toEqual(["v1 v1", ["deployed", "reverted"]]);
  expect(read()?.failure).toMatchObject({ unit: "shop-web@1.service" });
});

it("reports a late crash in an atomic deploy, even if a volume keeps the service from returning", async () => {
  const data = { mounts: { "/data": "data" } };
  const { sim, user, crash, listRunning, listPhases } = await start([web(1, data)]);
  await user.deploy([web(2, data)], { isAtomic: true });
  await sim.fleet.until("the rollout is complete", () => listPhases().at(-1) === "observing");
  await sim.fleet.run(30_000);
  crash("shop-web@1.service");
  await user.settle();
  expect(listPhases()).toEqual(["deployed", "failed"]);
  expect(await listRunning()).not.toContain("v1");
});

it("runs an unchanged migration again when its database gets another volume", async () => {
  const createFile = (mounts: Record<string, string>): FileService[] => [
    { name: "db", version: 1, mounts },
    { name: "migrate", version: 1, isJob: true, after: ["db"] },
  ];
  const { user, finish, read } = await start(createFile({ "/data": "first" }));
  await finish(user.deploy(createFile({ "/data": "first", "/extra": "extra" })));
  expect(read("migrate")?.runs).toHaveLength(1);
  await finish(user.deploy(createFile({ "/data": "second", "/extra": "extra" }), { forgetData: ["first"] }));
  expect(read("migrate")?.runs).toHaveLength(2);
  // A rollback of the database alone cannot run it, so the next deploy does.
  await finish(user.call("rollback", { forgetData: ["second"] }, "shop-db"));
  await finish(user.deploy(createFile({ "/data": "first", "/extra": "extra" })));
  expect(read("migrate")?.runs).toHaveLength(3);
});

it("fails a plain deploy whose replica stays down after its rollout, and again when it is repeated", async () => {
  const { sim, user, finish, read, crash, listPhases } = await start([web(1), worker(1)]);
  const file = [web(2, { minReadyMs: 20_000 }), worker(2)];
  await user.deploy(file);
  await sim.fleet.until("the worker is complete", () => read("worker")?.phase === "deployed");
  await sim.fleet.run(3_000);
  crash("shop-worker@1.service");
  await user.settle();
  await finish(user.deploy(file));
  expect([listPhases(), read("worker")?.wanted.revision]).toEqual([["deployed", "failed", "failed"], 2]);
});

it("asks before it rolls back to code that has missed two migrations without replicas", async () => {
  const file = (version: number) => [
    web(version, { after: ["migrate"] }),
    { name: "migrate", version, isJob: true } as const,
  ];
  const { user, finish, rollBack } = await start(file(1));
  await finish(user.call("scale", { replicas: 0 }, "shop-web"));
  for (const version of [2, 3]) await finish(user.deploy(file(version)));
  await expect(rollBack(1)).rejects.toThrow("add --force");
});

it("reverts an atomic deploy whose API server has died between its transactions", async () => {
  const { sim, user, listRunning, listPhases } = await start([web(1), worker(1)]);
  const proposal = proposalOf({ name: "shop-worker", version: 2, declared: [], replicas: 1 });
  const changed = { ...proposal, runtime: { ...proposal.runtime, project: PROJECT } };
  const command = { id: "first", isAtomic: true, hasMore: true };
  const plan = planDeploy(sim.view, [changed], { nowMs: 0, command });
  await sim.fleet.drive(sim.fleet.writer.attempt(() => ({ ...plan, then: undefined })));
  await sim.fleet.run(60_000);
  expect([await listRunning(), listPhases()]).toEqual(["v1 v2", ["deployed", "recording"]]);
  await user.settle();
  expect([await listRunning(), listPhases()]).toEqual(["v1 v1", ["deployed", "reverted"]]);
  expect(() => planDeploy(sim.view, [changed], { nowMs: 0, command: { ...command, hasBegun: true } })).toThrow(
    "given up",
  );
});

it("makes no release for a repeated deploy, and keeps ten releases and the last good ones", async () => {
  const { sim, user, finish, listPhases, rollBack, listRunning } = await start([web(1)], [web(2)], [web(2)]);
  expect(listPhases()).toHaveLength(2);
  for (let version = 3; version < 16; version++) await finish(user.deploy([web(version, { behaviour: "fail" })]));
  await sim.fleet.run(1_000);
  expect(listPhases()).toEqual(["deployed", "deployed", ...Array(10).fill("failed")]);
  await rollBack();
  expect(await listRunning()).toBe("v1");
  await finish(user.call("destroyService", {}, "shop-web"));
  await sim.fleet.run(1_000);
  expect(sim.fleet.keys().filter((key) => key.includes(PROJECT))).toEqual([]);
});

it("deploys and rolls back a project that needs several transactions as one release", async () => {
  const file = (version: number) => Array.from({ length: 45 }, (_, i) => ({ name: `s${i}`, version, replicas: 0 }));
  const { user, rollBack, listPhases } = await start(file(1), file(2));
  expect((await rollBack()).changes).toHaveLength(45);
  expect(listPhases()).toEqual(["deployed", "deployed", "deployed"]);
  const { releases } = await user.call("listReleases", {}, PROJECT);
  expect(releases.at(-1)).toMatchObject({ cause: "rollback to release 1", changes: { length: 45 } });
});

it("rolls back to what Keelson 0.5.0 has deployed, with the restriction that it had at the upgrade", async () => {
  const restricted = { allowedClients: OFFICE };
  const { user, finish, rollBack, listRunning } = await start([web(1, restricted)], [web(2, restricted)]);
  await user.forgetReleases();
  await finish(user.deploy([web(3)]));
  expect(await rollBack()).toMatchObject({ access: [{ networks: ["192.0.2.0/24"] }], warnings: [] });
  expect(await listRunning()).toBe("v2");
  expect((await rollBack(1)).warnings).toEqual([expect.stringContaining("without recording its settings")]);
  expect(await listRunning()).toBe("v1");
  const { releases } = await user.call("listReleases", {}, PROJECT);
  expect(releases.map(({ changes }) => changes[0]?.state)).toEqual([...Array(4).fill("deployed"), "current"]);
});

it("finishes an atomic deploy that Keelson 0.5.0 has begun", async () => {
  const { sim, user, read, listRunning } = await start([web(1), worker(1)]);
  await user.deploy([web(2, { behaviour: "unready", timeoutMs: 30_000 }), worker(2)]);
  await user.forgetReleases();
  const writes = user
    .listServices()
    .map((record) => writeService(sim.view, { ...record, atomic: { id: "a", before: record.good } }));
  await sim.fleet.drive(sim.fleet.writer.attempt(() => ({ conditions: [], writes, then: undefined })));
  await user.settle();
  await sim.fleet.until("the worker is reverted", () => read("worker")?.phase === "reverted");
  await user.settle();
  expect(await listRunning()).toBe("v1 v1");
});

it.for(["scale", "secret", "restart"] as const)(
  "keeps new code from running without its failed migration, also after a %s",
  async (command) => {
    const migrate: FileService = { name: "migrate", version: 1, isJob: true };
    const { user, finish, read, listRunning } = await start([web(1, { after: ["migrate"] }), migrate]);
    const file = [web(2, { after: ["migrate"] }), { ...migrate, version: 2, behaviour: "fail" as const }];
    await finish(user.deploy(file, { mayRevert: false }));
    const commands = {
      scale: () => user.call("scale", { replicas: 2 }, "shop-web"),
      secret: () => user.setSecret("key", "second"),
      restart: () => user.call("restartProject", {}, PROJECT),
    };
    await finish(commands[command]());
    expect(await listRunning()).toBe("v1");
    expect(read()).toMatchObject({
      phase: command === "scale" ? "reverted" : "paused",
      failure: { reason: "the deploy of shop-migrate has failed" },
    });
    await finish(user.deploy([web(2, { after: ["migrate"] }), { ...migrate, version: 3 }]));
    expect(await listRunning()).toBe("v2");
  },
);

it.for(["deploy", "rollback"])("does not prune a service that a later %s has asked for", async (command) => {
  const { user, finish, rollBack, listRunning, listPhases } = await start([web(1), worker(1)]);
  const file = [web(1), { name: "api", version: 1 }];
  await user.deploy(file, { isPruning: true });
  await (command === "deploy" ? finish(user.deploy([...file, worker(1)])) : rollBack());
  expect([await listRunning(), listPhases().at(-1)]).toEqual(["v1 v1", "deployed"]);
});

it("says that a rollback does not bring a pruned task back", async () => {
  const { user, finish, rollBack, read } = await start([web(1), { name: "migrate", version: 1, isJob: true }]);
  await finish(user.deploy([web(2)], { isPruning: true }));
  expect((await rollBack()).warnings).toEqual(["shop-migrate does not return, because it would run again"]);
  expect(read("migrate")).toBeUndefined();
});

it.for(["rolling-out", "observing", "reverting"])(
  "reverts an atomic deploy whose controller is replaced while it is %s",
  async (phase) => {
    const { sim, user, crash, listPhases, listRunning } = await start([web(1), worker(1)]);
    await user.deploy([web(2), worker(2)], { isAtomic: true });
    for (const next of ["rolling-out", "observing", "reverting"]) {
      if (next === "reverting") crash("shop-worker@1.service");
      await sim.fleet.until(`it is ${next}`, () => listPhases()[1] === next, 600_000);
      const leader = sim.projectLeader;
      if (next !== phase) continue;
      leader?.killFleetd();
      await sim.fleet.until("another controller leads", () => sim.projectLeader !== leader);
      leader?.startFleetd();
    }
    await user.settle();
    expect([await listRunning(), listPhases()[1]]).toEqual(["v1 v1", "reverted"]);
  },
);

it.for([false, true])(
  "keeps a secret that was changed during a deploy that is reverted (atomic: %s)",
  async (isAtomic) => {
    const { sim, user, read, listRunning, listPhases } = await start([web(1)]);
    await user.deploy([web(2, { behaviour: "unready" })], { isAtomic });
    await user.setSecret("key", "second");
    await user.settle();
    await sim.fleet.run(30_000);
    expect([await listRunning(), listPhases()[1]]).toEqual(["v1", isAtomic ? "reverted" : "failed"]);
    expect(read()?.good?.runtime.secrets).toEqual([{ name: "key", content: sim.view.get("secret", "key")?.content }]);
  },
);

it("tries a new secret only once on the revision to which a service has reverted", async () => {
  const { sim, user, read } = await start([web(1)]);
  await user.deploy([web(2, { behaviour: "unready" })]);
  await user.setSecret("key", "wrong");
  const wrong = sim.view.get("secret", "key")?.content ?? "";
  sim.onProbe = (unit) =>
    JSON.stringify(sim.view.fleet.unit(unit)?.options ?? []).includes(wrong) ? "wrong password" : undefined;
  await user.settle();
  await sim.fleet.run(60_000);
  expect(read()).toMatchObject({ phase: "reverted", requested: 4, wanted: { revision: 1 } });
});

it.for(["secret", "restart"])("lets a replica finish migrating its data before a %s replaces it", async (command) => {
  const data = { mounts: { "/data": "data" } };
  const { sim, user, read } = await start([web(1, data)]);
  const starts: string[] = [];
  sim.onStart = (_, unit) => void starts.push(unit);
  await user.deploy([web(2, { ...data, behaviour: "unready" })]);
  await sim.fleet.until("the migration has begun", () => starts.length === 1);
  for (const value of ["before the timeout", "after the timeout"]) {
    await (command === "secret" ? user.setSecret("key", value) : user.call("restart", {}, "shop-web"));
    await sim.fleet.until("the deploy has paused", () => read()?.phase === "paused");
    expect([starts.length, read()?.failure?.data]).toEqual([1, "starting"]);
  }
  sim.isEveryReplicaListening = true;
  await sim.fleet.until("the deploy is complete", () => read()?.phase === "deployed");
  expect([starts.length, read()?.good?.revision]).toEqual([2, 4]);
});

it.for(["rollBack", "rollBackWeb"] as const)("%s skips an atomic deploy whose watch was cut short", async (command) => {
  const world = await start([web(1)]);
  const { sim, user, finish, listPhases } = world;
  await user.deploy([web(2)], { isAtomic: true });
  await sim.fleet.until("the rollout is complete", () => listPhases().at(-1) === "observing");
  await finish(user.deploy([web(3)]));
  expect(listPhases()).toEqual(["deployed", "superseded", "deployed"]);
  await world[command]();
  expect(await world.listRunning()).toBe("v1");
});

it("gives a restart the secret with which the service has failed before", async () => {
  const { sim, user, finish, read } = await start([web(1, { timeoutMs: 8_000 })]);
  const first = read()?.wanted.runtime.secrets;
  sim.onProbe = (unit) => (unit === "shop-web@0.service" ? "the database is down" : undefined);
  await finish(user.setSecret("key", "second"));
  expect(read()).toMatchObject({ phase: "reverted", wanted: { runtime: { secrets: first } } });

  sim.onProbe = () => undefined;
  await finish(user.call("restartProject", {}, PROJECT));
  expect(read()?.phase).toBe("deployed");
  expect(read()?.wanted.runtime.secrets).toEqual([{ name: "key", content: sim.view.get("secret", "key")?.content }]);
});

it("gives an application a new secret as soon as its slow database has it", async () => {
  const db = { name: "db", version: 1, replicas: 1, mounts: { "/data": "db" }, secrets: ["key"] };
  const { sim, user, read } = await start([db, web(1, { after: ["db"] })]);
  const first = read()?.good?.runtime.secrets;
  sim.onProbe = (unit) => (unit === "shop-db@1.service" ? "it is starting" : undefined);
  await user.setSecret("key", "second");
  await sim.fleet.run(60_000);
  expect([read("db")?.phase, read()?.wanted.runtime.secrets]).toEqual(["paused", first]);

  sim.onProbe = () => undefined;
  await sim.fleet.until("the application is deployed", () => read()?.phase === "deployed");
  expect(read()?.good?.runtime.secrets).toEqual([{ name: "key", content: sim.view.get("secret", "key")?.content }]);
});

it("asks for the number of a release after a rollback has failed halfway", async () => {
  const db = (version: number) => ({ name: "db", version, replicas: 1, mounts: { "/data": "db" } });
  const file = (version: number) => [db(version), web(version, { after: ["db"], timeoutMs: 8_000 })];
  const { sim, user, rollBack } = await start(file(1), file(2));
  sim.onProbe = (unit) => (unit === "shop-web@0.service" ? "the cache is down" : undefined);
  await rollBack();
  expect([await user.listRunning("db"), await user.listRunning("web")]).toEqual([["v1"], ["v2"]]);

  sim.onProbe = () => undefined;
  await expect(rollBack()).rejects.toThrow(
    "has failed halfway. To return to what ran before it, run fleetctl rollback shop 2",
  );
  await rollBack(1);
  expect([await user.listRunning("db"), await user.listRunning("web")]).toEqual([["v1"], ["v1"]]);
});

describe("a rollback to a volume that the user has given up needs --force", () => {
  const store = (name: string, version = 1) => ({ name, version, replicas: 1, mounts: { "/data": name } });
  const pg = store("pg");
  const reader = (name: string) => ({ ...store(name, 2), mounts: { "/data": "db:ro" } });
  it.for([
    ["of a pruned database", [store("db"), web(1)], [pg, web(2)]],
    ["whose successor has run beside it", [store("db"), pg, web(1)], [pg, web(2)]],
    ["of a service that now has none", [store("db")], [pg, { name: "db", version: 2, replicas: 1 }]],
    ["that another service still reads", [store("db"), web(1)], [pg, reader("import"), web(2)]],
    ["that its service now only reads", [store("db")], [pg, reader("db")]],
  ] as const)("for one %s", async ([, first, second]) => {
    const { user, finish, rollBack } = await start([...first]);
    await finish(user.deploy(second, { isPruning: true, forgetData: ["db"] }));
    await expect(rollBack()).rejects.toThrow("shop-db would return to the volume db, which you have given up");
    await finish(user.call("rollbackProject", { isForced: true }, PROJECT));
    expect(await user.listRunning("db")).toEqual(["v1"]);
  });
});

it("says that a deploy leaves a service at 0 replicas if its file gives no number", async () => {
  const { user } = await start([web(1, { replicas: 0 })]);
  const definition = defineService(web(1));
  const services = [{ ...definition, settings: { ...definition.settings, replicas: undefined } }];
  const { warnings } = await user.call("deploy", { services });
  expect(warnings).toContainEqual(expect.stringContaining("run fleetctl scale shop-web=1"));
});
