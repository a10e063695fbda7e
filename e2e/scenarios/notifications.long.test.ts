// A single server has no peer that could remember what it has sent.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { createFullEtcd } from "../harness/reported-faults.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { Webhook } from "../harness/webhook.ts";

const reason = whyNot("container") ?? whyNoRegistry();
if (reason !== undefined) process.stdout.write(`skipped: the notifications of a single server: ${reason}\n`);

const PATIENTLY = { timeout: scaled(120_000), interval: 500 };

describe.skipIf(reason !== undefined)("a single server that can write nothing", { timeout: scaled(600_000) }, () => {
  const parts = new AsyncDisposableStack();
  const webhook = new Webhook();
  let cluster: ServiceSite;
  const run = (script: string) => cluster.site.on("m1", script);

  async function awaitOpen(count: number): Promise<string[]> {
    await expect.poll(() => webhook.open.size, PATIENTLY).toBe(count);
    return webhook.calls.splice(0);
  }

  beforeAll(async () => {
    await webhook.listen(parts);
    cluster = await ServiceSite.create(parts, ["m1"], webhook.services);
    cluster.containers.diskSize = "1G";
    await cluster.start(["m1"]);
    await cluster.site.sh(`fleetctl notify add team ${webhook.url}; fleetctl secret rekey`);
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("notifications", () => cluster?.site);

  it("reports a full etcd once, even if fleetd restarts", async () => {
    const { prepare, inject, repair } = createFullEtcd(["m1"]);
    await prepare?.(cluster);
    await inject(cluster);
    expect(await awaitOpen(1)).toEqual(["firing EtcdFull"]);
    await run("systemctl restart fleetd");
    // A second problem shows that the new fleetd is sending, and that it leaves out the first one.
    await run("cat /dev/zero >/var/hog || true");
    expect(await awaitOpen(2)).toEqual(["firing DiskPressure"]);
    await run("systemctl restart fleetd; rm /var/hog");
    await repair(cluster);
    expect((await awaitOpen(0)).join().split(",").sort()).toEqual(["resolved DiskPressure", "resolved EtcdFull"]);
  });

  it("reports that its etcd hangs", async () => {
    await run("systemctl kill -s STOP etcd");
    expect(await awaitOpen(1)).toEqual(["firing AgentDown"]);
    await run("systemctl kill -s CONT etcd");
    expect(await awaitOpen(0)).toEqual(["resolved AgentDown"]);
  });
});
