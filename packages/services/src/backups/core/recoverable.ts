// What a recovery would bring back now. It asks the code that plans a recovery, and shows it only what has arrived.

import type { ServiceView } from "@keelson/service-records/core";
import type { Backup, VolumeRecord } from "@keelson/service-records/schemas";
import { findProject } from "./code.ts";
import { findRestoredSet, hasUnloggedChanges } from "./log-volumes.ts";
import { findLocation } from "./machines.ts";
import { type Availability, chooseMoment, findLastBackup, limitReplay, type Selection } from "./moments.ts";
import { findPoint } from "./points.ts";

/**
 * What the loss of all servers would leave. Without an off-site location, the cluster can only rely on its own
 * backups.
 */
export function findAvailability(view: ServiceView): Availability {
  const location = findLocation(view);
  if (location === undefined) return ({ isStranded }) => isStranded !== true;
  const savedMs = view.single("backup")?.state.offSite.succeededMs ?? -Infinity;
  // A recovery finds a log in the storage, but knows the other backups only from the cluster's state.
  const isKnown = ({ log, atMs, doneMs = atMs, offSiteMs = doneMs }: Backup) =>
    log !== undefined || offSiteMs <= savedMs;
  return (backup) => backup.location === location.id && isKnown(backup);
}

/** Returns the backups that bring back the newest data of a volume by itself. */
export function selectNewest(view: ServiceView, volume: VolumeRecord, isAvailable: Availability): readonly Selection[] {
  const set = findRestoredSet(view, volume);
  if (set !== undefined)
    return chooseMoment(set, { atMs: limitReplay(set, Infinity, isAvailable), isAvailable })?.selections ?? [];
  const backup = findLastBackup(volume, { atMs: Infinity, isAvailable });
  return backup === undefined ? [] : [{ volume, backup }];
}

/** Returns the time to which some backups return a volume. */
export function measureSelections(selections: readonly Selection[], { id }: VolumeRecord): number | undefined {
  const replayed = selections.find(({ backup, replay }) => replay !== undefined && backup?.log?.volumes.includes(id));
  const { backup, replay } = replayed ?? selections.find(({ volume }) => volume.id === id) ?? {};
  return backup && Math.min(backup.atMs, replay?.untilMs ?? Infinity);
}

/** Every machine asks for the status every few seconds, but the records that it depends on rarely change. */
const answers = new WeakMap<ServiceView, { inputs: unknown[]; selections: Map<string, readonly Selection[]> }>();

function recallAnswers(view: ServiceView): Map<string, readonly Selection[]> {
  const inputs = [view.single("backup"), ...view.all("volume").values(), ...view.all("timeline").values()];
  const known = answers.get(view);
  if (known?.inputs.length === inputs.length && inputs.every((one, i) => one === known.inputs[i]))
    return known.selections;
  const selections = new Map<string, readonly Selection[]>();
  answers.set(view, { inputs, selections });
  return selections;
}

/** Returns the backups of the newest restore point, if that has the volume. */
function selectPoint(view: ServiceView, volume: VolumeRecord, isAvailable: Availability) {
  const project = findProject(view, volume);
  const point = project === undefined ? undefined : findPoint(view, project, Infinity, isAvailable);
  return point?.selections.some((one) => one.volume.id === volume.id) ? point.selections : undefined;
}

/** Returns the backups that a recovery would use for a volume, and for those that return with it. */
export function selectForRecovery(view: ServiceView, volume: VolumeRecord): readonly Selection[] {
  return recallAnswers(view).getOrInsertComputed(volume.id, () => {
    const isAvailable = findAvailability(view);
    const ofPoint = selectPoint(view, volume, isAvailable);
    if (ofPoint !== undefined) return ofPoint;
    const newest = selectNewest(view, volume, isAvailable);
    const present = findLocation(view)?.id;
    if (newest.length === 0 || present === undefined) return newest;
    // A recovery prefers a point in an earlier location to backups that fit no release.
    const isAnywhere: Availability = (backup) => isAvailable(backup) || (backup.location ?? present) !== present;
    return selectPoint(view, volume, isAnywhere) ?? newest;
  });
}

/**
 * Reports whether a restore or an undo has replaced the data of a volume, and the state off-site does not know that
 * yet. A recovery would then bring back the data from before.
 */
export function isReturnUnsaved(view: ServiceView, { replaced }: VolumeRecord): boolean {
  const savedMs = view.single("backup")?.state.offSite.succeededMs ?? -Infinity;
  return findLocation(view) !== undefined && replaced !== undefined && replaced.atMs > savedMs;
}

/**
 * Returns the time up to which a recovery would bring back a volume, together with the secrets and releases of that
 * time.
 */
export function findRecoverableMs(view: ServiceView, volume: VolumeRecord): number | undefined {
  const set = findRestoredSet(view, volume);
  // A log has no data of its own.
  const subject = set?.log.id === volume.id ? (set.data[0] ?? volume) : volume;
  if (isReturnUnsaved(view, subject)) return undefined;
  const selections = selectForRecovery(view, subject);
  const counted = hasUnloggedChanges(view, volume)
    ? selections.filter(({ replay }) => replay === undefined)
    : selections;
  const atMs = measureSelections(counted, subject);
  const unsavedMs = findLocation(view) && view.single("backup")?.state.unsavedMs;
  return atMs && Math.min(atMs, unsavedMs ?? Infinity);
}
