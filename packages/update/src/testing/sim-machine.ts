import { assert, type Clock, type Random, silentLogger } from "@keelson/types";
import type { BootFacts, Policy } from "../core/agent/model.ts";
import type { Target } from "../core/choose.ts";
import { EMPTY_MEMORY, encodeMemory, parseMemory } from "../core/memory.ts";
import { type UpdateDeps, Updater } from "../driver.ts";
import { PullError, ServerUnreachableError, UpdatePortError } from "../errors.ts";
import type { Behaviour, SimFleet } from "./sim-fleet.ts";

const TRIES = 3;
const BOOT_MS = 20_000;
const AGENT_RESTART_MS = 2_000;

/** Probability of each fault per call of a port. */
export interface SimFaults {
  /** The call fails without an effect. */
  fail: number;
  /** The agent is killed before or after the call's work. */
  killAgent: number;
  /** The machine loses power before or after the call's work. */
  powerCut: number;
  /** The call takes up to 20 minutes, longer than the lock's time to live. */
  stall: number;
}

export const NO_FAULTS: SimFaults = { fail: 0, killAgent: 0, powerCut: 0, stall: 0 };

interface Disk {
  memory: string | undefined;
  pulled: Set<string>;
  staged: Set<string>;
  default: Target;
  trial: { target: Target; triesLeft: number; triesDone: number } | undefined;
  rolledBack: (Target & { reason: string }) | undefined;
  previous: Target | undefined;
  gateReason: string | undefined;
}

/** A machine that runs an agent on simulated ports. At each call of a port the agent may be killed or the power cut. */
export class SimMachine {
  readonly name: string;
  readonly faults: SimFaults = { ...NO_FAULTS };
  readonly disk: Disk;
  booted: Target;
  updater: Updater | undefined;
  /** Whether the machine reaches the lock service. */
  isLockReachable = true;
  isWell = true;
  /** The next call of this kind takes `ms` longer. */
  stallAt: { readonly what: string; readonly ms: number } | undefined;
  readonly log: string[] = [];
  readonly #fleet: SimFleet;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #policy: Policy;
  #bootCount = 0;
  #life = 0;
  #isOff = false;
  #isHeld = false;
  #renewal: Disposable | undefined;
  #onLost: ((reason: string) => void) | undefined;

  constructor(fleet: SimFleet, options: { name: string; random: Random; policy: Policy; version: string }) {
    this.name = options.name;
    this.#fleet = fleet;
    this.#clock = fleet.clock;
    this.#random = options.random;
    this.#policy = options.policy;
    this.booted = { version: options.version, commit: fleet.commitOf(options.version) };
    this.disk = {
      memory: undefined,
      pulled: new Set([this.booted.commit]),
      staged: new Set([this.booted.commit]),
      default: this.booted,
      trial: undefined,
      rolledBack: undefined,
      previous: undefined,
      gateReason: undefined,
    };
  }

  /** Boots the entry that the boot loader selects, and starts the agent. */
  powerOn(): void {
    this.#isOff = false;
    this.#bootCount++;
    const { disk } = this;
    const { trial } = disk;
    if (trial !== undefined && trial.triesLeft > 0) {
      trial.triesLeft--;
      trial.triesDone++;
      this.booted = trial.target;
    } else {
      if (trial !== undefined) disk.rolledBack = { ...trial.target, reason: disk.gateReason ?? "kernel panic" };
      disk.trial = undefined;
      this.booted = disk.default;
    }
    this.#note(`boots ${this.booted.version}`);
    if (this.#behaviour() === "panics") {
      this.#clock.after(BOOT_MS, () => this.powerOn());
      return;
    }
    this.#clock.after(BOOT_MS, () => this.#startAgent());
  }

  powerCut(): void {
    this.#note("power cut");
    this.killAgent(false);
    this.#isOff = true;
    this.#clock.after(1_000, () => this.powerOn());
  }

  killAgent(restarts = true): void {
    this.#life++;
    this.#isHeld = false;
    this.#renewal?.[Symbol.dispose]();
    const old = this.updater;
    this.updater = undefined;
    // A killed process would stop by itself; the simulated agent must be stopped.
    void old?.[Symbol.asyncDispose]();
    if (!restarts) return;
    this.#note("agent killed");
    this.#clock.after(AGENT_RESTART_MS, () => this.#startAgent());
  }

  /** Kills the agent and returns ports for a new one. */
  newLife(): UpdateDeps {
    this.killAgent(false);
    return this.#deps(++this.#life);
  }

  /** Whether the booted version is on trial and not marked good yet. */
  get isOnTrial(): boolean {
    return this.disk.trial?.target.commit === this.booted.commit && this.disk.default.commit !== this.booted.commit;
  }

