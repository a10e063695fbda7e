// Runs a script, and shows every command and every observation to the checks.
import { assert, formatErrorChain } from "@keelson/types";
import { BackupCheck } from "./checks/backups.ts";
import { DataCheck } from "./checks/data.ts";
import { HostCheck } from "./checks/hosts.ts";
import { JobCheck } from "./checks/jobs.ts";
import { MigrationCheck } from "./checks/migrations.ts";
import { MomentCheck } from "./checks/moments.ts";
import { OutcomeCheck } from "./checks/outcomes.ts";
import { PortCheck } from "./checks/ports.ts";
import { ReplicaCheck } from "./checks/replicas.ts";
import { RollbackCheck } from "./checks/rollbacks.ts";
import { StartOrderCheck } from "./checks/start-order.ts";
import { Cluster } from "./cluster.ts";
import { Drill } from "./drill.ts";
import { isBroken } from "./file.ts";
import { Ledger } from "./ledger.ts";
import { type Check, hasSucceeded, Model, type Rest, type Typed } from "./model.ts";
import { typeCommand } from "./operator.ts";
import { BrokenPromise } from "./promises.ts";
import { awaitRest } from "./rest.ts";
import { type Command, hasFlag, parseCommand, parseDuration, type Verb } from "./script.ts";
import { Transcript } from "./transcript.ts";

const WRITE_MS = 200;
/** A longer wait sets the clocks ahead instead of simulating each second. */
const SIMULATED_MAX_MS = 600_000;
/** Time for the replicas and the proxies to catch up with a rest, for example after a machine has returned. */
const CATCH_UP_MS = 60_000;
const CATCH_UP_STEP_MS = 5_000;
/** The script goes on at once after these. */
const FAULTS: readonly Verb[] = ["crash", "reboot", "lose", "drain", "undrain", "disks", "offsite", "mark"];
const WITHOUT_WORK: readonly Verb[] = ["disks", "offsite", "mark"];

export interface Result {
  readonly transcript: string;
  /** What has happened, such as `rollback refused`, for statistics. */
  readonly events: readonly string[];
  readonly failure?: Failure;
}

export interface Failure {
  readonly error: BrokenPromise;
  /** The promise and the last command, such as `port-access after rollback`. It tells faults apart. */
  readonly label: string;
  /** The number of commands that have begun. */
  readonly length: number;
}

class Judge {
  readonly events: string[] = [];
  /** The last accepted command that is not a fault. */
  lastCommand = "cluster";
  readonly #cluster: Cluster;
  readonly #transcript: Transcript;
  readonly #model = new Model();
  readonly #checks: readonly Check[];
  readonly #drill: Drill;
  /** The accepted commands since the last rest. */
  #typed: Typed[] = [];
  #crashesAtRest = 0;
  /** A proxy may get its table before the operator gets the answer. The checks must see them in the other order. */
  #delayed: (() => void)[] | undefined;

