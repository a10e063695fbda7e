// docs/guides/database.md: rows and files come back from a backup, PostgreSQL is upgraded, and with 1 GB in it, its machine is rebooted under load.
// With UPDATE=1 it writes the real output into the guides.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { followSection } from "../harness/follow-section.ts";
import { whyNot } from "../harness/kinds.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { blockWith } from "../harness/manual.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: a database that moves: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];
/** pgbench's scale for a database of 1 GB. */
const SCALE = 64;
const WEB = `services:
  web:
    image: registry.example/shop/web:1
    entrypoint: [/usr/bin/node, /app/bank.mjs]
    environment: [ACCOUNTS=${SCALE * 100_000}]
    secrets: [db-password]
    depends_on: [db]
    x-fleet: { Port: 8080/http, Host: shop.example.com }
`;
/** Copies the volume with plain rsync, as fast as this host can: compressed, through a pipe, and durably. */
const COPY = `rsync -a --whole-file --compress-choice=zstd --compress-level=1 --rsh='sh -c "shift; exec $*" sh' /var/lib/rkt/volumes/shop_db/base/ here:/var/lib/rkt/copy
  sync -f /var/lib/rkt/copy`;
/** A service with uploads, which is only ready while it can reach the database. */
const FILES = `  files:
    image: registry.example/shop/db:15
    command: sleep infinity
    stop_signal: SIGKILL
    volumes: [uploads:/uploads]
    healthcheck: { test: pg_isready -h db, interval: 2s }
    depends_on: [db]
`;
const LEFTOVERS = `systemctl list-units --all --no-legend 'restore-test-*'; ls /var/lib/rkt/pods/named /run/fleet/files 2>&1 | grep -E '^(restore-test|copy)-' || :
  ls /var/lib/rkt/volumes/.incoming 2>/dev/null || :`;
const block = (text: string) => blockWith(text, "guides/database");

