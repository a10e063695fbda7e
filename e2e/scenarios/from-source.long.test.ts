// Follows "Deploy from CI" with the real Podman: from a directory to a URL without a registry, with a credential that is limited to one project.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { blockWith } from "../harness/manual.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: deploys from source: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];
const block = (text: string) => blockWith(text, "guides/ci");

const DOCKERFILE = `FROM registry.example/web:1
RUN /bin/busybox ln -s busybox /bin/echo && /bin/busybox head -c 3000000 /dev/urandom >/dependencies
STOPSIGNAL SIGKILL
COPY index.html /www/
`;
/** The password of ann is `secret`. */
const COMPOSE = `services:
  traefik:
    image: traefik:v3.3
    command: [--providers.docker, --entrypoints.web.address=:80]
    ports: ["80:80"]
    volumes: [/var/run/docker.sock:/var/run/docker.sock:ro]
    profiles: [docker]
  web:
    build: .
    command: sh -c "! /bin/busybox grep -q broken /www/index.html && exec /bin/busybox httpd -f -v -p 8080 -h /www"
    depends_on: [worker]
    labels:
      - traefik.http.routers.web.rule=Host(\`shop.example\`)
      - traefik.http.routers.admin.rule=Host(\`shop.example\`) && PathPrefix(\`/admin\`)
      - traefik.http.routers.admin.middlewares=login,strip
      - traefik.http.middlewares.login.basicauth.users=ann:$$apr1$$saltsalt$$LrttParrLPdxvgutaSXWJ0
      - traefik.http.middlewares.strip.stripprefix.prefixes=/admin
  worker:
    build: .
    volumes: [{ type: tmpfs, target: /tmp }]
`;

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("deploys from source", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  /** Returns a script that runs in the checkout, with the credential and without a profile. */
  const inJob = (script: string) =>
    `export KEELSON_CREDENTIAL=$(cat shop-ci.credential) KEELSON_HOME=$PWD/job-home; unset KEELSON_PROFILE; cd checkout; exec 2>&1\n${script}`;
  const curl = (path = "", flags = "") =>
    site.sh(
      `curl -s --noproxy '*' ${flags} -H 'Host: shop.example' http://${cluster.containers.addressOf("m2")}/${path}`,
    );
  const readVersions = () =>
    site.sh("for name in web worker; do fleetctl exec shop-$name -- /bin/busybox cat /www/index.html; done");

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    await site.sh("mkdir checkout");
    await cluster.write({
      "storage.conf": `[storage]\ndriver = "vfs"\ngraphroot = "${site.work.join("podman")}"\nrunroot = "${site.work.join("podman-run")}"\n`,
      "checkout/Dockerfile": DOCKERFILE,
      "checkout/compose.yaml": COMPOSE,
      "checkout/index.html": "one\n",
    });
    site.variables = {
      ...site.variables,
      BUILDAH_ISOLATION: "chroot",
      CONTAINERS_STORAGE_CONF: site.work.join("storage.conf"),
    };
    await Promise.all([cluster.registry.push("web:1", webImage("base")), cluster.start(NAMES)]);
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("from-source", () => site);

  it("builds, uploads and deploys, and follows Traefik's labels", async () => {
    await site.sh(block("osctl user add"));
    expect(await cluster.failure(inJob("fleetctl deploy --profile docker ."))).toMatch(
      /^1: .*compose.yaml:6: .*--without-docker-tools/s,
    );
    expect(await site.sh(inJob(block("fleetctl status shop")))).toMatch(
      /uploaded 3 of 3 layers.*shop-web: 1 of 1 ready/s,
    );
    expect([await curl(), await curl("admin/", "-u ann:secret")]).toEqual(["one\n", "one\n"]);
    expect(await curl("admin/")).toContain("401");
    expect(await site.sh(inJob("fleetctl deploy --profile docker --without-docker-tools ."))).toMatch(
      /traefik is left out.*shop-web: unchanged/s,
    );
  });

  it("uploads only the layer that has changed, and rolls the project back", async () => {
    await cluster.write({ "checkout/index.html": "two\n" });
    expect(await site.sh(inJob("fleetctl deploy --atomic ."))).toMatch(/uploaded 1 of 3 layers \([\d.]+ kB/);
    expect(await readVersions()).toBe("two\ntwo\n");
    expect(await site.sh(inJob(block("fleetctl run")))).toMatch(/^hello$/m);
    expect(await readVersions()).toBe("one\none\n");
  });

  it("reverts the worker too when the web server fails, although the client was killed", async () => {
    await cluster.write({ "checkout/index.html": "broken\n" });
    await site.sh(
      inJob(
        "fleetctl deploy --atomic . >../deploy.log 2>&1 & until grep -q 'shop-web: revision' ../deploy.log; do kill -0 $!; sleep 0.1; done; kill -KILL $!",
      ),
    );
    await expect
      .poll(() => site.sh("fleetctl list-services"), { interval: 1_000 })
      .toMatch(/shop-web\s+1\/1\s+\d+\s+reverted.*shop-worker\s+1\/1\s+\d+\s+reverted/s);
    expect(await readVersions()).toBe("one\none\n");
  });

  it("resolves Docker's names at 127.0.0.11, and refuses a closed port", async () => {
    const inWorker = (command: string) => `fleetctl exec shop-worker -- /bin/busybox ${command}`;
    for (const name of ["web", "shop_web", "web.shop_default", "shop-web-1"]) {
      expect(await site.sh(inWorker(`nslookup -type=a ${name}. 127.0.0.11`)), `for ${name}`).toMatch(/^Address: 10\./m);
      expect(await site.sh(inWorker(`wget -qO- http://${name}:8080/`)), `for ${name}`).toBe("one\n");
    }
    expect(await cluster.failure(inWorker("nc web 8081 </dev/null"))).toContain("Connection refused");
  });

  it("reaches a container by the host name that it announces", async () => {
    const name = (await site.sh("fleetctl exec shop-web -- /bin/busybox hostname -f")).trim();
    expect(name).toBe("shop-web-1");
    const words = (await site.sh("fleetctl exec shop-web -- /bin/busybox cat /etc/hosts")).split(/\s+/);
    expect(words.filter((word) => word === name)).toHaveLength(1);
    expect(await site.sh(`fleetctl exec shop-worker -- /bin/busybox wget -qO- http://${name}:8080/`)).toBe("one\n");
  });

  it("runs a command of a service that is not deployed yet, which later finds the command's files", async () => {
    await cluster.write({
      "wiki.yaml": `name: wiki
services:
  app: { image: registry.example/web:1, stop_signal: SIGKILL, volumes: [data:/data], depends_on: [db] }
  db: { image: registry.example/web:1, stop_signal: SIGKILL }
volumes: { data: }
`,
    });
    // With the others cordoned, the command runs on the machine that the scheduler would choose last, because it also gets the database.
    await site.sh("fleetctl cordon m1; fleetctl cordon m2");
    const setup = "busybox wget -qO- http://db:8080/ | busybox tee /data/setup";
    expect(await site.sh(`fleetctl run -f wiki.yaml app -- sh -c '${setup}'`)).toBe("base\n");
    await expect.poll(() => site.sh("fleetctl list-services"), { interval: 1_000 }).not.toContain("wiki-app");
    await site.sh("fleetctl uncordon m1; fleetctl uncordon m2; fleetctl deploy wiki.yaml");
    expect(await site.sh("fleetctl exec wiki-app -- busybox cat /data/setup")).toBe("base\n");
    expect(await site.sh(inJob("fleetctl run -f . web -- echo confined"))).toMatch(/^confined$/m);
    await site.sh("fleetctl destroy wiki.yaml");
  });

  it("starts new services on the machines where their directories were prepared", async () => {
    for (const name of NAMES) await site.on(name, `mkdir /var/${name}; echo ${name} >/var/${name}/index.html`);
    const services = NAMES.map(
      (name) => `${name}: {image: registry.example/web:1, stop_signal: SIGKILL, volumes: ["/var/${name}:/www"]}`,
    );
    await cluster.write({ "prepared.yaml": `name: prepared\nservices: {${services.join(", ")}}\n` });
    expect(await site.sh("fleetctl deploy prepared.yaml")).toContain("only m2 has its directories");
    for (const name of NAMES)
      expect(await site.sh(`fleetctl exec prepared-${name} -- /bin/busybox cat /www/index.html`)).toBe(`${name}\n`);
    await site.sh("fleetctl destroy prepared.yaml");
  });

  it("shows a maintenance page", async () => {
    await site.sh(inJob("fleetctl maintenance on shop"));
    await expect.poll(() => curl()).toContain("Down for maintenance");
    await site.sh(inJob("fleetctl maintenance off shop"));
    await expect.poll(() => curl()).toBe("one\n");
  });

  it("keeps the credential from the machines and from other projects", async () => {
    const service = (keys: string) =>
      `services: { x: { image: registry.example/web:1, stop_signal: SIGKILL, ${keys} } }\n`;
    await cluster.write({ "blog.yaml": `name: blog\n${service("x-fleet: { Host: blog.example }")}` });
    await site.sh("fleetctl deploy blog.yaml");
    for (const keys of [
      "privileged: true",
      "volumes: [/etc:/host]",
      "network_mode: host",
      "x-fleet: { Host: blog.example/login }",
    ]) {
      await cluster.write({ "checkout/more.yaml": service(keys).replace("registry.example/web:1", "shop-web") });
      expect(await cluster.failure(inJob("fleetctl deploy more.yaml")), `for ${keys}`).toMatch(
        /^1: .*credential of the project shop may not use/s,
      );
    }
    for (const command of [
      "fleetctl scale blog-x=0",
      "fleetctl exec shop-web -- sh",
      "fleetctl secret set other </dev/null",
      "osctl status",
      "osctl user add other --role admin",
    ])
      expect(await cluster.failure(inJob(command)), `for ${command}`).toMatch(/^[1-9]/);
    expect(await site.sh(inJob("fleetctl list-services; fleetctl list-units; fleetctl list-unit-files"))).not.toContain(
      "blog",
    );
  });

  it("refuses a damaged archive and another CPU", async () => {
    await site.sh(
      "podman save -q -o good.tar shop-web; cp good.tar bad.tar; printf garbage | dd of=bad.tar bs=1 seek=2500000 conv=notrunc status=none",
    );
    expect(await cluster.failure("fleetctl image push bad.tar")).toMatch(/^1: .*(?:damaged|digest)/s);
    await site.sh(
      "printf 'FROM scratch\\nCOPY index.html /\\n' | podman build -q --platform linux/arm64 -t foreign -f - checkout",
    );
    expect(await cluster.failure("fleetctl image push foreign")).toMatch(
      /^1: .*build it with --platform linux\/amd64/s,
    );
    expect(await site.sh("fleetctl image ls")).not.toContain("foreign");
  });

  it("resumes an interrupted upload", async () => {
    await site.sh(`mkdir large; head -c 400000000 /dev/urandom >large/data; printf 'FROM scratch\\nCOPY data /\\n' | podman build -q -t large -f - large
      podman save -q -o large.tar large; rm -r large`);
    // The client is killed once the server has acknowledged 100 MB.
    await site.sh(`fleetctl image push large.tar &
      until ss -Htnip | grep -A1 "pid=$!," | grep -q 'bytes_acked:[0-9]\\{9\\}'; do kill -0 $!; sleep 0.05; done; kill -KILL $!`);
    const [, megabytes] =
      /uploaded 1 of 1 layers \(([\d.]+) ?M/.exec(await site.sh("fleetctl image push large.tar 2>&1")) ?? [];
    expect(Number(megabytes)).toBeLessThan(380);
  });

  it("operates all machines through the only server that can be reached", async () => {
    const host = cluster.containers.addressOf("m1").replace(/\d+$/, "1");
    const rules = `table ip private { chain input { type filter hook input priority 0; ip saddr ${host} tcp dport 49153 drop; }; }`;
    for (const name of ["m2", "m3"]) await site.on(name, `nft '${rules}'`);
    expect(await site.sh("osctl exec -n m3 -- cat /proc/sys/kernel/hostname")).toContain("m3");
    expect(await site.sh("osctl logs fleetd -n m2")).toContain("fleetd");
    expect((await site.try("osctl status")).stdout).toMatch(/^m2 .* server .*\n^m3 .* server /m);
    await site.sh(inJob("fleetctl restart shop-web"));
    for (const name of ["m2", "m3"]) await site.on(name, "nft delete table ip private");
  });

  it("stops working when it is revoked", async () => {
    await site.sh(block("osctl user remove"));
    expect(await cluster.failure(inJob("fleetctl list-services"))).toMatch(/^1: /);
  });
});
