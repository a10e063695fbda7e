// Point-in-time recovery as docs/guides/database.md describes it, on a Debian server with S3 and default settings.
// disasters.long.test.ts tests repeated restores, and the loss of all servers.
import { copyFile, cp, readFile } from "node:fs/promises";
import { join } from "node:path";
import { serviceAddress } from "@keelson/cluster";
import { scaled, startS3Server, TestCa, tempDir, whyNoStorageServers } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DebianServers, whyNoServers } from "../harness/debian-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { followSection } from "../harness/follow-section.ts";
import { blockWith } from "../harness/manual.ts";
import { PITR_EXAMPLE } from "../harness/postgres-box.ts";
import { TestRegistry } from "../harness/registry.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNoServers() ?? (await whyNoStorageServers()) ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: point-in-time recovery: ${reason}\n`);

const GUIDE = "guides/database";
const WITH_TEST_IMAGE = "sed s,postgres:17,registry.example/shop/db:17,";
/** Commits 100 rows a second until the database stops. */
const LOAD = `echo INSERT INTO visits DEFAULT VALUES >visit.sql
  systemd-run -q --collect -E HOME -p StandardInput=file:$PWD/visit.sql fleetctl exec shop-db -- pgbench -n -U postgres -f - -R 100 -T 3600 shop`;

