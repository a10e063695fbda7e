import { eventually, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { EARLIER, earlierClone } from "../harness/earlier.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite, webFile } from "../harness/service-site.ts";

const reason =
  whyNot("container") ??
  whyNoRegistry() ??
  (EARLIER === undefined ? "npm run test:long -- earlier-mtls runs it" : undefined);
if (reason !== undefined) process.stdout.write(`skipped: services after an upgrade: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("a cluster of a release without services", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  const database = (more = "") => ({ "db.container": webFile(`Volume=data:/www\n${more}`) });

  beforeAll(async () => {
    const clone = await earlierClone(EARLIER ?? "");
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    cluster.containers.earlier = clone;
    const { variables } = site;
    site.variables = { PATH: `${clone}/bin:${process.env["PATH"]}` };
    await Promise.all([cluster.registry.push("web:1", webImage("empty")), cluster.start(NAMES)]);
    await cluster.write({ ...database(), "client@.container": webFile("", "Conflicts=client@*") });
    await site.sh(
      "fleetctl start db.container client@1.container client@2.container client@3.container; fleetctl move db m3",
    );
    await eventually(() => site.on("m3", "rkt exec db /bin/sh -c 'echo orders | tee /www/index.html'").catch(() => ""));
    site.variables = variables;
  }, scaled(1_500_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("services-upgrade", () => site);

  it("keeps the processes of its units while it is upgraded machine by machine, and deploys nothing before the last", async () => {
    const before = await cluster.invocations(NAMES);
    for (const name of NAMES) {
      expect(await cluster.failure("fleetctl deploy db.container")).toMatch(/^1: .*upgrade/);
      await cluster.install(name);
    }
    expect([before.length, await cluster.invocations(NAMES)]).toEqual([4, before]);
  });

  it("returns to a unit whose takeover fails, and then takes it over with its volume", async () => {
    await cluster.write(database("Exec=/bin/busybox false"));
    expect(await cluster.failure("fleetctl deploy db.container")).toMatch(
      /^1: .*takes over db.service.*the earlier units are started again/s,
    );
    await site.eventually("fleetctl status db.service");
    await cluster.write(database());
    expect(await site.sh("fleetctl deploy db.container")).toContain("db@1 is ready on m3");
    expect(await site.sh("fleetctl list-unit-files")).not.toContain("db.service");
    // This container has run since before the upgrade.
    expect(
      await site.on(
        "m1",
        "rkt exec $(basename /run/fleet/units/client@* .service) /bin/busybox wget -qO- http://db:8080/",
      ),
    ).toBe("orders\n");
  });
});
