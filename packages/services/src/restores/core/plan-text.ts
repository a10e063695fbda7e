// The plan that the restore of a project shows before it changes anything.

import type { ServiceView } from "@keelson/service-records/core";
import type { Choice, SavedRelease } from "@keelson/service-records/schemas";
import { describeChoices } from "../../backups/core/choice-text.ts";
import { findProject } from "../../backups/core/code.ts";
import { draftRelease } from "../../backups/core/saved.ts";
import { formatInstant } from "../../backups/core/sources.ts";
import type { Situation } from "../../backups/core/transaction.ts";
import { formatName } from "../../backups/core/usage.ts";
import { readOwn } from "../../core/catalog.ts";
import { listPoints, type RestorePoint } from "./points.ts";

const shorten = (image = "") => image.replace(/(@sha256:\w{12})\w+/, "$1");

function describeServices(view: ServiceView, then: SavedRelease, scope: readonly string[]): string[] {
  const now = draftRelease(view, then.project).release;
  return scope.flatMap((name) => {
    const [before, present] = [readOwn(then.services, name), readOwn(now.services, name)];
    if (before === undefined) return `the service ${name} is destroyed, because it was added later. Its volumes stay`;
    if (present === undefined) return `the service ${name} is created again`;
    if (before.image !== present.image && before.image !== undefined)
      return `the service ${name} returns to the image ${shorten(before.image)}`;
    return before.file === present.file ? [] : `the service ${name} returns to its earlier definition`;
  });
}

function describeSecrets(view: ServiceView, { secrets }: SavedRelease): string[] {
  return Object.entries(secrets).flatMap(([name, content]) => {
    const present = view.get("secret", name)?.content;
    if (present === undefined) return `the secret ${name} is created again`;
    return present === content ? [] : `the secret ${name} has changed since, and keeps its present value`;
  });
}

function describeGaps(view: ServiceView, point: RestorePoint, choices: readonly Choice[], atMs?: number): string[] {
  const { project } = point.release;
  const untouched = [...view.all("volume").values()].filter(
    (volume) =>
      !volume.isLost && findProject(view, volume) === project && !choices.some((one) => one.volume === volume.id),
  );
  const later = listPoints(view, project, atMs).findLast(({ reachMs }) => reachMs > point.reachMs);
  return [
    ...untouched.map(
      (one) => `the volume ${formatName(one)} stays as it is, because the restore point has no backup of it`,
    ),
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

/** @param scope the services that the restore deploys or destroys */
export function describePlan(
  situation: Situation,
  point: RestorePoint,
  { choices, scope, atMs }: { choices: readonly Choice[]; scope: readonly string[]; atMs?: number | undefined },
): string[] {
  const [{ view }, { release, anchor }] = [situation, point];
  const what = scope.length === 0 ? "" : `, with release ${release.number}`;
  return [
    `${release.project} returns to the restore point ${anchor.id} of ${formatInstant(point.atMs)}${what}`,
    ...describeChoices(situation, choices),
    ...describeServices(view, release, scope),
    ...(scope.length === 0 ? [] : describeSecrets(view, release)),
    ...describeGaps(view, point, choices, atMs),
  ];
}
