import type { SimMachine } from "@keelson/fleet/sim";
import type { SeedRun } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { hasSettled, localSlots } from "./chaos.ts";
import { SimServices } from "./sim-services.ts";

/** Makes each new process of a replica take some time until it listens. */
export function delayStarts(sim: SimServices, chooseMs: () => number): void {
  const { clock } = sim.fleet;
  const readyAtMs = new Map<string, number>();
  sim.onStart = ({ id }, unit) => readyAtMs.set(`${unit} ${id}`, clock.monotonicMs() + chooseMs());
  sim.onProbe = (unit, _timeoutMs, { id }) =>
    clock.monotonicMs() < (readyAtMs.get(`${unit} ${id}`) ?? 0) ? "nothing listens" : undefined;
}

/**
 * Stalls the control plane during deploys and drains. The faults overlap, but none harms a replica, so only Keelson could cause an outage. Checks that
 * the last ready replica never stops, and that the replicas come to rest afterwards. Returns what has happened, for statistics.
 */
export async function runStalls({ rng, trace }: SeedRun): Promise<string[]> {
  await using sim = new SimServices(rng.between(3, 4), rng);
  const { fleet, view } = sim;
  const { clock, machines } = fleet;
  const happened: string[] = [];
  const note = (type: string, details: object = {}) => {
    happened.push(type);
    trace.add({ type, atMs: clock.monotonicMs(), ...details });
  };
  const settings = { replicas: rng.pick([1, 1, 1, 2, 3]), timeoutMs: 30_000, minReadyMs: 1_000 };
  await fleet.until("all machines are registered", () => view.fleet.machines().length === machines.length);
  await sim.complete({ version: 0, ...settings });
  delayStarts(sim, () => rng.below(rng.pick([1_000, 5_000, 20_000])));

  sim.onTable = (machine, before, after) => {
    const leaving = localSlots(before).flatMap((i) =>
      localSlots(after).includes(i) ? [] : `web@${i} on ${machine.id}`,
    );
    if (leaving.length === 0) return;
    note("replica drained", { leaving });
    if (sim.serving().every((one) => leaving.includes(one)))
      fleet.failures.push(new Error(`the last ready replica, ${leaving.join()}, leaves the traffic`));
  };
  let placement = "";
  using _ = fleet.registry.subscribe(() => {
    const units = view.fleet.units();
    const now = units.map((one) => [one.name, one.modRevision, one.target, one.displacedFrom].join(" ")).join("; ");
    if (now !== placement) note(units.some(({ displacedFrom }) => displacedFrom) ? "displaced" : "placed", { now });
    placement = now;
  });

  const commands: Promise<unknown>[] = [];
  const drained = rng.pick(machines);
  const faults: Record<string, (machine: SimMachine, forMs: number) => unknown> = {
    "fleetd stalls": (machine, forMs) => machine.stallFleetd(forMs),
    "controller stalls": (other, forMs) => (sim.leader ?? other).stallFleetd(forMs),
    "all stall": (_machine, forMs) => machines.map((one) => one.stallFleetd(rng.below(forMs))),
    "etcd stalls": (_machine, forMs) => [fleet.etcd.down(), clock.after(forMs, () => fleet.etcd.up())],
    "fleetd is down": (machine, forMs) => [
      machine.killFleetd(),
      clock.after(forMs, () => !machine.isUp && machine.startFleetd()),
    ],
  };
  let calmAtMs = 0;
  for (let version = rng.between(1, 4); version > 0; version--) {
    const behaviour = rng.pick(["run", "run", "run", "fail"] as const);
    // While etcd is down they fail, as fleetctl does.
    if (rng.chance(0.3)) commands.push(sim.deploy([{ version, behaviour, ...settings }]).catch(() => {}));
    if (rng.chance(0.1)) commands.push(fleet.writer.setCordon(drained.id, "operator", "drain").catch(() => {}));
    await fleet.run(rng.below(8_000));
    const busy = machines.filter(({ manager }) => manager.running().length > 0);
    const [fault, machine] = [rng.pick(Object.keys(faults)), rng.pick(rng.chance(0.7) ? busy : machines)];
    const forMs = rng.between(1_000, rng.pick([8_000, 15_000, 15_000, 60_000]));
    note(fault, { machine: machine.id, forMs });
    faults[fault]?.(machine, forMs);
    calmAtMs = Math.max(calmAtMs, clock.monotonicMs() + forMs);
  }
  await fleet.run(calmAtMs - clock.monotonicMs() + 5_000);
  await fleet.drive(Promise.all(commands));
  const isAtRest = () => hasSettled(sim) && view.fleet.units().every(({ displacedFrom }) => !displacedFrom);
  await fleet.until("the service has settled", isAtRest, 240_000);

  // Restoring the spread takes minutes, so only some runs wait for that and for the time after it.
  const isPatient = rng.chance(0.01);
  if (isPatient) await fleet.run(720_000);
  const count = happened.length;
  await fleet.run(isPatient ? 400_000 : 6_000);
  assert(happened.length === count, "no replica moves once the cluster has settled", { placement });
  return happened;
}