  #behaviour(): Behaviour {
    return this.#fleet.behaviours.get(this.booted.version) ?? "good";
  }

  #startAgent(): void {
    if (this.#isOff) return;
    const life = ++this.#life;
    Updater.start(this.#deps(life), this.#policy).then(
      (updater) => {
        if (life === this.#life) this.updater = updater;
        else void updater[Symbol.asyncDispose]();
      },
      () => {
        if (life === this.#life && !this.#isOff) this.#clock.after(AGENT_RESTART_MS, () => this.#startAgent());
      },
    );
  }

  /** Executes a call of a port, with faults. A call of a killed agent never resolves. */
  async #call<T>(life: number, what: string, work: () => T): Promise<T> {
    const dead = () => life !== this.#life;
    if (dead()) return new Promise<T>(() => {});
    const chance = (p: number) => p > 0 && this.#random.below(1_000_000) < p * 1_000_000;
    const strike = (when: string): boolean => {
      if (chance(this.faults.powerCut)) {
        this.#note(`${when} ${what}`);
        this.powerCut();
      } else if (chance(this.faults.killAgent)) {
        this.#note(`${when} ${what}`);
        this.killAgent();
      } else return false;
      return true;
    };
    // A reboot does not stall, since the agent requests it right after it has renewed the lock.
    const planned = this.stallAt?.what === what ? this.stallAt.ms : undefined;
    if (planned !== undefined || (what !== "reboot" && chance(this.faults.stall))) {
      this.#note(`stalls at ${what}`);
      this.stallAt = undefined;
      const ms = planned ?? this.#random.below(20 * 60_000);
      await new Promise<void>((resolve) => void this.#clock.after(ms, resolve));
      if (dead()) return new Promise<T>(() => {});
    }
    if (strike("before")) return new Promise<T>(() => {});
    if (chance(this.faults.fail)) throw new UpdatePortError(`simulated fault of ${what}`);
    const result = work();
    if (dead() || strike("after")) return new Promise<T>(() => {});
    return result;
  }

  #deps(life: number): UpdateDeps {
    const fleet = this.#fleet;
    const { disk } = this;
    const call = <T>(what: string, work: () => T) => this.#call(life, what, work);
    const reach = <T>(what: string, work: () => T) =>
      call(what, () => {
        if (!this.isLockReachable) throw new UpdatePortError("etcd does not answer");
        return work();
      });
    return {
      clock: this.#clock,
      random: this.#random,
      logger: silentLogger,
      allowDowngrade: false,
      identity: {
        basearch: "x86_64",
        stream: "test",
        nodeUuid: this.name,
        group: "default",
        rolloutWariness: undefined,
      },
      graph: {
        fetch: ({ osChecksum }) =>
          call("graph", () => {
            if (fleet.isServerDown) throw new ServerUnreachableError("the update server does not answer");
            return fleet.graph(osChecksum);
          }),
      },
      puller: {
        pull: (target) =>
          call("pull", () => {
            if (fleet.isServerLying && /^0+$/.test(target.commit)) throw new PullError("no valid signature", true);
            disk.pulled.add(target.commit);
          }),
      },
      deployer: {
        stage: (target) =>
          call("stage", () => {
            fleet.must(disk.pulled.has(target.commit), "staged a commit that was not pulled");
            disk.staged.add(target.commit);
            return `${target.commit}.0`;
          }),
        finalize: (id) =>
          call("merge /etc", () => {
            fleet.must(disk.staged.has(id.slice(0, -2)), "finalized a deployment that was not staged");
            return id;
          }),
        cleanUp: () => call("clean up", () => {}),
      },
      boot: {
        facts: () => call("facts", () => this.#facts()),
        arm: (id) => call("arm", () => this.#arm(id)),
        markGood: () => call("mark good", () => this.#markGood()),
        goBack: (reason) => call("go back", () => this.#goBack(reason)),
        recordStage: () => call("record", () => {}),
      },
      lock: {
        acquire: (options) => this.#acquire(life, options),
        resume: () =>
          reach("resume", () => {
            if (fleet.renew(this.name)) this.#hold(life);
            return this.#isHeld;
          }),
        release: () => reach("release", () => this.#release()),
        confirm: async () => {
          if (this.#policy.needsLock && !(this.#isHeld && fleet.holdsLock(this.name)))
            throw new UpdatePortError("there is no permission to reboot");
        },
        onLost: (listener) => {
          this.#onLost = (reason) => life === this.#life && listener(reason);
        },
      },
      board: {
        denials: () => reach("denials", () => [...fleet.denials]),
        deny: (denial) => reach("deny", () => fleet.deny(denial)),
      },
      gate: {
        run: ({ deadlineMs, excused = [] }) =>
          call("gate", () => {
            const failures = [...(this.isWell ? [] : ["etcd"]), ...(this.#behaviour() === "good" ? [] : ["fleetd"])];
            const red = failures.filter((name) => !excused.includes(name));
            const reason = red.map((name) => `${name}: not healthy after ${deadlineMs} ms`).join("; ");
            return { isGreen: red.length === 0, reason, failures, results: [] };
          }),
      },
      rebooter: { reboot: () => call("reboot", () => this.#reboot()) },
      store: {
        load: () =>
          call("load", () => {
            if (disk.memory === undefined) return { memory: EMPTY_MEMORY };
            return { memory: parseMemory(disk.memory) };
          }),
        save: (memory) =>
          call("save", () => {
            disk.memory = encodeMemory(memory);
          }),
      },
    };
  }

  #facts(): BootFacts {
    const { disk, booted } = this;
    const deployed = (t: Target) => ({ ...t, deployment: `${t.commit}.0` });
    const { trial } = disk;
    const isArmed = trial !== undefined && trial.triesLeft > 0 && trial.target.commit !== booted.commit;
    const previous = this.isOnTrial ? disk.default : disk.previous;
    return {
      bootId: `boot-${this.#bootCount}`,
      booted: deployed(booted),
      isTrial: this.isOnTrial,
      ...(previous === undefined ? {} : { previous: deployed(previous) }),
      ...(isArmed ? { armed: trial.target } : {}),
      rolledBack: disk.rolledBack,
    };
  }

  #arm(id: string): void {
    const commit = id.slice(0, -2);
    const release = this.#fleet.stream.releases.find((r) => r.commit === commit);
    assert(release !== undefined, "only a release is armed");
    this.disk.trial = { target: { version: release.version, commit }, triesLeft: TRIES, triesDone: 0 };
    this.disk.rolledBack = undefined;
    this.disk.gateReason = undefined;
    this.#note(`arms ${release.version}`);
  }

  #markGood(): void {
    const { disk } = this;
    this.#fleet.must(this.#behaviour() === "good", `${this.name} marks a bad version good`);
    if (disk.default.commit !== this.booted.commit) disk.previous = disk.default;
    disk.default = this.booted;
    if (disk.trial?.target.commit === this.booted.commit) disk.trial = undefined;
    disk.rolledBack = undefined;
    this.#note(`marks ${this.booted.version} good`);
  }

  #goBack(reason: string): void {
    const { disk } = this;
    if (this.isOnTrial && disk.trial !== undefined) {
      disk.trial.triesLeft = 0;
      disk.gateReason = reason;
    }
    this.#note("selects the previous version");
  }

  #reboot(): void {
    const { trial } = this.disk;
    const isForUpdate = trial !== undefined && trial.triesLeft > 0 && trial.target.commit !== this.booted.commit;
    if (isForUpdate) {
      if (this.#policy.needsLock) {
        this.#fleet.must(this.#fleet.holdsLock(this.name), `${this.name} reboots for an update without the lock`);
      }
      this.#fleet.noteTrial(this.name, trial.target);
    }
    this.#note("reboots");
    this.killAgent(false);
    this.#isOff = true;
    this.#clock.after(1_000, () => this.powerOn());
  }

  async #acquire(
    life: number,
    { version, signal, onWait }: Parameters<UpdateDeps["lock"]["acquire"]>[0],
  ): Promise<void> {
    for (;;) {
      const isTaken = await this.#call(life, "take lock", () => {
        if (!this.isLockReachable) return false;
        if (!this.#policy.needsLock) return true;
        return this.#fleet.tryTake(this.name, version);
      });
      if (isTaken) {
        signal.throwIfAborted();
        this.#hold(life);
        return;
      }
      onWait({ what: "lock" });
      await new Promise<void>((resolve) => void this.#clock.after(5_000, resolve));
      signal.throwIfAborted();
    }
  }

  #hold(life: number): void {
    this.#isHeld = true;
    this.#renewal?.[Symbol.dispose]();
    this.#renewal = this.#clock.every(this.#fleet.lockTtlMs / 3, () => {
      if (life !== this.#life || !this.#isHeld || !this.#policy.needsLock) return;
      if (!this.isLockReachable) {
        if (this.#fleet.holdsLock(this.name)) return;
      } else if (this.#fleet.renew(this.name)) return;
      this.#isHeld = false;
      this.#onLost?.("its lease has ended");
    });
  }

  #release(): void {
    if (this.#fleet.holds.has(this.name)) {
      this.#fleet.must(!this.isOnTrial, `${this.name} releases the lock on trial`);
      this.#note("releases the lock");
    }
    this.#isHeld = false;
    this.#renewal?.[Symbol.dispose]();
    this.#fleet.release(this.name);
  }

  #note(text: string): void {
    this.log.push(`${(this.#clock.monotonicMs() / 1_000).toFixed(1)} ${this.name} ${text}`);
  }
}