// Each test goes on with the database of the previous one.
describe.skipIf(reason !== undefined)("point-in-time recovery", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let servers: DebianServers;
  let services: Record<"registry" | "s3", number>;

  const sh = (script: string) => servers.on("m1", script);
  const poll = <T>(read: () => Promise<T>) => expect.poll(read, { interval: 1_000, timeout: scaled(400_000) });
  const locate = (service: keyof typeof services) => Object.values(serviceAddress(services, service)).join(":");
  const query = async (sql: string) =>
    (await sh(`fleetctl exec shop-db -- psql -U postgres shop -qAtc "${sql}"`)).trim();
  const readLastVisitMs = async () => Number(await query(`SELECT 1000 * extract(epoch FROM max(at)) FROM visits`));
  const inLog = (script: string) => sh(`cd /var/lib/rkt/volumes/shop_log; ${script}`);

  async function listBackups(volume: string): Promise<{ atMs: number }[]> {
    return JSON.parse(await sh(`fleetctl backup list ${volume} -o json`));
  }

  /** Waits for a backup that began after this call. */
  async function awaitBackup(volume: string, sinceMs = Date.now()): Promise<void> {
    await poll(async () => (await listBackups(volume)).some(({ atMs }) => atMs > sinceMs)).toBe(true);
  }

  async function startLoad(): Promise<void> {
    const startMs = Date.now();
    await sh(LOAD);
    await poll(readLastVisitMs).toBeGreaterThan(startMs + 2_000);
  }

  async function installServer(): Promise<void> {
    await servers.install("m1", "trixie");
    const mirror = [
      "[[registry]]",
      'prefix = "registry.example"',
      `location = "${locate("registry")}"`,
      "insecure = true",
    ];
    await sh(`mkdir -p /etc/containers; echo '${mirror.join("\n")}' >/etc/containers/registries.conf`);
  }

  beforeAll(async () => {
    const storage = parts.use(await tempDir("storage"));
    const [ca, registry] = [new TestCa(storage.path), parts.use(await TestRegistry.start())];
    const { host } = serviceAddress({ registry: registry.port }, "registry");
    const s3 = parts.use(await startS3Server(storage.join("s3"), ca.issue("s3", { hosts: [host] })));
    services = { registry: registry.port, s3: s3.port };
    [servers] = await Promise.all([
      DebianServers.create(services).then((created) => parts.use(created)),
      ShopImages.pushPostgres(registry),
    ]);
    await copyFile(ca.caFile, servers.disk.join("s3-ca.crt"));
    await cp(PITR_EXAMPLE, servers.disk.join("example"), { recursive: true });
    await installServer();
    const configure = blockWith("--to s3:", "guides/backups").replace("s3.example.com", locate("s3"));
    await sh(`osctl cluster init >join.token
      echo secret >password.txt; echo '${blockWith("# s3.env", "guides/backups")}' >s3.env
      echo '${blockWith("# compose.yaml", GUIDE)}' | ${WITH_TEST_IMAGE} >compose.yaml
      ${blockWith("secret set db-password", GUIDE)}
      ${configure.replace(" >", " --cacert /disk/s3-ca.crt >")}`);
    await query("CREATE TABLE orders AS SELECT generate_series(1, 1000) id");
    await query("CREATE TABLE visits (at timestamptz DEFAULT clock_timestamp())");
    await sh("fleetctl backup run");
  }, scaled(1_500_000));
  afterAll(async () => await parts.disposeAsync(), scaled(300_000));
  keepEvidenceOfFailures("pitr", () => servers);

  it("begins a log for a database that is in use, with the lines of the guide", async () => {
    const listAdded = (text: string) => text.match(/.* # added$/gm);
    const example = await readFile(join(PITR_EXAMPLE, "compose.yaml"), "utf8");
    expect(listAdded(example)).toEqual(listAdded(blockWith("BackupLog:", GUIDE)));
    await sh(`${WITH_TEST_IMAGE} /disk/example/compose.yaml >compose.yaml; fleetctl deploy compose.yaml`);
    await awaitBackup("shop_log");
  });

  it("brings back a table that was dropped under load, and undoes that", async () => {
    await startLoad();
    // The replay then needs a segment of a scheduled backup, and one that the restore itself has to ask for.
    await awaitBackup("shop_log");
    const restored = { orders: "", lastMs: 0 };
    await followSection(GUIDE, "Restore to any second", async (command) => {
      if (command.includes("volume undo")) {
        restored.orders = await query("SELECT count(*) FROM orders");
        restored.lastMs = await readLastVisitMs();
      }
      return await sh(command);
    });
    const wanted = (await sh("cat before")).trim();
    // The restore includes the whole millisecond of the wanted time.
    const earlyMs = Date.parse(wanted) - Math.floor(restored.lastMs);
    process.stdout.write(`the last restored commit is from ${Math.round(earlyMs)} ms before the wanted time\n`);
    expect(restored.orders).toBe("1000");
    expect(earlyMs).toBeGreaterThanOrEqual(0);
    expect(earlyMs).toBeLessThan(30_000);
    expect(await query("SELECT to_regclass('orders') IS NULL")).toBe("t");
    // Of the commits before the time, only one that was under way may have been missing.
    const missed = `at > to_timestamp(${restored.lastMs} / 1000.0 + 0.001) AND at < '${wanted}'`;
    expect(Number(await query(`SELECT count(*) FROM visits WHERE ${missed}`))).toBeLessThanOrEqual(1);
  });

  it("runs a command in a copy from a moment after a restore", async () => {
    await sh('fleetctl backup restore shop-db --at "$(cat before)"');
    const restoredMs = Date.now();
    await awaitBackup("shop_log", restoredMs);
    await query("INSERT INTO orders VALUES (1001)");
    const time = new Date().toISOString();
    await query("TRUNCATE orders");
    const count = `fleetctl backup exec shop-db --at ${time} -- psql -U postgres shop -Atc 'SELECT count(*) FROM orders'`;
    expect(await sh(count)).toMatch(/^1001$/m);
  });

  it("replays the log in a restore test, and fails it if a segment is damaged", async () => {
    await awaitBackup("shop_log");
    await query("INSERT INTO orders VALUES (1002)");
    await sh("fleetctl backup run shop_log");
    expect(await sh("fleetctl backup test shop_db")).toContain("became ready");
    const segment = (await inLog("find -name '????????????????????????.zst' | sort | tail -n 1")).trim();
    // A file with a new time would count as deleted, and the log would begin again.
    await inLog(`cp -p ${segment} /disk/intact; truncate -s 50 ${segment}; touch -r /disk/intact ${segment}`);
    await sh("fleetctl backup run shop_log");
    await expect(sh("fleetctl backup test shop_db")).rejects.toThrow(/pitr: .* is damaged/);
    await inLog(`cp -p /disk/intact ${segment}; fleetctl backup run shop_log; fleetctl backup test shop_db`);
  });

  it("raises a condition while the archive is stalled", async () => {
    await startLoad();
    await inLog("chmod 500 */*/");
    const startMs = Date.now();
    await poll(() => sh("osctl status || :")).toContain("archiving is stalled");
    process.stdout.write(`the stalled archive was reported after ${Math.round((Date.now() - startMs) / 1_000)} s\n`);
    // A stopped database cannot say that its archive is still incomplete.
    await sh("fleetctl scale shop-db=0");
    await awaitBackup("shop_log");
    expect(await sh("osctl status || :")).toContain("archiving is stalled");
    await sh("fleetctl scale shop-db=1");
    await inLog("chmod 700 */*/");
    await poll(() => sh("osctl status || :")).not.toContain("archiving is stalled");
  });
});
