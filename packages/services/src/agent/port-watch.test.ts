import { Loops } from "@keelson/fleet/internal";
import { SimClock } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import type { UnitStatus } from "@keelson/unit";
import { expect, it } from "vitest";
import type { Installed } from "./host.ts";
import { PortWatch } from "./port-watch.ts";

type Options = ConstructorParameters<typeof PortWatch>[0];

/** Watches a container that has just started. */
function startWatch() {
  const [clock, stop] = [new SimClock(), new AbortController()];
  const replica = { runtime: { network: "bridge" } } as Installed;
  const container = { sockets: 0, ports: [] as number[], reads: 0 };
  const host: Options["host"] = {
    state: { bootId: "1", runs: {}, subnets: {}, replicas: { "web@1.service": replica } },
    countSockets: () => container.sockets,
    hasUdpListener: async () => false,
    async readOpenPorts() {
      container.reads++;
      return new Set(container.ports);
    },
  };
  const agent = { republish() {} };
  const loops = new Loops(clock, silentLogger);
  const watch = new PortWatch({ agent, clock, loops, host, signal: stop.signal, async sync() {} });
  watch.noteStatus("web@1.service", replica, { mainPid: 7 } as UnitStatus);
  return { clock, replica, container, [Symbol.dispose]: () => stop.abort() };
}

it("reads the ports of a new container at most once a second while its sockets stay the same", async () => {
  using watch = startWatch();
  await watch.clock.runAsync(4_500);
  expect([watch.replica.openPorts, watch.container.reads]).toEqual([[], 5]);
});

it.for([
  ["at once if the number of sockets changes", 2, 100],
  ["within a second if another socket closes at the same time", 1, 1_000],
] as const)("finds a new port %s", async ([, sockets, delayMs]) => {
  using watch = startWatch();
  watch.container.sockets = 1;
  await watch.clock.runAsync(1_150);
  Object.assign(watch.container, { sockets, ports: [80] });
  await watch.clock.runAsync(1_150 + delayMs);
  expect(watch.replica.openPorts).toEqual([80]);
});
