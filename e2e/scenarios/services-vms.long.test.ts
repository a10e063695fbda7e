import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { blockWith } from "../harness/manual.ts";
import { POST_PATH, whyNoRegistry } from "../harness/registry.ts";
import { EMULATED_RATE, NAMES, UpdatingSite } from "../harness/updating-site.ts";

const reason = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: a service on VMs that update themselves: ${reason}\n`);

const UPDATE_MS = 3_000_000;

it.skipIf(reason !== undefined)(
  "three VMs update themselves, and no request to a service fails",
  { timeout: 2 * UPDATE_MS },
  async () => {
    await using parts = new AsyncDisposableStack();
    const machines = parts.use(await UpdatingSite.create());
    const { site, vms } = machines;
    vms.useDefaultLease();
    parts.defer(() => site.keepEvidence("services-vms"));
    await machines.describe(blockWith("osctl cluster create"), () => "");
    await machines.boot();
    await site.sh("osctl cluster bootstrap");
    const urls = await machines.deployWeb();

    await machines.publish("2.0.0");
    const probe = await LoadProbe.onHost(parts, site.timeline);
    const { failures } = await probe.during({ urls, rate: EMULATED_RATE, path: POST_PATH, isBalancer: true }, () =>
      machines.follow("runs 2.0.0", (status) => status.startsWith("2.0.0 idle"), UPDATE_MS),
    );
    expect(failures).toEqual([]);
    // The machine that has booted last may still be starting its proxy.
    for (const name of NAMES)
      await expect
        .poll(() => site.on(name, "curl -sf http://web:8080/"), { interval: 2_000, timeout: 300_000 })
        .toBe("hello\n");
  },
);
