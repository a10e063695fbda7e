// Both deploy guides with images that behave like the official ones of PostgreSQL and Redis. Every committed row survives, or the command refuses.

import { scaled } from "@keelson/testkit";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { COMPOSE_GUIDE_FILES, DEPLOY_GUIDE_FILES } from "../harness/guide-files.ts";
import { whyNot } from "../harness/kinds.ts";
import { blockWith } from "../harness/manual.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: services with data: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];

describe.skipIf(reason !== undefined)("services with data on three machines", { timeout: scaled(1_500_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    await Promise.all([
      ShopImages.pushReplicas(cluster.registry, ["1", "2"]),
      ShopImages.pushNginx(cluster.registry),
      ShopImages.pushRedis(cluster.registry),
      cluster.registry.push("web:1", webImage("hello")),
    ]);
    await cluster.start(NAMES);
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") await site?.keepEvidence("services-data");
    await site.sh("fleetctl list-services --no-legend | awk '{print $1}' | xargs -r fleetctl destroy");
  }, scaled(300_000));

  const findHome = async (service: string) => (await cluster.status(service)).replicas[0]?.machine ?? "";

  /** Drains the machine of a service, collects all garbage there, and then rolls the service back. */
  async function drainCollectAndRollBack(service: string): Promise<void> {
    const home = await findHome(service);
    expect(await site.sh(`fleetctl drain ${home}`)).toContain(`${service}@1.service has stopped until uncordon`);
    await site.eventually(
      `osctl exec -n ${home} -- sh -c 'rkt gc --grace-period=0s; test ! -h /var/lib/rkt/pods/named/${service}@1'`,
    );
    await site.sh(`fleetctl uncordon ${home}`);
    await site.eventually(`fleetctl status ${service}`);
    const { revision } = await cluster.status(service);
    await site.sh(`fleetctl restart ${service}; fleetctl rollback ${service} ${revision}`);
  }

  /** Posts rows during some work, and expects the database to have each one that the application has confirmed. */
  async function keepsRows(port: number, database: string, work: () => Promise<void>): Promise<void> {
    const confirmed: string[] = [];
    let count = 0;
    const post = async () => {
      const id = `/row${++count}`;
      const url = `http://${cluster.containers.addressOf("m1")}:${port}${id}`;
      const { code } = await site.try(`sleep 0.3; curl -sf -m 5 --noproxy '*' -H 'Host: shop.example.com' -d x ${url}`);
      return code === 0 && confirmed.push(id) > 0;
    };
    await expect.poll(post).toBe(true);
    const done = new AbortController();
    const keepPosting = async () => {
      while (!done.signal.aborted) await post();
    };
    await Promise.all([keepPosting(), work().finally(() => done.abort())]);
    await expect.poll(post, { timeout: scaled(120_000) }).toBe(true);
    const rows = (
      await site.sh(`fleetctl exec ${database} -- psql -U postgres shop -Atc 'SELECT id FROM posts'`)
    ).split("\n");
    expect(confirmed.filter((id) => !rows.includes(id))).toEqual([]);
    site.timeline.add(database, `has all ${confirmed.length} confirmed rows`);
  }

  it.each([17, 18])("keeps the rows of PostgreSQL %i in the guide for .container files", async (major) => {
    const block = (text: string) => blockWith(text, "guides/deploy");
    await cluster.write(DEPLOY_GUIDE_FILES);
    await site.sh(`sed -i 's/db:17/db:${major}/; s/=db:/=db${major}:/' db.container`);
    // The run for 17 has used the same names.
    const forget = major === 18 ? "--forget-data db17" : "";
    await site.sh(block("--dry-run").replaceAll("fleetctl deploy", `$& ${forget}`));
    await site.on(await findHome("db"), `find /var/lib/rkt/volumes/db${major} -name PG_VERSION | grep -q .`);
    await keepsRows(80, `pg${major}`, async () => {
      await site.sh(`${block("--image")} ${block("rollback")} fleetctl scale web=1`);
      expect(
        await cluster.failure(`fleetctl deploy --image registry.example/shop/db:${35 - major} db.container`),
      ).toMatch(/^1: .*--forget-data/s);
      await site.sh(`mv db.container pg${major}.container`);
      expect(await cluster.failure(`fleetctl deploy pg${major}.container`)).toMatch(
        /^1: .*destroy db to keep its data/,
      );
      await site.sh(
        `echo Alias=db >>pg${major}.container; fleetctl destroy --no-block db; fleetctl deploy pg${major}.container`,
      );
      await drainCollectAndRollBack(`pg${major}`);
    });
  });

  it.each([17, 18])("keeps the rows of PostgreSQL %i in the guide for Compose", async (major) => {
    const block = (text: string) => blockWith(text, "guides/compose").replaceAll("shop-", `shop${major}-`);
    await cluster.write(COMPOSE_GUIDE_FILES);
    await site.sh(`sed -i 's/db:17/db:${major}/; s/^name: shop/&${major}/' compose.yaml; ${block("--dry-run")}`);
    await keepsRows(8000, `shop${major}-postgres`, async () => {
      await site.sh(block("RELEASE=2") + block("createdb"));
      expect(
        await cluster.failure("sed 's/data:/rows:/' compose.yaml >other.yaml; fleetctl deploy other.yaml"),
      ).toMatch(/^1: .*--forget-data shop\d+_data/s);
      await site.sh("sed -i -E 's/^( +)db:/\\1postgres:/; s/(HOST[:=] ?)db/\\1postgres/' compose.yaml");
      expect(await cluster.failure("fleetctl deploy .")).toMatch(/^1: .*add --prune/s);
      expect(await cluster.failure("fleetctl deploy --prune .")).toMatch(/^1: .*cannot reach db.*--no-revert/s);
      await site.sh("fleetctl deploy --prune --no-revert .");
      await drainCollectAndRollBack(`shop${major}-postgres`);
    });
  });

  it("keeps the keys of Redis in an unnamed volume, and moves them into a named one as the reference says", async () => {
    const writeFile = (name: string, volumes = "") =>
      cluster.write({
        ".env": "PASSWORD='s3cret $x \"q\" 100% \\n'\n",
        "compose.yaml": `name: kv
volumes: {keys: }
services:
  ${name}:
    image: registry.example/redis:7
    command: [redis-server, --requirepass, $PASSWORD]
    environment: {REDISCLI_AUTH: $PASSWORD}
    healthcheck: {test: [CMD, redis-cli, -e, -a, $PASSWORD, ping]}
    volumes: [${volumes}]`,
      });
    await writeFile("cache");
    expect(await site.sh("fleetctl deploy .; fleetctl exec kv-cache -- redis-cli set a kept")).toMatch(
      /unnamed volume.*OK/s,
    );
    expect(await site.sh("fleetctl cat kv-cache@1")).not.toContain("s3cret");
    await drainCollectAndRollBack("kv-cache");
    for (const [name, volumes] of [
      ["redis", ""],
      ["cache", "keys:/data"],
    ] as const) {
      await writeFile(name, volumes);
      expect(await cluster.failure("fleetctl deploy --prune .")).toMatch(/^1: .*--forget-data kv-cache:\/data/);
    }
    const home = await findHome("kv-cache");
    await site.sh("fleetctl scale kv-cache=0");
    await site.on(home, "cd /var/lib/rkt/volumes; cp -a .units/kv-cache@1/%2Fdata kv_keys");
    await site.sh("fleetctl deploy --forget-data kv-cache:/data .; fleetctl scale kv-cache=1");
    expect(await site.sh("fleetctl exec kv-cache -- redis-cli get a")).toBe("kept\n");
  });

  it("lets a migration outlast the timeout, and stops an unready replica with its own signal", async () => {
    await cluster.write({
      "compose.yaml": `name: slow
volumes: {data: }
services:
  app:
    image: registry.example/web:1
    command: [sh, -c, 'trap "echo stop $V >>/data/log; exit" USR1; echo start $V >>/data/log; : >/data/1; while busybox sleep 0.2; do :; done']
    stop_signal: SIGUSR1
    healthcheck: {test: test -e /data/$V, interval: 1s}
    volumes: [data:/data]
    x-fleet: {TimeoutStartSec: 30, DrainSec: 1}`,
    });
    await site.sh("V=1 fleetctl deploy .");
    const home = await findHome("slow-app");
    const readLog = () => site.on(home, "xargs </var/lib/rkt/volumes/slow_data/log");
    expect(await cluster.failure("V=2 fleetctl deploy .")).toMatch(/^3: .*is paused.*may be migrating/s);
    expect(
      await site.on(home, "systemctl show -P TimeoutStartUSec slow-app@1; touch /var/lib/rkt/volumes/slow_data/2"),
    ).toBe("infinity\n");
    await site.sh("V=2 fleetctl deploy .; V=3 fleetctl deploy --no-block .");
    await expect.poll(readLog, { interval: 1_000 }).toContain("start 3");
    await site.sh("fleetctl rollback slow-app");
    expect(await readLog()).toBe("start 1 stop 1 start 2 stop 2 start 3 stop 3 start 2\n");
  });
});
