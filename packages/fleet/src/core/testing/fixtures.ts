/** Small builders for scheduler tests. */
import { parseOptions, parseRequirements, parseUnitName } from "@keelson/unit";
import type { ClusterView, DesiredState, Job, Machine, Plan } from "../model.ts";

let created = 0;

/** Returns a launched unit with the given lines in [X-Fleet]. Each new one is younger than all before. */
export function job(
  name: string,
  fleet: readonly string[] = [],
  more: { target?: string; desired?: DesiredState; order?: number; isUp?: boolean } = {},
): Job {
  const options = parseOptions(`[X-Fleet]\n${fleet.join("\n")}\n`);
  const { requirements } = parseRequirements(options, parseUnitName(name));
  return { name, order: ++created, desired: "launched", requirements, ...more };
}

export function machine(id: string, metadata: Record<string, string> = {}): Machine {
  return { id, metadata };
}

/** Formats a plan: `unit: from -> to` for each decision, and `unit waits` for each unit that waits. */
export function show(plan: Plan): string[] {
  const moves = plan.decisions.map(({ unit, from, to }) => `${unit}: ${from ?? "-"} -> ${to ?? "-"}`);
  return [...moves, ...[...plan.waiting.keys()].map((unit) => `${unit} waits`)];
}

/** Returns the view after the plan has been carried out. */
export function apply(view: ClusterView, plan: Plan): ClusterView {
  const changes = new Map(plan.decisions.map((decision) => [decision.unit, decision]));
  const pins = new Map(view.pins);
  for (const [unit, pin] of plan.pins ?? [])
    if (pin === null) pins.delete(unit);
    else pins.set(unit, pin);
  return {
    ...view,
    ...(pins.size === 0 && view.pins === undefined ? {} : { pins }),
    jobs: view.jobs.map((one) => {
      const change = changes.get(one.name);
      if (change === undefined) return one;
      const { target: _, ...rest } = one;
      return change.to === undefined ? rest : { ...rest, target: change.to };
    }),
  };
}
