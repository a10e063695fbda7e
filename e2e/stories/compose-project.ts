import { scaled, TestCa } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { LoadProbe } from "../harness/load-probe.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { startPebble } from "../harness/pebble.ts";
import { webImage } from "../harness/registry.ts";
import type { ServiceSite } from "../harness/service-site.ts";
import { NAMES } from "../harness/shared-site.ts";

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
    image: registry.example/shop:\${V:-1}
    stop_signal: SIGKILL
    secrets: [key]
    deploy: {replicas: 2}
    x-fleet: {Port: 8080/http, Host: ${HOST}, HealthPath: ${PATH}}
  db:
    image: registry.example/shop:1
    command: sh -c 'trap "busybox sleep 2; echo stop >>/data/log; exit" TERM; echo start >>/data/log; busybox httpd -f -h /data & wait'
    ports: [8000:80]
    volumes: [data:/data]
volumes: {data: }
secrets: {key: {external: true}}
`;

/** Deploys a project, changes it under load, and switches HTTPS on. It leaves all of that in place. */
export function describeComposeProject(getCluster: () => ServiceSite): void {
  describe("a Compose project", { timeout: scaled(600_000) }, () => {
    const parts = new AsyncDisposableStack();
    let cluster: ServiceSite;
    let site: MtlsSite;
    const addressOf = (name: string) => cluster.containers.addressOf(name);
    const curl = (args: string) => site.eventually(`curl -sSf --noproxy '*' ${args}`);

    beforeAll(async () => {
      cluster = getCluster();
      site = cluster.site;
      for (const version of ["1", "2"])
        await cluster.registry.push(`shop:${version}`, {
          ...webImage(""),
          files: { [`www${PATH}`]: describeApp(version) },
        });
      await cluster.write({ "compose.yaml": COMPOSE });
      await site.sh("echo old | fleetctl secret set key; fleetctl deploy .");
    }, scaled(600_000));
    afterAll(async () => await parts.disposeAsync());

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
}
