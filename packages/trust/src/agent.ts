import type { CoordinationStore, Entry, Snapshot } from "@keelson/coordination";
import { StoreCompactedError } from "@keelson/coordination/errors";
import { type Clock, formatErrorChain, type Logger, type Random, sleep } from "@keelson/types";
import type { Effect, Machine, MachineEvent, Moment, Settings, State, WorkEvent } from "./core/machine/model.ts";
import { isSpent, learn, newState } from "./core/machine/state.ts";
import { startMachine, stepMachine } from "./core/machine/step.ts";
import type { Address } from "./core/token.ts";
import { TRUST_PREFIX, type TrustView, viewOf } from "./core/view.ts";
import type { CertificateClient, SetClock, Signer, TrustDisk } from "./ports.ts";

const MILLION = 1_000_000;
const DISK_RETRY_MS = 5_000;
/** Records are read again after this time, which also shows that etcd still accepts the certificate. */
const POLL_MS = 15 * 60_000;
const FIRST_RETRY_MS = 1_000;
const STORE_RETRY_MS = 10_000;
/** Time for the watch to reach a revision that the machine knows of, before the records are read again. */
const CATCH_UP_MS = 5_000;
/** Failed reads after which a server is asked, and again after twice as many. */
const AWAY_FAILURES = 6;

/** The part of etcd's client that an agent needs. */
export type TrustStore = Pick<CoordinationStore, "read" | "commit" | "watch">;

/** Ports of a {@link TrustAgent}. */
export interface TrustDeps {
  readonly store: TrustStore;
  readonly signer: Signer;
  readonly certificateClient: CertificateClient;
  readonly disk: TrustDisk;
  readonly setClock: SetClock;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Reports whether another machine answers with this machine's key at an address. Default: none does. */
  readonly probe?: (address: Address, state: State, signal: AbortSignal) => Promise<boolean>;
  /** Called when {@link TrustAgent.enforced} may have changed, before anything is saved. */
  readonly onRecords?: () => void;
  /** Called after each event. */
  readonly onStep?: () => void;
}

/** Runs the state machine of a machine: handles one event at a time, and saves the state before the effects of a step begin. */
export class TrustAgent implements AsyncDisposable {
  readonly #deps: TrustDeps;
  readonly #stop = new AbortController();
  readonly #joined = Promise.withResolvers<void>();
  #machine: Machine;
  #turn: Promise<void> = Promise.resolve();
  #alarm: Disposable | undefined;
  #poll = new AbortController();
  /** The latest records, until the state machine has handled them. */
  #pending: TrustView | undefined;
  #isWatching = false;
  #catchUp: Disposable | undefined;
  #diskProblem: string | undefined;

  private constructor(deps: TrustDeps, machine: Machine) {
    this.#deps = deps;
    this.#machine = machine;
  }

  /** Starts from the disk. A new machine, and a removed one with another token, makes a key first. @throws TrustError */
  static async start(deps: TrustDeps, name: string, settings: Settings): Promise<TrustAgent> {
    const saved = await deps.disk.load();
    const isUsable = saved !== undefined && !isSpent(saved, settings);
    // Until it has joined, a machine may get another host name.
    const isUnnamed = saved?.role === undefined && saved?.tlsMode === undefined;
    const state = isUsable ? { ...saved, ...(isUnnamed ? { name } : {}) } : newState(deps.signer.newKey(), name);
    if (!isUsable) await deps.disk.save(state);
    const agent = new TrustAgent(deps, startMachine(state, settings));
    void agent.dispatch({ type: "start" });
    void agent.#follow();
    return agent;
  }

  get machine(): Machine {
    return this.#machine;
  }

