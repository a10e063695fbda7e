import type { SeedRun } from "@keelson/testkit";
import { liveKeys } from "../core/members.ts";
import { isMachineRole } from "../core/roles.ts";
import { waitsFor } from "../core/rotation.ts";
import { SimCluster } from "./sim-cluster.ts";
import type { SimMachine, Surroundings } from "./sim-machine.ts";
import { SimOperator } from "./sim-operator.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const HEALING_DAYS = 40;

/** Counts of a run, which show that it has tested something. */
export interface CrashCounts {
  readonly issued: number;
  readonly caBundle: number;
}

/**
 * Runs a cluster through anything: crashes between any two effects, lost messages, clocks that are wrong by years, machines that are away, compromised and replaced.
 * Then all faults end, and each machine that belongs to the cluster must get a valid certificate.
 */
export async function crashRun(
  { rng, trace }: Pick<SeedRun, "rng" | "trace">,
  breakStore?: Surroundings["breakStore"],
): Promise<CrashCounts> {
  const cluster = new SimCluster(rng, trace, breakStore);
  const operator = new SimOperator(cluster);
  const run = async (ms: number) => {
    await cluster.clock.runAsync(cluster.clock.monotonicMs() + ms);
    if (cluster.violations.length > 0) throw new Error(cluster.violations[0]);
  };
  await operator.bootstrap("m1");
  for (const name of ["m2", "m3"]) {
    operator.add(name, "server");
    await run(HOUR_MS);
  }
  for (const name of ["w1", "w2"]) operator.add(name, "worker");
  for (let step = 0; step < 40; step++) {
    for (const { faults } of cluster.machines) {
      faults.crash = rng.pick([0, 0, 0.02, 0.1]);
      faults.loss = rng.pick([0, 0.05, 0.3]);
    }
    await act(cluster, operator);
    await run(rng.pick([60_000, HOUR_MS, 12 * HOUR_MS]));
  }
  await heal(cluster, operator, run);
  return { issued: cluster.issued, caBundle: cluster.signer.caBundle };
}

async function act(cluster: SimCluster, operator: SimOperator): Promise<void> {
  const { rng, clock, machines } = cluster;
  const machine = rng.pick(machines);
  const isServer = machine.published?.role === "server";
  switch (rng.below(10)) {
    case 0:
    case 1:
      machine.powerOff();
      return;
    case 2:
      // The whole cluster is off, up to a year.
      for (const one of machines) one.powerOff();
      await clock.runAsync(clock.monotonicMs() + rng.pick([1, 8, 365]) * DAY_MS);
      for (const one of machines) one.powerOn();
      return;
    case 3:
      operator.rotateCa();
      return;
    case 4:
      if (rng.chance(0.3)) operator.remove(machine.name, rng.chance(0.5));
      return;
    case 5:
      // etcd loses a member with its data, which it survives only with two others.
      if (!isServer && machine.published !== undefined) operator.reinstall(machine, "worker");
      return;
    default:
      machine.powerOn();
  }
}

async function heal(cluster: SimCluster, operator: SimOperator, run: (ms: number) => Promise<void>): Promise<void> {
  const { machines } = cluster;
  for (const machine of machines) Object.assign(machine.faults, { crash: 0, loss: 0 });
  for (const machine of machines) machine.powerOn();
  let left: string[] = [];
  for (let day = 0; day < HEALING_DAYS; day++) {
    await run(DAY_MS);
    left = unfinished(cluster);
    if (left.length === 0) return;
    // After a compromise, machines that were away need another token. So do those whose token has expired.
    for (const machine of machines.filter((one) => needsToken(cluster, one))) {
      machine.token = operator.token("worker", machine.name) ?? machine.token;
      machine.crash();
    }
  }
  for (const { name, wallMs, store, agent } of machines) {
    const { view: _, ...machine } = agent?.machine ?? {};
    cluster.note("machine", { id: name, wallMs, isConnected: store.isConnected, machine });
  }
  throw new Error(`after ${HEALING_DAYS} days without faults: ${left.join("; ")}`);
}

function needsToken({ view }: SimCluster, { store, published, agent }: SimMachine): boolean {
  const isRemoved = view.keys.get(published?.id ?? "")?.revokedMs !== undefined;
  return !store.isConnected && !isRemoved && agent?.machine.problem !== undefined;
}

/** Returns what is not as it should be. */
function unfinished({ view, machines, hasQuorum }: SimCluster): string[] {
  const problems = hasQuorum ? [] : ["etcd has no quorum"];
  const { rotation } = view.caBundle ?? {};
  const nowMs = Math.max(...machines.map(({ wallMs }) => wallMs));
  if (rotation !== undefined) problems.push(`the CA is still ${rotation.phase} for ${waitsFor(view, nowMs).join()}`);
  for (const [id, { name, role }] of liveKeys(view)) {
    const machine = machines.find(({ published }) => published?.id === id);
    if (isMachineRole(role) && machine?.store.isConnected !== true) {
      problems.push(`${name} has no valid certificate: ${machine?.agent?.machine.problem}`);
    }
  }
  return problems;
}
