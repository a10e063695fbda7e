// What a new cluster gets back if the old one was lost soon after a deploy, or while one was stuck.

import { assert, describe, expect, it } from "vitest";
import { HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { findRecoverableMs } from "../../src/backups/core/recoverable.ts";
import { formatInstant } from "../../src/backups/core/sources.ts";
import { listMembers } from "../../src/core/history.ts";
import type { FileService, SimOperator } from "../../src/testing/sim-operator.ts";
import { describeShop, SimShop } from "../../src/testing/sim-shop.ts";
import { failBackups, LOGGED, ROWS, recover, start } from "./shop-stories.ts";

describe("a recovery of a project that was rearranged after its last backup", () => {
  const hosts = [{ host: "shop.test", prefix: "" }];
  const data = { declared: ["/data"], mounts: { "/data": "shop_db" } };
  const define = (name: string, more: Partial<FileService> = {}): FileService => ({
    name,
    version: 1,
    image: `${name}:1`,
    replicas: 1,
    minReadyMs: 0,
    ...more,
  });
  const db = define("db", data);
  const app = define("app", { after: ["db"] });
  const newApp = { ...app, version: 2, image: "app:2" };

  /** Loses the cluster while the backup after a change is being uploaded. */
  async function recoverAfter(file: FileService[], change: (operator: SimOperator) => Promise<unknown>) {
    await using shop = await SimShop.start();
    const { sim, operator } = shop;
    await shop.deploy(file);
    await sim.skip(HOUR_MS);
    await sim.skip(MINUTE_MS);
    sim.disks.onTask = ({ task }) => (task.type === "upload" ? 5 * MINUTE_MS : 200);
    await change(operator);
    await operator.settle();
    await sim.fleet.run(2 * MINUTE_MS);
    const { view } = (await recover(shop)).sim;
    const images = listMembers(view, "shop").map(({ history, good }) => {
      return history.find(({ revision }) => revision === good?.revision)?.image;
    });
    const served = listMembers(view, "shop").flatMap(({ wanted }) => wanted.settings.hosts);
    return { images, hosts: served, ...view.get("restore", "shop")?.end };
  }

  it("creates a service again that was destroyed for a rename", async () => {
    const result = await recoverAfter([db], async (operator) => {
      await operator.call("destroyService", {}, "shop-db");
      await operator.settle();
      await operator.deploy([define("pg", data)]);
    });
    expect(result).toMatchObject({ images: ["db:1"], isSuccess: true });
  });

  it("returns a volume to the service that had it", async () => {
    const withoutVolume = define("db", { version: 2, image: "db:2" });
    const result = await recoverAfter([db], async (operator) => {
      await operator.deploy([withoutVolume], { forgetData: ["shop_db"] });
      await operator.settle();
      await operator.deploy([withoutVolume, define("files", data)]);
    });
    expect(result).toMatchObject({ images: ["db:1"], isSuccess: true });
  });

  it("returns to the old volume while that of a major upgrade has no backup", async () => {
    const upgraded = define("db", { ...data, version: 2, image: "db:2", mounts: { "/data": "shop_db17" } });
    const result = await recoverAfter([db, app], (operator) =>
      operator.deploy([upgraded, app], { forgetData: ["shop_db"] }),
    );
    expect(result).toMatchObject({ images: ["app:1", "db:1"], isSuccess: true });
  });

  it("does so even if the uploads have a backup with the new release", async () => {
    const { shop, sim, pass } = await start({});
    const upgrade = { version: 2, image: "db:2", mounts: { "/data": "shop_db17" } };
    const file = (version: number, more = {}) => [
      { ...db, ...more },
      { ...app, version, image: `app:${version}`, mounts: { "/data": "shop_uploads" } },
    ];
    await shop.deploy(file(1), { isPruning: true, mayRevert: false });
    await shop.deploy(file(2, upgrade), { forgetData: ["shop_db"] });
    await pass(5);
    expect(sim.volume("shop_db17").backups).toEqual([]);
    expect(sim.volume("shop_uploads").backups.at(-1)?.isAfterDeploy).toBe(true);
    const shownMs = findRecoverableMs(sim.view, sim.volume("shop_uploads"));
    const { sim: copy, plan, started } = await recover(shop);
    expect(plan).toContain("the volume shop_db returns");
    expect(plan).toContain(`the volume shop_uploads returns to ${formatInstant(shownMs ?? 0)}`);
    expect(plan).toContain("WARNING: there are later backups, but none of shop_db17 fits their release");
    expect(started).toContain("shop-db@1.service");
    expect(copy.view.get("restore", "shop")?.end?.isSuccess).toBe(true);
  });

  it("destroys the successor of a service that it brings back", async () => {
    const later = [db, newApp, define("caddy", { hosts })];
    const result = await recoverAfter([db, app, define("nginx", { hosts })], (operator) =>
      operator.deploy(later, { isPruning: true }),
    );
    expect(result).toMatchObject({ images: ["app:1", "db:1", "nginx:1"], isSuccess: true });
  });

  it("does not give a host to a version that was internal", async () => {
    const ports = [{ port: 8080, isHttp: true }];
    const result = await recoverAfter([db, { ...app, ports }], (operator) =>
      operator.deploy([db, { ...newApp, ports, hosts }]),
    );
    expect(result).toMatchObject({ images: ["app:1", "db:1"], hosts: [], isSuccess: false });
    expect(result.message).toContain("no service answers at shop.test until you deploy the project");
  });

  it("does not report success if the site is left without a service", async () => {
    const later = [db, app, define("nginx", { hosts, after: ["app"] })];
    const result = await recoverAfter([db, { ...app, hosts }], (operator) => operator.deploy(later));
    expect(result.isSuccess).toBe(false);
    expect(result.message).toContain("no service answers at shop.test until you deploy the project");
  });
});

describe("a recovery takes the newest backup of a database", () => {
  const store = (name: string, more: Partial<FileService> = {}): FileService => ({
    name,
    version: 1,
    image: `${name}:1`,
    replicas: 1,
    minReadyMs: 0,
    mounts: { "/data": `shop_${name}` },
    ...more,
  });

  /** Returns the plan of a recovery, and the backup of the database that has been made after a change of another service, whose own backups then fail. */
  async function recoverAfter(other: FileService, change: Partial<FileService>) {
    await using shop = await SimShop.start();
    const { sim, operator } = shop;
    await shop.deploy([store("db"), other]);
    await sim.skip(HOUR_MS);
    await sim.skip(MINUTE_MS);
    const { id } = sim.volume(other.mounts?.["/data"]);
    // Once the new version has crashed, the old one is unhealthy too.
    if (change.behaviour === "fail")
      sim.onProbe = (unit) => (unit.startsWith(`shop-${other.name}`) ? "500" : undefined);
    const isUpdated = () => sim.view.get("service", `shop-${other.name}`)?.good?.revision === 2;
    sim.disks.onTask = ({ task }) => {
      if (isUpdated() && task.type === "backup" && task.volumes.some((one) => one.id === id))
        throw new Error("read error");
      return 100;
    };
    await operator.deploy([store("db"), { ...other, version: 2, image: "later:2", ...change }]);
    await sim.fleet.run(10 * MINUTE_MS);
    await operator.call("runBackup", { volumes: ["shop_db"] });
    await sim.fleet.run(3 * MINUTE_MS);
    return { backup: sim.volume("shop_db").backups.at(-1)?.id, plan: (await recover(shop)).plan };
  }

  it("while the deploy of a client with a volume is paused", async () => {
    const { backup, plan } = await recoverAfter(store("worker", { after: ["db"] }), { behaviour: "unready" });
    expect(plan).toMatch(new RegExp(`shop_db returns to .*the backup ${backup}`));
  });

  it("while the revert of a client with a volume has failed", async () => {
    const { backup, plan } = await recoverAfter(store("worker", { after: ["db"] }), { behaviour: "fail" });
    expect(plan).toMatch(new RegExp(`shop_db returns to .*the backup ${backup}`));
  });

  it("while the deploy of another writer is paused", async () => {
    const { backup, plan } = await recoverAfter(store("worker", { mounts: { "/data": "shop_db" } }), {
      behaviour: "unready",
    });
    expect(plan).toMatch(new RegExp(`shop_db returns to .*the backup ${backup}`));
  });

  it("while the backups of an unrelated volume fail", async () => {
    const { backup, plan } = await recoverAfter(store("cache"), {});
    expect(plan).toMatch(new RegExp(`shop_db returns to .*the backup ${backup}`));
  });
});

it.each([
  ["a host", { hosts: [{ host: "admin.example", prefix: "" }] }],
  ["a port and a volume", { listeners: [{ port: 7000, target: 8080 }], mounts: { "/data": "shop_notes" } }],
])("does not bring back a destroyed service with %s", async (_, settings) => {
  const { shop, sim, operator, pass } = await start({});
  const ports = [{ port: 8080, isHttp: true }];
  const admin = { name: "admin", version: 1, image: "admin:1", replicas: 1, after: ["db"], ports, ...settings };
  await shop.deploy([...describeShop(1), { ...admin, network: "bridge" }]);
  await sim.skip(HOUR_MS);
  await pass(2);
  failBackups(sim, ROWS);
  await operator.call("destroyService", {}, "shop-admin");
  await pass(6);
  const { plan, started } = await recover(shop);
  expect(plan).toContain("the service shop-admin stays destroyed");
  expect(started.sort()).toEqual(["shop-db@1.service", "shop-web@1.service"]);
});

describe("a recovery waits for the operator if a complete point would lose hours", () => {
  async function recoverWithoutQueue() {
    const { shop, sim, operator, pass } = await start({});
    const queue = { name: "queue", version: 1, image: "queue:1", replicas: 1, mounts: { "/data": "shop_queue" } };
    const describeFile = (version: number) => [
      queue,
      ...describeShop(version).map((one) => (one.isJob ? { ...one, after: ["db", "queue"] } : one)),
    ];
    await shop.deploy(describeFile(1));
    await sim.skip(6 * HOUR_MS);
    await pass(2);
    await sim.skip(3 * HOUR_MS);
    // So the complete point is recent, although its backup of the database is not.
    await operator.call("runBackup", { volumes: ["shop_queue"] });
    await pass(2);
    failBackups(sim, "/var/lib/rkt/volumes/shop_queue");
    await shop.deploy(describeFile(2), { skipsBackup: true });
    const readSecret = () => sim.view.get("secret", "key")?.content;
    const earlierSecret = readSecret();
    await operator.setSecret("key", "two");
    await shop.settle();
    await operator.call("runBackup", { volumes: ["shop_db"] });
    await pass(3);
    const newest = sim.volume("shop_db").backups.at(-1)?.id;
    return { ...(await recover(shop)), newest, secrets: [readSecret(), earlierSecret] };
  }

  it.each([
    ["the newest data", 0, "v2"],
    ["the complete point", 1, "v1"],
  ])("and then restores %s", async (_, choice, version) => {
    const { sim, user, started, newest, secrets } = await recoverWithoutQueue();
    const { problems } = await user.call("getBackupStatus", {});
    const question = problems.find(({ message }) => message.includes("no backup of shop_queue has run"));
    assert(question !== undefined, "the status asks the question");
    const ids = Array.from(question.message.matchAll(/--id (\w+)/g), ([, id]) => id);
    expect([started, ids[0]]).toEqual([[], newest]);

    await user.call("restoreBackup", { volume: "shop", backup: ids[choice] });
    await sim.fleet.until("the restore has ended", () => sim.view.get("restore", "shop")?.end !== undefined, HOUR_MS);
    expect(sim.view.get("restore", "shop")?.end?.isSuccess).toBe(true);
    expect(await user.listRunning("web")).toEqual([version]);
    expect(sim.view.get("secret", "key")?.content).toBe(secrets[choice]);
  });
});

describe("a recovery after a deploy has stayed paused for a day", () => {
  async function recoverPaused(replicas: number) {
    const { shop, sim, operator, pass } = await start({});
    const describeFile = (version: number) =>
      describeShop(version).map((one) => (one.name === "web" ? { ...one, replicas } : one));
    await shop.deploy(describeFile(1));
    sim.onProbe = (unit) => (unit === "shop-web@1.service" ? "nothing listens" : undefined);
    await operator.deploy(describeFile(2));
    await sim.fleet.run(10 * MINUTE_MS);
    await sim.skip(24 * HOUR_MS);
    await operator.call("runBackup", { volumes: ["shop_uploads"] });
    await pass(3);
    expect(sim.view.get("service", "shop-web")?.phase).toBe("paused");
    return { ...(await recover(shop)), newest: sim.volume("shop_uploads").backups.at(-1)?.id };
  }

  it("takes the newest backup if an earlier replica has gone on serving", async () => {
    const { plan, newest } = await recoverPaused(2);
    expect(plan).toMatch(new RegExp(`shop_uploads returns to .*the backup ${newest}`));
  });

  it("asks if only the new code has had the volume, and both of its commands work", async () => {
    const { sim, user, started, newest } = await recoverPaused(1);
    const { problems } = await user.call("getBackupStatus", {});
    const question = problems.find(({ message }) => message.includes("a deploy was unfinished"));
    assert(question !== undefined, "the status asks the question");
    const commands = Array.from(question.message.matchAll(/restore (\w+) --id (\w+)/g));
    expect([started, commands[1]?.[2]]).toEqual([[], newest]);
    for (const [, volume = "", backup] of commands) {
      const { operations } = await user.call("restoreBackup", { volume, backup });
      await sim.fleet.run(10 * MINUTE_MS);
      expect((await user.call("getOperation", {}, operations[0]?.id)).end?.isSuccess).toBe(true);
    }
  });
});

it("asks before a log brings back a release whose migration a second database lacks", async () => {
  const { shop, sim, pass, now } = await start();
  const other = { name: "queue", version: 1, image: "queue:1", replicas: 1, mounts: { "/data": "shop_queue" } };
  const describeFile = (version: number) => [
    other,
    ...describeShop(version, undefined, LOGGED).map((one) => (one.isJob ? { ...one, after: ["db", "queue"] } : one)),
  ];
  await shop.deploy(describeFile(1));
  await sim.skip(HOUR_MS);
  await pass(3);
  failBackups(sim, "/var/lib/rkt/volumes/shop_queue");
  await shop.deploy(describeFile(2), { skipsBackup: true });
  await pass(4);
  const problem = "no backup of shop_queue has the migration of that time";
  await expect(shop.restore({ atMs: now() - 2 * MINUTE_MS })).rejects.toThrow(problem);
  const { user, started } = await recover(shop);
  const { problems } = await user.call("getBackupStatus", {});
  expect([started, problems.some(({ message }) => message.includes(problem))]).toEqual([[], true]);
});
