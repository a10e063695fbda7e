// The promises of the README, on machines with systemd and with the timeouts that users get. CI runs this file every time, alone, and never repeats it.
import { scaled, TestCa } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { startPebble, whyNoPebble } from "../harness/pebble.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await whyNoPebble());
if (reason !== undefined) process.stdout.write(`skipped: the promises of the README: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];
const HOST = "shop.example.com";
const PATH = "/cgi-bin/app";

/** Answers slowly, so that every stop meets a request. Like Django, it refuses other hosts than its own. */
const describeApp = (version: string) => `#!/bin/sh
[ "$HTTP_HOST" = ${HOST} ] || { printf 'Status: 400 Bad Request\\r\\n\\r\\n'; exit; }
read -r body; read -r key </run/secrets/key
/bin/busybox sleep 0.3
printf 'Content-Type: text/plain\\r\\n\\r\\n%s\\n' "${version} $key"
`;

const COMPOSE = `name: shop
services:
  web:
    image: registry.example/web:\${V:-1}
    stop_signal: SIGKILL
    secrets: [key]
    deploy: {replicas: 2}
    x-fleet: {Port: 8080/http, Host: ${HOST}, HealthPath: ${PATH}}
  db:
    image: registry.example/web:1
    command: sh -c 'trap "busybox sleep 2; echo stop >>/data/log; exit" TERM; echo start >>/data/log; busybox httpd -f -h /data & wait'
    ports: [8000:80]
    volumes: [data:/data]
volumes: {data: }
secrets: {key: {external: true}}
`;

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("a Compose project on three servers", { timeout: scaled(600_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  const addressOf = (name: string) => cluster.containers.addressOf(name);
  const curl = (args: string) => site.eventually(`curl -sSf --noproxy '*' ${args}`);

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    for (const version of ["1", "2"])
      await cluster.registry.push(`web:${version}`, {
        ...webImage(""),
        files: { [`www${PATH}`]: describeApp(version) },
      });
    await cluster.start(NAMES);
    await cluster.write({ "compose.yaml": COMPOSE });
    await site.sh("echo old | fleetctl secret set key; fleetctl deploy .");
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("services-promises", () => site);

  it("loses no GET or POST in a deploy and a secret change", async () => {
    const probe = await LoadProbe.onHost(parts, site.timeline);
    const urls = NAMES.map((name) => `http://${addressOf(name)}`);
    const { failures, answers } = await probe.during({ urls, rate: 20, path: PATH }, () =>
      site.sh("echo V=2 >.env; fleetctl deploy .; echo new | fleetctl secret set key"),
    );
    expect(failures).toEqual([]);
    expect(Object.keys(answers)).toEqual(["1 old", "2 old", "2 new"]);
  });

  it("keeps its data, with one writer at a time, when a service is renamed", async () => {
    await site.sh(
      "fleetctl exec shop-db -- sh -c 'echo row >>/data/log'; sed -i 's/^  db:/  store:/' compose.yaml; fleetctl deploy --prune .",
    );
    const home = (await cluster.status("shop-store")).replicas[0]?.machine ?? "";
    expect(await curl(`http://${addressOf(home)}:8000/log`)).toBe("start\nrow\nstop\nstart\n");
    expect(await cluster.failure("sed -i s/data:/rows:/ compose.yaml; fleetctl deploy .")).toMatch(
      /^1: .*--forget-data shop_data/s,
    );
  });

  it("gets a certificate from an ACME server, and serves it on every machine", async () => {
    const at = addressOf("m3");
    for (const name of NAMES) await site.on(name, `echo ${addressOf("m1")} ${HOST} >>/etc/hosts`);
    await startPebble(cluster, "m3", new TestCa(site.work.path));
    await site.sh(`fleetctl ingress --acme https://${at}:14000/dir --email ops@example.com --acme-ca ca.crt`);
    for (const name of NAMES)
      expect(await curl(`--cacert root.crt --resolve ${HOST}:443:${addressOf(name)} https://${HOST}${PATH}`)).toBe(
        "2 new\n",
      );
  });
});
