// Secrets, projects and certificates on three servers and two workers, and their restore on a new machine.
import { randomBytes } from "node:crypto";
import { scaled, TestCa } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { blockWith } from "../harness/manual.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { startPebble, whyNoPebble } from "../harness/pebble.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite, webFile } from "../harness/service-site.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await whyNoPebble());
if (reason !== undefined) process.stdout.write(`skipped: secrets and certificates of services: ${reason}\n`);

const NAMES = ["m1", "m2", "m3", "m4", "m5"];
const SERVERS = NAMES.slice(0, 3);
const SECRET = randomBytes(15).toString("hex");
const HOST = "shop.example.com";
/** Arguments of grep for the secret, plain and in base64, which do not match themselves. */
const PATTERNS = [SECRET, Buffer.from(SECRET).toString("base64")]
  .map((text) => `-e '[${text[0]}]${text.slice(1)}'`)
  .join(" ");

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("services on servers and workers", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  let probe: LoadProbe;
  let ca: TestCa;
  const addressOf = (name: string) => cluster.containers.addressOf(name);
  const loadOf = (scheme: string, names = SERVERS) => ({
    rate: 50,
    isStatic: true,
    urls: names.map((name) => `${scheme}://${addressOf(name)}`),
  });
  const soon = <T>(look: () => Promise<T>) => expect.poll(look, { interval: 1_000, timeout: scaled(180_000) });
  const filesWithSecret = (name: string, paths: string) =>
    site.on(name, `grep -rlsa -D skip --exclude-dir=host ${PATTERNS} ${paths} || :`);

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    probe = await LoadProbe.onHost(parts, site.timeline);
    ca = new TestCa(site.work.path);
    await Promise.all([cluster.registry.push("web:1", webImage("hello")), cluster.start(NAMES)]);
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("services-keys", () => site);

  it("replaces the instances of fleetctl start one at a time, pulls first, and shows their health", async () => {
    const health = "PublishPort=8080:8080\nHealthCmd=test ! -e /ill\nHealthInterval=1s\nNotify=healthy";
    const replace = async (more: string) => {
      await cluster.write({ "old@.container": webFile(`${health}\n${more}`, "MinAvailable=1") });
      return await cluster.failure("fleetctl start --replace old@1.container old@2.container");
    };
    expect(await replace("")).toMatch(/^0: /);
    const before = await cluster.invocations(NAMES);
    expect(await replace("Image=registry.example/web:none")).toMatch(
      /^1: .*cannot be pulled.*Not replaced: old@1.service old@2.service/s,
    );
    expect(await replace("Secret=none")).toMatch(/^1: .*there is no secret none/s);
    expect(await replace("Volume=./registries.conf:/a:ro")).toMatch(/^1: .*old@.container:8: .* is not sent/s);
    expect(await cluster.invocations(NAMES)).toEqual(before);
    expect(await replace("Exec=/bin/busybox false")).toMatch(/^1: .*Not replaced: old@2.service/s);
    expect(await cluster.invocations(NAMES)).toContain(before.find((line) => line.startsWith("old@2")));
    expect(await cluster.failure("fleetctl why old@1")).toContain(
      "port 8080/tcp is used by locally-scheduled Unit(old@2.service)",
    );
    for (const name of NAMES)
      await site.on(name, "if systemctl -q is-active old@2; then rkt exec old@2 /bin/busybox touch /ill; fi");
    await soon(() => site.sh("fleetctl list-units")).toMatch(/^old@2.*running\s+unhealthy$/m);
    await site.sh("fleetctl destroy old@1 old@2");
    await site.on("m1", "! pgrep 'haproxy|dnsmasq'");
  });

  it("gives a secret only to the worker that runs its unit, and to no disk, log or snapshot", async () => {
    const uses =
      'Secret=token,target=/www/token\nSecret=token,type=env,target=TOKEN\nEnvironmentFile=vault.env\nHealthCmd=test -n "$$FROM_FILE"\nHealthInterval=2s';
    const onWorker = `MachineID=${await cluster.machineId("m4")}`;
    await cluster.write({
      "token.txt": SECRET,
      "vault.env": `FROM_FILE=${SECRET}\n`,
      "vault.container": webFile(uses, `Port=8080/http\n${onWorker}`),
      "plain.service": `[Service]\nDynamicUser=yes\nLoadCredential=token\nExecStart=/bin/sh -ec 'test -s %d/token; exec sleep infinity'\n[X-Fleet]\n${onWorker}\n`,
    });
    await site.sh("fleetctl secret set token < token.txt; fleetctl deploy vault.container plain.service");
    expect(await site.on("m5", "curl -sf http://vault:8080/token")).toBe(SECRET);
    expect((await site.on("m4", "cat /proc/$(pgrep -of '^/bin/busybox httpd')/environ")).split("\0")).toEqual(
      expect.arrayContaining([`TOKEN=${SECRET}`, `FROM_FILE=${SECRET}`]),
    );

    expect(await filesWithSecret("m4", "/run/fleet")).toContain("/run/fleet/files/vault@1.service/");
    for (const name of NAMES) {
      expect([
        name,
        await filesWithSecret(name, `/var /etc /tmp /proc/[0-9]*/cmdline ${name === "m4" ? "" : "/run"}`),
      ]).toEqual([name, ""]);
      await site.on(name, `! journalctl --all -o export | grep -a ${PATTERNS}`);
    }
    await site.on(
      "m4",
      `! setpriv --reuid=65534 --regid=65534 --clear-groups grep -rlsa -D skip --exclude-dir=host ${PATTERNS} /run | grep .`,
    );
    const exported = `mkdir out; cd out; etcdctl snapshot save snapshot.db; osctl support-bundle; fleetctl cat vault@1 > unit; zcat -f * > ../all`;
    await site.sh(`${exported}; grep -aq vault@1 ../all; ! grep -a ${PATTERNS} ../all`);
    const grants = async (name: string) =>
      (
        await site.sh(
          `etcdctl get --prefix --keys-only /_coreos.com/fleet/services/grant/${await cluster.machineId(name)}`,
        )
      ).match(/\S+/g);
    // One is for the key of the proxies.
    expect([(await grants("m4"))?.length, (await grants("m5"))?.length]).toEqual([3, 1]);

    await site.sh(
      "fleetctl destroy plain; sed -i /MachineID/d vault.container; fleetctl deploy vault.container; fleetctl move vault@1 m1",
    );
    await soon(() => filesWithSecret("m4", "/run")).toBe("");
    await soon(() => grants("m4")).toHaveLength(1);
  });

  it("lets a container call only its project and those that allow it", async () => {
    await site.sh("mkdir -p shop/data blog; echo seed > shop/data/index.html");
    const onWorker = `MachineID=${await cluster.machineId("m5")}`;
    await cluster.write({
      "shop/db.container": webFile("Volume=./data:/www", `Project=shop\n${onWorker}`),
      "shop/app.container": webFile("", "Project=shop\nGlobal=true"),
      "blog/app.container": webFile("", `Project=blog\n${onWorker}`),
    });
    await site.sh("fleetctl deploy shop/*.container blog/*.container");
    const call = (machine: string, service: string, host: string) =>
      site.on(
        machine,
        `unit=$(basename /run/fleet/units/${service}@* .service); timeout 20 rkt exec $unit /bin/busybox timeout 5 /bin/busybox wget -qO- http://${host}:8080/ || echo refused`,
      );
    expect([await call("m2", "shop-app", "db"), await call("m5", "shop-app", "1.db.shop.fleet.internal")]).toEqual([
      "seed\n",
      "seed\n",
    ]);
    const direct = (await site.on("m5", "cut -d= -f2 /run/fleet/files/shop-db@1.service/variables")).trim();
    expect([await call("m5", "blog-app", "shop-db"), await call("m5", "blog-app", direct)]).toEqual([
      "refused\n",
      "refused\n",
    ]);
    await site.on("m5", "echo written > /var/lib/rkt/volumes/shop-db.data/index.html");
    await site.sh(
      "echo AllowFrom=blog >> shop/db.container; fleetctl deploy shop/db.container; fleetctl restart shop-db",
    );
    expect(await call("m5", "blog-app", "shop-db")).toBe("written\n");
    await site.sh("fleetctl destroy shop-app shop-db blog-app");
  });

  it.each([
    "nft flush ruleset",
    ": > /etc/hosts",
    "pkill -KILL haproxy",
    "systemctl stop fleet-network",
    "systemctl restart systemd-networkd",
  ])("repairs the names after %s", async (slip) => {
    await site.on("m2", slip);
    await soon(() => site.on("m2", "curl -sfm 5 http://vault:8080/")).toBe("hello\n");
  });

  it("turns forwarding on again after another program has turned it off", async () => {
    await cluster.write({ "each.container": webFile("", "Global=true\nPort=8080/http") });
    await site.sh("fleetctl deploy each.container");
    await site.on("m2", "ip route replace default dev eth0; echo 0 >/proc/sys/net/ipv4/ip_forward");
    await soon(() => site.on("m2", "cat /proc/sys/net/ipv4/ip_forward")).toBe("1\n");
    await site.sh("fleetctl destroy each");
  });

  it("gets one certificate from pebble, serves it while pebble is down, and renews it under load", async () => {
    await cluster.write({ "web.container": webFile("", `Replicas=2\nPort=8080/http\nHost=${HOST}`) });
    for (const name of NAMES) await site.on(name, `echo ${addressOf("m4")} ${HOST} >> /etc/hosts`);
    const root = await startPebble(cluster, "m5", ca, { certificateValidityPeriod: 120 });
    const ingress = [...SERVERS, "m4"];
    const untilMs = async () => (await cluster.status("web")).certificates[0]?.untilMs ?? 0;
    const serials = async () =>
      new Set(
        (
          await site.sh(
            `for at in ${ingress.map(addressOf).join(" ")}; do : | openssl s_client -connect $at:443 -servername ${HOST} | openssl x509 -noout -serial; done`,
          )
        )
          .trim()
          .split("\n"),
      );
    await site.sh(`echo Host=plain.example.com >> vault.container; echo Certificate=none >> vault.container
      fleetctl ingress --machines ${ingress.join()}; fleetctl deploy web.container vault.container`);

    // The host of `web` begins to redirect, so another one bears the load.
    const issuing = await probe.during({ ...loadOf("http", ingress), host: "plain.example.com" }, async () => {
      await site.sh(
        `${blockWith("--acme", "guides/deploy")
          .trim()
          .replace("ca.example", `${addressOf("m5")}:14000`)} --acme-ca ca.crt`,
      );
      await soon(async () => (await serials()).size).toBe(1);
    });
    const [first, firstMs] = [await serials(), await untilMs()];
    const renewing = await probe.during({ ...loadOf("https", ingress), ca: root }, async () => {
      // Not a restart, after which pebble has another root.
      await site.on(
        "m5",
        "nft 'table ip down { chain in { type filter hook input priority 0; tcp dport 14000 reject with tcp reset; }; }'",
      );
      await site.eventually("fleetctl status web | grep 'certificate valid until .*; renewal fails' || ! sleep 2");
      expect(await serials()).toEqual(first);
      await site.on("m5", "nft delete table ip down");
      await soon(untilMs).toBeGreaterThan(firstMs);
      await soon(async () => (await serials()).isDisjointFrom(first)).toBe(true);
    });
    expect([issuing.failures, renewing.failures, (await serials()).size]).toEqual([[], [], 1]);
  });

  it("serves a certificate of the user's, and refuses one that does not fit", async () => {
    ca.issue("own", { hosts: ["*.example.com"] });
    await site.sh(
      `cp own.crt fullchain.pem; cp own.key privkey.pem; ${blockWith("fullchain.pem", "guides/deploy")}echo Certificate=shop-tls >> web.container; fleetctl deploy web.container`,
    );
    expect(await cluster.failure("cat pebble.key pebble.crt | fleetctl secret set shop-tls")).toMatch(
      /^1: .*is not valid for shop.example.com/,
    );
    expect(await cluster.failure("cat own.crt pebble.key | fleetctl secret set shop-tls")).toMatch(
      /^1: .*no certificate for its private key/,
    );
    const resolve = [80, 443].map((port) => `--resolve ${HOST}:${port}:${addressOf("m4")}`).join(" ");
    expect(
      await site.eventually(`curl -sfL --noproxy '*' --cacert ca.crt ${resolve} -w '%{http_version}' http://${HOST}/`),
    ).toBe("hello\n2\n");
  });

  it("rotates its keys under load when a server is removed, and names the secrets to change", async () => {
    const trusted = (name: string) => site.on(name, "cat /run/fleet/proxy/trusted.pem");
    const before = await trusted("m3");
    const { failures } = await probe.during(
      { ...loadOf("http", ["m1", "m2", "m4"]), host: "plain.example.com" },
      async () => {
        await site.sh("osctl cluster remove m3");
        for (const name of ["m1", "m2", "m4", "m5"]) await soon(() => trusted(name)).not.toContain(before);
        await soon(() => site.sh("fleetctl secret list")).toMatch(/^token .* a removed server could read it/m);
      },
    );
    expect(failures).toEqual([]);
    await soon(() => site.on("m3", "ls /run/fleet; pgrep -l haproxy || :")).not.toContain("proxy");
  });

  it("names what is missing after a restore on a new machine, and gets its secrets back with the recovery file", async () => {
    await site.sh(
      "etcdctl snapshot save backup.db; osctl trust rotate; cp prod/secrets/prod.recovery .; cp home/operator/prod/recovery.passphrase passphrase.txt; mv prod lost; mv home/operator lost/",
    );
    await Promise.all(NAMES.map((name) => site.machine(name).kill()));
    await cluster.start(["m1"], blockWith("bootstrap --snapshot"));
    await soon(() => cluster.failure("fleetctl status vault")).toMatch(
      /^3: .*no running server has the cluster key.*it waits for vault.env/s,
    );
    expect(await cluster.failure("printf x | fleetctl secret set other")).toMatch(/^1: .*import-key/);
    await site.sh(blockWith("import-key"));
    await soon(() => site.on("m1", "curl -sf http://vault:8080/token")).toBe(SECRET);
  });
});
