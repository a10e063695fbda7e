// What the user has typed, and the events through which the checks learn of it.
import type { Table } from "@keelson/proxy/core";
import type { BackupEntity } from "../../api/entities.ts";
import { FIRST_SECRET } from "./cluster.ts";
import { hasData, isBroken } from "./file.ts";
import { isServing, type Observation, type Unit } from "./observation.ts";
import { type Command, hasFlag, readWord, type Service } from "./script.ts";

/** The immediate answer to a command. */
export interface Answer {
  readonly refusal?: string;
  readonly warnings?: readonly string[];
  readonly release?: number;
  /** Whether all services already had what the command asks for. */
  readonly isUnchanged?: boolean;
  /** The id of the operation that carries it out. */
  readonly operation?: string;
  /** The backups that the operator has chosen for a restore. */
  readonly restored?: readonly BackupEntity[];
  /** The time that the operator has asked a restore for. */
  readonly wantedMs?: number;
}

export interface Typed {
  readonly command: Command;
  readonly answer: Answer;
  readonly before: Observation;
  /** Whether all earlier commands had ended. */
  readonly wasAtRest: boolean;
}

/** A moment at which all commands have ended. */
export interface Rest {
  readonly now: Observation;
  /** The accepted commands since the previous rest, including faults. */
  readonly typed: readonly Typed[];
  /** Whether a machine or a fleetd has failed since the previous rest. */
  readonly hasCrashed: boolean;
}

/** Watches some promises. Each method may throw `BrokenPromise`. */
export interface Check {
  /** Called before the model learns of the command. */
  onAccepted?(typed: Typed): void;
  onRefused?(typed: Typed, after: Observation): void;
  onStart?(unit: Unit): void;
  onTable?(machineId: string, table: Table): void;
  /** It must change nothing, because it is repeated for a while if it throws. */
  verify?(rest: Rest): void;
  /** Called when all checks have verified a rest. */
  learn?(rest: Rest): void;
}

/** Returns the command that has run alone since the previous rest, if there is one. */
export function findOnly({ typed }: Rest): Typed | undefined {
  return typed.length === 1 && typed[0]?.wasAtRest ? typed[0] : undefined;
}

/** Reports whether fleetctl would have exited with 0. */
export function hasSucceeded({ command, answer }: Typed, now: Observation): boolean {
  if (answer.operation !== undefined)
    return now.operations.find(({ id }) => id === answer.operation)?.end?.isSuccess === true;
  const isDeployed = command.file.every(({ name }) => now.services.get(name)?.phase === "deployed");
  if (answer.release === undefined) return isDeployed;
  return isDeployed && now.releases.find(({ release }) => release === answer.release)?.phase === "deployed";
}

/** Returns the services that a command may destroy. */
export function listDoomed({ command, before }: Typed): string[] {
  const names = [...before.services.keys()];
  if (command.verb === "destroy") return [readWord(command, 0)];
  if (!hasFlag(command, "prune") || hasFlag(command, "only")) return [];
  return names.filter((name) => !command.file.some((one) => one.name === name));
}

/** Reports whether a command brings back the release of a restore point. */
export const isProjectRestore = ({ verb }: Command): boolean => verb === "restore" || verb === "undo";

/** The facts about the typed commands that several checks need. */
export class Model {
  /** All services of all accepted deploys, the oldest first. */
  readonly deployed: Service[] = [];
  /** The last file of each service that the user has not removed since. */
  readonly latest = new Map<string, Service>();
  /** The services that have got broken code while they had none that worked, or have kept it on their volumes. */
  readonly beganBroken = new Set<string>();
  secret = FIRST_SECRET;
  readonly secretChangesMs: number[] = [];
  /** When a service with data was last deployed again after it had been destroyed. */
  recreatedMs = -Infinity;
  /** When the user has last destroyed or pruned a service. */
  removedMs = -Infinity;
  /** When the user has last restored a single volume. */
  volumeRestoredMs = -Infinity;
  /** Whether a restore has failed, which may leave the services stopped until the user decides how to go on. */
  mayBeHeld = false;

  accept(typed: Typed, nowMs: number): void {
    const { command } = typed;
    for (const name of listDoomed(typed)) this.latest.delete(name);
    if (listDoomed(typed).length > 0) this.removedMs = nowMs;
    if (command.verb === "restore" && command.words.length > 0) this.volumeRestoredMs = nowMs;
    const isRecreated = ({ name }: Service) => !typed.before.services.has(name) && this.listFiles(name).some(hasData);
    if (command.file.some(isRecreated)) this.recreatedMs = nowMs;
    for (const service of command.file) this.latest.set(service.name, service);
    this.deployed.push(...command.file);
    for (const service of command.file.filter(isBroken)) {
      const staysOnItsData = hasData(service) && hasFlag(command, "no-revert");
      if (staysOnItsData || !isServing(typed.before, service.name)) this.beganBroken.add(service.name);
    }
    if (command.verb !== "secret") return;
    this.secret = readWord(command, 1);
    this.secretChangesMs.push(nowMs);
  }

  /** Called at a rest, before the checks verify it. */
  noteOutcomes({ typed, now }: Rest): void {
    for (const one of typed) {
      const { verb, words } = one.command;
      if (verb !== "restore" && verb !== "undo") continue;
      if (!hasSucceeded(one, now)) this.mayBeHeld = true;
      else if (words.length === 0) this.mayBeHeld = false;
    }
  }

  /** Returns all files that a service has ever had. */
  listFiles(name: string): Service[] {
    return this.deployed.filter((service) => service.name === name);
  }
}
