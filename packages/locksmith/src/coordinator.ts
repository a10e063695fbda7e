import { StoreUnavailableError } from "@keelson/coordination";
import { SystemClock, SystemRandom } from "@keelson/log/system";
import { type Clock, type Logger, type Random, silentLogger } from "@keelson/types";
import { LocksmithError } from "./core/errors.ts";
import { mayGoDown, type QuorumVerdict } from "./core/quorum.ts";
import { nextStep, type RebootStep, type Strategy } from "./core/strategy.ts";
import { jitterMs, type RebootWindow, windowAt } from "./core/window.ts";
import type { Hold } from "./hold.ts";
import type { LockOptions, QuorumSource } from "./locker.ts";
import type { Semaphore } from "./semaphore.ts";
import { Backoff, sleepAlive, untilReachable } from "./wait.ts";

/** Options of {@link RebootCoordinator}. */
export interface RebootCoordinatorOptions {
  /** `etcd-lock` needs the lock, `best-effort` does without it when etcd does not answer, `reboot` never takes it, `off` never reboots. */
  readonly strategy: Strategy;
  /** Holder id of this machine in the semaphore: its machine id. */
  readonly id: string;
  /** Name of the machine, shown to operators. */
  readonly machine?: string;
  /** Required by the strategies `etcd-lock` and `best-effort`. */
  readonly semaphore?: Semaphore;
  /** Required when this machine may run an etcd member. */
  readonly quorum?: QuorumSource;
  /** Lets a member of a healthy cluster of two reboot although etcd then stops for the time of the reboot. Default false. */
  readonly mayLoseQuorum?: boolean;
  /** Reboot window. Default: reboots are allowed at any time. */
  readonly window?: RebootWindow;
  /** Spreads the machines' reboots over this part of a window. Default 0: all start when it opens. */
  readonly jitterSpanMs?: number;
  /** Time without an answer from etcd after which `best-effort` reboots without the lock. Default one minute. */
  readonly patienceMs?: number;
  /** Called at each change of {@link RebootCoordinator.state}. */
  readonly onState?: (state: CoordinatorState) => void;
  /** For tests. Default: the system's. */
  readonly clock?: Clock;
  /** For tests. Default: the system's. */
  readonly random?: Random;
  /** Receives what the coordinator waits for. Default: nothing is logged. */
  readonly logger?: Logger;
}

/** State of a coordinator. */
export interface CoordinatorState {
  /** The step at which `acquire` is; `ready` once it has returned a permit, and `idle` when nothing is wanted. */
  readonly phase: "idle" | "waiting-for-window" | "waiting-for-lock" | "checking" | "ready" | "releasing";
  /** Why it waits, as text for operators. */
  readonly reason: string;
  /** Whether the machine holds the reboot lock, so that others wait for it. */
  readonly isHolding: boolean;
}

/** Permission to reboot now. */
export interface RebootPermit {
  /** The reboot lock; undefined with the strategy `reboot`, and with `best-effort` when etcd did not answer. */
  readonly hold: Hold | undefined;
  /**
   * Checks again whether the machine may reboot. Call it right before the reboot if time has passed since the permit
   * was issued.
   *
   * @throws {LocksmithError} ERR_HOLD_LOST, ERR_QUORUM, ERR_STORE_UNAVAILABLE
   */
  confirm(signal?: AbortSignal): Promise<void>;
}

/** Maximum time between two looks at the reboot window, since the wall clock may be set meanwhile. */
const LOOK_AGAIN_MS = 60_000;

/**
 * Decides when this machine may reboot, by strategy, reboot window, lock and etcd's quorum. Runs one `acquire` at a
 * time. The lock outlives the reboot: afterwards `resume` finds it, and `release` releases it once the machine is
 * healthy.
 */
export class RebootCoordinator {
  readonly #options: RebootCoordinatorOptions;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;
  #state: CoordinatorState = { phase: "idle", reason: "", isHolding: false };
  #hold: Hold | undefined;
  #unreachableSinceMs: number | undefined;

  /** @throws {LocksmithError} ERR_CONFIG */
  constructor(options: RebootCoordinatorOptions) {
    const needsLock = options.strategy === "etcd-lock" || options.strategy === "best-effort";
    if (needsLock && options.semaphore === undefined) {
      throw new LocksmithError("ERR_CONFIG", `the strategy ${options.strategy} needs a semaphore`);
    }
    this.#options = options;
    this.#clock = options.clock ?? new SystemClock();
    this.#random = options.random ?? new SystemRandom();
    this.#logger = options.logger ?? silentLogger;
  }

  /** What the coordinator does now, to be shown to operators. */
  get state(): CoordinatorState {
    return this.#state;
  }

  /** The reboot lock while this machine is certain to hold it. */
  get hold(): Hold | undefined {
    return this.#hold?.isHeld === true ? this.#hold : undefined;
  }

