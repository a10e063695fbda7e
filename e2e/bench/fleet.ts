import { makeSpecs, ProcessProvider } from "@keelson/cluster";
import { TestCluster } from "../harness/cluster.ts";
import type { Scheduler } from "./nomad.ts";

/** Starts three machines as processes of this host, with the default timeouts. */
export async function startFleet(parts: AsyncDisposableStack): Promise<Scheduler> {
  const provider = new ProcessProvider();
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
