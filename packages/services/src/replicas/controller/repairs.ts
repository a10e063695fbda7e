import { runDuties, type ServicesContext } from "@keelson/fleet/internal";
import type { Term } from "@keelson/service-records";
import { reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { instancesOf } from "../../core/units.ts";
import { planEviction } from "../core/repair/handover.ts";
import { canMove, mayRepair } from "../core/repair/policy.ts";
import { findLastingFailure, type Reported, stepRepairs } from "../core/repair/step.ts";
import { readCurrentState } from "../core/rollout/observe.ts";

/** Minimum interval of the rounds. A crash loop changes the registry several times a second. */
const ROUND_MS = 2_000;

const identify = ({ unit, state }: Reported): string => `${unit} ${state.machineId}`;

function listReported(view: ServiceView, service: string): Reported[] {
  return [...instancesOf(view, service)].flatMap((unit) => {
    const state = unit.desired === "launched" ? readCurrentState(view, unit) : undefined;
    return state === undefined ? [] : { unit: unit.name, state };
  });
}

/** Carries out the steps of `stepRepairs` during one term. */
export function repairReplicas(context: ServicesContext, view: ServiceView, term: Term): Promise<void> {
  const { clock } = context;
  let failingSince = new Map<string, number>();
  const readSinceMs = (replica: Reported) => failingSince.get(identify(replica)) ?? clock.monotonicMs();
  const measureFailingMs = (replica: Reported) => clock.monotonicMs() - readSinceMs(replica);

  /** Returns the replicas that fail. */
  async function repair(name: string): Promise<Reported[]> {
    const [service, before] = [view.get("service", name), view.get("repair", name)];
    const replicas = service !== undefined && mayRepair(service) ? listReported(view, name) : [];
    const input = { record: service && before, replicas, nowMs: clock.wallMs(), measureFailingMs };
    const { record, evicted } = stepRepairs({ ...input, canMove: (unit) => canMove(view, view.fleet.unit(unit)) });
    if (record !== before) {
      const conditions = [view.unchanged("service", name), view.unchanged("repair", name)];
      const writes = [view.put("repair", name, record)];
      if (service !== undefined && evicted !== undefined) {
        conditions.push(...view.unchangedUnit(evicted));
        writes.push(...planEviction(view, service, evicted));
      }
      await term.commit(conditions, writes);
    }
    return replicas.filter((one) => findLastingFailure(one) !== undefined);
  }

  async function round(): Promise<number> {
    const failing: Reported[] = [];
    const names = new Set([...view.all("service").keys(), ...view.all("repair").keys()]);
    await runDuties(names, async (name) => failing.push(...(await repair(name))));
    failingSince = new Map(failing.map((replica) => [identify(replica), readSinceMs(replica)]));
    return failing.length > 0 ? 0 : 30_000;
  }

  return reconcileLoop(context, "repair of replicas", term.signal, round, { restMs: ROUND_MS });
}
