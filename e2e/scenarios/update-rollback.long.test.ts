import { readFileSync } from "node:fs";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import type { Variant } from "../harness/releases.ts";
import { Timeline } from "../harness/timeline.ts";
import { ROOT } from "../harness/tools.ts";
import { UpdateCluster } from "../harness/update-cluster.ts";

/** Time for a download, three tries of a system that hangs, and a boot of the old one. On a busy host, each of these can take minutes. */
const ROLLBACK_MS = 1_800_000;
/** Time for one test, in which two machines may be updated in turn. */
const SCENARIO_MS = 2 * ROLLBACK_MS + 300_000;

/** A release that does not boot, and the reason that `osctl update status` must report. */
interface BadRelease {
  readonly name: string;
  readonly variant: Variant;
  readonly reason: RegExp;
  /** What the journal of the boot before the rollback must contain, if the release gets as far as systemd. */
  readonly logged?: string;
}

/** Returns the image's init with an endless wait before it mounts the root file system. */
function hangingInit(): string {
  const init = readFileSync(`${ROOT}image/initramfs/init`, "utf8");
  const at = init.search(/^if .*! mount_root/m);
  if (at === -1) throw new Error("the line that mounts the root is not in image/initramfs/init: adapt this test");
  return `${init.slice(0, at)}busybox sleep 100000\n${init.slice(at)}`;
}

const BAD_RELEASES: readonly BadRelease[] = [
  {
    name: "the kernel panics",
    // The kernel panics when init exits.
    variant: { initramfsInit: "#!/bin/sh\nexit 1\n" },
    reason: /no sign of life: the kernel panicked or hung before the initramfs/,
  },
  {
    name: "the initramfs hangs",
    variant: { initramfsInit: hangingInit(), kernelArguments: "keelson.deadman=10" },
    reason: /stuck in the initramfs before the root was mounted/,
  },
  {
    name: "fleetd never becomes healthy",
    variant: {
      files: {
        // Two restarts a second would take most of an emulated CPU.
        "usr/lib/systemd/system/fleetd.service.d/bad.conf":
          "[Service]\nExecStart=\nExecStart=/bin/false\nRestartSec=30s\n",
      },
    },
    reason: /health gate: fleetd/,
    logged: "fleetd.service: Failed with result",
  },
];

const firmwares = (process.env["KEELSON_E2E_FIRMWARE"] ?? "bios,uefi").split(",") as ("bios" | "uefi" | "direct")[];
const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: rollbacks: ${reason}\n`);

// All releases use one cluster, because its start takes minutes under emulation.
describe.skipIf(reason !== undefined).each(firmwares)("bad releases (%s)", (firmware) => {
  let updates: UpdateCluster;
  const timeline = new Timeline();

  beforeAll(async () => {
    updates = await UpdateCluster.start({
      // How a second machine learns of a bad release does not depend on the firmware.
      machines: firmware === "uefi" ? 1 : 2,
      firmware,
      timeline,
      settings: { UPDATED_HEALTH_DEADLINE_SECS: "90", UPDATED_LOCK_MAY_LOSE_QUORUM: "true" },
    });
  }, scaled(SCENARIO_MS));
  afterAll(async () => await updates?.[Symbol.asyncDispose]());
  keepEvidenceOfFailures(`update-rollback-${firmware}`, () => updates);

  it.each(BAD_RELEASES.map((bad, i) => ({ ...bad, version: `${i + 2}.0.0` })))(
    "$version: $name: one machine returns to 1.0.0 and reports the reason, and no other installs it",
    async (bad) => {
      const boots = new Map(await Promise.all(updates.machines.map(async (m) => [m, await m.bootId()] as const)));
      await updates.releases.publish(bad.version, bad.variant);
      timeline.add("harness", `published ${bad.version}: ${bad.name}`);
      const rolledBack: string[] = [];
      let earlierLog = "";
      for (const machine of updates.machines) {
        await updates.waitForStatus(
          machine,
          `denies ${bad.version}`,
          // Idle: the machine is healthy again after its rollback, and has released the lock.
          ({ state, denied, booted }) =>
            state === "idle" && booted.version === "1.0.0" && denied.some((d) => d.version === bad.version),
          ROLLBACK_MS,
        );
        if ((await machine.bootId()) === boots.get(machine)) {
          timeline.add(machine.spec.name, "has not installed it");
        } else {
          const text = (await updates.status(machine))?.last?.text ?? "osctl update status reports nothing";
          timeline.add(machine.spec.name, text);
          rolledBack.push(text);
          earlierLog = (await machine.exec("journalctl --boot=-1 -o cat -n 100 -u fleetd")).stdout;
        }
      }
      expect(rolledBack).toHaveLength(1);
      expect(rolledBack[0]).toMatch(`rolled back from ${bad.version} to 1.0.0: `);
      expect(rolledBack[0]).toMatch(bad.reason);
      expect(earlierLog).toContain(bad.logged ?? "fleetd.service");
      expect(await updates.lockHolders()).toEqual([]);
    },
    scaled(SCENARIO_MS),
  );

  it(
    "the next good release is installed on every machine",
    async () => {
      await updates.releases.publish("9.0.0");
      timeline.add("harness", "published 9.0.0");
      for (const machine of updates.machines) {
        const { booted } = await updates.waitForStatus(
          machine,
          "runs 9.0.0",
          (s) => s.booted.version === "9.0.0" && !s.booted.onTrial,
          // The other machine may be updated first.
          ROLLBACK_MS * updates.machines.length,
        );
        timeline.add(machine.spec.name, `runs ${booted.version}`);
      }
    },
    scaled(SCENARIO_MS),
  );
});
