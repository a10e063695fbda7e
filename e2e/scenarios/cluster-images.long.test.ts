// Three servers with mTLS, and a worker that joins later, keep running their services after the registry is switched off.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { blockWith } from "../harness/manual.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite, webFile } from "../harness/service-site.ts";

const reason = whyNot("container") ?? whyNoRegistry();
if (reason !== undefined) process.stdout.write(`skipped: the cluster's copies of images: ${reason}\n`);

const SERVERS = ["m1", "m2", "m3"];

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("the cluster's copies of images", { timeout: scaled(600_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  /** The servers in the order in which they are chosen to keep images. */
  let [first, second, third] = ["", "", ""];
  const soon = <T>(look: () => Promise<T>) => expect.poll(look, { interval: 1_000, timeout: scaled(120_000) });
  const countCopies = async (name: string) =>
    Number(await site.on(name, "ls /var/lib/fleet/images/images 2>/dev/null | wc -l"));
  const ask = (name: string, service: string) => site.on(name, `curl -s -m 3 --noproxy '*' http://${service}:8080/`);
  const listUnits = async (name: string) => (await cluster.invocations([name])).join();
  const readDigest = async (service: string) => (await cluster.status(service)).image?.replace(/.*@/, "") ?? "";

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, [...SERVERS, "m4"]);
    site = cluster.site;
    await cluster.registry.push("web:1", { ...webImage("web:1"), ballastBytes: 64 << 20 });
    for (const name of ["solo:1", "solo:2", "tagged:1"]) await cluster.registry.push(name, webImage(name));
    await cluster.start(SERVERS);
    const ids = await Promise.all(SERVERS.map(async (name) => `${await cluster.machineId(name)} ${name}`));
    [first = "", second = "", third = ""] = ids.sort().map((line) => line.slice(-2));
    await cluster.write({
      "web.container": webFile("", "Port=8080/http\nReplicas=3"),
      "solo.container": webFile("", "Port=8080/http", "registry.example/solo:1"),
      "tagged.container": webFile("", "Port=8080/http", "registry.example/tagged:1"),
    });
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("cluster-images", () => site);

  it("downloads each layer once for three machines, and keeps two copies", async () => {
    await site.sh("fleetctl deploy web.container");
    for (const name of SERVERS) expect(await listUnits(name)).toContain("web@");
    expect(await countCopies(first)).toBe(1);
    await soon(() => Promise.all([first, second, third].map(countCopies))).toEqual([1, 1, 0]);
    expect(await cluster.registry.countLayerDownloads("web:1")).toEqual([1]);
  });

  it("deploys an unchanged file after the registry is switched off, and refuses a new image", async () => {
    // Only the machine that will be lost ever runs these images.
    await site.sh(`fleetctl cordon ${second}; fleetctl cordon ${third}
      fleetctl deploy --no-resolve-image tagged.container
      fleetctl deploy solo.container; fleetctl deploy --image registry.example/solo:2 solo.container
      fleetctl uncordon ${second}; fleetctl uncordon ${third}`);
    await soon(() => countCopies(second)).toBe(4);
    expect(await cluster.registry.countLayerDownloads("tagged:1")).toEqual([1]);
    await cluster.registry.kill();
    const before = await cluster.invocations(SERVERS);
    expect(await cluster.failure("fleetctl deploy web.container")).toMatch(/^1: .*cannot be resolved/s);
    await cluster.site.sh("sed -i '/^Image=/a Pull=missing' web.container; fleetctl deploy web.container");
    expect(await cluster.invocations(SERVERS)).toEqual(before);
  });

  it("serves an image to skopeo", async () => {
    const block = blockWith("--src-cert-dir", "reference/images")
      .replaceAll("~/.keelson", "$KEELSON_HOME")
      .replace("SERVER", cluster.containers.addressOf(second))
      .replace("DIGEST", await readDigest("web"));
    expect(Number(await site.sh(`export NO_PROXY='*'\n{ ${block} } >&2; stat -c %s web.tar`))).toBeGreaterThan(
      64 << 20,
    );
  });

  it("scales onto a new worker, which can read only the images that are scheduled to it", async () => {
    await site.sh(`osctl cluster add m4 --worker --address ${cluster.containers.addressOf("m4")} --site prod`);
    await site.sh("osctl cluster render");
    await site.boot("m4");
    await site.eventually("fleetctl list-machines | grep -qw m4");
    const { tls } = JSON.parse(await site.eventuallyOn("m4", "cat /run/fleet/image-sources.json", 120_000));
    const read = async (service: string) =>
      await site.on(
        "m4",
        `curl -s --noproxy '*' -o /dev/null -w '%{http_code}' --cacert ${tls.caFile} --cert ${tls.certFile} --key ${tls.keyFile} ` +
          `https://${cluster.containers.addressOf(first)}:49153/v2/registry.example/${service}/manifests/${await readDigest(service)}`,
      );
    expect(await read("web")).toBe("404");
    await site.sh("fleetctl scale web=4");
    await site.eventuallyOn("m4", "systemctl is-active 'web@*' | grep -qx active", 120_000);
    expect([await read("web"), await read("solo")]).toEqual(["200", "404"]);
  });

  it("fails over from a lost server, and replaces its copies", async () => {
    expect(await listUnits(first)).toMatch(/solo@.*tagged@/);
    await site.machine(first).kill();
    await soon(() => ask(third, "solo")).toBe("solo:2\n");
    await soon(() => ask(third, "tagged")).toBe("tagged:1\n");
    await soon(() => countCopies(third)).toBe(4);
    await soon(() => site.sh("fleetctl events")).toContain("has copied registry.example/solo:1@");
  });

  it("rolls back to an image that no remaining machine has run", async () => {
    await site.sh("fleetctl rollback solo");
    expect(await ask(third, "solo")).toBe("solo:1\n");
  });
});
