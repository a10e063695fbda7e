import { scaled } from "@keelson/testkit";
import { expect, it, onTestFinished } from "vitest";
import { TestCluster } from "../harness/cluster.ts";
import { whyNot } from "../harness/kinds.ts";
import { quietUnit } from "../harness/units.ts";

const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: three VMs: ${reason}\n`);

// The image is built first, if it is not up to date. qemu.long.test.ts has the other scenarios on VMs.
it.skipIf(reason !== undefined)(
  "three VMs of the image form a cluster, and the unit of one that loses its power runs on another one",
  { timeout: scaled(1_200_000) },
  async () => {
    const cluster = await TestCluster.start("qemu");
    onTestFinished(async ({ task }) => {
      await using _ = cluster;
      if (task.result?.state === "fail") await cluster.keepEvidence("vms");
    });
    await cluster.fleetctl(["start", "--no-block", await cluster.unitFile("hello.service", quietUnit([]))]);
    const [first] = await cluster.waitForUnits("hello runs", (rows) => rows[0]?.active === "active");
    await cluster.machine(first?.machine ?? "").kill();
    const moved = await cluster.waitForUnits("hello runs elsewhere", (rows) =>
      rows.some((row) => row.machine !== first?.machine && row.active === "active"),
    );
    expect(moved.map((row) => row.unit)).toEqual(["hello.service"]);
    await cluster.waitForMachines(cluster.running.map((machine) => machine.spec.name));
  },
);
