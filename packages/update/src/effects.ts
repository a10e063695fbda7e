import { formatErrorChain, type Logger } from "@keelson/types";
import type { Agent, AgentEvent, Clearance, Effect, OpEvent } from "./core/agent/model.ts";
import { chooseUpdate, type Denial, findDenial, type Target } from "./core/choose.ts";
import { withoutLifted } from "./core/memory.ts";
import { PullError } from "./errors.ts";
import type {
  BootPort,
  Deployer,
  GateReport,
  GraphClient,
  GraphQuery,
  HealthGate,
  Puller,
  PullProgress,
  Rebooter,
  RebootLock,
  RolloutBoard,
} from "./ports.ts";

/** Ports that the effects use. */
export interface EffectPorts {
  readonly graph: GraphClient;
  /** Parameters of graph requests, without version and checksum. */
  readonly identity: Omit<GraphQuery, "osVersion" | "osChecksum">;
  readonly allowDowngrade: boolean;
  readonly puller: Puller;
  readonly deployer: Deployer;
  readonly boot: BootPort;
  readonly lock: RebootLock;
  readonly board: RolloutBoard;
  readonly gate: HealthGate;
  readonly rebooter: Rebooter;
  readonly logger: Logger;
}

/** Status information that is not part of the agent's state and not saved. */
export interface EffectFacts {
  pull?: PullProgress & { readonly version: string };
  gate?: GateReport;
  /** Why the state cannot be saved, for which the agent waits. */
  saveProblem?: string;
  graph?: { readonly nodes: number; readonly edges: number; readonly isDeadend: boolean };
  readonly counts: Map<string, number>;
}

type Doable = Exclude<Effect, { do: "wait" }>;

/** Executes the agent's effects, one of each kind at a time. Each ends with an event that has the `op` it was started with. */
export class Effects {
  readonly facts: EffectFacts = { counts: new Map() };
  readonly #ports: EffectPorts;
  readonly #stop: AbortSignal;
  readonly #emit: (event: AgentEvent) => void;
  readonly #running = new Set<Promise<void>>();
  #lockWait = new AbortController();
  /** Last operation on the lock. Operations run sequentially, so that a release does not overtake an acquisition. */
  #lockTurn: Promise<void> = Promise.resolve();
  /** Aborts the current pull or deployment when a new one starts. */
  #work = new AbortController();

  constructor(ports: EffectPorts, stop: AbortSignal, emit: (event: AgentEvent) => void) {
    this.#ports = ports;
    this.#stop = stop;
    this.#emit = emit;
  }

