import { assert, describe, expect, it, onTestFinished } from "vitest";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { refreshVolumes } from "../../src/backups/core/upkeep.ts";
import { unusedContents } from "../../src/secrets/core/grants.ts";
import { describeShop, SimShop } from "../../src/testing/sim-shop.ts";
import { OFF_SITE } from "../../src/testing/sim-volumes.ts";

/** Starts the shop at version 1, with its first backups. */
async function start(file = describeShop(1)) {
  const shop = await SimShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  const { sim, operator } = shop;
  await shop.deploy(file);
  await sim.skip(HOUR_MS);
  await sim.skip(MINUTE_MS);
  return {
    shop,
    sim,
    operator,
    now: () => sim.situation.nowMs,
    /** Returns the version of the application, and that of its data. */
    versions: async () => `${(await operator.listRunning("web")).join()} on ${shop.schema.version}`,
    problems: async () => (await operator.call("getBackupStatus", {})).problems.map((one) => one.message).join("\n"),
    plan: async (request: object) =>
      (await operator.call("planRestore", { volume: "shop", ...request })).plan.join("\n"),
  };
}

it("returns a project to the data and the release of some time, and back again", async () => {
  const { shop, sim, operator, now, versions, plan } = await start();
  const atMs = now();
  await shop.deploy([...describeShop(2), { name: "mailer", version: 1, replicas: 1, minReadyMs: 0 }]);
  await operator.setSecret("key", "two");
  await shop.settle();
  await sim.skip(2 * HOUR_MS);
  expect(await plan({ atMs })).toMatch(
    /with release 1\n.*volume shop_\w+ returns to .* loses 2h of changes\n.*shop-mailer is destroyed.*shop-web returns to the image web:1\n.*key has changed/s,
  );
  expect(await plan({ volume: "shop_db", atMs })).toContain("restore the project shop instead");
  await operator.call("testBackup", { volumes: ["shop"], atMs });
  await sim.settle();
  expect(sim.volume("shop_db").backups.findLast(({ tested }) => (tested?.atMs ?? 0) > atMs)?.atMs).toBeLessThan(atMs);
  expect(await shop.restore({ atMs })).toMatch(/^restored release 1 and its data.*fleetctl volume undo shop$/);
  expect([await versions(), await operator.listRunning("mailer")]).toEqual(["v1 on 1", []]);
  // The name of one volume stands for the whole restore.
  expect(await shop.restore({ volume: "shop_db" }, "undoVolume")).toContain("returned to the data and the release");
  expect([await versions(), await operator.listRunning("mailer")]).toEqual(["v2 on 2", ["v1"]]);
  await shop.restore({}, "undoVolume");
  await shop.deploy(describeShop(2));
  expect(await versions()).toBe("v2 on 2");
});

it("returns to the old copy of one volume although the other one's machine was lost, if the user insists", async () => {
  const { shop, sim, operator } = await start();
  const { machineId: lostId } = sim.volume("shop_uploads");
  const { machineId } = sim.volume("shop_db");
  sim.fleet.machines.find(({ id }) => id === lostId)?.kill();
  sim.removed.push(lostId);
  await sim.fleet.run(MINUTE_MS);
  await shop.restore({ machineId });
  const backup = sim.volume("shop_db").oldCopies.at(-1)?.restore;
  await expect(shop.restore({ backup }, "undoVolume")).rejects.toThrow(`undo shop --id ${backup} --force`);
  expect(await shop.restore({ backup, isForced: true }, "undoVolume")).toContain("returned to the data");
  expect(await operator.listRunning("web")).toEqual(["v1"]);
});

it("restores a project in place, and keeps the previous data for a week", async () => {
  const { shop, sim, now, versions } = await start();
  const atMs = now();
  await shop.deploy(describeShop(2));
  const message = await shop.restore({ atMs, isInPlace: true });
  const backup = message?.match(/restore shop --in-place --id (\w+)$/)?.[1];
  expect(backup).toBeDefined();
  expect(await versions()).toBe("v1 on 1");
  for (const volume of ["shop", "shop_db"]) await expect(shop.restore({ volume }, "undoVolume")).rejects.toThrow();
  await sim.skip(6 * DAY_MS);
  await shop.restore({ backup, isInPlace: true });
  expect(await versions()).toBe("v2 on 2");
});

