// A user who has a log asks for an exact time. A restore that would end before it says so, and changes nothing.

import { formatAge } from "@keelson/cli/quantities";
import type { Choice, OperationRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { findMomentMs, findReplay, isOpenEnded } from "./choice-text.ts";
import { findRestoredSet, isLogVolume } from "./log-volumes.ts";
import { findChosenBackup, formatInstant } from "./sources.ts";
import { TOLERANCE_MS } from "./stretches.ts";
import type { Situation } from "./transaction.ts";
import { formatName, readVolumes } from "./usage.ts";

type Request = Pick<OperationRecord["request"], "atMs" | "exactMs" | "from">;

/** A further backup of the log may still reach the time. */
export class ShortfallError extends ServiceError {
  readonly choices: readonly Choice[];

  constructor(message: string, choices: readonly Choice[]) {
    super(message);
    this.choices = choices;
  }
}

/** Returns why some backups do not reach the wanted time, and how to accept the nearest one. */
export function explainShortfall({ view, nowMs }: Situation, choices: readonly Choice[], request: Request) {
  const wantedMs = request.exactMs ?? request.atMs;
  if (wantedMs === undefined || wantedMs >= nowMs) return undefined;
  for (const choice of choices.filter(({ replay }) => replay === undefined)) {
    const [volume] = readVolumes(view, [choice.from?.repository ?? choice.volume]);
    const backup = findChosenBackup(view, choice);
    if (volume === undefined || backup === undefined || isLogVolume(volume)) continue;
    const replay = findReplay(view, choices, choice);
    const hasLog = replay !== undefined || findRestoredSet(view, volume)?.log.backups.some(({ log }) => log) === true;
    const reachedMs = findMomentMs(view, choices, choice);
    const mayGoOn = replay?.replay?.untilMs === wantedMs && isOpenEnded(view, replay);
    if (!hasLog || mayGoOn || wantedMs - reachedMs <= TOLERANCE_MS) continue;
    const isCutShort = (replay?.replay?.untilMs ?? wantedMs) < wantedMs;
    const reason = explainReason(request, isCutShort);
    const nearest = `${formatInstant(reachedMs)}, which is ${formatAge(wantedMs - reachedMs)} earlier`;
    return {
      problem: `${formatName(volume)} cannot return to ${formatInstant(wantedMs)}, because ${reason}. The nearest time is ${nearest}`,
      flag: replay === undefined ? `--id ${backup.id}` : `--at '${formatInstant(reachedMs)}'`,
    };
  }
  return undefined;
}

function explainReason({ from }: Request, isCutShort: boolean): string {
  if (from !== undefined) return "--from copies a backup without its log";
  return isCutShort
    ? "a deploy or a restore was under way, so no release fits that time"
    : "its log has no backup of that time";
}

/** @throws ShortfallError */
export function requireWantedTime(situation: Situation, choices: readonly Choice[], request: Request): void {
  const shortfall = explainShortfall(situation, choices, request);
  if (shortfall === undefined) return;
  const { problem, flag } = shortfall;
  throw new ShortfallError(`${problem}. Nothing was changed. To accept it, repeat the command with ${flag}`, choices);
}
