// Tells users what a restore brings back, and how much it loses.

import { formatAge } from "@keelson/cli/quantities";
import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, Choice, SavedRelease, VolumeRecord } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { hashCode } from "./code.ts";
import { isLossPresent } from "./loss.ts";
import { findChosenBackup, formatInstant } from "./sources.ts";
import { findPeriod } from "./timeline.ts";
import type { Situation } from "./transaction.ts";
import { formatName, readVolumes } from "./usage.ts";

/** Returns the choice whose log is replayed on the data of another. */
export const findReplay = (view: ServiceView, choices: readonly Choice[], { from }: Choice): Choice | undefined =>
  choices.find((one) => one.replay && findChosenBackup(view, one)?.log?.volumes.includes(from?.repository ?? ""));

/** Reports whether a log may reach further than its record says, because nobody has looked that up in the storage. */
export const isOpenEnded = (view: ServiceView, choice: Choice): boolean =>
  choice.replay?.series !== undefined && findChosenBackup(view, choice)?.log?.isFound !== true;

/** Returns the time to which a volume returns. */
export function findMomentMs(view: ServiceView, choices: readonly Choice[], choice: Choice): number {
  const last = findReplay(view, choices, choice) ?? choice;
  return Math.min(findChosenBackup(view, last)?.atMs ?? 0, last.replay?.untilMs ?? Infinity);
}

/** Returns a line for each volume. A log volume has no data of its own, and is mentioned with the others. */
export function describeChoices({ view, nowMs }: Situation, choices: readonly Choice[]): string[] {
  const lines = choices.flatMap((choice) => {
    const backup = findChosenBackup(view, choice);
    if (backup === undefined || choice.replay !== undefined) return [];
    const name = `the volume ${readVolumes(view, [choice.volume]).map(formatName).join()}`;
    const [atMs, { replay } = {}] = [findMomentMs(view, choices, choice), findReplay(view, choices, choice)];
    const loss = `${formatAge(Math.max(0, nowMs - atMs))} of changes`;
    if (replay?.series !== undefined && atMs < (replay.untilMs ?? Infinity)) {
      const end = replay.untilMs === undefined ? "its last backup" : formatInstant(replay.untilMs);
      return `${name} replays its log up to ${end}. The log reaches at least ${formatInstant(atMs)}, so it loses at most ${loss}`;
    }
    const how = replay === undefined ? `the backup ${backup.id}` : `the backup ${backup.id} and its log`;
    return `${name} returns to ${formatInstant(atMs)} (${how}), and loses ${loss}`;
  });
  const losses = choices.flatMap((choice) => warnOfLoss(view, choices, choice));
  return [...lines, ...losses, ...choices.flatMap((choice) => warnOfPartialLog(view, choices, choice))];
}

function warnOfLoss(view: ServiceView, choices: readonly Choice[], choice: Choice): string[] {
  if (choice.from === undefined || choice.replay !== undefined) return [];
  const volume = view.get("volume", choice.from.repository);
  if (volume === undefined) return [];
  const momentMs = findMomentMs(view, choices, choice);
  const isEarlier = ({ loss }: Backup) => loss !== undefined && loss.atMs <= momentMs;
  const intact = volume.backups.findLast((one) => isEarlier(one) && isLossPresent(volume, one));
  if (intact === undefined) return [];
  return [
    `WARNING: the volume ${formatName(volume)} seems to have lost its data before that time. The last backup before the loss is ${intact.id}, from ${formatInstant(intact.atMs)}`,
  ];
}

/** Keelson cannot see which volumes a log covers. One with a database's dumps only returns to its base backup. */
function warnOfPartialLog(view: ServiceView, choices: readonly Choice[], log: Choice): string[] {
  const bases = choices.filter((choice) => findReplay(view, choices, choice) === log);
  if (bases.length < 2) return [];
  const names = readVolumes(
    view,
    bases.map(({ volume }) => volume),
  ).map(formatName);
  const baseMs = Math.min(...bases.map((base) => findChosenBackup(view, base)?.atMs ?? 0));
  return [
    `WARNING: the log has only the database's own changes. Any other files in ${names.join(" and ")} return to ${formatInstant(baseMs)}`,
  ];
}

/** Returns the name of the saved release that ran at the time to which a volume returns. */
export function findReleaseOf(
  view: ServiceView,
  choices: readonly Choice[],
  choice: Choice,
  project: string,
): string | undefined {
  const [log] = readVolumes(view, [findReplay(view, choices, choice)?.from?.repository ?? choice.volume]);
  const isReplayed = log !== undefined && log.id !== choice.volume;
  if (!isReplayed) return findChosenBackup(view, choice)?.stamp?.release;
  return findPeriod(view, project, log, findMomentMs(view, choices, choice))?.release;
}

/** Names the secrets that no longer have some earlier values. `returning` get those values again. */
export function describeSecrets(
  view: ServiceView,
  secrets: SavedRelease["secrets"],
  returning: readonly string[] = [],
): string[] {
  const changed = Object.keys(secrets).filter(
    (name) => (view.get("secret", name)?.content ?? secrets[name]) !== secrets[name],
  );
  return changed.map((name) =>
    returning.includes(name)
      ? `the secret ${name} returns to its value of that time, because the data may depend on it. If you need the later value, set it again`
      : `the secret ${name} has changed since, and keeps its present value`,
  );
}

/** Returns the commands that go back to some backups. If the code of one has changed since, its whole project must go back. */
export function suggestRestores(view: ServiceView, backups: readonly (readonly [VolumeRecord, Backup])[]): string[] {
  const findProject = ({ stamp }: Backup) => view.get("saved", stamp?.release ?? "")?.project;
  const outdated = backups.flatMap(([volume, one]) =>
    one.stamp?.code === hashCode(view, volume) ? [] : (findProject(one) ?? []),
  );
  // Each backup is the anchor of a restore point. The best one is the last that fits the others, since the deploy may have begun in between.
  const fitsAll = ({ stamp }: Backup) => {
    const codes = view.get("saved", stamp?.release ?? "")?.volumes ?? {};
    return backups.every(([{ id }, other]) => (codes[id] ?? other.stamp?.code) === other.stamp?.code);
  };
  const subjects = backups
    .toSorted(([, a], [, b]) => Number(fitsAll(a)) - Number(fitsAll(b)) || a.atMs - b.atMs)
    .map(
      ([volume, one]) => [outdated.find((name) => name === findProject(one)) ?? formatName(volume), one.id] as const,
    );
  return Array.from(new Map(subjects), ([name, id]) => `fleetctl backup restore ${quoteShellWord(name)} --id ${id}`);
}
