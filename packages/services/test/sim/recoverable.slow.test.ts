// What the status promises, and what a restore or an undo then brings back. The judge checks the same at random.

import { describe, expect, it } from "vitest";
import { orderRestore } from "../../src/backups/core/orders.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { findRecoverableMs } from "../../src/backups/core/recoverable.ts";
import { formatVolumeMetrics } from "../../src/backups/monitoring.ts";
import { listClusterFindings } from "../../src/monitoring/conditions/cluster.ts";
import { describeShop } from "../../src/testing/sim-shop.ts";
import { LOGGED, ROWS, recover, start } from "./shop-stories.ts";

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

  it("shows the point in an earlier location, while the present one has only backups from the middle of a deploy", async () => {
    const original = await start({});
    const { sim, user } = await recover(original.shop);
    const pointMs = findRecoverableMs(sim.view, sim.volume("shop_db"));
    await user.deploy(describeShop(2, "hang"), { skipsBackup: true });
    await sim.skip(MINUTE_MS);
    const location = { id: "next", url: "s3:next", createdMs: sim.situation.nowMs, sealed: { keyId: "", file: "" } };
    await sim.submit(() => [{ kind: "configure", volumes: [], request: { settings: { location } } }]);
    await sim.skip(HOUR_MS);
    await user.call("runBackup", { volumes: ["shop_db"] });
    await sim.fleet.run(3 * MINUTE_MS);
    expect(sim.volume("shop_db").backups.at(-1)).toMatchObject({ location: "next", stamp: { code: "" } });
    expect(findRecoverableMs(sim.view, sim.volume("shop_db"))).toBe(pointMs);
    expect(pointMs).toBeLessThan(original.now());
  });

  it("claims no time while the state off-site lacks an undo", async () => {
    const { shop, sim, operator, pass, now, readStatus, problems } = await start();
    const atMs = now() - MINUTE_MS;
    await pass(5);
    await shop.restore({ volume: "shop-db", atMs, exactMs: atMs });
    await pass(3);
    sim.disks.isOffSiteDown = true;
    await operator.call("undoVolume", { volume: "shop_db" });
    await pass(3);
    const readUntilMs = async () =>
      (await readStatus()).recoverable?.find(({ volume }) => volume === "shop_db")?.untilMs;
    expect(await readUntilMs()).toBeUndefined();
    expect(await problems()).toContain(
      "error: volume shop_db: a recovery would bring back the data that its last undo",
    );
    sim.disks.isOffSiteDown = false;
    await pass(4);
    expect(await readUntilMs()).toBeGreaterThan(now() - 2 * MINUTE_MS);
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

  it("refuses one that a copy with --from would miss", async () => {
    const { shop, pass, now } = await start();
    await pass(3);
    const request = { volume: "shop_copy", from: "shop_db", atMs: now() - 2 * MINUTE_MS };
    await expect(shop.restore(request)).rejects.toThrow(/without its log.* --id /);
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
    sim.disks.brokenLog = { missingFiles: 3 };
    await pass(3);
    const series = new Set(sim.volume("shop_log").backups.map(({ log }) => log?.series));
    expect([series.size, await problems()]).toEqual([2, expect.stringContaining("3 of its files were deleted")]);
    await sim.skip(3 * DAY_MS);
    expect((await operator.call("planRestore", { volume: "shop", atMs })).plan.join()).toContain("and its log");
  });
});

it("makes a new base backup when a database begins another history", async () => {
  const { sim, pass, problems } = await start();
  const readSeries = () => sim.volume("shop_log").backups.at(-1)?.log?.series;
  const earlier = readSeries();
  sim.disks.brokenLog = { hasNewHistory: true };
  await pass(4);
  expect(readSeries()).not.toBe(earlier);
  expect(sim.volume("shop_db").backups.at(-1)?.stamp?.lineage).toBe(readSeries());
  expect(await problems()).not.toContain("shop_");
});

it("reports a database that was emptied together with its log, and offers all commits until then", async () => {
  const { sim, operator, pass, problems } = await start();
  const shipped = sim.volume("shop_log").backups.at(-1)?.id;
  sim.disks.brokenLog = { missingFiles: 3 };
  sim.disks.fileCount = 0;
  await pass(3);
  const reported = await problems();
  expect(reported).toContain("error: volume shop_db: it seems to have lost its data");
  expect(reported).toContain(`run fleetctl backup restore shop_db --id ${shipped}`);
  const { plan } = await operator.call("planRestore", { volume: "shop_db", backup: shipped });
  expect(plan.join()).toContain("and its log");
});

it("reports a loss of data until a restore has returned to a time before it", async () => {
  const { shop, sim, operator, problems } = await start({});
  const intact = sim.volume("shop_db").backups.at(-1)?.id;
  sim.disks.fileCount = 0;
  await operator.call("runBackup", { volumes: ["shop_db"] });
  await shop.settle();
  const { plan } = await operator.call("planRestore", { volume: "shop_db" });
  expect(plan.join()).toContain(`The last backup before the loss is ${intact}`);
  await shop.restore({ volume: "shop_db" });
  expect(await problems()).toContain("it seems to have lost its data");
  sim.disks.fileCount = 1;
  await shop.restore({ volume: "shop_db", backup: intact });
  expect(await problems()).not.toContain("it seems to have lost its data");
  await shop.restore({ volume: "shop_db" });
  expect(await problems()).not.toContain("it seems to have lost its data");
});

