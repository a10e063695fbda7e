import type { UnitName } from "@keelson/types";
import type { UnitStatus } from "@keelson/unit";
import { unitsIn } from "./dependents.ts";
import type {
  Answer,
  Effect,
  Operation,
  PlannedOperation,
  Step,
  Unit,
  UnitEvent,
  UnitMemory,
  WantedUnit,
  Work,
} from "./model.ts";
import { planUnit } from "./plan.ts";

/** Settings with which a start job of systemd includes other units. */
const REQUIREMENTS = ["Requires", "Requisite", "BindsTo"];
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 30_000;
/** Differs from the hash of every unit file. */
const UNKNOWN_HASH = "";
const NOTHING: UnitMemory = { launched: undefined, isUnconfirmed: false, dependents: [] };

/** Returns a unit of which nothing is known. */
export function newUnit(name: UnitName, memory: UnitMemory = NOTHING): Unit {
  const unknown = { wanted: undefined, loaded: undefined, status: undefined, refusal: undefined, work: undefined };
  return { ...unknown, name, memory, failures: 0 };
}

/** Handles one event of a unit. A pure function. */
export function stepUnit(unit: Unit, event: UnitEvent): Step {
  switch (event.type) {
    case "want":
      return want(unit, event.wanted);
    case "plan":
      return unit.work === undefined ? plan(unit) : stay(unit);
    case "status":
      return noteStatus(unit, event);
    case "listed":
      return adopt(unit, event);
    case "unlisted":
      if (unit.work !== undefined || unit.loaded === undefined) return stay(unit);
      return stay({ ...unit, loaded: undefined, status: undefined });
    case "restart": {
      if (unit.wanted?.state !== "launched") return stay(unit);
      // The unit may have been started meanwhile.
      const stopped = withLaunched(unit, undefined, true);
      return unit.work === undefined ? plan(stopped) : stay(stopped);
    }
    case "resume":
      return unit.work === undefined && isLaunched(unit) ? restartDependents(unit) : stay(unit);
    case "done":
    case "dependents":
    case "started":
    case "failed":
    case "skipped":
      return unit.work === undefined ? stay(unit) : finishOperation(unit, unit.work, event);
  }
}

/** Reports whether a unit is being replaced or loaded, so that units that require it must not start yet. */
export function isPreparing(unit: Unit | undefined): boolean {
  return unit?.work !== undefined && !["await", "start", "pause"].includes(unit.work.now.do);
}

/** Reports whether a unit is in its desired state. */
export function isSettled(unit: Unit): boolean {
  return unit.work === undefined && planUnit(unit.wanted, unit.loaded, isLaunched(unit)) === undefined;
}

/** Reports whether nothing is known of a unit, so that it need not be kept. */
export function isBlank({ wanted, loaded, refusal, work, memory }: Unit): boolean {
  const isRemembered = memory.launched !== undefined || memory.isUnconfirmed || memory.dependents.length > 0;
  return !isRemembered && [wanted, loaded, refusal, work].every((part) => part === undefined);
}

/**
 * Reports whether a unit has been started. The unit manager may delay a start for other units; until then the unit looks like one that has ended.
 */
export function hasStarted(unit: Unit): boolean {
  const { status, work } = unit;
  const isQueued = work?.now.do === "start" && (status?.activeState === "inactive" || status?.activeState === "failed");
  const isStopping = work?.now.do === "stop" && unit.memory.isUnconfirmed;
  return isStopping || (!isQueued && isLaunched(unit));
}

export function isRunning({ activeState }: UnitStatus): boolean {
  return ["active", "activating", "reloading"].includes(activeState);
}

function stay(unit: Unit, effects: readonly Effect[] = []): Step {
  return { unit, effects };
}

function want(unit: Unit, wanted: WantedUnit | undefined): Step {
  const { work } = unit;
  const isSame = goalOf(unit.wanted) === goalOf(wanted);
  if (isSame && unit.wanted?.raw === wanted?.raw) return stay(unit);
  const next: Unit = { ...unit, wanted, failures: isSame ? unit.failures : 0 };
  // A removal is always completed.
  if (work?.target === undefined || goalOf(work.target) === goalOf(wanted)) return stay(next);
  return stay({ ...next, work: { ...work, isInterrupted: true } }, [{ do: "interrupt" }]);
}

