import { type Clock, formatErrorChain, type Logger, type Random, sleep } from "@keelson/types";
import type { Agent, AgentEvent, Effect, Moment, Phase, Policy, StateName, Step } from "./core/agent/model.ts";
import { startAgent } from "./core/agent/start.ts";
import { stepAgent, whyNot, whyNotAllow } from "./core/agent/step.ts";
import { type EffectPorts, Effects } from "./effects.ts";
import type { BootPort, ReleaseFacts, StateStore } from "./ports.ts";

const SAVE_AGAIN_MS = 5_000;
const CHECK_POLL_MS = 50;
const MILLION = 1_000_000;

/** Ports of an {@link Updater}. */
export interface UpdateDeps extends EffectPorts {
  readonly boot: BootPort;
  readonly store: StateStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * Runs the agent's state machine: handles one event at a time, saves its memory before it starts the effects of a step, and queues their
 * results as events.
 */
export class Updater implements AsyncDisposable {
  readonly #deps: UpdateDeps;
  readonly #effects: Effects;
  readonly #stop = new AbortController();
  #queue: AgentEvent[] = [];
  readonly #listeners: ((agent: Agent, before: StateName) => void)[] = [];
  #agent: Agent;
  #timer: Disposable | undefined;
  #isStepping = false;
  #stepped: Promise<void> = Promise.resolve();

