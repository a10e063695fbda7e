// A user who has a log asks for an exact time. A restore that would end before it says so, and changes nothing.

import { formatAge } from "@keelson/cli/quantities";
import type { ServiceView } from "@keelson/service-records/core";
import type { Choice, OperationRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import { findMomentMs, findReplay, isOpenEnded } from "./choice-text.ts";
import { findRestoredSet, isLogVolume, listFormerLogs } from "./log-volumes.ts";
import { findChosenBackup, formatInstant } from "./sources.ts";
import { listStretches, TOLERANCE_MS } from "./stretches.ts";
import type { Situation } from "./transaction.ts";
import { formatName, readVolumes } from "./usage.ts";

type Request = Pick<OperationRecord["request"], "atMs" | "exactMs" | "from">;

const LEFT_BEHIND = "it no longer has its log, which returns only with a restore of the whole project";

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
    const isLeftBehind = !hasLog && wasLogged(view, volume, wantedMs);
    if (!(hasLog || isLeftBehind) || mayGoOn || wantedMs - reachedMs <= TOLERANCE_MS) continue;
    const isCutShort = (replay?.replay?.untilMs ?? wantedMs) < wantedMs;
    const reason = isLeftBehind ? LEFT_BEHIND : explainReason(request, isCutShort);
    const nearest = `${formatInstant(reachedMs)}, which is ${formatAge(wantedMs - reachedMs)} earlier`;
    return {
      problem: `${formatName(volume)} cannot return to ${formatInstant(wantedMs)}, because ${reason}. The nearest time is ${nearest}`,
      flag: replay === undefined ? `--id ${backup.id}` : `--at '${formatInstant(reachedMs)}'`,
    };
  }
  return undefined;
}

/** Reports whether a log has covered a volume at some time, even if it continues other data now. */
function wasLogged(view: ServiceView, volume: VolumeRecord, atMs: number): boolean {
  const stretches = listFormerLogs(view, volume).flatMap((log) => listStretches(view, log));
  return stretches.some(({ bases, fromMs, untilMs }) => bases.has(volume) && fromMs <= atMs && atMs <= untilMs);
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