describe.skipIf(reason !== undefined)("PostgreSQL", { timeout: scaled(1_200_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  const query = async (sql: string) =>
    Number(await site.sh(`fleetctl exec shop-db -- psql -U postgres shop -qAtc "${sql}"`));
  const countCommits = () => query("SET jit = off; SELECT sum(abalance) FROM pgbench_accounts");
  const findHome = async () => (await cluster.status("shop-db")).replicas[0]?.machine ?? "";

  const describeShop = (major: number, services = WEB) =>
    block("# compose.yaml")
      .replace("postgres:17", `registry.example/shop/db:${major}`)
      .replace("services:\n", services);

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    const { registry } = cluster;
    await Promise.all([
      ShopImages.pushReplicas(registry, ["1"]),
      ShopImages.pushEarlierPostgres(registry),
      cluster.start(NAMES),
    ]);
    await cluster.write({ "password.txt": "secret" });
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("database", () => site);

  describe("in a backup", () => {
    const earlier = () => describeShop(15, WEB + FILES).replace("\nvolumes:\n", "\nvolumes:\n  uploads:\n");
    const sql = (text: string) => site.sh(`fleetctl exec shop-db -- psql -U postgres shop -qc "${text}"`);
    let beforeMistake = "";
    /** Runs a command of the guides, in which the mistake was less than two hours ago. */
    async function type(command: string): Promise<string> {
      const output = await site.sh(`{ ${command.replace("'2h ago'", beforeMistake)}\n} </dev/null 2>&1`);
      return output.replace("registry.example/shop/db:", "docker.io/library/postgres:");
    }

    async function expectNoLeftovers(): Promise<void> {
      const list = async () => (await Promise.all(NAMES.map((name) => site.on(name, LEFTOVERS)))).join("");
      await expect.poll(list, { interval: 1_000, timeout: scaled(60_000) }).toBe("");
    }

    /** Starts a command that stays in the copy until it is killed, and leaves its input unread. */
    async function openSession() {
      const command = `fleetctl backup exec shop-db -- sh -c "echo open; sleep 999"`;
      await site.sh("rm -f session.*");
      const ended = site.try(`yes | sh -c 'echo $$ >session.pid; exec ${command}' >session.out`);
      await site.eventually("grep -x open session.out");
      return { ended };
    }

    beforeAll(async () => {
      await cluster.write({ "compose.yaml": earlier() });
      await site.sh(block("secret set db-password"));
      await sql(
        "CREATE TABLE orders (id serial PRIMARY KEY, item text); INSERT INTO orders (item) SELECT 'book' FROM generate_series(1, 1000)",
      );
      await site.sh(`fleetctl exec shop-files -- sh -c 'cd /uploads; mkdir invoices; seq 9000 >invoices/1001.pdf; seq 7000 >invoices/1002.pdf'
        fleetctl backup run shop_db shop_uploads`);
      beforeMistake = new Date().toISOString();
      await sql("DELETE FROM orders WHERE id <= 100; INSERT INTO orders (item) VALUES ('later')");
      await site.sh("fleetctl exec shop-files -- rm -r /uploads/invoices; fleetctl backup run shop_db shop_uploads");
    }, scaled(600_000));

    it("gets rows and files back, as the guide shows", async () => {
      await followSection("guides/backups", "Get a few rows back", type);
      expect(await query("SELECT count(*) FROM orders")).toBe(1_001);
      await followSection("guides/backups", "Get single files back", type);
      await site.sh(`seq 9000 | cmp - 1001.pdf; seq 7000 | cmp - shop_uploads/invoices/1002.pdf
        fleetctl volume export lookup | tar -xO ./invoices/1001.pdf | cmp - 1001.pdf`);
      expect(await cluster.failure("fleetctl backup restore lokup")).toContain("there is no volume lokup");
    });

    it("passes input, output, the user and the exit code, also to a copy that is not ready", async () => {
      const command = "fleetctl backup exec shop-files --wait 1s -u postgres -- sh -c 'id -u >&2; cat; exit 7'";
      const { stdout, stderr } = await site.try(`head -c 100M /dev/urandom >large
        { ${command} <large || echo "exit code $?" >&2; } | { head -c 1 >first; sleep 3; cat first - | cmp - large && echo same; }`);
      expect(stderr).toMatch(
        /using the backup .*WARNING: the copy of shop-files@1.service is not ready.*\n999\nexit code 7\n$/s,
      );
      expect(stdout).toBe("same\n");
    });

    it("makes backups during a session, and leaves nothing behind if its client or fleetd is killed", async () => {
      const first = await openSession();
      await site.sh("fleetctl backup run shop_db; kill -9 $(cat session.pid)");
      await first.ended;
      await expectNoLeftovers();
      const second = await openSession();
      await site.on(await findHome(), "kill -9 $(systemctl show --value -p MainPID fleetd)");
      expect(await second.ended).toMatchObject({
        code: 1,
        stderr: expect.stringContaining("the output is incomplete"),
      });
      await expectNoLeftovers();
      await site.eventually("! fleetctl volume operations | grep 'user  *running'");
    });

    it("upgrades to a new major version and back, and still runs the old one on its backups", async () => {
      await sql("INSERT INTO orders (item) VALUES ('last')");
      // The major version, followed by four digits with the number of orders.
      const describeServer = "SELECT current_setting('server_version_num')::int / 10000 * 10000 + count(*) FROM orders";
      let upgradedServer = 0;
      await followSection("guides/database", "Upgrade to a new major version", async (command) => {
        if (command.includes("fleetctl deploy")) {
          const [, volume = ""] = /volumes: \[(\w+):/.exec(block("db17:")) ?? [];
          const upgraded = earlier()
            .replace("shop/db:15\n    pull", "shop/db:17\n    pull")
            .replace("[db:/", `[${volume}:/`);
          await cluster.write({ "compose.yaml": upgraded.replace("  uploads:\n  db:", `  uploads:\n  ${volume}:`) });
        }
        if (command.includes("fleetctl rollback")) upgradedServer = await query(describeServer);
        return await type(command);
      });
      expect([upgradedServer, await query(describeServer)]).toEqual([170_000 + 1_002, 150_000 + 1_002]);
      const home = await findHome();
      const other = NAMES.find((name) => name !== home);
      await site.sh("fleetctl destroy shop-web shop-files shop-db");
      const ask = `fleetctl backup exec shop_db17 --machine ${other} -- psql -U postgres shop -Atc "${describeServer}"`;
      expect(Number(await site.sh(ask))).toBe(170_000 + 1_002);
      expect(await site.sh(`fleetctl backup test shop_db --at ${beforeMistake}`)).toContain("became ready");
      await expectNoLeftovers();
    });
  });

  describe("of 1 GB with Migrate=true", () => {
    beforeAll(async () => {
      await site.sh(`for service in $(fleetctl list-services --no-legend | awk '{ print $1 }'); do fleetctl destroy $service; done
        for volume in $(fleetctl volume list --no-legend | awk '{ print $1 }'); do fleetctl volume rm --backups $volume; done`);
      await cluster.write({ "compose.yaml": describeShop(17) });
      await site.sh(block("secret set db-password"));
    }, scaled(600_000));

    it("passes RestoreCheck= with a frozen copy, and with the copy of BackupCommand=", async () => {
      const check = "fleetctl backup run; fleetctl backup test | grep 'became ready'";
      const command = /BackupCommand.*/.exec(blockWith("pg_basebackup", "reference/backups"))?.[0];
      await site.sh(
        `${check}; sed -i '/Migrate/a\\      ${command}' compose.yaml; fleetctl deploy .; ${check}; fleetctl backup restore shop_db`,
      );
      expect(await query("SELECT 1")).toBe(1);
    });

    it("loses no commit when its machine is drained and rebooted, and pauses for a restart and a copy", async () => {
      await site.sh(`fleetctl exec shop-db -- pgbench -U postgres -i -q -s ${SCALE} shop`);
      expect(await query("CHECKPOINT; SELECT pg_database_size('shop')")).toBeGreaterThan(1e9);
      const home = await findHome();
      const urls = NAMES.map((name) => `http://${cluster.containers.addressOf(name)}`);
      const probe = await LoadProbe.onHost(parts, site.timeline);
      const load = { urls, rate: 100, isBalancer: true };
      /** Measures the two parts of the pause that the guide promises, under the same load. The load changes all files of the tables. */
      const measurePromise = async () => {
        const machine = await findHome();
        let copyMs = 0;
        await probe.during(load, async () => {
          const startMs = performance.now();
          await site.on(machine, COPY);
          copyMs = Math.round(performance.now() - startMs);
        });
        await site.on(machine, "rm -r /var/lib/rkt/copy");
        const restartMs = (await probe.during(load, () => site.sh("fleetctl restart shop-db"))).longestGapMs;
        site.timeline.add("probe", `a restart pauses for ${restartMs} ms, and rsync copies the tables in ${copyMs} ms`);
        return restartMs + copyMs;
      };
      const promisedBeforeMs = await measurePromise();
      const committed = await countCommits();
      const { answers, failures, longestGapMs } = await probe.during(load, () => site.sh(`osctl reboot -n ${home}`));
      site.timeline.add(
        "probe",
        `the longest pause was ${longestGapMs} ms\n${await site.sh("fleetctl volume operations")}`,
      );
      expect(await findHome()).not.toBe(home);
      // A query that is under way when PostgreSQL shuts down fails, and may or may not have been committed.
      expect(failures.filter(({ error }) => !/^500 .*(terminat|ECONNRESET|EPIPE)/.test(error)).slice(0, 5)).toEqual([]);
      const unconfirmed = (await countCommits()) - committed - Number(answers["stored"]);
      expect(unconfirmed).toBeGreaterThanOrEqual(0);
      expect(unconfirmed).toBeLessThanOrEqual(failures.length);
      // The speed of a shared host varies, so the promise is measured on both sides of the move.
      expect(longestGapMs).toBeLessThan(1.5 * Math.max(promisedBeforeMs, await measurePromise()));
    });
  });
});
