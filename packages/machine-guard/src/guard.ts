import { type Fact, GUARD_STATE, type MachineCondition } from "@keelson/fleet/internal";
import type { Parts } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import type { Collections } from "@keelson/service-records/schemas";
import type { Action, Check, LocalState } from "./check.ts";
import { ContainerPath } from "./container-path.ts";
import { EtcdReserve } from "./etcd-reserve.ts";
import { GarbageCollection } from "./garbage.ts";
import { IngressPath } from "./ingress-path.ts";
import { LayerLimits } from "./layers.ts";
import { MemoryWatch } from "./memory.ts";
import { PeerPaths } from "./peers.ts";
import { createWatchdogs } from "./watchdog.ts";

/** Time for which an action stays published, so that its event is recorded even if etcd was briefly down. */
const PUBLISHED_MS = 120_000;
const ACTIONS_MAX = 20;
const RETRY_MS = 10_000;
/** Measuring or cleaning a full disk takes many minutes. */
const HANG_MS = 1_200_000;

/** Protects a machine's disk, memory and network. See docs/reference/resources.md. */
export class MachineGuard {
  readonly #parts: Parts;
  readonly #checks: Check[] = [];
  #actions: Collections["guard"]["actions"] = [];

  constructor(parts: Parts, state: LocalState, stateDirectory: string) {
    this.#parts = parts;
    // The machines of a local cluster are only processes on somebody's computer.
    if (parts.isEmbedded) return;
    const context = { ...parts, state, record: (action: Action) => this.#record(action) };
    this.#checks.push(
      new LayerLimits(context),
      // After a boot without etcd, the pods and images of the units that still wait for it look unused.
      ...(parts.isDetached === true ? [] : [new GarbageCollection(context)]),
      ...(parts.hasEngine ? [new EtcdReserve(context, stateDirectory)] : []),
      new MemoryWatch(context),
      ...createWatchdogs(context),
      new ContainerPath(context),
      new IngressPath(context),
      new PeerPaths(context),
      { name: "published actions", intervalMs: PUBLISHED_MS / 4, check: async () => this.#expire() },
    );
  }

  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#checks.map((check) => this.#repeat(check, signal)));
  }

  listConditions(): MachineCondition[] {
    return this.#checks.flatMap((check) => check.listConditions?.() ?? []);
  }

  #repeat(check: Check, signal: AbortSignal): Promise<void> {
    const round = () => check.check().then(() => check.intervalMs);
    const limits = { restMs: check.intervalMs / 4, retryMs: RETRY_MS, hangMs: HANG_MS };
    return this.#parts.loops.run({ name: `check of ${check.name}`, round, ...limits }, signal);
  }

  #record(action: Action): void {
    const { clock, logger } = this.#parts;
    logger.warn(`${action.unit ?? "this machine"} ${action.message}`, { reason: action.reason });
    this.#publish([...this.#actions, { ...action, atMs: clock.wallMs() }].slice(-ACTIONS_MAX));
  }

  #expire(): void {
    const recent = this.#actions.filter(({ atMs }) => this.#parts.clock.wallMs() - atMs < PUBLISHED_MS);
    if (recent.length < this.#actions.length) this.#publish(recent);
  }

  #publish(actions: Collections["guard"]["actions"]): void {
    this.#actions = actions;
    this.#parts.agent.publishState(GUARD_STATE, JSON.stringify({ actions }));
  }
}

/** Returns the recent actions of all machines, as facts for events. */
export function* listGuardFacts(view: ServiceView): Iterable<Fact> {
  for (const [machineId, { actions }] of view.all("guard")) {
    const machine = view.nameOf(machineId);
    for (const { atMs, unit, reason, message } of actions) {
      const fact = { id: `${reason} ${machineId} ${atMs}`, reason, isWarning: true };
      yield unit === undefined
        ? { ...fact, kind: "machine", name: machine, message }
        : { ...fact, kind: "unit", name: unit, machineId, message: `on ${machine} ${message}` };
    }
  }
}
