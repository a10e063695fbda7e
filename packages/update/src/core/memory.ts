import type { JsonObject } from "@keelson/types";
import { type Denial, findDenial, type Target } from "./choose.ts";
import { FormatError } from "./errors.ts";
import { asArray, asCount, asObject, asText, optional, parseObject } from "./json.ts";
import { checkChecksum, checkVersion } from "./release.ts";

const HISTORY_MAX = 50;
const DENIED_MAX = 200;
/** Maximum number of failures that an attempt records. */
export const FAILURES_MAX = 200;
const REASON_MAX = 2_000;

/**
 * Progress of an attempt. Each step is saved before the action that follows it: `locked` before the boot entry is written, `armed` before the
 * reboot, `verifying` before the health gate, `failed` before the rollback, `good` and `rolled-back` before the lock is released.
 */
export const ATTEMPT_STEPS = ["locked", "armed", "verifying", "failed", "good", "rolled-back"] as const;
export type AttemptStep = (typeof ATTEMPT_STEPS)[number];

/** A change of version in progress, from acquiring the lock to releasing it. */
export interface Attempt {
  /** `rollback` when the operator requested the previous version. */
  readonly kind: "update" | "rollback";
  readonly target: Target;
  readonly from: Target;
  /** Id of the target's deployment. */
  readonly deployment: string;
  readonly step: AttemptStep;
  /** Boot id (`/proc/sys/kernel/random/boot_id`) at the time of this step. */
  readonly bootId: string;
  /** Seconds since 1970. */
  readonly startedAt: number;
  /** Number of reboots requested for this attempt. */
  readonly reboots: number;
  /** What failed in the health gate before the attempt, and so does not count against the target. */
  readonly excused?: readonly string[];
  /** Why the attempt failed. */
  readonly reason?: string;
  /** Whether the only failure of the target was that a RAID array lacked a disk. */
  readonly hasLostDisk?: boolean;
  /** Whether the denial was published. It is published once, since an operator may lift it before the attempt ends. */
  readonly isShared?: boolean;
  /** Whether the version has replaced the boot loader, so that the machine must boot once more before it releases the lock. */
  readonly hasNewLoader?: boolean;
}

/** An update or rollback of this machine. */
export interface HistoryEntry {
  /** Seconds since 1970. */
  readonly at: number;
  readonly what: "updated" | "rolled-back" | "abandoned" | "reverted";
  readonly from: Target;
  readonly to: Target;
  /** Seconds from acquiring the lock to the end of the attempt. */
  readonly seconds: number;
  readonly reason?: string;
}

/** State that survives a restart of the agent. An idle machine does not write it. */
export interface Memory {
  readonly schema: 1;
  readonly attempt?: Attempt;
  readonly denied: readonly Denial[];
  readonly history: readonly HistoryEntry[];
}

/** Memory of a machine that was never updated. */
export const EMPTY_MEMORY: Memory = { schema: 1, denied: [], history: [] };

/**
 * Adds a denial unless the same version and commit are already denied. This machine's own denial replaces one of the cluster. Drops the
 * oldest ones beyond the limit.
 */
export function addDenial(memory: Memory, denial: Denial): Memory {
  const known = memory.denied.find((d) => d.version === denial.version && d.commit === denial.commit);
  if (known !== undefined && (denial.scope !== "machine" || known.scope === "machine")) return memory;
  const others = memory.denied.filter((d) => d !== known);
  return { ...memory, denied: [...others, withShortReason(denial)].slice(-DENIED_MAX) };
}

/** Removes the saved denials of the cluster that are not among its current ones. When those are unknown, all denials stay. */
export function withoutLifted(memory: Memory, current: readonly Denial[] | undefined): Memory {
  if (current === undefined) return memory;
  const denied = memory.denied.filter((d) => isOwn(memory, d) || findDenial(current, d) !== undefined);
  return denied.length === memory.denied.length ? memory : { ...memory, denied };
}

/** Removes all denials of a version. */
export function withoutDenial(memory: Memory, version: string): Memory {
  return { ...memory, denied: memory.denied.filter((d) => d.version !== version) };
}

function isOwn(memory: Memory, denial: Denial): boolean {
  return denial.scope === undefined ? hasLeft(memory, denial) : denial.scope === "machine";
}

/** Reports whether the history has a rollback from a version, automatic or by an operator. */
export function hasLeft(memory: Memory, { commit }: Target): boolean {
  return memory.history.some(({ what, from, to }) =>
    what === "rolled-back" ? to.commit === commit : what === "reverted" && from.commit === commit,
  );
}

