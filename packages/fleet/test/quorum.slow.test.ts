import { EtcdStore } from "@keelson/coordination";
import { upstreamMissing } from "@keelson/coordination/testing/etcds";
import { EtcdClient } from "@keelson/etcd-client";
import { SystemClock } from "@keelson/log";
import { eventually, memoryDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { parseOptions } from "@keelson/unit";
import { expect, it } from "vitest";
import { MemoryAgentMemory } from "../src/agent/record.ts";
import { FleetClient } from "../src/client/client.ts";
import { Fleetd } from "../src/fleetd.ts";
import { FakeUnitManager } from "../src/testing/fake-unit-manager.ts";
import { startTrio } from "./trio.ts";

const clock = new SystemClock();
/** Longer than a busy machine may stand still: otherwise the units of a machine that is alive move. */
const TTL_MS = 8_000;

/** Waits until each machine and engine has renewed its lease three times, which takes a time to live: the remaining time then rises. */
async function untilRenewed({ lease }: EtcdClient): Promise<void> {
  const seen = new Map<bigint, { ttl: number; renewals: number }>();
  const isRenewed = async (id: bigint) => {
    const { ttl } = await lease.timeToLive(id);
    const last = seen.get(id) ?? { ttl, renewals: 0 };
    const renewals = last.renewals + (ttl > last.ttl ? 1 : 0);
    seen.set(id, { ttl, renewals });
    return renewals >= 3;
  };
  await eventually(async () => (await Promise.all((await lease.list()).map(isRenewed))).every(Boolean), {
    timeoutMs: 60_000,
    what: "three renewals of each lease",
  });
}

// Concurrent, since most of the time is spent waiting.
it.concurrent.each([
  ["our etcd", "ours"],
  ["Debian's etcd 3.5", "upstream"],
] as const)(
  "on three members of %s an idle cluster writes nothing, and a loss of quorum stops no unit",
  async (name, kind) => {
    if (kind === "upstream" && upstreamMissing !== undefined) {
      process.stdout.write(`not run on ${name}: ${upstreamMissing}\n`);
      return;
    }
    await using dir = await memoryDir("fleet-quorum");
    await using trio = await startTrio(kind, dir);
    const machines = await Promise.all(
      [0, 1, 2].map(async (i) => {
        // Each machine connects to its own member first, as in a real cluster.
        const endpoints = [0, 1, 2].map((k) => trio.endpoints[(i + k) % 3] ?? "");
        const client = new EtcdClient({ endpoints });
        const manager = new FakeUnitManager(clock);
        const fleetd = await Fleetd.start({
          store: new EtcdStore(client),
          manager,
          memory: new MemoryAgentMemory(`i${i}`),
          clock,
          logger: silentLogger,
          machine: { id: `m${i}` },
          ttlMs: TTL_MS,
          listen: ["http://127.0.0.1:0"],
        });
        return { client, manager, fleetd };
      }),
    );
    const registered = () => machines.every(({ fleetd }) => fleetd.agent.problem === undefined);
    const calls = () => machines.map(({ manager }) => manager.calls.length);
    const client = new FleetClient({ endpoint: machines[0]?.fleetd.urls[0] ?? "" });
    const launch = (unit: string, fleet = "") =>
      client.createUnit(unit, parseOptions(`[Service]\nExecStart=run\n[X-Fleet]\n${fleet}\n`), "launched");
    const running = () => machines.flatMap(({ manager }) => manager.running());
    try {
      await eventually(registered, { timeoutMs: 30_000, what: "all are registered" });
      for (let i = 0; i < 9; i++) await launch(`u${i}.service`);
      await launch("g.service", "Global=true");
      await launch("never.service", "MachineID=none");
      await eventually(() => running().length === 12, { what: "all run" });
      const states = async () => (await client.states()).filter((state) => state.systemdActiveState === "active");
      await eventually(async () => (await states()).length === 12, { what: "all are reported" });
      await eventually(async () => (await client.why("never.service"))?.reason, { what: "the engine has decided" });

      const admin = new EtcdClient({ endpoints: trio.endpoints });
      const before = (await admin.range("/")).revision;
      await untilRenewed(admin);
      expect((await admin.range("/")).revision, "revisions written at rest").toBe(before);

      const callsBefore = calls();
      await Promise.all([trio.stop(1), trio.stop(2)]);
      // By then the leases have expired for their machines.
      await eventually(() => machines.every(({ fleetd }) => fleetd.agent.problem !== undefined), { timeoutMs: 60_000 });
      const units = await client.units();
      expect(units).toHaveLength(11);
      await Promise.all([trio.start(1), trio.start(2)]);
      const startMs = performance.now();
      await eventually(registered, { timeoutMs: 30_000, what: "all are registered again" });
      process.stdout.write(
        `${name}: back in the cluster ${(performance.now() - startMs).toFixed(0)} ms after quorum\n`,
      );
      // After this time the engine moves the units of machines that are gone.
      await untilRenewed(admin);
      admin.close();
      expect(calls(), "units touched").toEqual(callsBefore);
      await launch("later.service");
      await eventually(() => running().includes("later.service"), { what: "it works again" });
    } finally {
      for (const { fleetd, client: etcdClient } of machines) {
        await fleetd.stop({ drain: true });
        etcdClient.close();
      }
    }
  },
);