it("returns all volumes from a restore in place in which one of them was saved later", async () => {
  const { shop, sim, now } = await start();
  const atMs = now();
  await sim.skip(3 * DAY_MS);
  const isOfDatabase = ({ path }: { path: string }) => path.endsWith("/shop_db");
  sim.disks.onTask = ({ task }) => (task.type === "backup" && task.volumes.some(isOfDatabase) ? 20_000 : 200);
  const message = await shop.restore({ atMs, isInPlace: true });
  const backup = message?.match(/--in-place --id (\w+)$/)?.[1];
  expect(backup).toBeDefined();
  const saved = sim.volume("shop_uploads").backups.find(({ replacedMs }) => replacedMs !== undefined);
  const { plan } = await shop.operator.call("planRestore", { volume: "shop", backup, isInPlace: true });
  expect(plan.join("\n")).toMatch(new RegExp(`shop_uploads returns to .*the backup ${saved?.id}`));
});

it("keeps the backups of a restore point when one of its volumes is restored", async () => {
  const { shop, sim, operator } = await start();
  const [first] = sim.volume("shop_uploads").backups;
  await sim.skip(DAY_MS);
  await operator.call("runBackup", { volumes: ["shop_db"] });
  await shop.settle();
  const backup = sim.volume("shop_db").backups.at(-1)?.id;
  const latest = sim.volume("shop_uploads").backups.at(-1);
  expect(latest?.id).not.toBe(first?.id);
  await shop.restore({ volume: "shop_uploads", backup: first?.id });
  const { plan } = await operator.call("planRestore", { volume: "shop", backup });
  expect(plan.join("\n")).toMatch(new RegExp(`shop_uploads returns to .*the backup ${latest?.id}`));
});

it("restores more services than fit into one transaction", async () => {
  const others = Array.from({ length: 16 }, (_, i) => ({ name: `s${i}`, version: 1, replicas: 0, after: ["web"] }));
  const { shop, operator } = await start([...describeShop(1), ...others]);
  expect(await shop.restore()).toContain("restored release 1");
  const { phase, changes } = (await operator.call("listReleases", {}, "shop")).releases.at(-1) ?? {};
  expect([phase, changes?.length]).toEqual(["deployed", 19]);
});

it("keeps today's placement, although the restored release names the former machine of the database", async () => {
  const pinned = describeShop(1, undefined, { text: "[X-Fleet]\nMachineID=m1" });
  const { shop, sim, operator, now, versions } = await start(pinned);
  const atMs = now();
  await shop.deploy(describeShop(2));
  await operator.call("moveVolume", { volume: "shop_db", machineId: "m2" });
  await shop.settle();

  expect(await shop.restore({ atMs })).toMatch(/^restored release 1 and its data\./);
  expect([await versions(), await operator.listRunning("db")]).toEqual(["v1 on 1", ["v1"]]);
  expect(sim.volume("shop_db").machineId).toBe("m2");
});

it("says that a destroyed service returns without replicas if it had none then", async () => {
  const { shop, operator, plan } = await start([...describeShop(1), { name: "mailer", version: 1, replicas: 0 }]);
  await operator.call("destroyService", {}, "shop-mailer");
  await shop.settle();
  expect(await plan({})).toContain("shop-mailer returns without replicas");
});