/** Adds an entry to the history, and can end the attempt. */
export function addHistory(memory: Memory, entry: HistoryEntry): Memory {
  return { ...memory, history: [...memory.history, withShortReason(entry)].slice(-HISTORY_MAX) };
}

/** Replaces the attempt, or ends it. */
export function withAttempt(memory: Memory, attempt: Attempt | undefined): Memory {
  const { attempt: _, ...rest } = memory;
  return attempt === undefined ? rest : { ...rest, attempt: withShortReason(attempt) };
}

/** Truncates the reason. Agents of 0.1.0 cannot read a state file in which one has more than 4,096 characters. */
function withShortReason<T extends { readonly reason?: string }>(item: T): T {
  return item.reason === undefined ? item : { ...item, reason: item.reason.slice(0, REASON_MAX) };
}

export function encodeMemory(memory: Memory): string {
  return `${JSON.stringify(memory, null, 2)}\n`;
}

/** Parses the content of the state file. @throws FormatError */
export function parseMemory(text: string): Memory {
  const root = parseObject(text, "the state");
  if (root["schema"] !== 1) throw new FormatError(`schema is ${JSON.stringify(root["schema"])}; this version knows 1`);
  const attempt = optional(root["attempt"], "attempt", parseAttempt);
  return {
    schema: 1,
    denied: asArray(root["denied"], "denied", DENIED_MAX).map((v, i) => parseDenial(v, `denied[${i}]`)),
    history: asArray(root["history"], "history", HISTORY_MAX).map((v, i) => parseHistory(v, `history[${i}]`)),
    attempt,
  };
}

/** @throws FormatError */
export function parseTarget(value: unknown, where: string): Target {
  const o = asObject(value, where);
  return {
    version: checkVersion(o["version"], `${where}.version`),
    commit: checkChecksum(o["commit"], `${where}.commit`),
  };
}

/** @throws FormatError */
export function parseDenial(value: unknown, where: string): Denial {
  const o = asObject(value, where);
  const scope = optional(o["scope"], `${where}.scope`, (v, at) => oneOf(v, at, ["machine", "cluster"]));
  return {
    ...parseTarget(value, where),
    reason: asText(o["reason"], `${where}.reason`),
    machine: asText(o["machine"], `${where}.machine`, 256),
    at: asCount(o["at"], `${where}.at`),
    scope,
  };
}

function parseAttempt(value: unknown, where: string): Attempt {
  const o = asObject(value, where);
  const excused = optional(o["excused"], `${where}.excused`, (v, at) =>
    asArray(v, at, FAILURES_MAX).map((name) => asText(name, at)),
  );
  return {
    kind: oneOf(o["kind"], `${where}.kind`, ["update", "rollback"]),
    target: parseTarget(o["target"], `${where}.target`),
    from: parseTarget(o["from"], `${where}.from`),
    deployment: asText(o["deployment"], `${where}.deployment`, 256),
    step: oneOf(o["step"], `${where}.step`, ATTEMPT_STEPS),
    bootId: asText(o["bootId"], `${where}.bootId`, 64),
    startedAt: asCount(o["startedAt"], `${where}.startedAt`),
    reboots: asCount(o["reboots"], `${where}.reboots`),
    ...reasonOf(o, where),
    ...(excused === undefined ? {} : { excused }),
    ...(o["hasLostDisk"] === true ? { hasLostDisk: true } : {}),
    ...(o["isShared"] === true ? { isShared: true } : {}),
    ...(o["hasNewLoader"] === true ? { hasNewLoader: true } : {}),
  };
}

function parseHistory(value: unknown, where: string): HistoryEntry {
  const o = asObject(value, where);
  return {
    at: asCount(o["at"], `${where}.at`),
    what: oneOf(o["what"], `${where}.what`, ["updated", "rolled-back", "abandoned", "reverted"]),
    from: parseTarget(o["from"], `${where}.from`),
    to: parseTarget(o["to"], `${where}.to`),
    seconds: asCount(o["seconds"], `${where}.seconds`),
    ...reasonOf(o, where),
  };
}

function reasonOf(o: JsonObject, where: string): { reason?: string } {
  // 0.1.0 saved the output of all failed checks in the attempt.
  const reason = optional(o["reason"], `${where}.reason`, (v, at) => asText(v, at, Number.POSITIVE_INFINITY));
  return reason === undefined ? {} : { reason: reason.slice(0, REASON_MAX) };
}

function oneOf<const T extends string>(value: unknown, where: string, known: readonly T[]): T {
  const found = known.find((k) => k === value);
  if (found !== undefined) return found;
  throw new FormatError(`${where} is ${JSON.stringify(value)}, none of ${known.join(", ")}`, { where });
}
