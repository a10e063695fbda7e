// The times that a restore can reach besides those of single backups, as the API shows them: logs and old copies.

import type { ServiceView } from "@keelson/service-records/core";
import type { OldCopy, VolumeRecord } from "@keelson/service-records/schemas";
import type { OldCopyEntity, SpanEntity } from "../api/backup-entities.ts";
import { findProject } from "./core/code.ts";
import { hasUnloggedChanges } from "./core/log-volumes.ts";
import { findVolumes } from "./core/names.ts";
import { hasUnsavedChanges, identifyCopy } from "./core/old-copies.ts";
import { intersectSpans, listStretches, mergeSpans, type Span } from "./core/stretches.ts";
import { listPeriods } from "./core/timeline.ts";
import type { Situation } from "./core/transaction.ts";
import { formatName } from "./core/usage.ts";

interface Times {
  readonly oldCopies: OldCopyEntity[];
  readonly spans: SpanEntity[];
}

export const describeCopy = (view: ServiceView, volume: VolumeRecord, copy: OldCopy): OldCopyEntity => ({
  id: identifyCopy(copy),
  volume: formatName(volume),
  machine: view.nameOf(copy.machineId),
  atMs: copy.atMs,
  hasUnsavedChanges: hasUnsavedChanges(volume, copy),
});

const describeCopies = (view: ServiceView, volumes: readonly VolumeRecord[]): OldCopyEntity[] =>
  volumes
    .flatMap((volume) => volume.oldCopies.map((copy) => describeCopy(view, volume, copy)))
    .sort((a, b) => a.atMs - b.atMs);

/** Without a name, it describes all volumes. */
export function describeVolumeTimes(situation: Situation, name: string | undefined): Times {
  const { view } = situation;
  const all = [...view.all("volume").values()];
  const volumes = name === undefined ? all : findVolumes(situation, name);
  const stretches = all.flatMap((log) => listStretches(view, log));
  const logged = volumes.filter((volume) => !hasUnloggedChanges(view, volume));
  const spans = logged.flatMap((volume) => {
    const own = stretches.filter(({ bases }) => bases.has(volume));
    return mergeSpans(own).map((span) => ({ subject: formatName(volume), ...span }));
  });
  return { oldCopies: describeCopies(view, volumes), spans };
}

/** Returns the times to which a project can return with one of its logs. No release fits a time during a deploy. */
export function listProjectSpans(view: ServiceView, project: string, log: VolumeRecord): Span[] {
  const periods = listPeriods(view, project, log).map(({ fromMs, untilMs = Infinity }) => ({ fromMs, untilMs }));
  return intersectSpans(mergeSpans(listStretches(view, log)), periods);
}

export function describeProjectTimes(view: ServiceView, project: string): Times {
  const all = [...view.all("volume").values()];
  const [first = [], ...others] = all
    .map((log) => listProjectSpans(view, project, log))
    .filter(({ length }) => length > 0);
  const spans = others.reduce(intersectSpans, first).map((span) => ({ subject: project, ...span }));
  const own = all.filter((volume) => findProject(view, volume) === project);
  return { oldCopies: describeCopies(view, own), spans };
}
