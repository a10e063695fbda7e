// 10,000 replicas on 1,000 machines: the real engine, deployment controller and event recorder, on our etcd with a disk, all in one process. A simulated
// machine is a lease that is renewed, a record, and the states that its agent would write; it has no watch of its own.
//   npm run bench -- scheduling
import { setTimeout as delay } from "node:timers/promises";
import { EtcdStore, type Session } from "@keelson/coordination";
import { Etcd } from "@keelson/etcd";
import { EtcdClient } from "@keelson/etcd-client";
import { Fleetd, RegistryWriter } from "@keelson/fleet";
import { formatMachine, formatState, Leases, Loops, lastChangeOf, SERVICES_METADATA } from "@keelson/fleet/internal";
import { FakeUnitManager, MemoryAgentMemory } from "@keelson/fleet/testing";
import { SystemClock, SystemRandom } from "@keelson/log/system";
import { whileElected } from "@keelson/service-records";
import { ServiceView } from "@keelson/service-records/core";
import { renderFigures, saveFigures, tempDir } from "@keelson/testkit";
import { forEachParallel, silentLogger } from "@keelson/types";
import { planDeploy } from "../src/releases/core/commands/deploy.ts";
import { Rollouts } from "../src/releases/rollouts.ts";
import { proposalOf } from "../src/testing/sim-services.ts";

const [MACHINES, SERVICES, REPLICAS] = [1_000, 200, 50];
const REST_MS = 30_000;

await using directory = await tempDir("scale");
await using etcd = await Etcd.start({ dataDir: directory.path });
await using client = new EtcdClient({ endpoints: etcd.clientUrls, requestTimeoutMs: 60_000 });
const [store, clock, stop] = [new EtcdStore(client), new SystemClock(), new AbortController()];
const shared = {
  clock,
  logger: silentLogger,
  manager: new FakeUnitManager(clock),
  ttlMs: 20_000,
  leases: new Leases(clock, 20_000),
  loops: new Loops(clock, silentLogger),
};
const fleetd = await Fleetd.start({
  ...shared,
  store,
  memory: new MemoryAgentMemory("server"),
  machine: { id: "server" },
  listen: [],
  recordsEvents: true,
});
const { registry, agent } = fleetd;
const view = new ServiceView(registry);
const context = {
  ...shared,
  registry,
  agent,
  machineId: "server",
  hasEngine: true,
  random: new SystemRandom(),
  signal: stop.signal,
};
const controller = whileElected(context, stop.signal, (term) => new Rollouts(context, view, term).run());
const until = async (isDone: () => boolean) => {
  while (!isDone()) await delay(50);
};

const sessions = new Map<string, Session>();
await forEachParallel([...Array(MACHINES).keys()], 32, async (i) => {
  const [id, session] = [`m${i}`, await store.openSession(shared.ttlMs)];
  const metadata = { [SERVICES_METADATA]: "1", zone: `z${i % 5}` };
  const value = formatMachine({
    id,
    metadata,
    publicIp: "",
    version: "",
    instance: id,
    capacity: { memoryBytes: 2 ** 33, cpuMillis: 4_000 },
  });
  sessions.set(id, session);
  await store.commit([], [{ type: "put", key: registry.keys.machine(id), value, lease: session.lease }]);
});
await until(() => fleetd.engine.isLeader && view.fleet.machines().length > MACHINES);

const startMs = performance.now();
for (let first = 0; first < SERVICES; first += 40) {
  const service = {
    version: 1,
    replicas: REPLICAS,
    spread: "zone",
    timeoutMs: 300_000,
    text: "[X-Fleet]\nReserve=memory=512M cpu=0.25",
  };
  const proposals = Array.from({ length: 40 }, (_, i) => proposalOf({ ...service, name: `s${first + i}` }));
  await new RegistryWriter(registry).attempt(() => ({
    ...planDeploy(view, proposals, { nowMs: Date.now() }),
    then: undefined,
  }));
}
await until(
  () =>
    view.fleet.unitCount === SERVICES * REPLICAS &&
    [...view.fleet.eachUnit()].every(({ target }) => target !== undefined),
);
const rate = (1_000 * SERVICES * REPLICAS) / (performance.now() - startMs);

await forEachParallel([...sessions], 32, async ([machineId, { lease }]) => {
  const ready = {
    machineId,
    loadState: "loaded",
    activeState: "active",
    subState: "running",
    isLaunched: true,
    health: "healthy",
  } as const;
  await store.commit(
    [],
    [...view.fleet.unitsFor(machineId)].map((unit) => ({
      type: "put",
      key: registry.keys.state(unit.name, machineId),
      value: formatState({ ...ready, hash: unit.hash, observedRevision: lastChangeOf(unit) }),
      lease,
    })),
  );
});
await until(() =>
  view
    .all("service")
    .values()
    .every(({ phase }) => phase === "deployed"),
);
const revisionAfter = (ms: number) => delay(ms).then(async () => (await store.read([{ key: "none" }])).revision);
// The last events follow within a second.
const [before, after] = [await revisionAfter(3_000), await revisionAfter(REST_MS)];

stop.abort();
await Promise.all([controller, fleetd.stop(), ...sessions.values().map((session) => session.close({ revoke: false }))]);
const part = "scheduling";
const figures = [
  {
    part,
    what: "10,000 replicas on 1,000 machines, deploy to placed",
    unit: "1/s",
    value: rate,
    note: "at least 1500",
  },
  { part, what: `writes in ${REST_MS / 1_000} s at rest`, unit: "", value: after - before, atMost: 0 },
];
if (!saveFigures(figures)) process.stdout.write(renderFigures(figures));
