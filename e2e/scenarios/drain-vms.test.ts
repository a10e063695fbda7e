// A rolling update of three VMs under a service of fleet with a budget.
import { writeFile } from "node:fs/promises";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { blockWith, type ClosedSite } from "../harness/closed-site.ts";
import { InstanceCounter } from "../harness/instances.ts";
import { whyNot, whyNotFull } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { NAMES, UpdatingSite } from "../harness/updating-site.ts";

const reason = whyNot("qemu") ?? whyNotFull() ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: drains of VMs by fleet: ${reason}\n`);

/** An instance's name is its port. */
const template = (image: string, budget: number) => `[Container]
Image=${image}
Network=host
Exec=/bin/busybox httpd -f -p %i -h /www
StopSignal=SIGKILL
HealthCmd=/bin/busybox wget -qO- http://127.0.0.1:%i/
HealthInterval=10s
Notify=healthy

[Service]
TimeoutStartSec=10min

[X-Fleet]
MinAvailable=${budget}
`;

describe.skipIf(reason !== undefined)("VMs with a service of fleet", { timeout: 2_400_000 }, () => {
  let machines: UpdatingSite;
  let site: ClosedSite;

  beforeAll(async () => {
    machines = await UpdatingSite.create();
    site = machines.site;
    await machines.registry.push("web:1", webImage("hello"));
    await machines.describe(blockWith("osctl cluster create"));
    await machines.boot();
    await site.sh("osctl cluster start");
  }, 1_800_000);
  afterAll(async () => await machines?.[Symbol.asyncDispose]());
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") await site?.keepEvidence("drain-vms");
  });

  /** Starts instances of a new template, and waits until they are up. */
  async function start(name: string, ports: readonly number[], budget: number): Promise<void> {
    await writeFile(site.work.join(`${name}@.container`), template(`${machines.registryName}/web:1`, budget));
    await site.sh(`fleetctl start --no-block ${ports.map((port) => `${name}@${port}.container`).join(" ")}`);
    await site.eventually(`sleep 2; test $(fleetctl list-units | grep -c '^${name}@.*running') = ${ports.length}`);
  }

  it("do not reboot against a budget that allows nothing, and take units", async () => {
    await start("all", [9001, 9002, 9003], 3);
    const boots = await machines.boots();
    await machines.publish("2.0.0");
    await machines.follow("is held up", (status) => status.includes("cannot be drained: all@"));
    await start("web", [8001, 8002, 8003], 2);
    const used = await site.sh("fleetctl list-units --no-legend --fields=unit,machine | grep ^web@ | cut -f2-");
    expect(new Set(used.trim().split(/\s+/)).size).toBe(3);
    expect(await machines.boots()).toEqual(boots);
  });

  it("are all updated, while two of three instances answer", async () => {
    const targets = NAMES.flatMap((machine) =>
      [8001, 8002, 8003].map((port) => {
        return { instance: `web@${port}`, machine, url: `http://${machines.vms.addressOf(machine)}:${port}/` };
      }),
    );
    await using counter = new InstanceCounter(machines.vms.lan.namespace, site.timeline, () => targets);
    await site.sh("fleetctl destroy all@9001.container all@9002.container all@9003.container");
    await machines.follow("runs 2.0.0", (status) => status === "2.0.0 idle", 2_100_000);
    expect(await site.eventually("osctl status; fleetctl list-machines")).not.toMatch(/cordon/i);
    expect(Math.min(...counter.counts)).toBeGreaterThanOrEqual(2);
    expect(counter.seen.size).toBeGreaterThanOrEqual(6);
  });
});
