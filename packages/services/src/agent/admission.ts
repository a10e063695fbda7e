import type { ReplicaInfo } from "@keelson/service-records/core";
import type { Runtime } from "@keelson/service-records/schemas";
import { NotYetError, parseReplicaUnit, ServiceError } from "@keelson/service-records/schemas";
import { formatErrorChain, type UnitName } from "@keelson/types";
import { Fence, type FenceOptions, hasEnded } from "./fence.ts";
import type { ReplicaHost } from "./host.ts";

/** Decides when this machine may start a unit of which the cluster must have one copy: the run of a job, and a replica with `AtMostOnce=`. */
export class Admission {
  readonly #options: FenceOptions & { readonly host: ReplicaHost };
  readonly #fences = new Map<UnitName, Fence>();
  /** Cancels the starts of fenced replicas that are under way. */
  readonly #restarts = new Map<UnitName, AbortController>();

  constructor(options: FenceOptions & { readonly host: ReplicaHost }) {
    this.#options = options;
    for (const [name, { runtime }] of Object.entries(options.host.state.replicas)) this.#fenceOf(name, runtime);
  }

  /** Resolves if the unit may start now. A run is admitted once. @throws NotYetError, ServiceError */
  async admit(name: UnitName, { runtime, run: number }: Omit<ReplicaInfo, "revision">): Promise<void> {
    const { view, host, machineId, clock } = this.#options;
    const problem = this.#fenceOf(name, runtime)?.problem;
    if (problem !== undefined) throw new NotYetError(problem);
    if (!runtime.isJob) return;
    const run = view.get("service", parseReplicaUnit(name)?.service ?? "")?.runs?.at(-1);
    const isClaimed = run?.claim?.machineId === machineId && run.claim.bootId === host.state.bootId;
    if (!isClaimed || run.number !== number || run.end !== undefined)
      throw new NotYetError("the run is not claimed for this machine");
    const last = host.state.runs[name];
    if (last?.number === run.number && last.createdMs === run.createdMs)
      throw new ServiceError("the run was interrupted, and will not be started again");
    host.state.runs[name] = { number: run.number, createdMs: run.createdMs, startedMs: clock.wallMs() };
    await host.saveState();
  }

  /** Call it before the agent stops a unit. */
  cancelRestart(name: UnitName): void {
    this.#restarts.get(name)?.abort();
  }

  /** Call it when a unit has stopped. */
  giveUp(name: UnitName): void {
    const fence = this.#fences.get(name);
    fence?.giveUp();
    void fence?.ended.then(() => this.#fences.get(name) === fence && this.#fences.delete(name));
  }

  #fenceOf(name: UnitName, { fenceMs }: Runtime): Fence | undefined {
    const known = this.#fences.get(name);
    if (fenceMs === undefined) return undefined;
    if (known?.isGivenUp === false) return known;
    const fence = new Fence(this.#options, name, fenceMs, known?.ended, () => void this.#restart(name));
    this.#fences.set(name, fence);
    return fence;
  }

  /** Starts a replica that its fence has stopped during an outage of etcd. For the agent it is still started. */
  async #restart(name: UnitName): Promise<void> {
    const { view, host, manager, logger } = this.#options;
    const [replica, unit] = [host.state.replicas[name], view.fleet.unit(name)];
    if (replica === undefined || replica.runtime.isJob || unit?.hash !== replica.hash || unit.desired !== "launched")
      return;
    const { isStarted, isUp, health } = replica.readiness;
    if (!isStarted || isUp || health === "draining" || this.#restarts.has(name)) return;
    // A start that the agent has refused, as for a lost volume, stays refused.
    if (view.fleet.states(name).get(this.#options.machineId)?.isLaunched !== true) return;
    const restart = new AbortController();
    this.#restarts.set(name, restart);
    try {
      if (hasEnded(await manager.status(name))) await manager.start(name, { signal: restart.signal });
    } catch (error) {
      if (!restart.signal.aborted)
        logger.warn("a fenced replica did not start again", { unit: name, error: formatErrorChain(error) });
    } finally {
      this.#restarts.delete(name);
    }
  }
}