function goalOf(wanted: WantedUnit | undefined): string {
  return wanted === undefined ? "" : `${wanted.state} ${wanted.hash}`;
}

/** Begins the work on a unit that is not in its desired state. */
function plan(unit: Unit): Step {
  const { wanted, refusal } = unit;
  const task = planUnit(wanted, unit.loaded, isLaunched(unit));
  if (task === undefined) {
    // The refusal of a start no longer matters when that unit file should not run.
    const isOver = refusal !== undefined && (wanted?.state !== "launched" || refusal.hash !== wanted.hash);
    const isChanged = isOver || unit.failures > 0;
    const settled = isChanged ? { ...unit, failures: 0, refusal: isOver ? undefined : refusal } : unit;
    // Dependents are left only if the answer to the start was lost.
    const isUp = isLaunched(unit) && unit.status !== undefined && isRunning(unit.status);
    return isUp ? restartDependents(settled) : stay(settled);
  }
  const next = task.steps.flatMap((step): PlannedOperation[] => {
    if (step === "stop" && wanted !== undefined) return ["find-dependents", "stop"];
    return step === "start" ? ["install", "await", "start"] : [step];
  });
  if (next.includes("load") && next.includes("start")) next.unshift("prepare");
  const begun = proceed(unit, { target: wanted, next, isInterrupted: false });
  return { ...begun, effects: [{ do: "log", ...task }, ...begun.effects] };
}

/** Begins the next operation, or ends the work. */
function proceed(unit: Unit, work: Omit<Work, "now">, effects: readonly Effect[] = []): Step {
  const [name, ...next] = work.next;
  if (name === undefined || work.isInterrupted) return finish(unit, effects);
  const operation = operationOf(name, unit.name, work.target);
  const busy: Unit = { ...unit, work: { ...work, now: operation, next } };
  if (name === "start") return { unit: withLaunched(busy, unit.loaded, true), effects, operation };
  // Otherwise the next fleetd would take the stopped unit for one that has ended by itself, and not start it.
  return { unit: name === "stop" && isLaunched(unit) ? withLaunched(busy, undefined, true) : busy, effects, operation };
}

function operationOf(name: PlannedOperation, unit: UnitName, target: WantedUnit | undefined): Operation {
  const raw = target?.raw ?? "";
  if (name === "prepare" || name === "load" || name === "install" || name === "start") return { do: name, raw };
  if (name === "await") return { do: name, units: unitsIn({ name: unit, raw }, REQUIREMENTS) };
  return { do: name };
}

function finish(unit: Unit, effects: readonly Effect[]): Step {
  const next = plan({ ...unit, work: undefined });
  // A list that arrived during the work was ignored.
  const isOpen = unit.memory.isUnconfirmed && next.operation === undefined && !effects.some((one) => one.do === "list");
  return { ...next, effects: [...effects, { do: isOpen ? "list" : "look" }, ...next.effects] };
}

function finishOperation(unit: Unit, work: Work, answer: Answer): Step {
  const { target, now } = work;
  const { memory } = unit;
  // After a load or an unload without an answer the old file may be gone, so a file has to be loaded before a start.
  if (answer.type === "failed") {
    const isReplaced = now.do === "load" && answer.problem === undefined && unit.loaded !== undefined;
    return fail(isReplaced || now.do === "unload" ? { ...unit, loaded: UNKNOWN_HASH } : unit, work, answer);
  }
  if (answer.type === "skipped") return fail(unit, work, answer);
  if (answer.type === "dependents") {
    const dependents = [...new Set([...memory.dependents, ...answer.running])];
    // A new object even if it has the same units: an earlier one may not have been saved.
    return proceed(dependents.length === 0 ? unit : { ...unit, memory: { ...memory, dependents } }, work);
  }
  if (answer.type === "started") {
    const refusal = answer.problem === undefined ? undefined : { hash: target?.hash ?? "", reason: answer.problem };
    const started = withLaunched({ ...unit, refusal }, work.isInterrupted ? unit.loaded : memory.launched);
    const next = answer.result === "done" ? restartDependents(started) : stay(started);
    return proceed(next.unit, work, next.effects);
  }
  switch (now.do) {
    case "stop":
      return proceed(withLaunched(unit, undefined), work);
    case "unload":
      return proceed({ ...forgetDependents(unit), loaded: undefined, status: undefined, refusal: undefined }, work);
    case "load": {
      const stopped = withLaunched(unit, undefined);
      const loaded: Unit = { ...stopped, loaded: target?.hash, status: undefined, refusal: undefined };
      return proceed(loaded, work, [{ do: "look" }]);
    }
    case "pause":
      return finish(unit, [{ do: "list" }]);
    case "prepare":
    case "install":
    case "await":
    case "find-dependents":
    case "start":
      return proceed(unit, work);
  }
}