it("brings back a destroyed project with its secrets, and forgets them with its backups", async () => {
  const { shop, sim, operator, versions } = await start();
  const destroy = async () => {
    for (const { name } of operator.listServices()) await operator.call("destroyService", {}, name);
    await shop.settle();
    await operator.call("removeSecret", {}, "key");
  };
  const { content } = sim.view.get("secret", "key") ?? {};
  await destroy();
  await operator.call("removeVolume", { volume: "shop_db", scope: "volume" });
  await sim.skip(40 * DAY_MS);
  expect(unusedContents(sim.view)).toEqual([]);
  expect(await shop.restore()).toBe("restored release 1 and its data");
  expect([await versions(), sim.view.get("secret", "key")?.content]).toEqual(["v1 on 1", content]);
  await destroy();
  for (const volume of ["shop_db", "shop_uploads"])
    await operator.call("removeVolume", { volume, scope: "everything" });
  await sim.skip(2 * DAY_MS);
  await sim.skip(2 * DAY_MS);
  expect([unusedContents(sim.view), sim.fleet.etcd.read([{ prefix: sim.view.keys.data("saved/") }]).entries]).toEqual([
    [content],
    [],
  ]);
});

it("changes nothing if one volume cannot be restored, and can still undo the restore before that", async () => {
  const { shop, sim, operator, now, versions } = await start();
  const atMs = now();
  await shop.deploy(describeShop(2));
  await shop.restore({ atMs });
  const pids = () => sim.fleet.machines.flatMap(({ manager }) => manager.running().map((unit) => manager.pid(unit)));
  const before = pids();
  sim.disks.onTask = ({ task }) => {
    if (task.type === "restore" && task.volumes.some(({ id }) => id.includes("uploads"))) throw new Error("no space");
    return 10;
  };
  expect(await shop.restore()).toMatch(/no space. Neither the data nor the release was changed/);
  sim.disks.onTask = ({ task }) => (task.type === "restore" ? 20 * MINUTE_MS : 10);
  const request = { volume: "shop" };
  const [first, second] = [
    await operator.call("restoreBackup", request),
    await operator.call("restoreBackup", request),
  ];
  expect(second.operations[0]?.id).toBe(first.operations[0]?.id);
  await expect(operator.call("restoreBackup", { ...request, atMs })).rejects.toThrow("is already being restored");
  await operator.call("cancelOperation", {}, first.operations[0]?.id);
  await shop.settle();
  expect([pids(), await versions()]).toEqual([before, "v1 on 1"]);
  await shop.restore({}, "undoVolume");
  expect(await versions()).toBe("v2 on 2");
});

it("keeps the services stopped if only some volumes were replaced, until the operator decides", async () => {
  const { shop, sim, operator, now, versions, problems } = await start();
  const atMs = now();
  await shop.deploy(describeShop(2));
  // The uploads fail only when the rows have been replaced.
  const { machineId } = sim.volume("shop_uploads");
  sim.disks.onTask = (assignment) =>
    assignment.task.type === "check-unused" && assignment.machineId === machineId ? HOUR_MS : 10;
  expect(sim.volume("shop_db").machineId).not.toBe(sim.volume("shop_uploads").machineId);
  const { operations } = await operator.call("restoreBackup", { volume: "shop", atMs });
  await sim.fleet.until("the services stop", () => sim.view.get("restore", "shop")?.phase === "stopping");
  await expect(operator.deploy(describeShop(3))).rejects.toThrow("shop is stopped for a restore");
  await shop.settle();
  expect((await operator.call("getOperation", {}, operations[0]?.id)).end?.message).toContain("Only shop_db got");
  expect([await versions(), await problems()]).toEqual([" on 1", expect.stringContaining("The services stay stopped")]);
  sim.disks.onTask = () => 10;
  await shop.restore({}, "undoVolume");
  expect([await versions(), await problems()]).toEqual(["v2 on 2", expect.not.stringContaining("stopped")]);
});

