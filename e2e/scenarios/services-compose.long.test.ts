// The application of docs/guides/compose.md, on a single server.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { COMPOSE_GUIDE_FILES } from "../harness/guide-files.ts";
import { whyNot } from "../harness/kinds.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { blockWith } from "../harness/manual.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: a Compose file on a server: ${reason}\n`);
const block = (text: string) => blockWith(text, "guides/compose");

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("a Compose file on one server", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  const curl = (rest = "") =>
    site.sh(`curl -sf --noproxy '*' http://${cluster.containers.addressOf("m1")}:8000/${rest}`);

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, ["m1"]);
    site = cluster.site;
    await Promise.all([
      ShopImages.pushReplicas(cluster.registry, ["1", "2"]),
      ShopImages.pushNginx(cluster.registry),
      cluster.registry.push("web:1", webImage("hello")),
      cluster.start(["m1"]),
    ]);
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("services-compose", () => site);

  it("answers through its proxy, and its worker works", async () => {
    await cluster.write(COMPOSE_GUIDE_FILES);
    expect(await site.sh(block("--dry-run"))).toMatch(/shop-migrate: revision 1 has run on m1.*^shop-web@2 .*ready/ms);
    expect(await curl("first -d x")).toMatch(/^1 red /);
    await site.eventually("fleetctl exec shop-db -- psql shop -Atc 'SELECT id FROM posts WHERE sent' | grep /first");
    // grep's exit status would hide a match if a file vanished meanwhile.
    expect(await site.on("m1", "grep -rls 'c0rr[e]ct' /var/lib/rkt/pods /var/lib/etcd /run/fleet/units || :")).toBe("");
  });

  it("restarts nothing without a change, and nothing when the migration fails", async () => {
    const before = await cluster.invocations(["m1"]);
    expect(await site.sh("fleetctl deploy .")).toMatch(/^(?:shop-\w+: unchanged\n){5}$/);
    expect(
      await cluster.failure(
        "echo 'ALTER TABLE psots ADD note text;' >>schema.sql; RELEASE=2 fleetctl deploy compose.yaml",
      ),
    ).toMatch(/^1: (?=.*exited with status 3.*"psots" does not exist).*shop-web: revision 1 serves/s);
    await expect.poll(() => cluster.invocations(["m1"])).toEqual(before);
  });

  it("keeps its data through the next deploy, and through destroy", async () => {
    await site.sh("sed -i 's/psots ADD/posts ADD IF NOT EXISTS/' schema.sql");
    expect(await site.sh(block("RELEASE=2"))).toMatch(/^db@1 +\| .*ready to accept.*\nALTER TABLE\n$/ms);
    expect(await curl()).toMatch(/^2 red /);
    await site.sh(block("createdb"));
    await site.sh("fleetctl destroy compose.yaml; fleetctl deploy compose.yaml");
    expect(await curl("posts")).toContain('"all":1');
    expect(await site.sh("fleetctl exec shop-db -- psql copy -Atc 'SELECT id FROM posts'")).toBe("/first\n");
  });

  it("passes texts, files and directories to a container as Docker does", async () => {
    await cluster.write({
      "more.yaml": `services:
  more:
    image: registry.example/web:1
    entrypoint: [/bin/sh, -c]
    command: ['echo "$$0" >/data/sub/word; exec busybox sleep 999', '50%i $$HOME "q" \\ ;']
    user: "1000:1000"
    stop_signal: SIGKILL
    environment: {LINES: "a\\n\\"b\\" ü", EMPTY: "", a.b: 1}
    healthcheck: {test: 'test "$\${LINES%%[!a]*}" = a', interval: 1s}
    volumes: [./data:/data, ./data/sub:/data/sub, /srv/new:/new, /anonymous]
    tmpfs: /scratch
    secrets: [{source: db-password, mode: 0400, uid: "1000"}]`,
    });
    await site.sh("mkdir data; echo seed >data/file; fleetctl deploy compose.yaml more.yaml");
    const script =
      'echo "$LINES" "${EMPTY-unset}"; busybox cat /data/file /data/sub/word; : >/new/x; busybox stat -c %a /run/secrets/*';
    expect(await site.sh(`fleetctl exec shop-more -- sh -ec '${script}'`)).toBe(
      'a\n"b" ü \nseed\n50%i $HOME "q" \\ ;\n400\n',
    );
    const flags = (await cluster.failure("fleetctl deploy --prune compose.yaml")).match(/--forget-data \S+/g) ?? [];
    expect(flags).toContain("--forget-data /srv/new");
    expect(await site.sh(`fleetctl deploy --prune ${flags.join(" ")} compose.yaml`)).toContain("Destroyed shop-more");
  });

  it("starts no service on a directory while the container of another engine writes to it", async () => {
    // To the kernel, this is what Docker runs: a control group that is named after an id, with its own root and a bind mount.
    const scope = `docker-${"d".repeat(64)}`;
    await site.on(
      "m1",
      `mkdir -p /srv/taken /run/foreign; systemd-run --unit=${scope} --service-type=exec -p RootDirectory=/run/foreign \\
        -p BindReadOnlyPaths='/usr /usr/lib:/lib -/usr/lib64:/lib64' -p BindPaths=/srv/taken:/data /usr/bin/sleep infinity`,
    );
    await cluster.write({
      "taken.yaml":
        "services: {db: {image: registry.example/web:1, stop_signal: SIGKILL, volumes: [/srv/taken:/data]}}",
    });
    const deploy = "fleetctl deploy -p taken taken.yaml";
    expect(await cluster.failure(deploy)).toMatch(/^1: .*\/srv\/taken on m1, which the container d{12} /s);
    expect(await site.sh("fleetctl list-services")).not.toContain("taken");
    await site.on("m1", `systemctl stop ${scope}`);
    await site.sh(deploy);
  });

  it.for([
    ["a published port becomes a host", 80, "ports: [80:8080]", "x-fleet: {Port: 8080/http, Host: shop.example.com}"],
    ["a published port becomes HTTP", 8001, "ports: [8001:8080]", "ports: [8001:8080], x-fleet: {Port: 8080/http}"],
  ] as const)("loses no request when %s", async ([, port, before, after]) => {
    const deploy = async (keys: string) => {
      const web = `{image: registry.example/web:1, stop_signal: SIGKILL, ${keys}}`;
      await cluster.write({ "site.yaml": `services: {web: ${web}}` });
      await site.sh(`fleetctl deploy -p site${port} site.yaml`);
    };
    await deploy(before);
    const probe = await LoadProbe.onHost(parts, site.timeline);
    const urls = [`http://${cluster.containers.addressOf("m1")}:${port}`];
    const { failures } = await probe.during({ urls, rate: 20, isStatic: true }, () => deploy(after));
    expect(failures).toEqual([]);
  });
});