/** Tries again after a while, unless the desired state has changed: it may fix the unit. */
function fail(unit: Unit, work: Work, answer: Extract<Answer, { type: "failed" | "skipped" }>): Step {
  const isStart = work.now.do === "start";
  if (answer.type === "skipped") return finish(isStart ? withLaunched(unit, undefined) : unit, []);
  // The unit manager may have carried out the operation, although its answer was lost. An interrupted start job continues.
  if (work.isInterrupted) return finish(unit, [{ do: "list" }]);
  const next = isStart ? withLaunched(unit, undefined, true) : unit;
  const problem = work.target === undefined ? undefined : answer.problem;
  const refusal = problem === undefined ? unit.refusal : { hash: work.target?.hash ?? "", reason: problem };
  const maxMs = Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** unit.failures);
  const pause: Operation = { do: "pause", maxMs };
  const paused: Unit = { ...next, refusal, failures: unit.failures + 1, work: { ...work, now: pause, next: [] } };
  return { unit: paused, effects: [{ do: "look" }], operation: pause };
}

function noteStatus(unit: Unit, { status, isForgotten }: Extract<UnitEvent, { type: "status" }>): Step {
  const next: Unit = { ...unit, status };
  const { launched, isUnconfirmed } = unit.memory;
  if (isForgotten)
    return unit.work === undefined && isLaunched(unit) ? plan(withLaunched(next, undefined)) : stay(next);
  if (!isUnconfirmed || status.activeState === "inactive" || unit.work?.now.do === "stop") return stay(next);
  // The unit manager has received the start, although its answer may have been lost.
  return stay(withLaunched(next, launched ?? (isRunning(status) ? unit.loaded : undefined)));
}

/** Takes over a unit that the unit manager holds. */
function adopt(unit: Unit, event: Extract<UnitEvent, { type: "listed" }>): Step {
  // What is known of the unit is more recent than the list.
  if (unit.work !== undefined || (event.isOutdated && unit.loaded !== undefined)) return stay(unit);
  const { status, hash, isForgotten } = event;
  const { launched, isUnconfirmed } = unit.memory;
  // A timer, a socket, another unit or an operator may have started a unit that is only to be loaded.
  const isStartedByOthers = unit.wanted?.state === "loaded" && launched === undefined && !isUnconfirmed;
  const isOurs = isRunning(status) ? !isStartedByOthers : launched === hash && !isForgotten;
  const known = withLaunched({ ...unit, status, loaded: hash }, isOurs ? hash : undefined);
  return stay(known, event.isOutdated ? [{ do: "look" }] : []);
}

/** Starts the units that systemd stopped together with this one. */
function restartDependents(unit: Unit): Step {
  const { dependents } = unit.memory;
  return dependents.length === 0 ? stay(unit) : stay(forgetDependents(unit), [{ do: "restart", units: dependents }]);
}

function forgetDependents(unit: Unit): Unit {
  return unit.memory.dependents.length === 0 ? unit : { ...unit, memory: { ...unit.memory, dependents: [] } };
}

/** Reports whether the agent has started the unit and not stopped it since. */
function isLaunched({ loaded, memory }: Unit): boolean {
  return loaded !== undefined && memory.launched === loaded;
}

function withLaunched(unit: Unit, launched: string | undefined, isUnconfirmed = false): Unit {
  const { memory } = unit;
  if (memory.launched === launched && memory.isUnconfirmed === isUnconfirmed) return unit;
  return { ...unit, memory: { ...memory, launched, isUnconfirmed } };
}