describe.each(["switching", "starting"])("a restore that loses a machine in the phase %s", (phase) => {
  async function loseMachine() {
    const { shop, sim, operator, versions } = await start();
    const readRestore = () => sim.view.get("restore", "shop");
    const machine = sim.fleet.machines.find(({ id }) => id === sim.volume("shop_uploads").machineId);
    assert(machine !== undefined);
    await operator.call("restoreBackup", { volume: "shop" });
    const isCommitted = () => sim.volume("shop_uploads").replaced !== undefined;
    await sim.fleet.until("the phase has begun", () => isCommitted() && readRestore()?.phase === phase, 5 * MINUTE_MS);
    machine.kill();
    await sim.fleet.run(2 * MINUTE_MS);
    return { shop, sim, operator, machine, readRestore, versions };
  }

  it("ends with the remedy, and the service still starts if the machine returns", async () => {
    const { sim, operator, machine, readRestore, versions } = await loseMachine();
    const { activity } = await operator.call("getOperation", {}, readRestore()?.id);
    expect(activity).toBe(`waiting for ${machine.id}, which is offline`);
    await sim.skip(10 * MINUTE_MS);
    const message = expect.stringMatching(/is offline, so shop-web cannot start.*--machine MACHINE --force/);
    expect(readRestore()?.end).toMatchObject({ isSuccess: false, message });
    machine.startFleetd();
    await sim.fleet.run(2 * MINUTE_MS);
    expect(await versions()).toBe("v1 on 1");
    expect(sim.view.get("service", "shop-web")?.failure).toBeUndefined();
  });

  it.each([0, 30])("can be repeated on another machine after %i minutes", async (minutes) => {
    const { shop, sim, versions } = await loseMachine();
    await sim.skip(minutes * MINUTE_MS);
    // The first restore has deployed release 2, and the database has had a backup since.
    expect(await shop.restore({ machineId: "m4", isForced: true })).toMatch(/^restored release 2 and its data\./);
    expect(await versions()).toBe("v1 on 1");
  });
});

it("reports the restore point before a failed migration, and returns to it", async () => {
  const { shop, sim, problems } = await start();
  for (let attempt = 0; attempt < 3; attempt++) await shop.deploy(describeShop(2, "fail"));
  await sim.skip(3 * DAY_MS);
  const backup = /failed deploy of shop-migrate .* backup restore shop_db --id (\w+)/.exec(await problems())?.[1];
  // A restore of the newest point does not repair anything, so the protection stays.
  await shop.restore();
  await sim.skip(DAY_MS);
  expect(shop.schema.isDamaged).toBe(true);
  await shop.restore({ backup });
  expect([shop.schema, await problems()]).toEqual([
    { version: 1, isDamaged: false },
    expect.not.stringContaining("failed deploy"),
  ]);
});

it("suggests the whole project if the migration has succeeded and only the application has failed", async () => {
  const { shop, operator, versions } = await start();
  await shop.deploy(describeShop(2).map((one) => (one.name === "web" ? { ...one, behaviour: "fail" } : one)));
  const { restoreCommands = [] } = (await operator.call("getService", {}, "shop-web")).backup ?? {};
  const backup = restoreCommands.flatMap((one) => /restore shop --id (\w+)/.exec(one)?.[1] ?? [])[0];
  expect([restoreCommands.length, backup]).toEqual([1, expect.any(String)]);
  await shop.restore({ backup });
  expect(await versions()).toBe("v1 on 1");
});

it("keeps naming the release that last ran after the rollback of a stopped project", async () => {
  const { shop, sim, operator } = await start();
  await shop.deploy(describeShop(2));
  const backUp = async () => {
    await shop.settle();
    await operator.call("runBackup", { volumes: [] });
    await sim.settle();
    const { release = "" } = sim.volume("shop_uploads").backups.at(-1)?.stamp ?? {};
    return sim.view.get("saved", release)?.services["shop-web"]?.image;
  };
  await operator.call("stopProject", {}, "shop");
  await operator.call("rollbackProject", {}, "shop");
  expect(await backUp()).toBe("web:2");
  await operator.call("scale", { replicas: 0 }, "shop-web");
  expect(await backUp()).toBe("web:2");
  await operator.call("scale", { replicas: 1 }, "shop-web");
  await operator.call("startProject", {}, "shop");
  expect(await backUp()).toBe("web:1");
});