describe("an imported volume that no service uses", () => {
  async function startWithImport() {
    const story = await start({});
    await story.operator.call("importVolume", { volume: "shop_mail" });
    await story.sim.settle();
    return story;
  }

  it("is backed up, and can be restored after a disaster", async () => {
    const { shop, sim, pass } = await startWithImport();
    await sim.skip(15 * MINUTE_MS);
    await pass(2);
    const copy = (await recover(shop)).sim;
    expect(copy.volume("shop_mail").backups).toHaveLength(1);
    const restored = await copy.command((now) => orderRestore(now, "shop_mail", { machineId: "n1" }));
    expect(restored).toMatch(/^restored the backup/);
  });

  it("is reported if that fails", async () => {
    const { sim, problems } = await startWithImport();
    sim.disks.isOffSiteDown = true;
    await sim.skip(15 * MINUTE_MS);
    expect(await problems()).toContain("error: volume shop_mail:");
  });

  it("follows the settings of its first service", async () => {
    const { shop, sim, operator } = await startWithImport();
    const mail = { name: "mail", version: 1, replicas: 1, mounts: { "/data": "shop_mail" }, backup: false };
    await shop.deploy([...describeShop(1), mail]);
    await operator.call("destroyService", {}, "shop-mail");
    await shop.settle();
    await sim.skip(DAY_MS);
    expect(sim.volume("shop_mail").backups).toEqual([]);
  });
});

describe.each([
  ["without a log", {}, HOUR_MS],
  ["with a log", LOGGED, 10 * MINUTE_MS],
])("the deleted off-site repository of a database %s", (_, db, intervalMs) => {
  it.each([
    ["on a server", Infinity],
    ["nowhere else", 0],
  ])("is reported and replaced if its backups are %s", async (_where, capacity) => {
    const { shop, sim, operator, pass, readStatus, problems } = await start(db);
    const readUntilMs = async () =>
      (await readStatus()).recoverable?.find(({ volume }) => volume === "shop_db")?.untilMs;
    for (const { id } of sim.fleet.machines) sim.disks.capacities.set(id, capacity);
    await sim.fleet.run(2 * MINUTE_MS);
    await operator.call("runBackup", { volumes: ["shop_db"] });
    await pass(2);
    const { id, backups } = sim.volume("shop_db");
    expect(backups.at(-1)?.serverId === undefined).toBe(capacity === 0);
    expect(await readUntilMs()).toBeDefined();

    sim.disks.repositories.delete(`off-site ${id}`);
    // `skip` would also wait for the repair.
    const skewMs = sim.skewMs + intervalMs;
    for (const machine of sim.fleet.machines) sim.skewsMs.set(machine, skewMs);
    await sim.fleet.until("a check has failed", () => sim.volume("shop_db").failures.offSite !== undefined, MINUTE_MS);
    expect(findRecoverableMs(sim.view, sim.volume("shop_db"))).toBeUndefined();
    expect(await problems()).toMatch(/error: volume shop_db: .* been deleted from the off-site location/);

    await sim.skip(15 * MINUTE_MS);
    await pass(3);
    expect(await problems()).not.toContain("error");
    expect((await recover(shop)).started).toContain("shop-db@1.service");
  });
});

it("forgets no off-site copy while the location cannot be checked", async () => {
  const { sim, problems } = await start({});
  const { backups } = sim.volume("shop_db");
  sim.disks.isOffSiteDown = true;
  await sim.skip(HOUR_MS);
  expect(await problems()).toContain("warning: volume shop_db: checking the off-site copies failed");
  expect(sim.volume("shop_db").backups[0]?.location).toBe(backups[0]?.location);
  sim.disks.isOffSiteDown = false;
  await sim.skip(HOUR_MS);
  expect(await problems()).not.toContain("shop_db");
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

  it.each(["shop", "shop_db"])("cannot be deleted in advance while %s is being restored", async (volume) => {
    const { shop, operator } = await start({});
    await operator.call("restoreBackup", { volume });
    const remove = () => operator.call("removeVolume", { volume: "shop_db", scope: "old-copies" });
    await expect(remove()).rejects.toThrow("the data of shop_db is being replaced");
    await shop.settle();
    expect((await remove()).operations).toHaveLength(1);
  });

  it("of a log does not return without that of its data", async () => {
    const { shop, operator } = await start();
    await shop.restore({ volume: "shop-db" });
    await operator.call("removeVolume", { volume: "shop_db", scope: "old-copies" });
    await shop.settle();
    await expect(shop.restore({ volume: "shop-db" }, "undoVolume")).rejects.toThrow("only the log shop_log");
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

it("goes on shipping the log after a one-off command has used its volume", async () => {
  const { sim, operator, pass, now } = await start();
  await operator.call("runCommand", { command: ["psql"] }, "shop-db");
  await pass(10);
  expect(now() - (findRecoverableMs(sim.view, sim.volume("shop_db")) ?? 0)).toBeLessThan(2 * MINUTE_MS);
});

describe("a database with a log that also mounts the uploads", () => {
  async function planRestoreWith(volume: string): Promise<string> {
    const { sim, operator, pass } = await start({ ...LOGGED, mounts: { ...LOGGED.mounts, "/import": volume } });
    await sim.skip(HOUR_MS);
    await pass(3);
    const { plan } = await operator.call("planRestore", { volume: "shop_db" });
    return plan.join("\n");
  }

  it("is restored without them if it only reads them", async () => {
    const plan = await planRestoreWith("shop_uploads,readOnly=true");
    expect(plan).toMatch(/shop_db returns .* and its log/);
    expect(plan).not.toContain("shop_uploads");
  });

  it("does not promise that its log brings them back", async () => {
    expect(await planRestoreWith("shop_uploads")).toContain("WARNING: the log has only the database's own changes");
  });
});
