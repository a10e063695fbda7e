import { type Clock, type MachineId, sleep, type UnitName } from "@keelson/types";
import { globalsOn } from "../core/reconcile.ts";
import type { UnitRecord } from "../registry/records.ts";
import type { RegistryView } from "../registry/view.ts";

const POLL_MS = 200;
/** A program that exits at once is active for a moment, so the machines before this one must stay up for this time. */
const STABLE_MS = 1_000;

/** Waits until a machine may replace its running copy of a global unit. A tenth of the machines do that at a time, and a failure stops the rest. */
export async function awaitTurn(
  view: RegistryView,
  clock: Clock,
  machineId: MachineId,
  name: UnitName,
  signal: AbortSignal,
): Promise<void> {
  for (let stableMs = 0; stableMs <= STABLE_MS; ) {
    const unit = view.unit(name);
    const order = unit?.replaceOrder ?? [];
    const earlier = order.slice(0, Math.max(0, order.indexOf(machineId) + 1 - Math.ceil(order.length / 10)));
    if (unit === undefined || earlier.length === 0) return;
    stableMs = earlier.every((id) => isDone(view, unit, id)) ? stableMs + POLL_MS : 0;
    await sleep(clock, POLL_MS, signal);
    signal.throwIfAborted();
  }
}

/** Reports whether a machine runs the present unit file, or no longer has to. */
function isDone(view: RegistryView, { name, hash }: UnitRecord, id: MachineId): boolean {
  const [state, machine] = [view.states(name).get(id), view.machine(id)?.record];
  if (state?.hash !== hash) return machine === undefined || !globalsOn(view.clusterFor(machine), id).has(name);
  const isUp = state.activeState === "active" && (state.health ?? "healthy") === "healthy";
  return isUp || (state.activeState === "inactive" && state.isLaunched && state.problem === undefined);
}
