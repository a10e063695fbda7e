// The plan that the restore of a project shows before it changes anything.

import type { ServiceView } from "@keelson/service-records/core";
import type { Choice, SavedRelease, ServiceRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { describeChoices, describeSecrets } from "../../backups/core/choice-text.ts";
import { findProject, findSpecOfData } from "../../backups/core/code.ts";
import { findLastBackup } from "../../backups/core/moments.ts";
import { lacksVolume, listPoints, type RestorePoint } from "../../backups/core/points.ts";
import { draftRelease } from "../../backups/core/saved.ts";
import { explainShortfall } from "../../backups/core/shortfall.ts";
import { formatInstant } from "../../backups/core/sources.ts";
import { findPeriod } from "../../backups/core/timeline.ts";
import type { Situation } from "../../backups/core/transaction.ts";
import { formatName } from "../../backups/core/usage.ts";
import { readOwn } from "../../core/catalog.ts";
import { readDataSecrets } from "./data-secrets.ts";
import { describeFileSecrets } from "./file-secrets.ts";

const shorten = (image = "") => image.replace(/(@sha256:\w{12})\w+/, "$1");

function describeServices(view: ServiceView, then: SavedRelease, scope: readonly string[]): string[] {
  // A service without replicas loses the code that it was to start with.
  const findComing = (_: ServiceView, record: ServiceRecord) =>
    record.lastRun === undefined ? findSpecOfData(view, record) : record.wanted;
  const now = draftRelease(view, then.project, findComing).release;
  const isLost = [...view.all("volume").values()].some((volume) => volume.isLost);
  const ofVolumes = isLost ? "Its volumes are not restored, but their backups stay" : "Its volumes stay";
  return scope.flatMap((name) => {
    const [before, present] = [readOwn(then.services, name), readOwn(now.services, name)];
    if (before === undefined) return `the service ${name} is destroyed, because it was added later. ${ofVolumes}`;
    if (present === undefined) return `the service ${name} is created again`;
    if (before.image !== present.image && before.image !== undefined)
      return `the service ${name} returns to the image ${shorten(before.image)}`;
    return before.file === present.file ? [] : `the service ${name} returns to its earlier definition`;
  });
}

/**
 * `fleetctl destroy` makes no release. So an earlier point with the same release and more services is from before
 * one.
 */
function describeDestroyed(view: ServiceView, { release, atMs }: RestorePoint): string[] {
  const listLacking = (other: RestorePoint) =>
    Object.keys(other.release.services).filter(
      (name) => !Object.hasOwn(release.services, name) && !view.get("service", name),
    );
  const earlier = listPoints(view, release.project).filter(
    (one) => one.atMs < atMs && one.release.number >= release.number,
  );
  const fullest = earlier.sort((a, b) => listLacking(a).length - listLacking(b).length).at(-1);
  const lacking = fullest === undefined ? [] : listLacking(fullest);
  if (fullest === undefined || lacking.length === 0) return [];
  return [
    `WARNING: this restore point is from after the destruction of ${lacking.join(", ")}. To bring back all services, run fleetctl backup restore ${release.project} --id ${fullest.anchor.id}`,
  ];
}

function describeMissingSecrets(view: ServiceView, { secrets }: SavedRelease): string[] {
  const missing = Object.keys(secrets).filter((name) => view.get("secret", name) === undefined);
  return missing.map((name) => `the secret ${name} is created again`);
}

/** Warns if the newest data of a log is from the middle of a deploy. */
function describeInterruption(view: ServiceView, { anchor, release, atMs, selections }: RestorePoint): string[] {
  const log = selections.find(({ backup }) => backup === anchor)?.volume;
  const period = anchor.log && log && findPeriod(view, release.project, log, atMs);
  if ((period?.untilMs ?? Infinity) >= atMs) return [];
  return [
    "WARNING: a deploy or a restore was under way at that time, and its migration may have run in part. Check the data, and then deploy again",
  ];
}

function describeGaps(view: ServiceView, point: RestorePoint, choices: readonly Choice[], atMs?: number): string[] {
  const { project } = point.release;
  const untouched = [...view.all("volume").values()].filter(
    (volume) =>
      !volume.isLost && findProject(view, volume) === project && !choices.some((one) => one.volume === volume.id),
  );
  const explain = ({ isOnlyRead }: VolumeRecord) =>
    isOnlyRead ? "the services only read it" : "the restore point has no backup of it";
  const later = listPoints(view, project, atMs).findLast(({ reachMs }) => reachMs > point.reachMs);
  return [
    ...untouched.map((one) => `the volume ${formatName(one)} stays as it is, because ${explain(one)}`),
    ...point.unmatched.map(
      (one) => `WARNING: the volume ${formatName(one)} has no backup that has run with this release`,
    ),
    ...(later === undefined || later.unmatched.length === 0
      ? []
      : [
          `WARNING: there are later backups, but none of ${later.unmatched.map(formatName).join(", ")} fits their release. To use them anyway, run fleetctl backup restore ${project} --id ${later.anchor.id}`,
        ]),
  ];
}

/** A lost volume whose backups were turned off is in no restore point, and gets its last backup. */
function describeOutdated(view: ServiceView, project: string, choices: readonly Choice[], atMs = Infinity): string[] {
  const lines: string[] = [];
  for (const volume of view.all("volume").values()) {
    const isTurnedOff = volume.isLost === true && volume.scheduledMs === undefined;
    const isLeftOver = isTurnedOff && !choices.some((one) => one.volume === volume.id);
    const last = isLeftOver && findProject(view, volume) === project ? findLastBackup(volume, { atMs }) : undefined;
    if (last !== undefined)
      lines.push(
        `WARNING: the volume ${formatName(volume)} is not part of this restore point. It gets its last backup, from ${formatInstant(last.atMs)}, which may not fit this release`,
      );
  }
  return lines;
}

interface Scope {
  readonly choices: readonly Choice[];
  /** The services that the restore deploys or destroys, and the secrets that return to their earlier values. */
  readonly scope: readonly string[];
  readonly secrets?: readonly string[] | undefined;
  readonly atMs?: number | undefined;
}

export function describePlan(
  situation: Situation,
  point: RestorePoint,
  { choices, scope, secrets, atMs }: Scope,
): string[] {
  const [{ view }, { release, anchor }] = [situation, point];
  const what = scope.length === 0 ? "" : `, with release ${release.number}`;
  const shortfall = explainShortfall(situation, choices, { atMs });
  return [
    `${release.project} returns to the restore point ${anchor.id} of ${formatInstant(point.atMs)}${what}`,
    ...describeChoices(situation, choices),
    ...describeServices(view, release, scope),
    ...(scope.length === 0 ? [] : describeMissingSecrets(view, release)),
    ...describeSecrets(view, readDataSecrets(view, release, choices), secrets),
    ...describeFileSecrets(view, release, scope),
    ...(scope.length === 0 ? [] : describeDestroyed(view, point)),
    ...(scope.length > 0 && lacksVolume(view, point)
      ? ["WARNING: a volume of this release has been deleted together with its backups, and starts empty"]
      : []),
    ...describeInterruption(view, point),
    ...(shortfall === undefined ? [] : [`WARNING: ${shortfall.problem}`]),
    ...describeGaps(view, point, choices, atMs),
    ...describeOutdated(view, release.project, choices, atMs),
  ];
}
