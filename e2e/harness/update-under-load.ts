import { expect } from "vitest";
import { LoadProbe } from "./load-probe.ts";
import { blockWith } from "./manual.ts";
import { NAMES, UpdatingSite } from "./updating-site.ts";

export const UPDATE_MS = 3_000_000;

/**
 * Starts three servers with the shipped settings, and deploys a service with one replica to m1. Then it publishes a version, and sends GET and POST
 * requests until every VM has installed it. No request may fail.
 *
 * @param containers the machines that are containers instead of VMs. They serve requests and vote, but do not update.
 */
export async function updateUnderLoad(scenario: string, containers: readonly string[]): Promise<void> {
  await using parts = new AsyncDisposableStack();
  const machines = parts.use(await UpdatingSite.create({}, {}, containers));
  const { site } = machines;
  parts.defer(() => site.keepEvidence(scenario));
  await machines.describe(blockWith("osctl cluster create"), () => "");
  await machines.boot();
  await site.sh("osctl cluster bootstrap");
  await site.eventually("fleetctl cordon m2; fleetctl cordon m3");
  const urls = await machines.deployWeb("fleetctl uncordon m2; fleetctl uncordon m3");
  const before = await machines.boots();

  const probe = await LoadProbe.onHost(parts, site.timeline);
  const { failures } = await probe.during({ urls, rate: 2, isBalancer: true }, async () => {
    await machines.publish("2.0.0");
    await machines.follow("runs 2.0.0", (status) => status.startsWith("2.0.0 idle"), UPDATE_MS);
  });
  site.timeline.add("operator", `\n${await site.eventually("fleetctl events")}`);
  expect(failures).toEqual([]);
  const after = await machines.boots();
  expect(NAMES.filter((_, i) => after[i] === before[i])).toEqual(containers);
  // The machine that has booted last may still be starting its proxy.
  for (const name of NAMES) expect(await site.eventuallyOn(name, "curl -sf http://web:8080/", 300_000)).toBe("hello\n");
}