  start(effect: Doable, agent: Agent): void {
    const emit = (event: OpEvent) => this.#emit({ ...event, op: agent.op });
    const work = this.#do(effect, agent, emit).catch((error: unknown) => {
      this.#ports.logger.error("unexpected error in effect", { effect: effect.do, error });
    });
    this.#running.add(work);
    void work.finally(() => this.#running.delete(work));
  }

  /** Resolves when no effect is running. */
  async idle(): Promise<void> {
    this.#lockWait.abort();
    this.#work.abort();
    await Promise.allSettled(this.#running);
  }

  async #do(effect: Doable, agent: Agent, emit: (event: OpEvent) => void): Promise<void> {
    const { boot, deployer } = this.#ports;
    switch (effect.do) {
      case "ask-graph":
        return this.#askGraph(effect.isEager, agent);
      case "pull":
        return this.#pull(effect.target, emit);
      case "stage":
        return this.#stage(effect.target, emit);
      case "take-lock":
        return this.#takeLock(effect, emit);
      case "cancel-lock":
        return this.#cancelLock();
      case "resume-lock":
        return this.#resumeLock();
      case "release-lock":
        return this.#releaseLock(emit);
      case "clear":
        return this.#clear(effect.target, emit);
      case "run-gate":
        return this.#runGate(effect, emit);
      case "finalize":
        this.#count("finalization_attempts");
        return this.#attempt(
          async () => {
            await boot.arm(await deployer.finalize(effect.deployment));
            this.#count("finalization_successes");
            emit({ type: "finalized" });
          },
          (reason) => emit({ type: "finalize-failed", reason, isFinal: false }),
        );
      case "go-back":
        return this.#attempt(
          async () => {
            await boot.goBack(effect.reason);
            emit({ type: "went-back" });
          },
          (reason) => emit({ type: "go-back-failed", reason }),
        );
      case "reboot":
        return this.#reboot(effect, emit);
      case "mark-good":
        return this.#attempt(
          () => this.#markGood(emit),
          (reason) => emit({ type: "mark-good-failed", reason }),
        );
      case "share-denial":
        return this.#share(effect.denial, emit);
      case "clean-up":
        return deployer.cleanUp().catch((error: unknown) => {
          this.#ports.logger.warn("failed to remove old deployments", { error });
        });
    }
  }

  async #markGood(emit: (event: OpEvent) => void): Promise<void> {
    const { boot, logger } = this.#ports;
    await boot.markGood();
    await boot.recordStage("good", "").catch(() => {});
    const hasNewLoader = await boot.updateLoader?.().catch((error: unknown) => {
      logger.warn("boot loader not updated; the next update tries again", { error });
      return false;
    });
    emit({ type: "marked-good", hasNewLoader });
  }

  async #askGraph(isEager: boolean, agent: Agent): Promise<void> {
    const { graph, identity, allowDowngrade, logger } = this.#ports;
    const { booted } = agent.boot;
    this.#count("update_checks");
    try {
      const answer = await graph.fetch(
        {
          ...identity,
          osVersion: booted.version,
          osChecksum: booted.commit,
          rolloutWariness: isEager ? 0 : identity.rolloutWariness,
        },
        this.#stop,
      );
      // Before the lock is held the denials only avoid a useless pull. They are read again once it is held.
      const shared = await this.#denials().catch((error: unknown) => {
        logger.debug("failed to read denials of other machines", { error });
        return undefined;
      });
      const denied = [...withoutLifted(agent.memory, shared).denied, ...(shared ?? [])];
      const choice = chooseUpdate(answer, booted, { denied, allowDowngrade });
      const isDeadend = choice.kind === "deadend";
      this.facts.graph = { nodes: answer.nodes.length, edges: answer.edges.length, isDeadend };
      this.#emit({ type: "graph", choice, shared });
    } catch (error) {
      this.#count("update_check_errors");
      this.#emit({ type: "graph-failed", reason: formatErrorChain(error) });
    }
  }

  async #pull(target: Target, emit: (event: OpEvent) => void): Promise<void> {
    const signal = this.#newWork();
    this.#count("deploy_attempts");
    try {
      const onProgress = (progress: PullProgress) => {
        this.facts.pull = { ...progress, version: target.version };
      };
      await this.#ports.puller.pull(target, { signal, onProgress });
      emit({ type: "pulled" });
    } catch (error) {
      this.#count("deploy_failures");
      const isFinal = error instanceof PullError && error.isFinal;
      emit({ type: "pull-failed", reason: formatErrorChain(error), isFinal });
    } finally {
      delete this.facts.pull;
    }
  }

  async #stage(target: Target, emit: (event: OpEvent) => void): Promise<void> {
    const signal = this.#newWork();
    try {
      emit({ type: "staged", deployment: await this.#ports.deployer.stage(target, signal) });
    } catch (error) {
      this.#count("deploy_failures");
      emit({ type: "stage-failed", reason: formatErrorChain(error), isFinal: false });
    }
  }

  #newWork(): AbortSignal {
    this.#work.abort();
    this.#work = new AbortController();
    return AbortSignal.any([this.#work.signal, this.#stop]);
  }

  /** Runs operations on the lock sequentially. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    const turn = this.#lockTurn.then(work);
    this.#lockTurn = turn.catch(() => {});
    return turn;
  }

  #takeLock(effect: Extract<Effect, { do: "take-lock" }>, emit: (event: OpEvent) => void): Promise<void> {
    this.#lockWait.abort();
    const wait = new AbortController();
    this.#lockWait = wait;
    this.#count("lock_requests");
    return this.#inTurn(async () => {
      try {
        await this.#ports.lock.acquire({
          ignoreWindow: effect.ignoreWindow,
          version: effect.target.version,
          signal: AbortSignal.any([wait.signal, this.#stop]),
          onWait: ({ what, note }) => emit({ type: "lock-waiting", what, ...(note === undefined ? {} : { note }) }),
        });
        // The wait was cancelled while the lock was acquired. `#cancelLock` is next in the queue and releases it.
        if (!wait.signal.aborted) emit({ type: "locked" });
      } catch (error) {
        if (wait.signal.aborted || this.#stop.aborted) return;
        this.#count("lock_errors");
        emit({ type: "lock-failed", reason: formatErrorChain(error) });
      }
    });
  }

  #cancelLock(): Promise<void> {
    this.#lockWait.abort();
    return this.#inTurn(async () => {
      try {
        await this.#ports.lock.release();
      } catch (error) {
        this.#ports.logger.warn("reboot lock not released yet", { error });
      }
    });
  }

  /** Recovers the lock, and retries until etcd answers or a release is requested. */
  #resumeLock(): Promise<void> {
    this.#lockWait.abort();
    this.#lockWait = new AbortController();
    return this.#inTurn(async () => {
      try {
        const isHeld = await this.#ports.lock.resume(AbortSignal.any([this.#lockWait.signal, this.#stop]));
        this.#ports.logger.debug("reboot lock from before the restart", { isHeld });
      } catch (error) {
        if (this.#stop.aborted) return;
        this.#ports.logger.warn("failed to recover the reboot lock", { error });
      }
    });
  }

  #releaseLock(emit: (event: OpEvent) => void): Promise<void> {
    this.#lockWait.abort();
    return this.#inTurn(() =>
      this.#attempt(
        async () => {
          await this.#ports.lock.release();
          emit({ type: "released" });
        },
        (reason) => emit({ type: "release-failed", reason }),
      ),
    );
  }

  /** Returns the denials that are in force in the cluster. */
  async #denials(): Promise<readonly Denial[]> {
    const found = await this.#ports.board.denials(this.#stop);
    return found.map((denial) => ({ ...denial, scope: "cluster" }));
  }

  async #clear(target: Target, emit: (event: OpEvent) => void): Promise<void> {
    try {
      const denial = findDenial(await this.#denials(), target);
      // The denial may lack a commit. The saved one then has the commit that this machine would have installed.
      const verdict: Clearance =
        denial === undefined ? { kind: "clear" } : { kind: "denied", denial: { ...denial, ...target } };
      emit({ type: "cleared", verdict });
    } catch (error) {
      emit({ type: "cleared", verdict: { kind: "unknown", reason: formatErrorChain(error) } });
    }
  }

  async #runGate(effect: Extract<Effect, { do: "run-gate" }>, emit: (event: OpEvent) => void): Promise<void> {
    const { gate, boot } = this.#ports;
    if (effect.isTrial) await boot.recordStage("userspace", "").catch(() => {});
    try {
      const report = await gate.run({ ...effect, signal: this.#stop });
      this.facts.gate = report;
      emit({ type: "gate", isGreen: report.isGreen, reason: report.reason, failures: report.failures ?? [] });
    } catch (error) {
      if (this.#stop.aborted) return;
      emit({ type: "gate", isGreen: false, reason: `the checks could not be run: ${formatErrorChain(error)}` });
    }
  }

  async #reboot(effect: Extract<Effect, { do: "reboot" }>, emit: (event: OpEvent) => void): Promise<void> {
    const { lock, rebooter } = this.#ports;
    await this.#attempt(
      async () => {
        if (effect.needsLock) await lock.confirm(this.#stop);
        await rebooter.reboot(effect.reason);
      },
      (reason) => emit({ type: "reboot-failed", reason }),
    );
  }

  async #share(denial: Denial, emit: (event: OpEvent) => void): Promise<void> {
    await this.#attempt(
      async () => {
        await this.#ports.board.deny(denial);
        emit({ type: "shared" });
      },
      (reason) => emit({ type: "share-failed", reason }),
    );
  }

  async #attempt(work: () => Promise<void>, onFailure: (reason: string) => void): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (this.#stop.aborted) return;
      onFailure(formatErrorChain(error));
    }
  }

  #count(name: string): void {
    this.facts.counts.set(name, (this.facts.counts.get(name) ?? 0) + 1);
  }
}
