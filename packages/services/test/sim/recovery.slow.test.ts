// What the status promises, and what a restore or a recovery then brings back. The judge checks the same at random.
import { describe, expect, it, onTestFinished } from "vitest";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { formatVolumeMetrics } from "../../src/backups/monitoring.ts";
import { listClusterFindings } from "../../src/monitoring/conditions/cluster.ts";
import { defineService, type FileService } from "../../src/testing/sim-operator.ts";
import { recoverElsewhere } from "../../src/testing/sim-recovery.ts";
import { describeShop, SimShop } from "../../src/testing/sim-shop.ts";
import type { SimVolumes } from "../../src/testing/sim-volumes.ts";

const LOGGED = { mounts: { "/data": "shop_db", "/log": "shop_log" }, backupLog: "/log" };
const ROWS = "/var/lib/rkt/volumes/shop_db";

async function start(db: Partial<FileService> = LOGGED) {
  const shop = await SimShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  const { sim, operator } = shop;
  const pass = async (minutes: number) => {
    for (let i = 0; i < minutes; i++) await sim.skip(MINUTE_MS);
  };
  await shop.deploy(describeShop(1, undefined, db));
  await sim.skip(HOUR_MS);
  await pass(2);
  const readStatus = () => operator.call("getBackupStatus", {});
  return {
    shop,
    sim,
    operator,
    pass,
    now: () => sim.situation.nowMs,
    readStatus,
    problems: async () =>
      (await readStatus()).problems.map(({ severity, message }) => `${severity}: ${message}`).join("\n"),
  };
}

/** Recovers on a new server, and returns the units in the order of their starts. */
async function recover({ sim: original }: SimShop, slowMs = 100) {
  const started: string[] = [];
  const { sim, user } = await recoverElsewhere(original, (copy) => {
    copy.onStart = (_, unit) => started.push(unit);
    copy.disks.onTask = ({ task }) => (task.type === "restore" ? slowMs : 100);
  });
  onTestFinished(() => sim[Symbol.asyncDispose]());
  await sim.fleet.run(60_000 + 8 * slowMs);
  const plan = (await user.call("listOperations", {})).operations.flatMap((one) => one.plan ?? []).join("\n");
  return { sim, started, plan };
}

