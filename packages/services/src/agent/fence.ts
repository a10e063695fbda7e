import type { ServicesContext } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import { formatErrorChain, sleep, type UnitName } from "@keelson/types";
import type { UnitStatus } from "@keelson/unit";
import { expiryMsOf } from "../replicas/controller/permits.ts";
import type { ReplicaHost } from "./host.ts";

export interface FenceOptions extends ServicesContext {
  readonly view: ServiceView;
  readonly host: Pick<ReplicaHost, "uptimeMs" | "setDeadline">;
}

const RENEW_MS = 1_000;
/** A request to a member of etcd that is cut off must not use up the deadline. */
const REQUEST_MS = 2_500;

/**
 * Lets one replica with `AtMostOnce=` run: it keeps this machine's permit in etcd, and moves the deadline ahead while no other machine has one. The
 * unit `fleet-fence@` enforces the deadline, without fleetd. `expirePermits` has the proof.
 */
export class Fence {
  /** Resolves after {@link release}, or when fleetd stops. */
  readonly ended: Promise<void>;
  readonly #options: FenceOptions;
  readonly #unit: UnitName;
  readonly #fenceMs: number;
  readonly #givenUp = new AbortController();
  /** The revisions of the permit that this object has written, and of its `target`. */
  #permit: { readonly modRevision: number; readonly targetRevision: number } | undefined;
  #notBeforeMs: number | undefined;
  #deadlineMs = 0;
  #problem = "etcd has not answered";

  /**
   * @param earlier the end of the unit's previous fence
   * @param onRenewed called after each new deadline
   */
  constructor(
    options: FenceOptions,
    unit: UnitName,
    fenceMs: number,
    earlier: Promise<void> | undefined,
    onRenewed: () => void,
  ) {
    this.#options = options;
    this.#unit = unit;
    this.#fenceMs = fenceMs;
    this.ended = Promise.resolve(earlier).then(() => this.#run(onRenewed));
  }

  /** Why the replica may not start now. */
  get problem(): string | undefined {
    return this.#deadlineMs - this.#options.host.uptimeMs() > this.#fenceMs / 2 ? undefined : this.#problem;
  }

  get isGivenUp(): boolean {
    return this.#givenUp.signal.aborted;
  }

  /** Gives up the permit, so that another machine need not wait. The replica must have stopped. */
  giveUp(): void {
    this.#givenUp.abort();
  }

  async #run(onRenewed: () => void): Promise<void> {
    const { registry, clock, host, signal, logger } = this.#options;
    const end = AbortSignal.any([signal, this.#givenUp.signal]);
    while (!end.aborted) {
      const timeout = new AbortController();
      using _ = clock.after(REQUEST_MS, () => timeout.abort());
      const problem = await this.#renew(timeout.signal).catch(formatErrorChain);
      this.#problem = problem ?? "etcd has not answered";
      if (problem === undefined && !end.aborted) onRenewed();
      await sleep(clock, problem === undefined ? RENEW_MS : RENEW_MS / 4, end);
    }
    if (signal.aborted || this.#permit === undefined) return;
    try {
      await host.setDeadline(this.#unit, undefined);
      await registry.store.commit(
        [{ key: this.#key, modRevision: this.#permit.modRevision }],
        [{ type: "delete", key: this.#key }],
      );
    } catch (error) {
      logger.warn("a permit was not given up, and will expire", { unit: this.#unit, error: formatErrorChain(error) });
    }
  }

  get #key(): string {
    return this.#options.view.key("permit", `${this.#unit}/${this.#options.machineId}`);
  }

  /** Returns why the deadline stays as it is. */
  async #renew(signal: AbortSignal): Promise<string | undefined> {
    const {
      registry: { store, keys },
      view,
      host,
      machineId,
    } = this.#options;
    const [key, prefix, fenceMs] = [this.#key, view.key("permit", `${this.#unit}/`), this.#fenceMs];
    const beforeMs = host.uptimeMs();
    const { entries } = await store.read([{ key: keys.target(this.#unit) }, { prefix }], signal);
    const [target, own] = [keys.target(this.#unit), key].map((wanted) => entries.find((entry) => entry.key === wanted));
    if (target?.value !== machineId) return "it is no longer scheduled here";
    const { modRevision: targetRevision } = target;
    if (this.#permit?.targetRevision !== targetRevision || this.#permit.modRevision !== own?.modRevision) {
      // A permit without a running replica may be from a restored snapshot, while the replica has run elsewhere until now.
      this.#notBeforeMs ??= own === undefined || (await this.#isRunning()) ? 0 : host.uptimeMs() + expiryMsOf(fenceMs);
      const conditions = [
        { key: target.key, modRevision: targetRevision },
        { key, modRevision: own?.modRevision ?? 0 },
      ];
      const { isCommitted, revision } = await store.commit(
        conditions,
        [{ type: "put", key, value: JSON.stringify({ fenceMs, targetRevision }) }],
        signal,
      );
      if (!isCommitted) return "its permit has changed";
      this.#permit = { modRevision: revision, targetRevision };
    }
    // Other machines write no permit while the target is this one.
    const other = entries.find((entry) => entry !== target && entry !== own);
    if (other !== undefined) return `it may still run on ${view.nameOf(other.key.slice(prefix.length))}`;
    if (beforeMs < (this.#notBeforeMs ?? 0)) return "an earlier copy may still run";
    await host.setDeadline(this.#unit, { stopMs: beforeMs + (2 * fenceMs) / 3, killMs: beforeMs + fenceMs });
    this.#deadlineMs = beforeMs + fenceMs;
    return undefined;
  }

  async #isRunning(): Promise<boolean> {
    return !hasEnded(await this.#options.manager.status(this.#unit));
  }
}

export const hasEnded = ({ activeState }: UnitStatus): boolean =>
  activeState === "inactive" || activeState === "failed";
