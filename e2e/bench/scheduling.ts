// Services beside Nomad's, on three machines that are processes of this host, with the default timeouts of both. Nomad needs root, and 12 GB of memory.
//   npm run bench -- scheduling
import { setTimeout as delay } from "node:timers/promises";
import { makeSpecs, ProcessProvider } from "@keelson/cluster";
import { condaProgram, notMeasured } from "@keelson/testkit";
import { TestCluster } from "../harness/cluster.ts";
import { finish } from "./finish.ts";
import { type Scheduler, startNomad } from "./nomad.ts";

const part = "scheduling";

async function startFleet(parts: AsyncDisposableStack): Promise<Scheduler> {
  const provider = new ProcessProvider({ agentTtlMs: 4_000 });
  const cluster = parts.use(await TestCluster.of("process", provider, await provider.start(makeSpecs("bench", 3))));
  return {
    async deploy(names) {
      const files = await Promise.all(
        names.map((name) => cluster.unitFile(`${name}.service`, "[Service]\nExecStart=/bin/sleep infinity\n")),
      );
      await cluster.fleetctl(["deploy", "--no-block", ...files]);
    },
    running: async () => (await cluster.units()).flatMap(({ active, machine }) => (active === "active" ? machine : [])),
    async killFollower() {
      for (const machine of cluster.machines) {
        const leadsEtcd = /^etcd_server_is_leader 1/m.test(await (await fetch(`${machine.etcdUrl}/metrics`)).text());
        if (leadsEtcd || (await machine.logs("fleetd")).includes("engine became leader")) continue;
        await machine.kill();
        return machine.spec.name;
      }
      throw new Error("all machines lead");
    },
  };
}

/** Returns the seconds until new services run, or with `isLosing` until they run again after the loss of a machine. */
async function measure(
  start: (parts: AsyncDisposableStack) => Promise<Scheduler>,
  count: number,
  isLosing: boolean,
): Promise<number> {
  await using parts = new AsyncDisposableStack();
  const scheduler = await start(parts);
  const allRun = async (lost?: string) => {
    const endMs = performance.now() + 600_000;
    while ((await scheduler.running()).filter((machine) => machine !== lost).length < count) {
      if (performance.now() > endMs) throw new Error("the services do not run");
      await delay(200);
    }
  };
  let startMs = performance.now();
  await scheduler.deploy(Array.from({ length: count }, (_, i) => `s${i}`));
  await allRun();
  if (isLosing) {
    // Both then count their deploys as complete.
    await delay(15_000);
    startMs = performance.now();
    await allRun(await scheduler.killFollower());
  }
  return (performance.now() - startMs) / 1_000;
}

const nomad = await condaProgram("nomad");
if (nomad.ok && process.getuid?.() === 0) {
  const cases = [
    ["200 services, from deploy to running", 200, false, 1 / 4],
    ["a lost machine with 10 services is replaced", 30, true, 1 / 3],
  ] as const;
  finish(
    await Array.fromAsync(cases, async ([what, count, isLosing, share]) => {
      const value = await measure(startFleet, count, isLosing);
      const theirs = await measure((parts) => startNomad(parts, `${nomad.bin}/nomad`), count, isLosing);
      return { part, what, unit: "s", value, upstream: { name: "Nomad", value: theirs }, atMost: share * theirs };
    }),
  );
} else finish([notMeasured(part, "services beside Nomad", "s", nomad.ok ? "Nomad needs root" : nomad.reason)]);