  /**
   * Finds the lock that this machine held before a restart and renews it from now on. Waits until etcd answers.
   * Returns undefined when the machine holds no lock or has no semaphore.
   */
  async resume(signal?: AbortSignal): Promise<Hold | undefined> {
    const { semaphore, id } = this.#options;
    if (semaphore === undefined) return undefined;
    if (this.hold !== undefined) return this.hold;
    const context = { clock: this.#clock, random: this.#random, logger: this.#logger };
    this.#hold = await untilReachable(() => semaphore.resume(id, signal), context, signal);
    this.#setState("idle", this.#hold === undefined ? "" : "holds the lock from before");
    return this.#hold;
  }

  /**
   * Waits for the reboot window, then for the lock, then until etcd can spare this machine; each is checked again
   * when a later one took time. `version` is the version that the machine reboots into: it is denied to all machines
   * if this one does not come back.
   *
   * @throws {LocksmithError} ERR_STRATEGY_OFF; the signal's reason, after the lock was released
   */
  async acquire(
    signal: AbortSignal,
    purpose: Pick<LockOptions, "version" | "reason" | "isDegraded"> = {},
  ): Promise<RebootPermit> {
    this.#unreachableSinceMs = undefined; // from an earlier call: etcd may answer by now
    const backoff = new Backoff({ clock: this.#clock, random: this.#random, minMs: 2_000, maxMs: 60_000 });
    let quorum: QuorumVerdict | undefined;
    /** The lock of another version, until locking again has recorded the new one in the store. */
    let earlier: Hold | undefined;
    if (this.#hold !== undefined && this.#hold.record.version !== purpose.version) {
      earlier = this.#hold;
      earlier.letGo();
      this.#hold = undefined;
    }
    try {
      for (;;) {
        signal.throwIfAborted();
        const step = this.#nextStep(quorum);
        quorum = undefined;
        if (step.do === "refuse") throw new LocksmithError("ERR_STRATEGY_OFF", step.reason);
        if (step.do === "wait") await this.#wait(step, backoff, signal);
        else if (step.do === "lock") {
          await this.#lock(step.beforeMs, purpose, signal);
          if (this.#hold !== undefined) earlier = undefined;
        } else if (step.do === "ask-quorum") quorum = await this.#askQuorum(signal);
        else if (step.withLock && !(await this.#isConfirmed(signal))) continue;
        else return this.#permit(step.withLock);
      }
    } catch (error) {
      this.#hold ??= earlier;
      if (this.#hold !== undefined) await this.#abandon();
      throw error;
    }
  }

  /**
   * Releases the lock, also one from before a restart and whatever the strategy is now. Retries until the release is
   * certain. Does nothing when there is no lock.
   */
  async release(signal?: AbortSignal): Promise<void> {
    const hold = this.#hold ?? (await this.resume(signal));
    if (hold === undefined) return;
    this.#setState("releasing", "");
    await hold.release(signal);
    this.#hold = undefined;
    this.#setState("idle", "");
  }

  /**
   * Releases the lock until the next `acquire`. If etcd does not answer `best-effort` for `patienceMs`, the lock is left to its lease, so
   * that the machine can go on without etcd.
   */
  async postpone(signal?: AbortSignal): Promise<void> {
    if (this.#options.strategy !== "best-effort") return await this.release(signal);
    const enough = new AbortController();
    using _timer = this.#clock.after(this.#patienceMs, () => enough.abort());
    try {
      await this.release(signal === undefined ? enough.signal : AbortSignal.any([signal, enough.signal]));
    } catch (error) {
      signal?.throwIfAborted();
      if (!enough.signal.aborted) throw error;
      this.#leave();
    }
  }

  #nextStep(quorum: QuorumVerdict | undefined): RebootStep {
    const { strategy, window, jitterSpanMs, id } = this.#options;
    const nowMs = this.#clock.wallMs();
    const since = this.#unreachableSinceMs;
    return nextStep({
      strategy,
      window: window === undefined ? undefined : windowAt(window, nowMs),
      jitterMs: jitterMs(id, jitterSpanMs ?? 0),
      nowMs,
      isHolding: this.hold !== undefined,
      unreachableMs: since === undefined ? 0 : this.#clock.monotonicMs() - since,
      patienceMs: this.#patienceMs,
      quorum,
    });
  }

  get #patienceMs(): number {
    return this.#options.patienceMs ?? 60_000;
  }

  async #wait(step: RebootStep & { do: "wait" }, backoff: Backoff, signal: AbortSignal): Promise<void> {
    if (step.releasesLock) {
      this.#logger.info("releasing reboot lock for now", { reason: step.reason });
      await this.postpone(signal);
    }
    if (step.untilMs === undefined) {
      this.#setState("checking", step.reason);
      return await backoff.wait(signal);
    }
    // In UTC, so that a window in the wrong time zone is noticed.
    const until = new Date(step.untilMs).toISOString().slice(0, 16).replace("T", " ");
    this.#setState("waiting-for-window", `${step.reason} until ${until} UTC`);
    this.#unreachableSinceMs = undefined; // etcd is not asked meanwhile
    await sleepAlive(this.#clock, Math.min(LOOK_AGAIN_MS, step.untilMs - this.#clock.wallMs()), signal);
  }

  /** Returns without the lock when the window closes, or when etcd has not answered `best-effort` for `patienceMs`. */
  async #lock(
    beforeMs: number | undefined,
    purpose: Pick<LockOptions, "version" | "reason" | "isDegraded">,
    signal: AbortSignal,
  ): Promise<void> {
    const { semaphore, id, machine, strategy, quorum, mayLoseQuorum } = this.#options;
    if (semaphore === undefined) return;
    this.#setState("waiting-for-lock", "");
    const enough = new AbortController();
    using timers = new DisposableStack();
    if (beforeMs !== undefined) {
      timers.use(this.#clock.every(1_000, () => this.#clock.wallMs() >= beforeMs && enough.abort()));
    }
    if (strategy === "best-effort") {
      timers.use(this.#clock.every(1_000, () => this.#isOutOfPatience() && enough.abort()));
    }
    try {
      this.#hold = await semaphore.lock(id, {
        machine,
        ...purpose,
        wait: true,
        quorum,
        mayLoseQuorum,
        signal: AbortSignal.any([signal, enough.signal]),
        onWait: (reason, error) => this.#onWait(reason, error),
      });
      this.#unreachableSinceMs = undefined;
      this.#setState("checking", "");
    } catch (error) {
      signal.throwIfAborted();
      if (!enough.signal.aborted) throw error;
    }
  }

  #onWait(reason: string, error: unknown): void {
    if (error === undefined) this.#unreachableSinceMs = undefined;
    else this.#noteSilence();
    this.#logger.info("waiting for the reboot lock", { reason, ...(error === undefined ? {} : { error }) });
    this.#setState("waiting-for-lock", reason);
  }

  #noteSilence(): void {
    this.#unreachableSinceMs ??= this.#clock.monotonicMs();
  }

  #isOutOfPatience(): boolean {
    const since = this.#unreachableSinceMs;
    return since !== undefined && this.#clock.monotonicMs() - since >= this.#patienceMs;
  }

  /**
   * Asks whether etcd keeps its quorum without this machine. If no member answers there is no quorum to lose, so `best-effort` and
   * `reboot` go ahead.
   */
  async #askQuorum(signal: AbortSignal): Promise<QuorumVerdict> {
    try {
      return await this.#checkQuorum(signal);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof StoreUnavailableError)) throw error;
      this.#noteSilence();
      if (this.#options.strategy !== "etcd-lock" && this.hold === undefined) return { ok: true };
      return { ok: false, reason: "etcd does not report the health of its members" };
    }
  }

  async #checkQuorum(signal?: AbortSignal): Promise<QuorumVerdict> {
    const { quorum, semaphore, id, mayLoseQuorum = false } = this.#options;
    if (quorum === undefined) return { ok: true };
    if (semaphore !== undefined) return await semaphore.checkQuorum(id, quorum, { mayLoseQuorum, signal });
    const seen = await quorum.look(signal);
    return mayGoDown({ ...seen, leaving: new Map(), unknownHolders: [], mayLoseQuorum });
  }

  async #isConfirmed(signal: AbortSignal): Promise<boolean> {
    try {
      if ((await this.#hold?.announce(signal)) === true) return true;
      this.#hold = undefined;
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof StoreUnavailableError)) throw error;
      this.#noteSilence();
      this.#setState("checking", "etcd does not answer");
      await sleepAlive(this.#clock, 1_000, signal);
    }
    return false;
  }

  #permit(withLock: boolean): RebootPermit {
    if (!withLock) this.#leave();
    this.#setState("ready", "");
    const hold = this.#hold;
    const isLocked = hold !== undefined;
    return {
      hold,
      confirm: async (signal) => {
        if (isLocked && !(await hold.confirm(signal))) {
          throw new LocksmithError("ERR_HOLD_LOST", "the reboot lock is not held any more");
        }
        const verdict = isLocked ? await this.#checkQuorum(signal) : await this.#askQuorum(signal ?? NEVER);
        if (!verdict.ok) throw new LocksmithError("ERR_QUORUM", verdict.reason);
        if (isLocked) hold.assertHeld();
      },
    };
  }

  /** Releases the lock after an error or an abort. If etcd does not answer in time, the lock ends with its lease. */
  async #abandon(): Promise<void> {
    const late = new AbortController();
    using _timer = this.#clock.after(GIVE_UP_MS_MAX, () => late.abort());
    await this.#hold?.release(late.signal).catch(() => {});
    this.#leave();
    this.#setState("idle", "");
  }

  /** Stops renewing the lock, which is free when its lease expires. `resume` finds it until then. */
  #leave(): void {
    this.#hold?.letGo();
    this.#hold = undefined;
  }

  #setState(phase: CoordinatorState["phase"], reason: string): void {
    const next = { phase, reason, isHolding: this.hold !== undefined };
    const { phase: p, reason: r, isHolding: h } = this.#state;
    this.#state = next;
    if (p !== phase || r !== reason || h !== next.isHolding) this.#options.onState?.(next);
  }
}

const GIVE_UP_MS_MAX = 5_000;
const NEVER = new AbortController().signal;
