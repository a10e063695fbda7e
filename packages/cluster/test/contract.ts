import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { makeSpecs } from "../src/spec.ts";
import { Bench, type MachineProviderHarness } from "./contract/bench.ts";
import { bootTests, HostService } from "./contract/boots.ts";
import { commandTests } from "./contract/commands.ts";
import { faultTests } from "./contract/faults.ts";
import { machinesInFleet } from "./contract/fleet-call.ts";
import { powerTests } from "./contract/power.ts";
import { stateTests } from "./contract/states.ts";
import { unitTests } from "./contract/units.ts";

export type { MachineProviderHarness } from "./contract/bench.ts";

/** Timeout for a test on machines without emulation. */
const TEST_MS = 180_000;

/**
 * Registers the contract of {@link MachineProvider} as vitest tests, which check on a cluster of three machines everything that scenarios rely on.
 * `slowness` must be that of the provider.
 */
export function machineProviderContract(name: string, slowness: number, harness: MachineProviderHarness): void {
  describe(`${name}: contract of MachineProvider`, { timeout: scaled(TEST_MS * slowness) }, () => {
    const service = new HostService();
    let made: Bench | undefined;
    let before: readonly string[] = [];
    const bench = (): Bench => {
      if (made === undefined) throw new Error("the cluster did not start: see the first failure");
      return made;
    };

    beforeAll(async () => {
      before = await harness.leftovers();
      const provider = await harness.create({ hello: await service.listen() });
      try {
        made = new Bench(provider, await provider.start(makeSpecs("contract", 3)));
      } catch (error) {
        await provider[Symbol.asyncDispose]();
        throw error;
      }
    }, scaled(600_000));

    afterAll(
      async () => {
        await made?.provider[Symbol.asyncDispose]();
        await service[Symbol.asyncDispose]();
      },
      scaled(TEST_MS * slowness),
    );

    it("starts machines that become one etcd cluster and one fleet", async () => {
      expect(bench().machines.map((m) => [m.spec, m.state])).toEqual(
        makeSpecs("contract", 3).map((spec) => [spec, "running"]),
      );
      const all = makeSpecs("contract", 3).map((spec) => spec.machineId);
      for (const [i, machine] of bench().machines.entries()) {
        await bench().until(`etcd of ${machine.spec.name} with a quorum`, () => bench().hasQuorum(i));
        const isWhole = async () => (await machinesInFleet(machine)).join() === all.toSorted().join();
        await bench().until(`fleet as ${machine.spec.name} sees it`, isWhole);
      }
      await bench().put(0, "contract/first", "1");
      expect(await bench().get(2, "contract/first")).toBe("1");
    });

    commandTests(bench);
    unitTests(bench);
    stateTests(bench, harness);
    faultTests(bench);
    powerTests(bench);
    bootTests(bench);

    it("leaves nothing when disposed of, and can be disposed of again", async () => {
      const { provider, machines } = bench();
      await provider[Symbol.asyncDispose]();
      await provider[Symbol.asyncDispose]();
      expect(machines.map((machine) => machine.state)).toEqual(["stopped", "stopped", "stopped"]);
      // Check only loopback addresses, because another cluster may already use those of a removed network.
      for (const { etcdUrl } of machines.filter((machine) => machine.etcdUrl.startsWith("http://127.0.0.1:")))
        await expect(fetch(`${etcdUrl}/health`)).rejects.toThrow("fetch failed");
      expect(await harness.leftovers()).toEqual(before);
    });
  });
}