  constructor(cluster: Cluster, transcript: Transcript) {
    this.#cluster = cluster;
    this.#transcript = transcript;
    const model = this.#model;
    const ledger = new Ledger(cluster);
    const migrations = new MigrationCheck(cluster, model, ledger);
    this.#checks = [
      new DataCheck(cluster, ledger),
      new JobCheck(model),
      migrations,
      new HostCheck(model),
      new PortCheck(model),
      new ReplicaCheck(cluster, model, migrations),
      new RollbackCheck(model, migrations),
      new StartOrderCheck(model),
      new BackupCheck(cluster),
      new OutcomeCheck(cluster, model),
      new MomentCheck(cluster, model, ledger),
    ];
    this.#drill = new Drill(cluster, model, ledger, migrations);
    const { disks } = cluster.sim;
    if (disks !== undefined)
      disks.onReplay = (base, log, untilMs) => {
        let content = base;
        this.#report(() => {
          content = ledger.replayRows(base, log, untilMs);
        });
        return content;
      };
    cluster.sim.fleet.clock.every(WRITE_MS, () => this.#report(() => ledger.writeAll()));
    cluster.onStart = (unit) => {
      if (unit.kind !== "server") this.events.push(`${unit.kind} started`);
      if (unit.kind === "job") transcript.add(`${unit.service} v${unit.version} ${unit.isBroken ? "fails" : "runs"}`);
      for (const check of this.#checks) this.#report(() => check.onStart?.(unit));
    };
    cluster.onTable = (machineId, table) => {
      const show = () => {
        for (const check of this.#checks) this.#report(() => check.onTable?.(machineId, table));
      };
      if (this.#delayed === undefined) show();
      else this.#delayed.push(show);
    };
  }

  get isAtRest(): boolean {
    return this.#typed.length === 0;
  }

  async run(command: Command): Promise<void> {
    if (command.verb === "wait") return await this.#wait(command);
    if (command.verb === "disaster") return await this.#loseCluster();
    const typed = await this.#type(command);
    if (typed.answer.refusal !== undefined) {
      const after = await this.#cluster.observe();
      for (const check of this.#checks) check.onRefused?.(typed, after);
    } else if (!FAULTS.includes(command.verb) && !hasFlag(command, "no-block")) await this.#rest();
  }

  async #loseCluster(): Promise<void> {
    const lines = await this.#drill.run();
    this.events.push(lines.length === 0 ? "disaster without backups" : "disaster survived");
    for (const line of lines) this.#transcript.add(line);
  }

  async #type(command: Command): Promise<Typed> {
    const before = await this.#cluster.observe();
    const delayed: (() => void)[] = [];
    this.#delayed = delayed;
    const accept = (typed: Typed) => {
      if (!FAULTS.includes(command.verb))
        this.lastCommand = command.file.some(isBroken) ? "broken deploy" : command.verb;
      for (const check of this.#checks) check.onAccepted?.(typed);
      this.#model.accept(typed, this.#cluster.nowMs);
      if (!WITHOUT_WORK.includes(command.verb)) this.#typed.push(typed);
    };
    const answer = await typeCommand(this.#cluster, command, before);
    const typed = { command, answer, before, wasAtRest: this.isAtRest };
    this.#transcript.addAnswer(answer);
    this.events.push(`${command.verb} ${answer.refusal === undefined ? "accepted" : "refused"}`);
    if (answer.refusal === undefined) accept(typed);
    this.#delayed = undefined;
    for (const show of delayed) show();
    return typed;
  }

  async #wait(command: Command): Promise<void> {
    const [word] = command.words;
    if (word === undefined) return await this.#rest();
    if (word === "until") {
      await typeCommand(this.#cluster, command, await this.#cluster.observe());
      return;
    }
    const ms = parseDuration(word);
    if (ms <= SIMULATED_MAX_MS) return await this.#cluster.sim.fleet.run(ms);
    if (!this.isAtRest) await this.#rest();
    if (!this.isAtRest) return;
    await this.#cluster.skip(ms);
    await this.#rest();
  }

  async #rest(): Promise<void> {
    if (!(await awaitRest(this.#cluster))) {
      this.events.push("blocked");
      this.#transcript.add("still waiting");
      return;
    }
    const rest = await this.#verify();
    this.#transcript.addRest(rest);
    for (const check of this.#checks) check.learn?.(rest);
    for (const typed of rest.typed)
      if (typed.answer.release !== undefined || typed.answer.operation !== undefined)
        this.events.push(`${typed.command.verb} ${hasSucceeded(typed, rest.now) ? "succeeded" : "failed"}`);
    this.#typed = [];
    this.#crashesAtRest = this.#cluster.crashes;
  }

  async #verify(): Promise<Rest> {
    for (let waitedMs = 0; ; waitedMs += CATCH_UP_STEP_MS) {
      const now = await this.#cluster.observe();
      const rest = { now, typed: this.#typed, hasCrashed: this.#cluster.crashes > this.#crashesAtRest };
      this.#model.noteOutcomes(rest);
      try {
        for (const check of this.#checks) check.verify?.(rest);
        return rest;
      } catch (error) {
        if (waitedMs >= CATCH_UP_MS) {
          this.#transcript.addRest(rest);
          throw error;
        }
      }
      await this.#cluster.sim.fleet.run(CATCH_UP_STEP_MS);
    }
  }

  /** Hands an error to the simulator, which ends the run with it. Thrown from a hook, it would reach the product. */
  #report(act: () => void): void {
    try {
      act();
    } catch (error) {
      this.#cluster.sim.fleet.failures.push(error);
    }
  }
}

/** Runs a script until its end or the first broken promise. The same script always has the same result. */
export async function runScript(script: readonly Command[]): Promise<Result> {
  const [first, ...commands] = script;
  assert(first !== undefined, "a script is not empty");
  await using cluster = await Cluster.start(first);
  const transcript = new Transcript();
  const judge = new Judge(cluster, transcript);
  transcript.begin(first);
  let length = 1;
  const run = async (command: Command) => {
    transcript.begin(command);
    await judge.run(command);
    await cluster.sim.fleet.run(0);
  };
  try {
    for (const command of commands) {
      length++;
      await run(command);
    }
    const last = commands.at(-1);
    const hasWaited = last?.verb === "wait" && last.words.length === 0;
    if (!judge.isAtRest && !hasWaited) await run(parseCommand("wait"));
    return { transcript: transcript.toString(), events: judge.events };
  } catch (cause) {
    const error =
      cause instanceof BrokenPromise ? cause : new BrokenPromise("no-error", formatErrorChain(cause), { cause });
    transcript.add(`BROKEN: ${error.message}`);
    const failure = { error, label: `${error.promise} after ${judge.lastCommand}`, length };
    return { transcript: transcript.toString(), events: judge.events, failure };
  }
}
