// Which of several backups, logs and copies a recovery chooses.

import { assert, describe, expect, it, onTestFinished } from "vitest";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { findRecoverableMs } from "../../src/backups/core/recoverable.ts";
import { planOwners } from "../../src/credentials/core/owners.ts";
import { defineService, type FileService } from "../../src/testing/sim-operator.ts";
import { recoverElsewhere } from "../../src/testing/sim-recovery.ts";
import { describeShop } from "../../src/testing/sim-shop.ts";
import type { SimVolumes } from "../../src/testing/sim-volumes.ts";
import { changeSecretUnsaved, failBackups, LOGGED, ROWS, recover, start } from "./shop-stories.ts";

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

  it("of a database with a log that has moved to another project", async () => {
    const story = await start();
    const { shop, operator, pass } = story;
    for (const { name } of operator.listServices()) await operator.call("destroyService", {}, name);
    await shop.settle();
    await deployAs(story, "store", { name: "db", ...database, ...LOGGED });
    await pass(3);
    expect((await recover(shop)).plan).toContain("the volume shop_db replays its log");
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

  it("with its release, although the clock was ahead during an earlier deploy", async () => {
    const { shop, sim, pass } = await start();
    await sim.skip(DAY_MS);
    await shop.deploy(describeShop(2, undefined, LOGGED));
    await sim.skip(-DAY_MS);
    await pass(3);
    await shop.deploy(describeShop(3, undefined, LOGGED));
    await sim.skip(3 * HOUR_MS);
    await pass(3);
    expect(await (await recover(shop)).user.listRunning("web")).toEqual(["v3"]);
  });

  it("although the clock was ahead during a restore", async () => {
    const { shop, sim, pass, now } = await start();
    const atMs = now() - MINUTE_MS;
    await sim.skip(DAY_MS);
    await shop.restore({ volume: "shop-db", atMs });
    await sim.skip(-DAY_MS);
    await pass(3);
    await sim.skip(3 * HOUR_MS);
    await pass(3);
    expect(findRecoverableMs(sim.view, sim.volume("shop_db"))).toBeGreaterThan(now() - 2 * MINUTE_MS);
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

  it("although a restored service has never become ready", async () => {
    const { shop, sim, operator, pass } = await start({});
    sim.onProbe = (unit) => (unit.startsWith("shop-web") ? "nothing listens" : undefined);
    await operator.call("restoreBackup", { volume: "shop" });
    await pass(10);
    await sim.skip(DAY_MS);
    await operator.call("runBackup", { volumes: ["shop_db"] });
    await pass(3);
    expect(sim.view.get("service", "shop-web")?.phase).toBe("paused");
    expect((await recover(shop)).plan).toMatch(new RegExp(`shop_db returns to .*the backup ${readRows(sim)}`));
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

  it.each([false, true])(
    "that a second restore has returned to (after another try and its undo: %s)",
    async (isUndone) => {
      const { shop, sim, operator, pass, now } = await start({});
      const atMs = now();
      await sim.skip(DAY_MS);
      await pass(2);
      const wanted = readRows(sim);
      const laterMs = now();
      await shop.restore({ volume: "shop_db", atMs });
      await sim.skip(HOUR_MS);
      await pass(2);
      expect(readRows(sim)).not.toBe(wanted);
      await shop.restore({ volume: "shop_db", atMs: laterMs });
      if (isUndone) {
        await shop.restore({ volume: "shop_db", atMs });
        await operator.call("undoVolume", { volume: "shop_db" });
        await shop.settle();
      }
      await pass(2);
      expect((await recover(shop)).plan).toContain(`(the backup ${wanted})`);
    },
  );

  it("up to a time before the database got another volume", async () => {
    const { shop, sim, operator, pass, now } = await start({});
    const atMs = now();
    const file = describeShop(1, undefined, { version: 2, mounts: { "/data": "shop_db", "/more": "shop_more" } });
    await shop.deploy(file);
    await operator.call("runBackup", { volumes: ["shop"] });
    await pass(3);
    const recovery = await recoverElsewhere(sim, () => {}, { atMs });
    onTestFinished(() => recovery.sim[Symbol.asyncDispose]());
    await recovery.sim.fleet.run(90_000);
    expect(await recovery.user.listRunning("db")).toEqual(["v1"]);
    await expect(recovery.user.deploy(file)).rejects.toThrow("the volume shop_more has not been restored");
    await recovery.user.call("restoreBackup", { volume: "shop_more" });
    await recovery.sim.settle();
    await recovery.user.deploy(file);
    await recovery.user.settle();
    expect(await recovery.user.listRunning("db")).toEqual(["v2"]);
  });

  it("up to a time before a service was added, which then does not start empty", async () => {
    const { shop, sim, operator, pass, now } = await start({});
    const atMs = now();
    const file = [...describeShop(1, undefined, {}), { name: "mail", ...database, mounts: { "/data": "shop_mail" } }];
    await shop.deploy(file);
    await operator.call("runBackup", { volumes: ["shop"] });
    await pass(3);
    const recovery = await recoverElsewhere(sim, () => {}, { atMs });
    onTestFinished(() => recovery.sim[Symbol.asyncDispose]());
    await recovery.sim.fleet.run(90_000);
    await expect(recovery.user.deploy(file)).rejects.toThrow("fleetctl backup restore shop_mail --machine");
    await recovery.user.call("restoreBackup", { volume: "shop_mail", machineId: "n1" });
    await recovery.sim.settle();
    await recovery.user.deploy(file);
    await recovery.user.settle();
    expect(await recovery.user.listRunning("mail")).toEqual(["v1"]);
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

  it("of the uploads, soon after only the database has returned to a time before a deploy", async () => {
    const { shop, sim, operator, pass } = await start({});
    const backup = sim.volume("shop_db").backups.at(-1)?.id;
    await shop.deploy(describeShop(1).map((one) => (one.name === "web" ? { ...one, image: "web:later" } : one)));
    await pass(2);
    await operator.call("runBackup", { volumes: ["shop_uploads"] });
    await pass(2);
    const uploads = sim.volume("shop_uploads").backups.at(-1)?.id;
    await shop.restore({ volume: "shop_db", backup });
    await pass(3);
    expect((await recover(shop)).plan).toMatch(new RegExp(`shop_uploads returns to .*the backup ${uploads}`));
  });

  it("with the password of the database's backup, although the uploads are newer", async () => {
    const { shop, sim, operator, pass } = await start({});
    const content = sim.view.get("secret", "key")?.content;
    await changeSecretUnsaved(shop);
    await shop.settle();
    await operator.call("runBackup", { volumes: ["shop_uploads"] });
    await pass(3);
    const recovered = await recover(shop);
    expect(recovered.plan).toContain("the secret key returns to its value of that time");
    expect(recovered.sim.view.get("secret", "key")?.content).toBe(content);
  });
});

it("recovers a stopped database to the time of its restore, and not to the end of its log", async () => {
  const { shop, operator, pass, now } = await start();
  const atMs = now();
  await pass(5);
  await operator.call("stopProject", {}, "shop");
  await shop.settle();
  await shop.restore({ volume: "shop-db", atMs, exactMs: atMs });
  await pass(3);
  const { sim } = await recover(shop);
  expect(sim.view.get("restore", "shop")?.choices.map(({ replay }) => replay?.untilMs)).toContain(atMs);
});

it("asks before it sets the uploads back, if the database has had no backup since an undo", async () => {
  const { shop, sim, pass } = await start({});
  await shop.restore({ volume: "shop_db" });
  await pass(3);
  failBackups(sim, ROWS);
  await shop.restore({ volume: "shop_db" }, "undoVolume");
  await sim.skip(DAY_MS);
  await pass(3);
  const { view } = (await recover(shop)).sim;
  expect(view.get("restore", "shop")?.question).toContain(
    "no backup of shop_db has the data that a restore or an undo",
  );
});

it("recovers to the time of a restore that took the backups of a deleted volume", async () => {
  const { shop, operator, pass, now } = await start();
  const atMs = now();
  await pass(5);
  for (const { name } of describeShop(1).toReversed()) await operator.call("destroyService", {}, `shop-${name}`);
  await shop.settle();
  for (const volume of ["shop_db", "shop_log", "shop_uploads"])
    await operator.call("removeVolume", { volume, scope: "volume" });
  await shop.settle();
  shop.sim.expected.clear();
  await shop.deploy(describeShop(1, undefined, LOGGED));
  await operator.call("stopProject", {}, "shop");
  await shop.settle();
  await shop.restore({ atMs, exactMs: atMs });
  await pass(3);
  const { sim } = await recover(shop);
  expect(sim.view.get("restore", "shop")?.choices.map(({ replay }) => replay?.untilMs)).toContain(atMs);
});

it("brings back the deleted volumes of a destroyed service in one operation, which keeps them on one machine", async () => {
  const { shop, sim, operator, pass, now } = await start();
  // The simulator does not run the controller that remembers when a service was destroyed.
  const trackOwners = () => {
    for (const { conditions, writes } of planOwners(sim.view, now())) sim.fleet.etcd.commit(conditions, writes);
  };
  trackOwners();
  const atMs = now();
  await pass(2);
  for (const { name } of operator.listServices()) await operator.call("destroyService", {}, name);
  await shop.settle();
  trackOwners();
  for (const volume of ["shop_db", "shop_log"]) await operator.call("removeVolume", { volume, scope: "volume" });
  await shop.settle();
  await sim.skip(HOUR_MS);

  const recovery = await recoverElsewhere(sim, () => {}, { atMs });
  await using copy = recovery.sim;
  await copy.fleet.run(2 * MINUTE_MS);

  const { id: logId } = copy.volume("shop_log");
  const restore = [...copy.view.all("operation").values()].find(({ volumes }) => volumes.includes(logId));
  expect(restore?.volumes).toContain(copy.volume("shop_db").id);
  expect(await recovery.user.listRunning("db")).toEqual(["v1"]);
});

describe("a recovery to a release from before a volume was added", () => {
  const stateful = { version: 1, replicas: 1, minReadyMs: 0, declared: ["/data"] };

  it("waits for the operator if that volume has days of backups", async () => {
    const { shop, sim, operator, pass } = await start({});
    const files = { ...stateful, name: "files", image: "files:1", mounts: { "/data": "shop_files" }, after: ["db"] };
    const withoutUploads = describeShop(1).filter(({ name }) => name !== "web");
    await operator.deploy(withoutUploads, { isPruning: true, forgetData: ["shop_uploads"] });
    await shop.settle();
    await pass(3);
    await operator.deploy([...withoutUploads, files]);
    await operator.settle();
    failBackups(sim, ROWS);
    await sim.skip(HOUR_MS);
    await sim.skip(DAY_MS);
    await pass(2);
    const { plan, started } = await recover(shop);
    expect(plan).toBe("shop waits until you have chosen a restore point");
    expect(started).toEqual([]);
  });

  it("returns the service that has changed to that volume together with its clients", async () => {
    const { shop, sim, operator, pass } = await start({});
    const search = { ...stateful, name: "search", image: "search:1", mounts: { "/data": "shop_index" } };
    const describeWithSearch = (version: number, db: Partial<FileService>) => [
      search,
      ...describeShop(version, undefined, db).map((one) => (one.isJob ? { ...one, after: ["db", "search"] } : one)),
    ];
    await shop.deploy(describeWithSearch(1, {}));
    await operator.call("runBackup", { volumes: [] });
    await pass(3);
    const upgraded = { version: 2, image: "db:2", mounts: { "/data": "shop_db17" } };
    await operator.deploy(describeWithSearch(2, upgraded), { forgetData: ["shop_db"] });
    await operator.settle();
    failBackups(sim, "/var/lib/rkt/volumes/shop_index");
    await operator.call("runBackup", { volumes: ["shop_db17"] });
    await pass(3);
    const { user } = await recover(shop);
    expect([await user.listRunning("db"), await user.listRunning("web")]).toEqual([["v1"], ["v1"]]);
  });
});

it("replays the whole log on an earlier base backup after the operator has removed a damaged one", async () => {
  const { shop, sim, operator, pass } = await start();
  await operator.call("runBackup", { volumes: ["shop_db"] });
  await pass(3);
  const { id, backups } = sim.volume("shop_db");
  const [earlier, damaged] = backups.slice(-2);
  const offSite = sim.disks.repositories.get(`off-site ${id}`);
  assert(earlier !== undefined && damaged !== undefined && offSite !== undefined);
  offSite.delete(damaged.snapshot);
  const { sim: copy, user } = await recover(shop);
  const { problems } = await user.call("getBackupStatus", {});
  expect(problems.map(({ message }) => message).join()).toContain("fleetctl backup rm");

  await user.call("removeBackup", { volume: "shop_db", backup: damaged.id });
  await user.call("restoreBackup", { volume: "shop" });
  await copy.fleet.run(2 * MINUTE_MS);

  const { choices = [] } = copy.view.get("restore", "shop") ?? {};
  expect(choices.find(({ volume }) => volume === id)?.from?.backup).toBe(earlier.id);
  expect(choices.some(({ replay }) => replay !== undefined)).toBe(true);
  expect(await user.listRunning("db")).toEqual(["v1"]);
});
