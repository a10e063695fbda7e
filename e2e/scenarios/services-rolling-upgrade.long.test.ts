// A cluster of release 0.4.0 or later with services, a secret, a job and a certificate is upgraded under load. KEELSON_EARLIER names the release.
// From 0.5.0 on, the project `blog` is in the middle of an atomic deploy meanwhile, and is later rolled back.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { scaled, TestCa } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { EARLIER, earlierClone } from "../harness/earlier.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { startPebble, whyNoPebble } from "../harness/pebble.ts";
import { POST_PATH, webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite, webFile } from "../harness/service-site.ts";
import { ROOT } from "../harness/tools.ts";

const reason =
  whyNot("container") ??
  whyNoRegistry() ??
  (EARLIER === undefined ? "npm run test:long -- services-rolling-upgrade runs it" : undefined) ??
  (await whyNoPebble());
if (reason !== undefined) process.stdout.write(`skipped: rolling upgrade of services: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];
const HOST = "shop.example.com";
/** Answers with the secret and with the data of `db`, so that each request also crosses the proxies between two services. */
const APPLICATION = `#!/bin/sh
head -c "\${CONTENT_LENGTH:-0}" >/dev/null
body="$(cat /run/secrets/token) $(wget -qO- http://db:8080/rows)"
printf 'Content-Type: text/plain\\r\\nConnection: close\\r\\nContent-Length: %s\\r\\n\\r\\n%s' "\${#body}" "$body"
`;
/** The named volume is mounted above the image's volume, so release 0.4.0 puts the data into an unnamed one. */
const DATABASE_IMAGE = {
  files: { "var/lib/x/data/rows": "empty\n" },
  volumes: ["/var/lib/x/data"],
  command: ["/bin/busybox", "httpd", "-f", "-p", "8080", "-h", "/var/lib/x/data"],
};

const readVersion = async (clone = ROOT): Promise<string> =>
  JSON.parse(await readFile(join(clone, "package.json"), "utf8")).version;
const earlier = reason === undefined ? await earlierClone(EARLIER ?? "") : ROOT;
/** Release 0.4.0 lacks several features, which must stay off until its upgrade is complete. */
const isFrom040 = (await readVersion(earlier)) === "0.4.0";

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)(
  "a cluster of an earlier release with services",
  { timeout: scaled(900_000) },
  () => {
    const parts = new AsyncDisposableStack();
    let cluster: ServiceSite;
    let site: MtlsSite;
    let probe: LoadProbe;
    let blogProbe: LoadProbe;
    let root: string;
    /** The machine of `db`. */
    let home: string;
    const addressOf = (name: string) => cluster.containers.addressOf(name);
    const soon = <T>(look: () => Promise<T>) => expect.poll(look, { interval: 2_000, timeout: scaled(180_000) });
    const listReplicas = async () =>
      (await cluster.invocations(NAMES)).filter((line) => /^(?:web|db|blog-\w+)@/.test(line));
    const listRuns = async () => (await cluster.status("tick")).job?.runs ?? [];
    const readSerial = (name: string) =>
      site.sh(`: | openssl s_client -connect ${addressOf(name)}:443 -servername ${HOST} | openssl x509 -noout -serial`);
    const writeDatabase = (more = "") =>
      cluster.write({ "db.container": webFile(`Volume=data:/var/lib/x\n${more}`, "", "registry.example/db:1") });

    /** Writes a version of the blog. Its web server starts only when `openGate` has been called for that version. */
    async function writeBlog(version: string, fleet = ""): Promise<void> {
      const wait = `until [ -e /gate/${version} ]; do busybox sleep 1; done; exec busybox httpd -f -p 8080 -h /www`;
      const web = `Environment=VERSION=${version}\nVolume=/run/gate:/gate:ro\nExec=/bin/sh -c "${wait}"\n[Service]\nTimeoutStartSec=1h`;
      await cluster.write({
        "front.container": webFile(
          web,
          `Project=blog\nReplicas=2\nPort=8080/http\nHost=blog.test\nCertificate=none\n${fleet}`,
        ),
        "worker.container": webFile(`Environment=VERSION=${version}`, "Project=blog"),
      });
    }
    const openGate = (version: string) =>
      Promise.all(NAMES.map((name) => site.on(name, `mkdir -p /run/gate; touch /run/gate/${version}`)));
    const readBlog = () =>
      site.sh(
        "for name in front worker; do fleetctl exec blog-$name -- /bin/sh -c 'echo $VERSION' </dev/null; done | xargs",
      );
    const DEPLOY_BLOG = "fleetctl deploy front.container worker.container";

    /** Sends GETs and POSTs to all machines during some work, and returns the distinct answers. No request may fail. */
    async function loadDuring(work: () => Promise<unknown>): Promise<string[]> {
      const urls = NAMES.map((name) => `https://${addressOf(name)}/cgi-bin/app`);
      const { failures, answers } = await probe.during({ urls, rate: 10, ca: root }, async () => {
        if (isFrom040) {
          await work();
          return;
        }
        const blogUrls = NAMES.map((name) => `http://${addressOf(name)}${POST_PATH}`);
        expect((await blogProbe.during({ urls: blogUrls, rate: 5, host: "blog.test" }, work)).failures).toEqual([]);
      });
      expect(failures).toEqual([]);
      return Object.keys(answers).sort();
    }

    /** Lets every machine, whatever its version, take part in a deploy and in its rollback. */
    async function deployAndRollBackBlog(): Promise<void> {
      await Promise.all([writeBlog("v4"), openGate("v4")]);
      await loadDuring(() => site.sh(`${DEPLOY_BLOG}; fleetctl rollback blog`));
      expect(await readBlog()).toBe("v1 v1\n");
    }

    /** Installs the current release, or that of a clone, on one machine at a time. No replica may restart, and the job must keep running. */
    async function installUnderLoad(names: readonly string[], clone?: string): Promise<void> {
      const before = await listReplicas();
      const answers = await loadDuring(async () => {
        for (const name of names) {
          await cluster.install(name, clone);
          expect(await site.on(name, "cd /usr/lib/keelson; ./node fleetd.mjs --version")).toContain(
            await readVersion(clone),
          );
          // Release 0.4.0 lacks this setting, which shows that the proxy has been reloaded.
          await soon(async () =>
            (await site.on(name, "cat /run/fleet/proxy/haproxy.cfg")).includes("abortonclose"),
          ).toBe(clone === undefined || !isFrom040);
          const last = (await listRuns()).at(-1)?.number ?? 0;
          await soon(async () => (await listRuns()).findLast(({ end }) => end)?.number).toBeGreaterThan(last);
          expect((await listRuns()).flatMap(({ end }) => end?.failure ?? [])).toEqual([]);
        }
      });
      expect([answers, await listReplicas()]).toEqual([["first orders"], before]);
      expect(before.length).toBeGreaterThanOrEqual(isFrom040 ? 4 : 7);
    }

    beforeAll(async () => {
      cluster = await ServiceSite.create(parts, NAMES);
      site = cluster.site;
      cluster.containers.earlier = earlier;
      probe = await LoadProbe.onHost(parts, site.timeline);
      blogProbe = await LoadProbe.onHost(parts, site.timeline);
      const { variables } = site;
      site.variables = { ...variables, PATH: `${earlier}/bin:${process.env["PATH"]}` };
      await Promise.all([
        cluster.registry.push("web:1", webImage("up")),
        cluster.registry.push("db:1", DATABASE_IMAGE),
        cluster.start(NAMES),
      ]);
      for (const name of NAMES) await site.on(name, `echo ${addressOf("m2")} ${HOST} >> /etc/hosts`);
      root = await startPebble(cluster, "m1", new TestCa(site.work.path));
      await writeDatabase();
      await cluster.write({
        app: APPLICATION,
        "web.container": webFile(
          "Secret=token\nVolume=./app:/www/cgi-bin/app:ro",
          `Replicas=3\nPort=8080/http\nHost=${HOST}`,
        ),
        "tick.service":
          '[Service]\nType=oneshot\nLoadCredential=token\nExecStart=/bin/test -s %d/token\n[X-Fleet]\nSchedule="*/15 * * * * *"\n',
      });
      await site.sh(`chmod +x app; printf first | fleetctl secret set token
      fleetctl ingress --acme https://${addressOf("m1")}:14000/dir --acme-ca ca.crt
      fleetctl deploy db.container web.container tick.service
      fleetctl exec db -- /bin/sh -c 'echo orders > /var/lib/x/data/rows' </dev/null`);
      for (const name of NAMES)
        await site.eventually(
          `curl -sfk --noproxy '*' --resolve ${HOST}:443:${addressOf(name)} https://${HOST}/cgi-bin/app | grep orders`,
        );
      home = (await cluster.status("db")).replicas[0]?.machine ?? "";
      await site.on(home, `cd /var/lib/rkt/volumes/data && ${isFrom040 ? "!" : ""} grep -r orders .`);
      for (const version of isFrom040 ? [] : ["v1", "v2"]) {
        await Promise.all([writeBlog(version), openGate(version)]);
        await site.sh(DEPLOY_BLOG);
      }
      if (!isFrom040) {
        // A stranger is kept out, but the test's requests come from a private address.
        await writeBlog("v3", "AllowIP=10.0.0.0/8\nParallelism=1");
        await site.sh(`${DEPLOY_BLOG} --atomic --no-block`);
        await site.eventually(`fleetctl list-services | grep -E '^blog-worker\\s+1/1\\s+3\\s+deployed'
        fleetctl list-units | grep -E '^blog-front@0\\.service.*running'`);
      }
      site.variables = variables;
    }, scaled(1_500_000));
    afterAll(async () => await parts.disposeAsync());
    keepEvidenceOfFailures("services-rolling-upgrade", () => site);

    it("fails no request, restarts no replica and keeps its certificate while it is upgraded machine by machine", async () => {
      const serial = await readSerial("m1");
      await installUnderLoad(NAMES);
      for (const name of NAMES) expect(await readSerial(name)).toBe(serial);
    });

    if (!isFrom040)
      it("finishes the deploy that the earlier release has begun, and rolls back to that release's history", async () => {
        expect((await cluster.status("blog-front")).phase).toBe("deploying");
        await loadDuring(async () => {
          await openGate("v3");
          await soon(async () => (await cluster.status("blog-front")).phase).toBe("deployed");
          expect(await readBlog()).toBe("v3 v3\n");
          await site.sh("fleetctl restart blog-worker");
          expect(await site.sh("fleetctl rollback blog")).toContain("rollback to release 2");
          expect(await readBlog()).toBe("v2 v2\n");
          // The client of the earlier release works with the upgraded cluster.
          await site.sh(`${earlier}/bin/fleetctl rollback blog 1`);
        });
        expect(await readBlog()).toBe("v1 v1\n");
        expect(await site.sh("fleetctl status blog")).toMatch(
          /release 5.*blog\.test +blog-front +not needed +10\.0\.0\.0\/8/s,
        );
        site.timeline.add("operator", `\n${await site.sh("fleetctl history blog; fleetctl status blog")}`);
      });

    it("reports its services as unchanged when the same files are deployed again", async () => {
      const before = await listReplicas();
      const output = await site.sh("fleetctl deploy db.container web.container tick.service");
      expect(output.match(/^\w+(?=: unchanged)/gm)?.sort()).toEqual(["db", "tick", "web"]);
      expect(await listReplicas()).toEqual(before);
    });

    it("fails no request and restarts no replica while one machine is rolled back, and upgraded again", async () => {
      await installUnderLoad([home], cluster.containers.earlier);
      expect(await cluster.failure(`fleetctl ingress --renew ${HOST}`)).toMatch(isFrom040 ? /^1: .*upgrade/ : /^0: /);
      if (!isFrom040) await deployAndRollBackBlog();
      await installUnderLoad([home]);
    });

    it("keeps its network settings until the operator changes them", async () => {
      const readRules = () => site.on("m2", "nft list table ip fleet");
      // Clusters that a later release has created block both from the start.
      expect((await readRules()).match(/chain (?:metadata|routing)/g) ?? []).toHaveLength(isFrom040 ? 0 : 2);
      expect((await cluster.status("web")).warnings.join().includes("fleetctl network --metadata block")).toBe(
        isFrom040,
      );
      const setting = isFrom040 ? "block" : "allow";
      const answers = await loadDuring(async () => {
        const output = await site.sh(`fleetctl network --metadata ${setting} --routing ${setting}`);
        expect(output.includes("240.0.0.0/12")).toBe(isFrom040);
        await soon(readRules).toMatch(
          isFrom040 ? /chain metadata.*chain routing.*drop/s : /^(?!.*chain (?:metadata|routing))/s,
        );
      });
      expect([answers, (await cluster.status("web")).warnings.join()]).toEqual([["first orders"], ""]);
    });

    it("renews its certificate and changes its secret under load", async () => {
      const serial = await readSerial("m1");
      const answers = await loadDuring(async () => {
        await site.sh(`fleetctl ingress --renew ${HOST}; printf second | fleetctl secret set token`);
        for (const name of NAMES) await soon(() => readSerial(name)).not.toBe(serial);
      });
      expect(answers).toEqual(["first orders", "second orders"]);
    });

    it("keeps the data at its image's volume through redeploys and garbage collection", async () => {
      for (const round of [1, 2]) {
        await writeDatabase(`Environment=ROUND=${round}`);
        await site.sh("fleetctl deploy db.container");
        await site.on(home, "rkt gc --grace-period=0s");
        expect(await site.sh("fleetctl exec db -- /bin/sh -c 'echo $ROUND; cat /var/lib/x/data/rows' </dev/null")).toBe(
          `${round}\norders\n`,
        );
      }
    });

    // Later releases never stay in this state.
    if (!isFrom040) return;
    it("recovers from an etcd that is full of history, once a server is upgraded", async () => {
      // A small quota spares the test from writing 2 GiB.
      const lowerQuota = `mkdir -p /etc/systemd/system/etcd.service.d
      printf '[Service]\\nEnvironment=ETCD_QUOTA_BACKEND_BYTES=33554432\\n' >/etc/systemd/system/etcd.service.d/quota.conf`;
      for (const name of NAMES) {
        await site.on(name, lowerQuota);
        await cluster.install(name, cluster.containers.earlier);
      }
      await site.sh("for i in $(seq 40); do head -c 1000000 /dev/urandom | base64 | etcdctl put filler || break; done");
      await site.eventually("etcdctl alarm list | grep NOSPACE");
      expect(await cluster.failure("fleetctl scale web=2")).toMatch(/^1: /);

      for (const name of NAMES) await cluster.install(name);
      await site.sh("fleetctl scale web=2");
      expect(await site.sh("etcdctl alarm list")).toBe("");
      await site.eventually("fleetctl exec db -- /bin/sh -c 'cat /var/lib/x/data/rows' </dev/null | grep orders");
    });
  },
);
