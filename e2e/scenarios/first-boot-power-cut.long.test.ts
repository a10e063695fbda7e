import { randomBytes } from "node:crypto";
import { makeSpecs } from "@keelson/cluster";
import { createQemuProvider, type QemuMachine } from "@keelson/cluster/qemu";
import { hostSlowness, Prng, scaled } from "@keelson/testkit";
import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { Timeline } from "../harness/timeline.ts";

/** Number of moments of the first boot at which the power is cut. */
const CUTS = Number(process.env["KEELSON_POWER_CUTS"] ?? 4);
const BOOT_MS = 300_000;

const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: power cuts during the first boot: ${reason}\n`);

/** What the configuration of the machine leads to. */
const CONFIGURED = `set -ex
test ! -e /var/lib/keelson/new
test -s /var/lib/ignition/applied.json
grep -q '^ETCD_NAME="m1"$' /etc/keelson/etcd.env
grep -q '^FLEET_NAME="m1"$' /etc/keelson/fleet.env
grep -q '^Address=10.77.0.11/24' /etc/systemd/network/10-peer.network
getent passwd core
test -z "$(systemctl list-units --failed --plain --no-legend)"`;

it.skipIf(reason !== undefined)(
  `a machine is configured after a power cut at any of ${CUTS} moments of its first boot`,
  { timeout: scaled(900_000 + CUTS * BOOT_MS) },
  async () => {
    const seed = process.env["SEED"] ?? String(Date.now());
    process.stdout.write(`power cuts during the first boot: SEED=${seed}\n`);
    const random = new Prng(seed);
    const timeline = new Timeline();
    await using provider = await createQemuProvider({
      hostSlowness: hostSlowness(),
      settings: "ignition",
      disk: "volatile-cache",
      recordDisk: true,
      random: () => random.float(),
    });
    const machines = await provider.start(makeSpecs(`power-${randomBytes(3).toString("hex")}`, 1));
    const machine = machines[0] as QemuMachine;
    const isConfigured = async () => {
      const { exitCode, stdout, stderr } = await machine.exec(CONFIGURED, { timeoutMs: scaled(60_000) });
      expect(`exit code ${exitCode}\n${stdout}${stderr}`).toMatch(/^exit code 0$/m);
    };
    await isConfigured();
    const end = machine.diskRequests;
    timeline.add("harness", `the first boot took ${end} disk requests`);
    await machine.powerCut();
    for (let i = 0; i < CUTS; i++) {
      const moment = random.between(0, end);
      const { lostWrites, tornWrites } = await machine.rewindDisk(moment, "some", () => random.float());
      timeline.add("m1", `cut at request ${moment} of ${end}: ${lostWrites} writes lost, ${tornWrites} torn`);
      await machine.restart();
      await isConfigured();
      await machine.powerCut();
    }
  },
);