describe("after the loss of the cluster", () => {
  it("keeps the newest release if the backup after its deploy has left the cluster", async () => {
    const { shop, versions } = await start();
    await shop.deploy(describeShop(2));
    await shop.recover();
    expect(await versions()).toBe("v2 on 2");
  });

  it("returns to the earlier release otherwise, and runs the migration again with the next deploy", async () => {
    const { shop, sim, versions } = await start();
    sim.disks.onTask = ({ task }) => {
      if (task.type === "upload" && shop.schema.version === 2) throw new Error("the location is unreachable");
      return 10;
    };
    // The new volume has no backup, and the earlier release does not need it.
    const mounts = { "/data": "shop_uploads", "/new": "shop_new" };
    await shop.deploy(describeShop(2).map((one) => (one.name === "web" ? { ...one, mounts } : one)));
    await shop.recover();
    expect(await versions()).toBe("v1 on 1");
    await shop.deploy(describeShop(2));
    expect(await versions()).toBe("v2 on 2");
  });

  it("returns to a chosen time, even if the project was destroyed later", async () => {
    const { shop, sim, operator, now, versions } = await start();
    const atMs = now();
    await shop.deploy(describeShop(2));
    for (const { name } of operator.listServices()) await operator.call("destroyService", {}, name);
    await shop.settle();
    const owner = { project: "shop", sinceMs: 0, destroyedMs: now() };
    await sim.decide((_, change) => change.put("owner", "shop-db", owner));
    await shop.recover({ atMs });
    expect(await versions()).toBe("v1 on 1");
  });
});

