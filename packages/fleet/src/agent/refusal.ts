import { formatErrorChain, type UnitName } from "@keelson/types";
import { type JobResult, type UnitManager, UnitManagerUnavailableError, UnitNotLoadedError } from "@keelson/unit";
import { unitsIn } from "../core/agent/dependents.ts";
import { adviseOnMissingUnit } from "../core/missing-unit.ts";

const REASON_LENGTH_MAX = 1_000;
/** Number of journal lines that are searched for systemd's messages about a unit file. */
const JOURNAL_LINES = 20;
const MESSAGES_MAX = 3;
/** A line of the system's or a user's systemd in journald's short format. */
const SYSTEMD_LINE = /^.{15} \S+ systemd\[\d+\]: (?<message>.+)$/;

/** Why a start job has left a unit inactive. */
export interface Obstacle {
  readonly problem: string;
  /** Whether the agent must try again, because systemd will not start the unit when the obstacle is gone. */
  readonly needsRetry?: boolean;
}

/** Reports whether an error of a unit manager is about the unit, so that only a change of the unit or its machine helps. */
export function isRefusal(error: unknown): boolean {
  return !(error instanceof UnitManagerUnavailableError || error instanceof UnitNotLoadedError);
}

/** Returns the reason for an error of `load` or `start`, for operators. */
export async function explainError(manager: UnitManager, name: UnitName, error: unknown): Promise<string> {
  const status = await manager.status(name).catch(() => undefined);
  if (status?.loadState !== "bad-setting") return shorten(adviseOnMissingUnit(name, formatErrorChain(error)));
  const details = status.warnings ?? (await systemdMessages(manager, name));
  return shorten(details.length === 0 ? formatErrorChain(error) : details.join("; "));
}

/**
 * Returns the reason why a start job left the unit inactive, or undefined if the unit ran, or if its conditions kept it from running.
 */
export async function explainResult(
  manager: UnitManager,
  unit: { readonly name: UnitName; readonly raw: string },
  result: JobResult,
): Promise<Obstacle | undefined> {
  if (result === "done" || result === "skipped" || result === "canceled") return undefined;
  const status = await manager.status(unit.name).catch(() => undefined);
  if (status?.activeState !== "inactive") return undefined;
  if (result === "dependency") {
    const required = unitsIn(unit, ["Requires", "BindsTo", "Requisite"]);
    const statuses = await Promise.all(required.map((name) => manager.status(name).catch(() => undefined)));
    const names = required.filter((_, i) => statuses[i]?.activeState !== "active");
    if (names.length === 0 && unitsIn(unit, ["RequiresMountsFor"]).length > 0)
      return { problem: "a file system that it needs is not mounted (see: systemctl --failed)", needsRetry: true };
    return { problem: shorten(`a unit that it requires did not start: ${names.join(" ")}`) };
  }
  const messages = await systemdMessages(manager, unit.name);
  return { problem: shorten([`the start job ended with the result ${result}`, ...messages].join("; ")) };
}

/** Returns the last distinct messages of systemd about a unit, oldest first. Its D-Bus errors do not name the setting. */
async function systemdMessages(manager: UnitManager, name: UnitName): Promise<string[]> {
  const messages: string[] = [];
  try {
    for await (const line of manager.journal(name, { lines: JOURNAL_LINES, isCurrentBootOnly: true })) {
      const message = SYSTEMD_LINE.exec(line)?.groups?.["message"];
      if (message !== undefined) messages.push(message);
    }
  } catch {
    // The error itself is reported without them.
  }
  return [...new Set(messages.toReversed())].slice(0, MESSAGES_MAX).toReversed();
}

function shorten(text: string): string {
  return text.length <= REASON_LENGTH_MAX ? text : `${text.slice(0, REASON_LENGTH_MAX)}…`;
}
