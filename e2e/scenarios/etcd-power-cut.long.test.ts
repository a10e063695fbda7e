import { randomBytes } from "node:crypto";
import { makeSpecs } from "@keelson/cluster";
import { createQemuProvider } from "@keelson/cluster/qemu";
import { CheckedLoad } from "@keelson/etcd-client/testing";
import { hostSlowness, Prng, scaled } from "@keelson/testkit";
import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { Timeline } from "../harness/timeline.ts";

const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: etcd under power cuts: ${reason}\n`);

it.skipIf(reason !== undefined)(
  "etcd loses no acknowledged write when three machines lose power sequentially, with the unflushed writes of their disks",
  { timeout: scaled(1_200_000) },
  async () => {
    const seed = process.env["SEED"] ?? String(Date.now());
    process.stdout.write(`etcd under power cuts: SEED=${seed}\n`);
    const random = new Prng(seed);
    const timeline = new Timeline();
    await using provider = await createQemuProvider({
      hostSlowness: hostSlowness(),
      disk: "volatile-cache",
      random: () => random.float(),
    });
    const machines = await provider.start(makeSpecs(`power-${randomBytes(3).toString("hex")}`, 3));
    // The check covers the whole history of etcd, so other programs must not write, also not after a power cut.
    await Promise.all(
      machines.map((machine) =>
        machine.exec("systemctl mask --now fleetd updated && sync", { timeoutMs: scaled(300_000) }),
      ),
    );
    timeline.add("harness", "three machines run");
    const load = new CheckedLoad(machines.map((machine) => machine.etcdUrl));
    await load.more(20);
    for (const machine of machines) {
      const { unflushedWrites, lostWrites, tornWrites } = await machine.powerCut();
      timeline.add(machine.spec.name, `power cut: of ${unflushedWrites} writes ${lostWrites} lost, ${tornWrites} torn`);
      await load.more(20);
      await machine.restart();
      // The next power cut needs this machine for the quorum.
      await load.more(20);
      timeline.add(machine.spec.name, "runs again");
    }
    await load.check();
    timeline.add("harness", `${load.history.operations().length} operations, ${load.acknowledged} writes acknowledged`);
    expect(load.acknowledged).toBeGreaterThan(100);
  },
);
