// A process with some machines of agents.ts: node machines.ts ETCD DIRECTORY FIRST COUNT. Machine 0 is the server. It answers each message with its Usage.
import { join } from "node:path";
import { EtcdStore } from "@keelson/coordination";
import { EtcdClient } from "@keelson/etcd-client";
import { Fleetd } from "@keelson/fleet";
import { MemoryAgentMemory } from "@keelson/fleet/testing";
import { SystemClock } from "@keelson/log/system";
import { DryProxy } from "@keelson/proxy/dry";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { silentLogger } from "@keelson/types";
import { openServices } from "../../src/index.ts";
import { ListeningManager } from "./listening-manager.ts";

/** The totals of the machines in one process. */
export interface Usage {
  readonly cpuMs: number;
  /** Keys and values that have arrived through watches. */
  readonly watchBytes: number;
  readonly agentChecks: number;
  /** The number of machines, once all their tables route to exactly as many replicas as the message has named, and all have seen its version of `web`. */
  readonly settled: number;
  readonly machineChecksPerSecond: number;
  readonly replicaChecksPerSecond: number;
}

export interface Question {
  readonly replicas: number;
  readonly version: number;
  readonly countsChecks?: boolean;
}

/** Many machines share this thread. While all of them load 500 services, they would miss their heartbeats and the answers to their pings. */
const PATIENCE_MS = 600_000;

const [endpoint = "", root = "", first, count] = process.argv.slice(2);
const clock = new SystemClock();
let watchBytes = 0;

class CountingStore extends EtcdStore {
  override async *watch(...args: Parameters<EtcdStore["watch"]>): ReturnType<EtcdStore["watch"]> {
    for await (const batch of super.watch(...args)) {
      for (const event of batch.events)
        watchBytes += event.type === "put" ? event.entry.key.length + event.entry.value.length : event.key.length;
      yield batch;
    }
  }
}

async function startMachine(number: number) {
  const directory = join(root, `m${number}`);
  const manager = new ListeningManager(clock, directory);
  const proxy = Object.assign(new DryProxy(1_024 + number), { runtimeDirectory: async () => directory });
  const fleetd = await Fleetd.start({
    store: new CountingStore(
      new EtcdClient({ endpoints: [endpoint], requestTimeoutMs: 60_000, keepAliveTimeoutMs: PATIENCE_MS }),
    ),
    manager,
    clock,
    logger: silentLogger,
    memory: new MemoryAgentMemory(`m${number}`),
    machine: { id: String(number).padStart(32, "0"), name: `m${number}`, metadata: { group: String(first) } },
    listen: number === 0 ? [`unix://${root}/fleet.sock`] : [],
    ttlMs: PATIENCE_MS,
    hasEngine: number === 0,
    recordsEvents: true,
    stateDirectory: directory,
    openServices: (context) => openServices(context, { stateDirectory: directory, embeddedProxy: proxy }),
  });
  return { fleetd, manager, proxy };
}
type Machine = Awaited<ReturnType<typeof startMachine>>;

function isSettled({ fleetd, proxy }: Machine, { replicas, version }: Question): boolean {
  const services = proxy.table?.services ?? [];
  const { good }: Partial<ServiceRecord> = JSON.parse(
    fleetd.registry.view.serviceEntries("service").get("web")?.value ?? "{}",
  );
  if (!fleetd.agent.isReady || (good?.revision ?? 0) !== version) return false;
  return services.reduce((total, { slots }) => total + slots.filter(({ peer }) => peer).length, 0) === replicas;
}

const machines = await Array.fromAsync({ length: Number(count) }, (_, i) => startMachine(Number(first) + i));
const sum = (read: (machine: Machine) => number) => machines.reduce((total, machine) => total + read(machine), 0);
process.on("disconnect", () => process.exit());
process.on("message", (question: Question) => {
  const { user, system } = process.cpuUsage();
  process.send?.({
    cpuMs: (user + system) / 1_000,
    watchBytes,
    agentChecks: sum(({ manager }) => manager.checks),
    settled: machines.every((machine) => isSettled(machine, question)) ? machines.length : 0,
    machineChecksPerSecond: question.countsChecks ? sum(({ proxy }) => proxy.countChecks().ofMachines) : 0,
    replicaChecksPerSecond: question.countsChecks ? sum(({ proxy }) => proxy.countChecks().ofReplicas) : 0,
  } satisfies Usage);
});
process.send?.("started");