  /** The state with the latest records. A revocation does not wait for the disk, which may be full. */
  get enforced(): State {
    const { state, floor } = this.#machine;
    const view = this.#pending;
    return view === undefined || view.revision < floor ? state : learn(state, view, this.#deps.clock.wallMs());
  }

  /** Why the state or the files for other programs cannot be written. */
  get diskProblem(): string | undefined {
    return this.#diskProblem;
  }

  /** Handles an event after those before it. Resolves when the disk has its result. */
  dispatch(event: MachineEvent): Promise<void> {
    this.#turn = this.#turn.then(() => this.#handle(event));
    return this.#turn;
  }

  /** Reads the records again now. A watch does not report that etcd no longer accepts this machine. */
  reread(): void {
    this.#poll.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    this.#joined.resolve();
    this.#alarm?.[Symbol.dispose]();
    this.#catchUp?.[Symbol.dispose]();
    await this.#turn;
  }

  async #handle(event: MachineEvent): Promise<void> {
    if (this.#stop.signal.aborted) return;
    const { disk, logger, setClock } = this.#deps;
    const before = this.#machine.state;
    const { machine, effects } = stepMachine(this.#machine, event, this.#moment());
    const { state, problem } = machine;
    if (state !== before) await this.#persist("save", () => disk.save(state));
    if (problem !== undefined && problem !== this.#machine.problem) logger.warn("no certificate", { problem });
    if (machine.floor > this.#machine.floor) this.#reach(machine.floor);
    this.#machine = machine;
    for (const effect of effects) {
      if (this.#stop.signal.aborted) return;
      if (effect.do === "publish") await this.#persist("publish", () => disk.publish(state));
      else if (effect.do === "set-clock") {
        logger.warn("setting the clock to the cluster's time", { from: this.#deps.clock.wallMs(), to: effect.nowMs });
        await setClock(effect.nowMs).catch((error: unknown) => logger.error("cannot set the clock", { error }));
      } else this.#begin(effect);
    }
    // With a new certificate, etcd may accept this machine again.
    if (state.own !== before.own && !this.#isWatching) this.reread();
    if (state.own !== undefined) this.#joined.resolve();
    this.#deps.onStep?.();
  }

  /** Makes sure that the records reach a revision. Servers of earlier versions answer with that of all of etcd, which a watch does not report. */
  #reach(revision: number): void {
    if (!this.#isWatching) return this.reread();
    this.#catchUp?.[Symbol.dispose]();
    this.#catchUp = this.#deps.clock.after(CATCH_UP_MS, () => {
      if (((this.#pending ?? this.#machine.view)?.revision ?? 0) < revision) this.reread();
    });
  }

  /** Repeats what needs the disk until it succeeds: nothing may go on without it. */
  async #persist(what: string, work: () => Promise<void>): Promise<void> {
    while (!this.#stop.signal.aborted) {
      try {
        await work();
        this.#diskProblem = undefined;
        return;
      } catch (error) {
        this.#diskProblem = `cannot ${what} keys and certificates: ${formatErrorChain(error)}`;
        this.#deps.onRecords?.();
        this.#deps.logger.error(`cannot ${what} keys and certificates`, { error });
        await sleep(this.#deps.clock, DISK_RETRY_MS, this.#stop.signal);
      }
    }
  }

  #begin(effect: Exclude<Effect, { readonly do: "publish" | "set-clock" }>): void {
    if (effect.do === "wait") {
      this.#alarm?.[Symbol.dispose]();
      this.#alarm = this.#deps.clock.after(effect.ms, () => void this.dispatch({ type: "tick" }));
      return;
    }
    const { op } = effect;
    this.#execute(effect).then(
      (result) => void this.dispatch({ op, ...result }),
      (error: unknown) => void this.dispatch({ op, type: "failed", reason: formatErrorChain(error) }),
    );
  }

  async #execute(effect: Extract<Effect, { readonly op: number }>): Promise<WorkEvent> {
    const { store, signer, certificateClient, clock } = this.#deps;
    const { state, settings } = this.#machine;
    const { signal } = this.#stop;
    switch (effect.do) {
      case "probe": {
        const { address } = effect;
        return { type: "probed", address, isTaken: (await this.#deps.probe?.(address, state, signal)) === true };
      }
      case "ask": {
        const { server, trusted, token } = effect;
        return {
          type: "answered",
          answer: await certificateClient.ask(
            { server, trusted, token, state, machineId: settings.machineId, host: settings.address.host },
            signal,
          ),
        };
      }
      case "sign": {
        const statement = { name: state.name, role: "server", hosts: settings.hosts, nowMs: clock.wallMs() } as const;
        return { type: "signed", issued: signer.issue(effect.ca, state.key, statement) };
      }
      case "make":
        return { type: "made", made: signer.makeCa(effect.before, clock.wallMs()) };
      case "commit": {
        const { conditions, writes } = effect.transaction;
        return { type: "committed", ...(await store.commit(conditions, writes, signal)) };
      }
      case "pause":
        await sleep(clock, effect.ms, signal);
        return { type: "rested" };
    }
  }

  /** Follows the records in etcd from the first certificate on. */
  async #follow(): Promise<void> {
    const { store, clock, logger } = this.#deps;
    const { signal } = this.#stop;
    await this.#joined.promise;
    for (let failures = 0, next = AWAY_FAILURES; !signal.aborted; ) {
      try {
        this.#poll = new AbortController();
        const snapshot = await store.read([{ prefix: TRUST_PREFIX }], signal);
        this.#take(viewOf(snapshot));
        [failures, next] = [0, AWAY_FAILURES];
        using _timer = clock.after(POLL_MS, () => this.reread());
        await this.#watch(snapshot, AbortSignal.any([signal, this.#poll.signal]));
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof StoreCompactedError) continue;
        if (++failures === next) {
          next *= 2;
          logger.warn("etcd does not answer; asking other machines for a certificate", { error });
          void this.dispatch({ type: "away" });
        }
        this.#poll = new AbortController();
        await sleep(
          clock,
          failures === 1 ? FIRST_RETRY_MS : STORE_RETRY_MS,
          AbortSignal.any([signal, this.#poll.signal]),
        );
      }
    }
  }

  /** Applies the changes after a snapshot until the signal aborts, so that a change costs each machine one record and not all. */
  async #watch(snapshot: Snapshot, signal: AbortSignal): Promise<void> {
    const entries = new Map<string, Entry>(snapshot.entries.map((entry) => [entry.key, entry]));
    this.#isWatching = true;
    try {
      for await (const { revision, events } of this.#deps.store.watch(TRUST_PREFIX, snapshot.revision, signal)) {
        for (const event of events) {
          if (event.type === "put") entries.set(event.entry.key, event.entry);
          else entries.delete(event.key);
        }
        // In the order of a read.
        this.#take(viewOf({ revision, entries: [...entries.values()].sort((a, b) => (a.key < b.key ? -1 : 1)) }));
      }
    } finally {
      this.#isWatching = false;
    }
  }

  /** Enforces records at once, and queues them for the state machine, which skips all but the latest. */
  #take(view: TrustView): void {
    this.#pending = view;
    this.#deps.onRecords?.();
    this.#turn = this.#turn.then(async () => {
      const latest = this.#pending;
      if (latest === undefined) return;
      await this.#handle({ type: "view", view: latest });
      if (this.#pending === latest) this.#pending = undefined;
    });
  }

  #moment(): Moment {
    const { clock, random } = this.#deps;
    return { nowMs: Math.max(0, clock.wallMs()), roll: random.below(MILLION) / MILLION };
  }
}

/** Returns the state without its private keys, for status pages and support bundles. */
export function publicPart({ key: _key, caKeys, made: _made, ...rest }: State) {
  return { ...rest, caKeys: caKeys.map(({ id }) => id) };
}
