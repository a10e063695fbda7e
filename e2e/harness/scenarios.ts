import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { TestCluster } from "./cluster.ts";
import { type Kind, whyNot } from "./kinds.ts";
import { markedUnit, quietUnit, readMarks } from "./units.ts";
import { waitFor } from "./wait.ts";

/** Interval between the marks of a unit. */
const TICK_S = 1;

/** Registers the scenarios that machines must pass both as processes and as containers. */
export function clusterScenarios(kind: Exclude<Kind, "qemu">): void {
  const reason = whyNot(kind);
  if (reason !== undefined) process.stdout.write(`skipped: machines of kind ${kind}: ${reason}\n`);

  describe.skipIf(reason !== undefined)(`three machines (${kind})`, () => {
    let cluster: TestCluster;
    beforeAll(async () => {
      cluster = await TestCluster.start(kind);
    });
    afterAll(async () => {
      await cluster?.[Symbol.asyncDispose]();
    });
    afterEach(async ({ task }) => {
      if (task.result?.state === "fail")
        await cluster.keepEvidence(task.name.replaceAll(/[^a-z0-9]+/gi, "-").slice(0, 60));
    });

    /** Waits until the unit runs on exactly one machine, and returns that machine. */
    const homeOf = async (unit: string) => {
      const one = (all: readonly { unit: string; active: string }[]) => {
        const rows = all.filter((row) => row.unit === unit);
        return rows.length === 1 && rows[0]?.active === "active";
      };
      const rows = await cluster.waitForUnits(`${unit} runs once`, one);
      return rows.find((row) => row.unit === unit)?.machine ?? "";
    };

    it("every fleetd lists all machines", async () => {
      for (const machine of cluster.machines) {
        const rows = await cluster.fleetctl(["list-machines", "--no-legend"], machine);
        expect(rows.trim().split("\n")).toHaveLength(3);
      }
    });

    it("units are placed by Conflicts, Global, MachineMetadata and MachineOf", async () => {
      const files = await Promise.all([
        cluster.unitFile("apart@.service", quietUnit(["Conflicts=apart@*.service"])),
        cluster.unitFile("everywhere.service", quietUnit(["Global=true"])),
        cluster.unitFile("on-hdd.service", quietUnit(["MachineMetadata=disk=hdd"])),
        cluster.unitFile("with-hdd.service", quietUnit(["MachineOf=on-hdd.service"])),
      ]);
      const [apart, ...rest] = files;
      const instances = ["1", "2", "3"].map((i) => apart.replace("@.", `@${i}.`));
      await cluster.fleetctl(["start", "--no-block", ...instances, ...rest]);
      const rows = await cluster.waitForUnits(
        "eight units run",
        (all) => all.length === 8 && all.every((row) => row.active === "active"),
      );
      const where = (unit: string) => rows.filter((row) => row.unit === unit).map((row) => row.machine);
      expect(["1", "2", "3"].flatMap((i) => where(`apart@${i}.service`)).sort()).toEqual(["m1", "m2", "m3"]);
      expect(where("everywhere.service").sort()).toEqual(["m1", "m2", "m3"]);
      expect(where("on-hdd.service")).toEqual(["m2"]);
      expect(where("with-hdd.service")).toEqual(["m2"]);
      await cluster.fleetctl([
        "destroy",
        ...["1", "2", "3"].map((i) => `apart@${i}.service`),
        "everywhere.service",
        "on-hdd.service",
        "with-hdd.service",
      ]);
      await cluster.waitForUnits("no unit is left", (all) => all.length === 0);
    });

    it("a unit that fits no machine waits, and fleetctl why prints the reason", async () => {
      await cluster.fleetctl([
        "start",
        "--no-block",
        await cluster.unitFile("nowhere.service", quietUnit(["MachineMetadata=disk=tape"])),
      ]);
      await waitFor(
        "the reason is known",
        async () => (await cluster.why("nowhere.service")).includes("local Machine metadata insufficient"),
        { timeoutMs: 60_000 * cluster.provider.slowness },
      );
      await cluster.fleetctl(["destroy", "nowhere.service"]);
    });

    it("a restart of fleetd restarts no unit", async () => {
      await cluster.fleetctl(["start", await cluster.unitFile("steady.service", markedUnit(TICK_S))]);
      const home = cluster.machine(await homeOf("steady.service"));
      await home.killService("fleetd");
      await home.stopService("fleetd");
      await home.startService("fleetd");
      await cluster.waitForMachines(["m1", "m2", "m3"]);
      expect(await homeOf("steady.service")).toBe(home.spec.name);
      expect(readMarks(await cluster.journal("steady.service"))).toEqual({ starts: 1, stops: 0 });
    });

    it("the unit of a killed machine runs on another one, and the machine rejoins after its restart", async () => {
      const home = cluster.machine(await homeOf("steady.service"));
      const killedMs = performance.now();
      await home.kill();
      await cluster.waitForUnits("steady runs elsewhere", (all) =>
        all.some((r) => r.unit === "steady.service" && r.machine !== home.spec.name && r.active === "active"),
      );
      // Only a simulation has a limit (packages/fleet/test/sim/fleet.test.ts).
      const tookS = (performance.now() - killedMs) / 1000;
      process.stdout.write(`${kind}: the unit of a killed machine ran elsewhere after ${tookS.toFixed(1)} s\n`);
      await home.restart();
      await cluster.waitForMachines(["m1", "m2", "m3"]);
      expect(await homeOf("steady.service")).not.toBe(home.spec.name);
    });

    it("a partitioned machine runs its unit until the network is restored, and then stops it", async () => {
      const cut = await homeOf("steady.service");
      const rest = cluster.machines.filter((m) => m.spec.name !== cut);
      await cluster.provider.partition([[cut], rest.map((m) => m.spec.name)]);
      await waitFor(
        "steady runs on the quorum's side",
        async () =>
          (await cluster.units(rest[0])).some(
            (r) => r.unit === "steady.service" && r.machine !== cut && r.active === "active",
          ),
        { timeoutMs: 180_000, everyMs: 200 },
      );
      await cluster.provider.heal();
      await cluster.waitForMachines(["m1", "m2", "m3"]);
      expect(await homeOf("steady.service")).not.toBe(cut);
      await cluster.fleetctl(["destroy", "steady.service"]);
    });

    // Last, because after an outage the engine waits for a lease time before it moves units of absent machines.
    it("etcd without quorum for 30 s stops no unit", async () => {
      const [, second, third] = cluster.machines;
      if (second === undefined || third === undefined) throw new Error("three machines were asked for");
      const lost = [second, third];
      await cluster.fleetctl(["start", await cluster.unitFile("lasting.service", markedUnit(TICK_S))]);
      const home = await homeOf("lasting.service");
      await Promise.all(lost.map((machine) => machine.stopService("etcd")));
      const endMs = performance.now() + 30_000;
      await waitFor("30 s", () => performance.now() > endMs, { timeoutMs: 60_000, everyMs: 500 });
      await Promise.all(lost.map((machine) => machine.startService("etcd")));
      await cluster.waitForMachines(["m1", "m2", "m3"]);
      expect(await homeOf("lasting.service")).toBe(home);
      expect(readMarks(await cluster.journal("lasting.service"))).toEqual({ starts: 1, stops: 0 });
    });
  });
}
