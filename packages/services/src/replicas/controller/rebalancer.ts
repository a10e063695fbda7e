import {
  type Absent,
  lastChangeOf,
  type Misplaced,
  misplacedReplicas,
  type ServicesContext,
} from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit } from "@keelson/service-records/schemas";

/** Time for which a better machine must have been available before a replica moves there. It keeps replicas off a machine that comes and goes. */
const PATIENCE_MS = 300_000;
export const REBALANCE_MS = 10_000;

/** Returns the pinned replicas that have no machine now, for example because their service is stopped. */
function listAbsent(view: ServiceView): Absent[] {
  const absent: Absent[] = [];
  for (const [name, { machineId }] of view.fleet.pins()) {
    const { service = "", index = 0 } = parseReplicaUnit(name) ?? {};
    const wanted = view.get("service", service)?.wanted;
    if (wanted?.hasVolumes !== true || wanted.runtime.isJob || view.fleet.unit(name)?.target !== undefined) continue;
    if (index <= Math.max(1, wanted.settings.replicas)) absent.push({ name, machineId, reserve: wanted.reserve });
  }
  return absent;
}

/** Finds the replicas that are to move so that the spread of their services is restored. */
export class Rebalancer {
  readonly #context: Pick<ServicesContext, "registry" | "clock">;
  readonly #services: ServiceView;
  #found = new Map<string, Misplaced & { readonly sinceMs: number }>();
  #looked = { atMs: Number.NEGATIVE_INFINITY, revision: 0 };

  constructor(context: Pick<ServicesContext, "registry" | "clock">, services: ServiceView) {
    this.#context = context;
    this.#services = services;
  }

  /** Looks at the whole cluster, unless it has just done so. */
  look(): void {
    const {
      registry: { view, revision },
      clock,
    } = this.#context;
    const atMs = clock.monotonicMs();
    if (atMs - this.#looked.atMs < REBALANCE_MS || revision === this.#looked.revision) return;
    this.#looked = { atMs, revision };
    const found = [...misplacedReplicas(view.cluster(), listAbsent(this.#services))];
    this.#found = new Map(
      found.map(([name, one]) => [name, { ...one, sinceMs: this.#found.get(name)?.sinceMs ?? atMs }]),
    );
  }

  dueOf(service: string): Misplaced | undefined {
    const { registry, clock } = this.#context;
    const found = this.#found.get(service);
    const unit = found && registry.view.unit(found.unit);
    if (found === undefined || unit === undefined || lastChangeOf(unit) > this.#looked.revision) return undefined;
    return clock.monotonicMs() - found.sinceMs >= PATIENCE_MS ? found : undefined;
  }
}