  private constructor(deps: UpdateDeps, agent: Agent) {
    this.#deps = deps;
    this.#agent = agent;
    this.#effects = new Effects(deps, this.#stop.signal, (event) => this.#dispatch(event));
    deps.lock.onLost((reason) => this.#dispatch({ type: "lock-lost", reason }));
  }

  /** Starts an agent from the saved memory and the boot loader's state. @throws when the boot state cannot be read */
  static async start(deps: UpdateDeps, policy: Policy): Promise<Updater> {
    const [boot, remembered] = await Promise.all([deps.boot.facts(), deps.store.load()]);
    if ("unreadable" in remembered)
      deps.logger.error("updates stopped: state file unreadable", { why: remembered.unreadable });
    const first = startAgent(policy, boot, remembered, momentOf(deps));
    const before: Agent = "memory" in remembered ? { ...first.agent, memory: remembered.memory } : first.agent;
    const updater = new Updater(deps, { ...before, phase: { state: "starting" } });
    updater.#run(async () => updater.#take(first));
    return updater;
  }

  get agent(): Agent {
    return this.#agent;
  }

  /** Progress of the pull, last report of the health gate and counters. */
  get facts(): Effects["facts"] {
    return this.#effects.facts;
  }

  get release(): ReleaseFacts | undefined {
    return this.#deps.graph.release?.();
  }

  /** Executes an operator's command, or returns why it is refused. */
  command(command: "check" | "now" | "rollback"): { readonly refused?: string } {
    const refused = whyNot(this.#agent, command);
    if (refused !== undefined) return { refused };
    this.#deps.logger.info("operator command received", { command });
    this.#dispatch({ type: "command", command });
    return {};
  }

  /** Allows a denied version on this machine again, or returns why that is refused. */
  allow(version: string): { readonly refused?: string } {
    const refused = whyNotAllow(this.#agent, version);
    if (refused !== undefined) return { refused };
    this.#deps.logger.info("operator command received", { command: "allow", version });
    this.#dispatch({ type: "allow", version });
    return {};
  }

  /** Resolves when no check for updates is running, or after `ms`. */
  async checked(ms: number): Promise<void> {
    const { clock } = this.#deps;
    const endMs = clock.monotonicMs() + ms;
    while (this.#agent.phase.state === "checking" && !this.#stop.signal.aborted && clock.monotonicMs() < endMs)
      await sleep(clock, CHECK_POLL_MS, this.#stop.signal);
  }

  /** Registers a listener that is called after each step with the agent and its previous state, and when its state cannot be saved. */
  onStep(listener: (agent: Agent, before: StateName) => void): void {
    this.#listeners.push(listener);
  }

  /** Resolves when no events are queued. For tests. */
  async settled(): Promise<void> {
    while (this.#isStepping) await this.#stepped;
  }

  /** Stops the agent. A lock that is held stays held, since the machine may be in the middle of an update. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    this.#timer?.[Symbol.dispose]();
    await this.#effects.idle();
    await this.settled();
  }

  #dispatch(event: AgentEvent): void {
    if (this.#stop.signal.aborted) return;
    this.#queue.push(event);
    if (!this.#isStepping) this.#run(() => this.#drain());
  }

  #run(work: () => Promise<void>): void {
    this.#isStepping = true;
    this.#stepped = work()
      .catch((error: unknown) => {
        // A broken invariant ends the process. The next one starts from the state on disk.
        this.#deps.logger.error("agent failed", { error });
        this.#stop.abort();
        throw error;
      })
      .finally(() => {
        this.#isStepping = false;
        if (this.#queue.length > 0 && !this.#stop.signal.aborted) this.#run(() => this.#drain());
      });
  }

  async #drain(): Promise<void> {
    for (let event = this.#queue.shift(); event !== undefined; event = this.#queue.shift()) {
      if (this.#stop.signal.aborted) return;
      await this.#take(stepAgent(this.#agent, event, momentOf(this.#deps)));
    }
  }

  async #take({ agent, effects }: Step): Promise<void> {
    const before = this.#agent;
    // An unreadable state file is only replaced after an operator's command.
    if (agent.memory !== before.memory && agent.held === undefined) await this.#save(agent);
    if (this.#stop.signal.aborted) return;
    this.#agent = agent;
    if (agent.phase.state !== before.phase.state) this.#logChange(agent, before.phase.state);
    else if (hasFailedAgain(agent.phase, before.phase)) this.#deps.logger.warn("retrying", { ...agent.phase });
    for (const listener of this.#listeners) listener(agent, before.phase.state);
    for (const effect of effects) this.#start(effect, agent);
  }

  #start(effect: Effect, agent: Agent): void {
    if (effect.do !== "wait") {
      this.#effects.start(effect, agent);
      return;
    }
    this.#timer?.[Symbol.dispose]();
    // The previous alarm may have gone off during this step. In its new state the agent would repeat work, such as a reboot.
    this.#queue = this.#queue.filter(({ type }) => type !== "tick");
    this.#timer = this.#deps.clock.after(effect.ms, () => this.#dispatch({ type: "tick" }));
  }

  /** Saves the memory, and retries until it is on disk: the effects of the step must not start before. */
  async #save(agent: Agent): Promise<void> {
    while (!this.#stop.signal.aborted) {
      try {
        await this.#deps.store.save(agent.memory);
        delete this.facts.saveProblem;
        return;
      } catch (cause) {
        const error = formatErrorChain(cause);
        this.#deps.logger.error("failed to save the state; updates wait until it is saved", { error });
        this.facts.saveProblem = error;
        for (const listener of this.#listeners) listener(this.#agent, this.#agent.phase.state);
        await sleep(this.#deps.clock, SAVE_AGAIN_MS, this.#stop.signal);
      }
    }
  }

  #logChange(agent: Agent, before: StateName): void {
    const { phase } = agent;
    const fields: Record<string, unknown> = { from: before, to: phase.state };
    if ("candidate" in phase) fields["version"] = phase.candidate.target.version;
    else if (agent.memory.attempt !== undefined) fields["version"] = agent.memory.attempt.target.version;
    if ("note" in phase && phase.note !== undefined) fields["note"] = phase.note;
    // An idle machine checks for updates every few minutes, which is not worth a line at info.
    const isRoutine =
      (phase.state === "checking" && before === "idle") || (phase.state === "idle" && before === "checking");
    if (isRoutine) this.#deps.logger.debug("state", fields);
    else this.#deps.logger.info("state", fields);
  }
}

/** Reports a further failure within the same state, which the change of state would not log. */
function hasFailedAgain(phase: Phase, before: Phase): boolean {
  return "failures" in phase && "failures" in before && phase.failures > before.failures;
}

function momentOf({ clock, random }: { clock: Clock; random: Random }): Moment {
  return { nowS: Math.max(0, Math.floor(clock.wallMs() / 1_000)), roll: random.below(MILLION) / MILLION };
}