describe("the status", () => {
  it("reports a log that is two minutes behind, until the storage is back", async () => {
    const { sim, pass, now, readStatus, problems } = await start();
    const readAgeMs = async () => now() - ((await readStatus()).recoverable?.[0]?.untilMs ?? 0);
    expect(await readAgeMs()).toBeLessThan(2 * MINUTE_MS);
    sim.disks.isOffSiteDown = true;
    await pass(3);
    expect(await readAgeMs()).toBeGreaterThan(3 * MINUTE_MS);
    expect(await problems()).toMatch(
      /error: volume shop_db: it is recoverable only up to .* the location is unreachable/,
    );
    expect(formatVolumeMetrics(sim.situation)).toMatch(/fleet_volume_behind\{volume="shop_db".* 1/);
    sim.disks.isOffSiteDown = false;
    await pass(2);
    expect(await problems()).not.toContain("error");
  });

  it("claims no time after a secret that has not arrived off-site", async () => {
    const { shop, sim, operator, pass, problems } = await start();
    sim.disks.onTask = ({ task }) => {
      if (task.type === "save-state") throw new Error("the repository is damaged");
      return 100;
    };
    await operator.setSecret("key", "two");
    await shop.settle();
    await pass(3);
    expect(await problems()).toContain("because a changed secret or release is not off-site yet");
  });

  it("names the loss and the command when the database's machine has died", async () => {
    const { shop, sim, operator } = await start();
    const { machineId } = sim.volume("shop_db");
    sim.fleet.machines.find(({ id }) => id === machineId)?.kill();
    await sim.fleet.run(60_000);
    const message = listClusterFindings(sim.situation).find(({ name }) => name === "shop-db")?.message;
    const command = /run: fleetctl backup restore (\S+) --machine (\S+) --force\. Then shop_db would lose what/.exec(
      `${message}`,
    );
    await operator.call("restoreBackup", { volume: `${command?.[1]}`, machineId: command?.[2], isForced: true });
    await shop.settle();
    expect([sim.volume("shop_log").machineId, await operator.listRunning("db")]).toEqual([command?.[2], ["v1"]]);
  });
});

describe("a restore to a time", () => {
  it("refuses one in a gap, and names the nearest", async () => {
    const { shop, sim, operator, pass, now } = await start();
    const first = now();
    await pass(2);
    await operator.call("stopProject", {}, "shop");
    await shop.settle();
    await shop.restore({ atMs: first });
    await pass(5);
    const atMs = now();
    await operator.call("startProject", {}, "shop");
    await shop.settle();
    await pass(2);
    const { spans = [] } = await operator.call("listBackups", { volume: "shop_db" });
    expect(spans.map(({ untilMs }) => untilMs < atMs)).toEqual([true, false]);
    for (const volume of ["shop", "shop_db"])
      await expect(shop.restore({ volume, atMs })).rejects.toThrow(
        /cannot return to .* repeat the command with --at '/,
      );
    await shop.restore({ volume: "shop_db", atMs: spans[0]?.untilMs });
    expect(sim.volume("shop_db").oldCopies).toHaveLength(2);
  });

  it("refuses one in the middle of a migration for the project, but not for the database", async () => {
    const { shop, sim, operator, pass, now } = await start();
    const slow = describeShop(2, "slow", LOGGED).map((one) => ({ ...one, timeoutMs: HOUR_MS }));
    await operator.deploy(slow);
    await sim.fleet.run(100_000);
    const atMs = now();
    await shop.settle();
    await pass(2);
    await expect(shop.restore({ atMs })).rejects.toThrow("a deploy or a restore was under way");
    expect((await operator.call("planRestore", { volume: "shop_db", atMs })).plan.join()).toContain("and its log");
  });

  it("reaches every second of the last 30 days with a few backups of the log", async () => {
    const { sim, operator, now } = await start();
    for (let hours = 0; hours < 35 * 24; hours += 12) await sim.skip(12 * HOUR_MS);
    const { spans = [] } = await operator.call("listBackups", { volume: "shop" });
    expect(spans.map(({ fromMs }) => Math.floor((now() - fromMs) / DAY_MS))).toEqual([expect.toBeOneOf([30, 31, 32])]);
    expect(sim.volume("shop_log").backups.length).toBeLessThan(35);
  });

  it("keeps the backups of a log whose files were deleted, and begins it again", async () => {
    const { sim, operator, pass, now, problems } = await start();
    const atMs = now();
    await pass(1);
    sim.disks.missingFiles = 3;
    await pass(3);
    const series = new Set(sim.volume("shop_log").backups.map(({ log }) => log?.series));
    expect([series.size, await problems()]).toEqual([2, expect.stringContaining("3 of its files were deleted")]);
    await sim.skip(3 * DAY_MS);
    expect((await operator.call("planRestore", { volume: "shop", atMs })).plan.join()).toContain("and its log");
  });
});

describe("an old copy", () => {
  it("can be chosen after two restores, together with its release", async () => {
    const { shop, sim, operator, pass, now } = await start({});
    const atMs = now();
    await shop.deploy(describeShop(2));
    await pass(1);
    await shop.restore({ atMs });
    await shop.restore({ atMs });
    const { oldCopies = [] } = await operator.call("listBackups", { volume: "shop" });
    const backup = oldCopies[0]?.id;
    const session = await operator.call("execInBackup", { service: "shop-db", backup });
    await operator.call("browseBackup", { volume: "shop_db", backup });
    await sim.settle();
    expect(sim.view.get("operation", session.id)?.end?.message).toBe("a client has looked into an old copy");
    expect(sim.disks.history.map(({ task }) => task.type)).toEqual(
      expect.arrayContaining(["clone-copy", "browse-copy"]),
    );
    await shop.restore({ volume: "shop_db", backup }, "undoVolume");
    expect([await operator.listRunning("web"), shop.schema.version]).toEqual([["v2"], 2]);
  });

  it("stays and is reported if it has changes that are in no backup, and expires otherwise", async () => {
    const { shop, sim, operator, problems } = await start({});
    const listCopies = () => [...sim.disks.directories.keys()].filter((key) => key.includes(`${ROWS} old`));
    await shop.restore({ volume: "shop_db" });
    await sim.skip(HOUR_MS);
    const [unsaved] = listCopies();
    await operator.call("runBackup", { volumes: [] });
    await shop.settle();
    await shop.restore({ volume: "shop_db" });
    sim.disks.findChangeTime = () => 0;
    for (let week = 0; week < 3; week++) await sim.skip(7 * DAY_MS);
    expect([listCopies(), await problems()]).toEqual([
      [unsaved],
      expect.stringContaining("changes that are in no backup"),
    ]);
    await operator.call("removeVolume", { volume: "shop_db", scope: "old-copies" });
    await sim.settle();
    expect(listCopies()).toEqual([]);
  });
});

describe("a recovery", () => {
  it("finds a log of which the saved state knows only the base", async () => {
    const { shop, sim, pass, now } = await start();
    await shop.restore({ volume: "shop_db" });
    await pass(2);
    const { id, backups } = sim.volume("shop_log");
    const series = backups.at(-1)?.log?.series;
    const earlier = backups.filter(({ log }) => log?.series !== series);
    sim.offSiteState = sim.offSiteState?.map((entry) =>
      entry.key.endsWith(`/volume/${id}`)
        ? { ...entry, value: JSON.stringify({ ...JSON.parse(entry.value), backups: earlier }) }
        : entry,
    );
    const { sim: copy } = await recover(shop);
    const restored = copy.disks.history.flatMap(({ task }) => (task.type === "restore" ? task.volumes : []));
    expect(restored.find((one) => one.id === id)?.replay).toEqual({ series });
    expect(now() - (copy.view.get("restore", "shop")?.atMs ?? 0)).toBeLessThan(2 * MINUTE_MS);
  });

  it("gives a database the secret that it had when its data was backed up", async () => {
    const { shop, sim, operator, pass } = await start({});
    const first = sim.view.get("secret", "key")?.content;
    await operator.setSecret("key", "two");
    await shop.settle();
    await pass(1);
    const { sim: copy, plan } = await recover(shop);
    expect(plan).toContain("the secret key returns to its value of that time");
    expect(copy.view.get("service", "shop-db")?.good?.runtime.secrets).toEqual([{ name: "key", content: first }]);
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
    await operator.setSecret("key", "two");
    await shop.settle();
    await pass(2);
    expect((await recover(shop)).sim.view.get("secret", "key")?.content).toBe(first);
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
    expect(await problems()).toContain("volume shop_db: it is recoverable only up to");
    await sim.fleet.run(40_000);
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
    await operator.call("removeBackup", { volume: "shop_db", backup: sim.volume("shop_db").backups.at(-1)?.id ?? "" });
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

describe("a recovery takes the newest data", () => {
  const readRows = (sim: SimVolumes) => sim.volume("shop_db").backups.at(-1)?.id ?? "none";
  const deployAs = async (
    { shop, operator }: Awaited<ReturnType<typeof start>>,
    project: string,
    file: FileService,
  ) => {
    const service = defineService(file);
    const runtime = { ...service.runtime, project };
    await operator.call("deploy", { services: [{ ...service, name: `${project}-${file.name}`, runtime }] });
    await shop.settle();
  };
  const database = { version: 1, image: "db:1", replicas: 1, minReadyMs: 0 };

  it("of a volume that has moved to another project", async () => {
    const story = await start({});
    const { shop, sim, operator, pass } = story;
    await operator.call("destroyService", {}, "shop-db");
    await shop.settle();
    await deployAs(story, "store", { ...database, name: "db", declared: ["/data"], mounts: { "/data": "shop_db" } });
    await sim.skip(DAY_MS);
    await pass(2);
    const { plan } = await recover(shop);
    expect(plan.match(/the volume shop_db .*/g)).toEqual([expect.stringContaining(readRows(sim))]);
  });

  it("of a volume that another project reads", async () => {
    const story = await start({});
    const { sim, operator, pass } = story;
    await deployAs(story, "admin", { ...database, name: "viewer", mounts: { "/view:ro": "shop_db" } });
    await sim.skip(DAY_MS);
    await pass(2);
    expect((await operator.call("planRestore", { volume: "shop" })).plan.join()).toContain(readRows(sim));
  });

  it.each([
    ["without a log", {}],
    ["with a log", LOGGED],
  ])("%s, after the clock has been a year ahead", async (_, db) => {
    const { shop, sim, pass, problems } = await start(db);
    await sim.skip(365 * DAY_MS);
    await pass(2);
    await sim.skip(-365 * DAY_MS);
    await pass(6);
    expect(await problems()).not.toContain("recoverable only");
    expect((await recover(shop)).plan).toMatch(/^shop returns to the restore point \w+ of 2026-/);
  });

  it("after the log has been turned off", async () => {
    const { shop, sim, operator, pass } = await start();
    const services = describeShop(1).map(defineService);
    await operator.call("deploy", { services, forgetData: ["shop_log"] });
    await shop.settle();
    await sim.skip(DAY_MS);
    await pass(2);
    expect((await recover(shop)).started).toContain("shop-db@1.service");
  });

  it("that an undo has not given up", async () => {
    const { shop, sim, operator, pass, now } = await start({});
    const atMs = now();
    await sim.skip(DAY_MS);
    await pass(2);
    const wanted = readRows(sim);
    await shop.restore({ volume: "shop_db", atMs });
    await sim.skip(HOUR_MS);
    await pass(2);
    expect(readRows(sim)).not.toBe(wanted);
    await operator.call("undoVolume", { volume: "shop_db" });
    await shop.settle();
    await pass(2);
    expect((await recover(shop)).plan).toContain(`(the backup ${wanted})`);
  });

  it("up to a time before the database got another volume", async () => {
    const { shop, sim, operator, pass, now } = await start({});
    const atMs = now();
    await shop.deploy(describeShop(1, undefined, { version: 2, mounts: { "/data": "shop_db", "/more": "shop_more" } }));
    await operator.call("runBackup", { volumes: ["shop"] });
    await pass(3);
    const recovery = await recoverElsewhere(sim, () => {}, { atMs });
    onTestFinished(() => recovery.sim[Symbol.asyncDispose]());
    await recovery.sim.fleet.run(90_000);
    expect(await recovery.user.listRunning("db")).toEqual(["v1"]);
  });

  it("of a volume that is no longer a log", async () => {
    const { shop, sim, pass } = await start();
    await shop.deploy(describeShop(1, undefined, { mounts: LOGGED.mounts }));
    await sim.skip(DAY_MS);
    await pass(2);
    expect((await recover(shop)).plan).toContain("the volume shop_log returns to");
  });

  it("of the database, although the uploads have had no backup since a deploy", async () => {
    const { shop, sim, operator, pass } = await start({});
    const { id } = sim.volume("shop_uploads");
    sim.disks.onTask = ({ task }) => {
      const isDeployed = sim.view.get("service", "shop-web")?.good?.revision === 2;
      if (isDeployed && task.type === "backup" && task.volumes.some((one) => one.id === id)) throw new Error("EIO");
      return 100;
    };
    await operator.deploy(describeShop(2));
    await shop.settle();
    await sim.skip(DAY_MS);
    await pass(2);
    const { plan } = await recover(shop);
    expect(plan).toContain(readRows(sim));
    expect(plan).toContain("WARNING: the volume shop_uploads has no backup that has run with this release");
  });

  it("of the uploads, although a rollback has brought back the code of much older ones", async () => {
    const { shop, sim, operator, pass } = await start();
    await shop.deploy(describeShop(2, undefined, LOGGED));
    await sim.skip(2 * DAY_MS);
    const { id } = sim.volume("shop_uploads");
    sim.disks.onTask = ({ task }) => {
      const isBack = sim.view.get("service", "shop-web")?.good?.revision === 3;
      if (isBack && task.type === "backup" && task.volumes.some((one) => one.id === id)) throw new Error("EIO");
      return 100;
    };
    await operator.call("rollback", {}, "shop-web");
    await shop.settle();
    await pass(3);
    const newest = sim.volume("shop_uploads").backups.at(-1)?.id;
    const { choices } = (await recover(shop)).sim.view.get("restore", "shop") ?? {};
    expect(choices?.find(({ volume }) => volume === id)?.from?.backup).toBe(newest);
  });

  it("of the database, although another one has been stopped since a restore", async () => {
    const { shop, sim, operator, pass, now } = await start({});
    const mounts = { "/data": "shop_stats", "/log": "shop_log" };
    const stats = { name: "stats", version: 1, replicas: 1, declared: ["/data"], mounts, backupLog: "/log" };
    await shop.deploy([...describeShop(1), stats]);
    await sim.skip(HOUR_MS);
    await pass(3);
    const atMs = now() - 70_000;
    await operator.call("scale", { replicas: 0 }, "shop-stats");
    await shop.settle();
    await shop.restore({ atMs, exactMs: atMs });
    await sim.skip(2 * DAY_MS);
    await pass(2);
    const { plan } = await recover(shop);
    expect(plan).toContain(readRows(sim));
    expect(plan).not.toContain("WARNING");
  });

  it("with the password of the database's backup, although the uploads are newer", async () => {
    const { shop, sim, operator, pass } = await start({});
    const content = sim.view.get("secret", "key")?.content;
    await operator.setSecret("key", "two");
    await shop.settle();
    await operator.call("runBackup", { volumes: ["shop_uploads"] });
    await pass(3);
    const recovered = await recover(shop);
    expect(recovered.plan).toContain("the secret key returns to its value of that time");
    expect(recovered.sim.view.get("secret", "key")?.content).toBe(content);
  });
});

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
  await sim.skip(HOUR_MS);
  sim.touch("shop-db@1.service");
  await operator.call("moveVolume", { volume: "shop_db", machineId: target?.id ?? "" });
  await shop.settle();
  target?.kill();
  sim.removed.push(target?.id ?? "");
  await sim.fleet.run(MINUTE_MS);
  expect(await problems()).toContain("run: fleetctl volume undo shop-db.");
  await shop.restore({ volume: "shop-db", machineId: homeId, isForced: true });
  await sim.skip(8 * DAY_MS);
  await sim.skip(HOUR_MS);
  expect(sim.volume("shop_db").oldCopies.filter(({ isMoved }) => isMoved)).toHaveLength(1);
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
      `First run fleetctl move shop-db@1 ${machineId}`,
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
