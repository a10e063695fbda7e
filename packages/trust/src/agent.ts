import type { CoordinationStore } from "@keelson/coordination";
import { type Clock, formatErrorChain, type Logger, type Random, sleep } from "@keelson/types";
import { isSpent, newMemory } from "./core/machine/memory.ts";
import type { Effect, Machine, MachineEvent, Memory, Moment, Settings, WorkEvent } from "./core/machine/model.ts";
import { startMachine, stepMachine } from "./core/machine/step.ts";
import { TRUST_PREFIX, viewOf } from "./core/view.ts";
import type { Asker, SetClock, Signer, TrustDisk } from "./ports.ts";

const MILLION = 1_000_000;
const DISK_RETRY_MS = 5_000;
/** Records are read again after this time, which also shows that etcd still accepts the certificate. */
const POLL_MS = 15 * 60_000;
const STORE_RETRY_MS = 10_000;
/** Failed reads after which a voter is asked, and again after twice as many. */
const AWAY_FAILURES = 6;

/** The part of etcd's client that an agent needs. */
export type TrustStore = Pick<CoordinationStore, "read" | "commit" | "changed">;

/** Ports of a {@link TrustAgent}. */
export interface TrustDeps {
  readonly store: TrustStore;
  readonly signer: Signer;
  readonly asker: Asker;
  readonly disk: TrustDisk;
  readonly setClock: SetClock;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Called after each event. */
  readonly onStep?: () => void;
}

/** Runs the state machine of a machine: handles one event at a time, and saves the memory before the effects of a step begin. */
export class TrustAgent implements AsyncDisposable {
  readonly #deps: TrustDeps;
  readonly #stop = new AbortController();
  readonly #joined = Promise.withResolvers<void>();
  #machine: Machine;
  #turn: Promise<void> = Promise.resolve();
  #alarm: Disposable | undefined;
  #poll = new AbortController();

  private constructor(deps: TrustDeps, machine: Machine) {
    this.#deps = deps;
    this.#machine = machine;
  }

  /** Starts from the disk. A new machine, and a removed one with another token, makes a key first. @throws TrustError */
  static async start(deps: TrustDeps, name: string, settings: Settings): Promise<TrustAgent> {
    const saved = await deps.disk.load();
    const isUsable = saved !== undefined && !isSpent(saved, settings);
    // Until it has joined, a machine may get another host name.
    const isUnnamed = saved?.role === undefined && saved?.door === undefined;
    const memory = isUsable ? { ...saved, ...(isUnnamed ? { name } : {}) } : newMemory(deps.signer.newKey(), name);
    if (!isUsable) await deps.disk.save(memory);
    const agent = new TrustAgent(deps, startMachine(memory, settings));
    void agent.dispatch({ type: "start" });
    void agent.#follow();
    return agent;
  }

  get machine(): Machine {
    return this.#machine;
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
    await this.#turn;
  }

  async #handle(event: MachineEvent): Promise<void> {
    if (this.#stop.signal.aborted) return;
    const { disk, logger, setClock } = this.#deps;
    const before = this.#machine.memory;
    const { machine, effects } = stepMachine(this.#machine, event, this.#moment());
    const { memory, problem } = machine;
    if (memory !== before) await this.#persist("save", () => disk.save(memory));
    if (problem !== undefined && problem !== this.#machine.problem) logger.warn("no certificate", { problem });
    // An answer has the revision of all of etcd, which the records do not reach by themselves while other keys are written.
    if (machine.floor > this.#machine.floor) this.reread();
    this.#machine = machine;
    for (const effect of effects) {
      if (this.#stop.signal.aborted) return;
      if (effect.do === "publish") await this.#persist("publish", () => disk.publish(memory));
      else if (effect.do === "set-clock") {
        logger.warn("setting the clock to the cluster's time", { from: this.#deps.clock.wallMs(), to: effect.nowMs });
        await setClock(effect.nowMs).catch((error: unknown) => logger.error("cannot set the clock", { error }));
      } else this.#begin(effect);
    }
    if (memory.own !== undefined) this.#joined.resolve();
    this.#deps.onStep?.();
  }

  /** Repeats what needs the disk until it succeeds: nothing may go on without it. */
  async #persist(what: string, work: () => Promise<void>): Promise<void> {
    while (!this.#stop.signal.aborted) {
      try {
        return await work();
      } catch (error) {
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
    const { store, signer, asker, clock } = this.#deps;
    const { memory, settings } = this.#machine;
    const { signal } = this.#stop;
    switch (effect.do) {
      case "ask": {
        const { server, trusted, token } = effect;
        return {
          type: "answered",
          answer: await asker.ask(
            { server, trusted, token, memory, machineId: settings.machineId, host: settings.address.host },
            signal,
          ),
        };
      }
      case "sign": {
        const statement = { name: memory.name, role: "voter", hosts: settings.hosts, nowMs: clock.wallMs() } as const;
        return { type: "signed", issued: signer.issue(effect.authority, memory.key, statement) };
      }
      case "make":
        return { type: "made", made: signer.makeAuthority(effect.before, clock.wallMs()) };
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
        await this.dispatch({ type: "view", view: viewOf(snapshot) });
        [failures, next] = [0, AWAY_FAILURES];
        using _timer = clock.after(POLL_MS, () => this.reread());
        await store.changed(TRUST_PREFIX, snapshot.revision, AbortSignal.any([signal, this.#poll.signal]));
      } catch (error) {
        if (signal.aborted) return;
        if (++failures === next) {
          next *= 2;
          logger.warn("etcd does not answer; asking other machines for a certificate", { error });
          await this.dispatch({ type: "away" });
        }
        this.#poll = new AbortController();
        await sleep(clock, STORE_RETRY_MS, AbortSignal.any([signal, this.#poll.signal]));
      }
    }
  }

  #moment(): Moment {
    const { clock, random } = this.#deps;
    return { nowMs: Math.max(0, clock.wallMs()), roll: random.below(MILLION) / MILLION };
  }
}

/** Returns the memory without its private keys, for status pages and support bundles. */
export function publicPart({ key: _key, authorityKeys, made: _made, ...rest }: Memory) {
  return { ...rest, authorityKeys: authorityKeys.map(({ id }) => id) };
}