describe("with a log volume", () => {
  const LOGGED = { mounts: { "/data": "shop_db", "/log": "shop_log" }, backupLog: "/log" };

  async function startLogged() {
    const story = await start(describeShop(1, undefined, LOGGED));
    const { sim } = story;
    const listReplays = () =>
      sim.disks.history.flatMap(({ task }) =>
        task.type === "restore" ? task.volumes.flatMap((one) => one.replay ?? []) : [],
      );
    const pass = async (minutes: number) => {
      for (let i = 0; i < minutes; i++) await sim.skip(MINUTE_MS);
    };
    return { ...story, listReplays, pass };
  }

  it("ships the log every minute, also during a restore test or a move, and leaves no trace of that", async () => {
    const { sim, operator, listReplays, pass } = await startLogged();
    const count = (type: string) => sim.disks.history.filter(({ task }) => task.type === type).length;
    await pass(2);
    expect(listReplays()).toEqual([{}]);
    const [backups, states] = [count("backup"), count("save-state")];
    await pass(10);
    expect([count("backup") - backups, count("save-state") - states]).toEqual([10, 0]);
    expect(sim.volume("shop_log").backups.length).toBeLessThan(5);
    expect(
      (await operator.call("listOperations", {})).operations.filter(
        (one) => one.subject === "shop_log" && one.kind === "backup",
      ),
    ).toEqual([]);
    sim.disks.onTask = ({ task }) => (task.type === "trial" ? 3 * MINUTE_MS : 10);
    await operator.call("testBackup", { volumes: ["shop-db"] });
    await sim.settle();
    expect(count("backup") - backups).toBeGreaterThanOrEqual(13);
    sim.disks.onTask = ({ task }) => (task.type === "send" ? 90_000 : 10);
    const before = count("backup");
    await operator.call("moveVolume", { volume: "shop_db" });
    await sim.fleet.until("the copy is complete", () => count("finish-send") > 0, 10 * MINUTE_MS);
    expect(count("backup") - before).toBeGreaterThanOrEqual(2);
  });

  it("frees the space of its earlier snapshots every hour", async () => {
    const { sim, pass } = await startLogged();
    await pass(3);
    sim.disks.history.length = 0;
    await sim.skip(60 * MINUTE_MS);
    await pass(1);
    const { id, backups } = sim.volume("shop_log");
    const stored = [...sim.disks.repositories].flatMap(([key, { size }]) => (key.endsWith(id) ? size : []));
    expect(
      sim.disks.history.filter(({ task }) => task.type === "prune" && task.keep[0]?.repository === id),
    ).toHaveLength(2);
    expect(Math.max(...stored)).toBeLessThanOrEqual(backups.length + 2);
  });

  it("replays it to any time of any history, with the release of that time", async () => {
    const { shop, sim, now, versions, listReplays, pass, plan } = await startLogged();
    const mark = async () => {
      await pass(2);
      const atMs = now();
      await pass(1);
      return atMs;
    };
    const first = await mark();
    await shop.deploy(describeShop(2, undefined, LOGGED));
    const second = await mark();
    expect(await plan({ atMs: first + 999, exactMs: first })).toMatch(/shop_db returns to .* and its log\)/);
    await shop.restore({ atMs: first + 999, exactMs: first });
    expect([await versions(), listReplays().at(-1)]).toEqual(["v1 on 1", { untilMs: first }]);
    const third = await mark();
    const lineages = () =>
      sim.view
        .get("restore", "shop")
        ?.choices.flatMap(({ from, volume }) =>
          volume.includes("uploads")
            ? []
            : sim.view.get("volume", volume)?.backups.find(({ id }) => id === from?.backup)?.stamp?.lineage,
        );
    await shop.restore({ atMs: second });
    const abandoned = lineages();
    expect([await versions(), new Set(abandoned).size]).toEqual(["v2 on 2", 1]);
    await shop.restore({ atMs: third });
    expect([await versions(), listReplays().at(-1), new Set(lineages()).size]).toEqual([
      "v1 on 1",
      { untilMs: third },
      1,
    ]);
    expect(lineages()).not.toEqual(abandoned);
  });

  it("still replays it after the service was stopped", async () => {
    const { shop, sim, operator, now, listReplays, pass } = await startLogged();
    await pass(2);
    const atMs = now();
    await operator.call("scale", { replicas: 0 }, "shop-db");
    await shop.settle();
    await sim.skip(DAY_MS);
    await shop.restore({ volume: "shop_db", atMs });
    expect(listReplays().at(-1)).toEqual({ untilMs: atMs });
  });

  it.each(["shop", "shop_db"])("backs up %s after a restore only when the log has been replayed", async (volume) => {
    const { shop, sim, operator, now, pass, problems } = await startLogged();
    await pass(2);
    const atMs = now();
    await pass(1);
    await operator.call("stopProject", {}, "shop");
    await shop.settle();
    await shop.restore({ volume, atMs });
    const restoredMs = now();
    const listLater = () =>
      ["shop_db", "shop_log"].filter((name) => sim.volume(name).backups.some((one) => one.atMs >= restoredMs));
    await pass(1);
    await expect(operator.call("runBackup", { volumes: ["shop_db"] })).rejects.toThrow("Start the service first");
    await operator.call("runBackup", { volumes: [] });
    await sim.skip(2 * DAY_MS);
    expect(listLater()).toEqual([]);
    expect(await problems()).toContain("volume shop_db: its backups wait until its service has started");
    expect(await problems()).not.toMatch(/shop_(?:db|log): its last/);
    // The new release would otherwise begin with a backup.
    await shop.deploy(describeShop(2, undefined, LOGGED));
    await pass(2);
    expect(sim.volume("shop_db").backups.filter((one) => one.atMs >= restoredMs && one.cause === "deploy")).toEqual([]);
    expect([listLater(), await problems()]).toEqual([["shop_db", "shop_log"], expect.not.stringContaining("wait")]);
  });

  it("stays a log through several restores of a stopped project, which say that it stays stopped", async () => {
    const { shop, sim, operator, now, listReplays, pass } = await startLogged();
    await pass(2);
    const atMs = now();
    await pass(1);
    await operator.call("stopProject", {}, "shop");
    await shop.settle();
    await operator.call("restoreBackup", { volume: "shop", atMs });
    // The upkeep may look before the rollout has accepted the restored revision.
    await sim.fleet.until("it is deployed", () => sim.view.get("service", "shop-db")?.good === undefined);
    await sim.decide(refreshVolumes);
    await shop.settle();
    const message = sim.view.get("restore", "shop")?.end?.message;
    await shop.restore({ atMs, isInPlace: true });
    await sim.skip(2 * DAY_MS);
    await shop.restore({ volume: "shop_db", atMs: atMs - 1 });
    expect.soft(listReplays().at(-1)).toEqual({ untilMs: atMs - 1 });
    expect.soft(sim.volume("shop_log").backups.filter(({ log }) => log === undefined)).toEqual([]);
    expect(message).toContain("shop stays stopped until you run fleetctl start shop.");
  });

  it("never chooses by itself what a restore in place has saved before the replay", async () => {
    const { shop, sim, operator, now, listReplays, pass } = await startLogged();
    await pass(2);
    const atMs = now();
    await pass(1);
    await operator.call("stopProject", {}, "shop");
    await shop.settle();
    await shop.restore({ atMs });
    await pass(1);
    expect(await shop.restore({ atMs: atMs - 1, isInPlace: true })).toMatch(/^restored release 1.*repeat it$/);
    const saved = sim.volume("shop_db").backups.at(-1);
    expect(saved?.inconsistency).toContain("had not replayed");
    await pass(1);
    // The newest data is what the last restore has chosen, and not the backup that was waiting for its log.
    const count = listReplays().length;
    await shop.restore();
    expect(listReplays().slice(count)).toEqual([{ untilMs: atMs - 1 }]);
    await shop.restore({ volume: "shop_db", backup: saved?.id });
    const last = sim.disks.history.findLast(({ task }) => task.type === "restore")?.task;
    expect(last).toMatchObject({ volumes: [{ snapshot: saved?.snapshot }] });
  });

  it("replays it on the volume that the database had then", async () => {
    const { shop, sim, operator, now, listReplays, pass } = await startLogged();
    await pass(2);
    const atMs = now();
    await pass(1);
    const upgraded = { ...LOGGED, image: "db:2", mounts: { ...LOGGED.mounts, "/data": "shop_next" } };
    await shop.deploy(describeShop(1, undefined, upgraded), { forgetData: ["shop_db"] });
    await pass(3);
    expect(sim.volume("shop_log").backups.at(-1)?.log?.volumes).toEqual([sim.volume("shop_next").id]);
    const session = await operator.call("execInBackup", { service: "shop_db", atMs });
    await sim.fleet.until("it is planned", () => sim.view.get("operation", session.id)?.plan !== undefined);
    expect(sim.view.get("operation", session.id)?.plan?.restores?.flatMap(({ replay }) => replay ?? [])).toHaveLength(
      1,
    );
    await operator.call("cancelOperation", {}, session.id);
    await shop.restore({ atMs });
    expect([listReplays().at(-1), await operator.listRunning("db")]).toEqual([{ untilMs: atMs }, ["v1"]]);
  });

  it("looks for the last backups of the log after the loss of the cluster", async () => {
    const { shop, sim, operator, now, listReplays, pass } = await startLogged();
    const atMs = now();
    await pass(3);
    const series = sim.volume("shop_log").backups.at(-1)?.log?.series;
    await shop.recover();
    expect(listReplays().at(-1)).toEqual({ series });
    // The lost cluster has probably deleted the snapshots that its state lists.
    await shop.restore({ atMs });
    expect(listReplays().at(-1)).toEqual({ series, untilMs: atMs });
    await sim.decide(({ view }, change) => {
      const settings = view.single("backup");
      if (settings) change.putSingle("backup", { ...settings, ...OFF_SITE, isSuspended: undefined });
    });
    await operator.call("restoreBackup", { volume: "shop", atMs, isInPlace: true });
    const listVerified = () => sim.disks.history.flatMap(({ task }) => (task.type === "verify" ? task.snapshots : []));
    const findLog = () => listVerified().find(({ repository }) => repository === sim.volume("shop_log").id);
    await sim.fleet.until("the log is read", () => findLog() !== undefined);
    expect(findLog()).toMatchObject({ series });
  });

  it("deletes only those files of the log that no kept backup of the last day needs", async () => {
    const { sim } = await startLogged();
    for (let hours = 0; hours < 96; hours += 12) await sim.skip(12 * HOUR_MS);
    const { atMs = 0, log } = sim.volume("shop_log").backups.at(-1) ?? {};
    expect(sim.volume("shop_db").backups.map((one) => one.atMs)).toContain(log?.sinceMs);
    expect((atMs - (log?.sinceMs ?? 0)) / HOUR_MS).toSatisfy((hours: number) => hours >= 25 && hours <= 50);
  });
});
