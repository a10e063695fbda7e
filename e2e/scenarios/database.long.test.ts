// docs/guides/database.md with 1 GB in PostgreSQL, whose machine is rebooted under load.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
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
const block = (text: string) => blockWith(text, "guides/database");

describe.skipIf(reason !== undefined)("a PostgreSQL of 1 GB with Migrate=true", { timeout: 1_200_000 }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  const query = async (sql: string) =>
    Number(await site.sh(`fleetctl exec shop-db -- psql -U postgres shop -qAtc "${sql}"`));
  const countCommits = () => query("SET jit = off; SELECT sum(abalance) FROM pgbench_accounts");
  const findHome = async () => (await cluster.status("shop-db")).replicas[0]?.machine ?? "";

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    await Promise.all([ShopImages.pushReplicas(cluster.registry, ["1"]), cluster.start(NAMES)]);
    await cluster.write({
      "password.txt": "secret",
      "compose.yaml": block("# compose.yaml")
        .replace("postgres:17", "registry.example/shop/db:17")
        .replace("services:\n", WEB),
    });
    await site.sh(block("secret set db-password"));
  }, 1_200_000);
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("database", () => site);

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
