// A team's first month with the application of docs/guides/deploy.md, under a probe of 200 requests a second.
import { hash } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { DEPLOY_GUIDE_FILES } from "../harness/guide-files.ts";
import { whyNot } from "../harness/kinds.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { blockWith } from "../harness/manual.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: the first month of an application: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];
const OUTAGE_MS = 1_000 * Number(process.env["KEELSON_OUTAGE_SECONDS"] ?? 300);
const VOLUME = "/var/lib/rkt/volumes/db";
const block = (text: string) => blockWith(text, "guides/deploy");
const answerOf = (release: string, conf: string, key: string) =>
  `${release} ${conf} ${hash("sha256", key).slice(0, 8)}`;

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)(
  "an application on three machines with mTLS",
  { timeout: scaled(900_000) },
  () => {
    const parts = new AsyncDisposableStack();
    let cluster: ServiceSite;
    let site: MtlsSite;
    let probe: LoadProbe;
    /** The machine of the database and of the probe, and the two others. */
    let [home, second, third] = ["", "", ""];

    const get = (path = "") => site.on(home, `curl -sf http://web:8080/${path}`);
    const posts = async () => JSON.parse(await get("posts")) as { all: number; distinct: number };
    const loadOf = (machines: readonly string[], rate = 200) => ({
      rate,
      urls: machines.flatMap((name) => [`http://${cluster.containers.addressOf(name)}`, "http://web:8080"]),
    });
    /** Returns the distinct answers. */
    async function withoutLoss(work: () => Promise<unknown>, rate?: number): Promise<string[]> {
      const before = await posts();
      const { failures, answers, sent } = await probe.during(loadOf(NAMES, rate), work);
      expect(failures.slice(0, 10)).toEqual([]);
      const all = before.all + Math.floor(sent / 2);
      expect(await posts()).toEqual({ all, distinct: all });
      return Object.keys(answers);
    }
    const machinesOf = async (service: string) =>
      (await cluster.status(service)).replicas.map(({ machine = "" }) => machine);

    beforeAll(async () => {
      cluster = await ServiceSite.create(parts, NAMES);
      site = cluster.site;
      await Promise.all([
        ShopImages.pushReplicas(cluster.registry, ["1", "2", "exits", "unready"]),
        cluster.start(NAMES),
      ]);
    }, scaled(1_200_000));
    afterAll(async () => await parts.disposeAsync());
    keepEvidenceOfFailures("services-month", () => site);

    it("is deployed as the guide says", async () => {
      await cluster.write(DEPLOY_GUIDE_FILES);
      expect(await site.sh(block("--dry-run"))).toMatch(
        /^web\s+3\/3\s+1\s+deployed\s+web.fleet.internal:8080,http:\/\/shop.example.com$/m,
      );
      expect((await machinesOf("web")).sort()).toEqual(NAMES);
      [home = ""] = await machinesOf("db");
      [second = "", third = ""] = NAMES.filter((name) => name !== home);
      expect(await get()).toBe(answerOf("1", "red", "key-1"));
      const address = cluster.containers.addressOf(home);
      expect(await site.sh(`curl -sf --noproxy '*' -H 'Host: shop.example.com' http://${address}/client`)).toBe(
        address.replace(/\d+$/, "1\n"),
      );

      // Not a service: containers of `start` resolve the names, too.
      const container =
        "Image=registry.example/shop/web:1\nEntrypoint=/usr/bin/node\nExec=/app/probe.mjs 9000\nPublishPort=9000:9000\nStopSignal=SIGKILL";
      await cluster.write({
        "probe.container": `[Container]\n${container}\n[X-Fleet]\nMachineID=${await cluster.machineId(home)}\n`,
      });
      await site.sh("fleetctl start probe.container");
      await site.eventually(`curl -sf --noproxy '*' -d '{"rate":0}' http://${address}:9000`);
      probe = new LoadProbe(`http://${address}:9000`, site.timeline);
      expect(await site.sh("fleetctl deploy db.container web.container")).toBe("db: unchanged\nweb: unchanged\n");
    });

    it("loses no request in a deploy", async () => {
      await withoutLoss(() => site.sh(block("--image")));
      expect(await get()).toBe(answerOf("2", "red", "key-1"));
    });

    it.each([
      [
        "exits",
        "--image registry.example/shop/web:exits web.container",
        /web@0 on m\d exited with status 1.*this release is broken.*revision 2 serves/s,
      ],
      [
        "never gets ready",
        "--image registry.example/shop/web:unready impatient/web.container",
        /was not ready within 20s.*revision 2 serves/s,
      ],
      [
        "does not exist",
        "--image registry.example/shop/web:none web.container",
        /web.container:6: Image=.* cannot be resolved/,
      ],
      [
        "only its machine misses",
        "--no-resolve-image --image registry.example/shop/web:none web.container",
        /web@0 on m\d failed to start.*none is not there.*revision 2 serves/s,
      ],
      [
        "is missing for the database",
        "--no-resolve-image --image registry.example/shop/db:none db.container",
        /db@1 on m\d was refused: the image cannot be pulled.*revision 1 serves/s,
      ],
    ])("keeps serving beside a version that %s", async (_, flags, message) => {
      await site.try(
        "mkdir impatient && cp web.* shop.conf impatient && printf '[Service]\\nTimeoutStartSec=20\\n' >>impatient/web.container",
      );
      const before = await cluster.invocations(NAMES);
      const deploy = async () =>
        expect(await cluster.failure(`fleetctl deploy ${flags}`)).toMatch(new RegExp(`^1: .*${message.source}`, "s"));
      expect(await withoutLoss(deploy)).toEqual([answerOf("2", "red", "key-1")]);
      expect(await cluster.invocations(NAMES)).toEqual(before);
    });

    it("loses none in a rollback, and in scaling to 6 and to 2", async () => {
      await withoutLoss(async () =>
        expect(await site.sh(block("rollback"))).toMatch(/rollback to revision 1.*6 of 6 ready/s),
      );
      await withoutLoss(() => site.sh("fleetctl scale web=2"));
      expect([await get(), (await machinesOf("web")).length]).toEqual([answerOf("1", "red", "key-1"), 2]);
    });

    it("loses none when a file and a secret change", async () => {
      await withoutLoss(async () =>
        expect(await site.sh("echo blue >shop.conf; fleetctl deploy web.container")).toContain("shop.conf changed"),
      );
      await withoutLoss(async () =>
        expect(await site.sh("printf key-2 | fleetctl secret set api-key")).not.toContain("db:"),
      );
      expect(await get()).toBe(answerOf("1", "blue", "key-2"));
    });

    it("loses none in a drain, also with one replica", async () => {
      await withoutLoss(() => site.sh(`fleetctl drain ${second}`));
      await withoutLoss(() =>
        site.sh(`fleetctl uncordon ${second}; fleetctl move web@1 ${second}; fleetctl scale web=1`),
      );
      expect(await machinesOf("web")).toEqual([second]);
      await withoutLoss(() => site.sh(`fleetctl drain ${second}`));
      expect(await machinesOf("web")).not.toContain(second);
      await withoutLoss(() => site.sh(`fleetctl uncordon ${second}; fleetctl scale web=3`));
      expect((await machinesOf("web")).sort()).toEqual(NAMES);
    });

    it("serves without etcd and fleetd, also through the crash of a replica, and restarts nothing when they return", async () => {
      const everywhere = (script: string) =>
        Promise.all(NAMES.map((name) => site.on(name, script))).then(() => site.timeline.add("machines", script));
      const { unit, index } = (await cluster.status("web")).replicas.find(({ machine }) => machine === second) ?? {};
      await withoutLoss(() => everywhere("systemctl stop fleetd etcd"));
      // The length of the outage is what is tested. The full rate would keep both cores busy for that time.
      await withoutLoss(() => delay(OUTAGE_MS), 20);

      const stat = `net.connect("/run/fleet/proxy/master.sock").end("@1 show stat at-web-h0 4 -1\\n").pipe(process.stdout)`;
      const responses = async () =>
        Number((await site.on(second, `/usr/lib/keelson/node -e '${stat}' | grep ,r${index},`)).split(",")[40]);
      let killedMs = 0;
      const { failures } = await probe.during(loadOf(NAMES), async () => {
        const first = await responses();
        await expect.poll(responses).toBeGreaterThan(first + 50);
        killedMs = Number(await site.on(second, "pkill -KILL -f '^/usr/bin/node /app/replica'; date +%s%3N"));
        site.timeline.add(second, `${unit} is killed`);
        const before = await responses();
        await expect.poll(responses, { interval: 1_000 }).toBeGreaterThan(before + 100);
      });
      // The kernel needs a moment to close the sockets.
      expect(failures.filter(({ method, atMs }) => method === "GET" || atMs > killedMs + 200)).toEqual([]);

      const before = await cluster.invocations(NAMES);
      await withoutLoss(async () => {
        await everywhere("systemctl start --no-block etcd fleetd");
        await site.eventually("fleetctl status web db; test $(etcdctl lease list | wc -l) -le 10");
      });
      expect(await cluster.invocations(NAMES)).toEqual(before);
    });

    it("loses only POSTs of the first seconds in a power cut, and replaces the replica", async () => {
      let cutMs = 0;
      const { failures } = await probe.during(loadOf([home, second]), async () => {
        const before = (await posts()).all;
        await expect.poll(async () => (await posts()).all).toBeGreaterThan(before + 300);
        // Unlike a kill of its processes, a power cut closes no connection.
        await cluster.containers.setCable(third, false);
        cutMs = Date.now();
        await site.machine(third).kill();
        site.timeline.add(third, "power cut");
        const ready = async () =>
          (await site.on(home, "curl -s --unix-socket /run/fleet.sock http://fleet/fleet/v1/services/web")).match(
            new RegExp(`"ready","machine":"(?:${home}|${second})"`, "g"),
          );
        await expect.poll(ready, { interval: 500 }).toHaveLength(3);
        site.timeline.add("web", `3 replicas are ready ${(Date.now() - cutMs) / 1_000} s after the power cut`);
      });
      site.timeline.add(
        "probe",
        `the last failed request began ${Math.max(0, ...failures.map(({ atMs }) => atMs - cutMs))} ms after it`,
      );
      await cluster.containers.setCable(third, true);
      await site.machine(third).restart();
      expect(failures.filter(({ method, atMs }) => method === "GET" || atMs > cutMs + 5_000)).toEqual([]);
      const { all, distinct } = await posts();
      expect(all).toBe(distinct);
      await expect.poll(() => site.on(third, "curl -sf http://web:8080/"), { interval: 500 }).toBe(await get());
    });

    it("never starts the database on an empty volume", async () => {
      const before = await posts();
      const hasItsData = () => expect.poll(posts, { interval: 500 }).toEqual(before);
      expect(await site.sh(`fleetctl destroy probe; fleetctl drain ${home}; fleetctl uncordon ${home}`)).toContain(
        "db@1.service has stopped until uncordon",
      );
      await hasItsData();

      await site.machine(home).kill();
      await site.eventually("fleetctl why db | grep 'machine is away'");
      await site.sh("fleetctl destroy db; fleetctl deploy --no-block db.container");
      await site.eventually("fleetctl status db | grep 'machine is away'");
      await site.machine(home).restart();
      await hasItsData();

      await site.sh("fleetctl destroy db");
      await site.on(home, `mv ${VOLUME} ${VOLUME}.saved`);
      expect(await cluster.failure("fleetctl deploy db.container")).toMatch(
        /^3: .*volume \S+ is gone from this machine/s,
      );
      expect(await cluster.failure(`fleetctl move db@1 ${second}`)).toContain("lacks volumes");
      for (const name of NAMES) await site.on(name, `test ! -e ${VOLUME}`);
      await site.on(home, `mv ${VOLUME}.saved ${VOLUME}`);
      await hasItsData();
    });
  },
);
