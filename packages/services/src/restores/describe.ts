// Restore points and the restores of projects as the API shows them.

import type { ServiceView } from "@keelson/service-records/core";
import type { ProjectRestore } from "@keelson/service-records/schemas";
import type { OperationEntity, RestorePointEntity } from "../api/entities.ts";
import { isComplete, listPoints } from "../backups/core/points.ts";
import { readPhase } from "../backups/core/queue.ts";
import { formatName } from "../backups/core/usage.ts";
import { describeCause, describeOperation } from "../backups/describe.ts";
import { listProjectSpans } from "../backups/describe-times.ts";
import { findAbsence } from "./core/offline.ts";
import { findRunningJob, listChildren, listStarting } from "./core/step.ts";

export const canCancelRestore = ({ phase, end }: ProjectRestore): boolean => phase === "preparing" && end === undefined;

type Activity = Pick<OperationEntity, "activity" | "doneBytes" | "totalBytes">;

function describeStart(view: ServiceView, restore: ProjectRestore): string {
  const starting = listStarting(view, restore);
  const absence = findAbsence(view, restore, starting);
  return absence === undefined ? `starting ${starting.join(", ")}` : `waiting for ${absence.machine}, which is offline`;
}

function describeActivity(view: ServiceView, restore: ProjectRestore): Activity {
  const { phase, end } = restore;
  if (end !== undefined) return { activity: end.isSuccess ? "done" : "failed" };
  if (phase === "stopping") return { activity: "stopping the services" };
  if (phase === "releasing") return { activity: "deploying the release" };
  if (phase === "starting") return { activity: describeStart(view, restore) };
  const child = listChildren(view, restore).find((one) => one.end === undefined && readPhase(one) !== "wait");
  const job = phase === "preparing" ? findRunningJob(view, restore) : undefined;
  if (child === undefined) return { activity: job ? `waiting for the job ${job} to end` : "waiting for the volumes" };
  const { activity, doneBytes, totalBytes } = describeOperation(view, child);
  return { activity: `${child.subject}: ${activity}`, doneBytes, totalBytes };
}

/** The restore of a project is shown, followed and cancelled like an operation. */
export function describeRestore(view: ServiceView, restore: ProjectRestore): OperationEntity {
  const { id, kind, cause, project: subject, createdMs, plan, end } = restore;
  const canCancel = canCancelRestore(restore);
  return { id, kind, cause, subject, createdMs, plan, end, canCancel, ...describeActivity(view, restore) };
}

export function describePoints(view: ServiceView, project: string): RestorePointEntity[] {
  return listPoints(view, project).map((point) => {
    const { anchor, release, atMs, selections } = point;
    const data = selections.flatMap(({ volume, backup, replay }) => (backup && !replay ? { volume, backup } : []));
    const log = anchor.log && selections.find(({ backup }) => backup === anchor)?.volume;
    const spans = log === undefined ? [] : listProjectSpans(view, project, log);
    return {
      id: anchor.id,
      atMs,
      sinceMs: spans.find(({ fromMs, untilMs }) => fromMs <= atMs && atMs <= untilMs)?.fromMs,
      release: release.number,
      cause: describeCause(anchor),
      isComplete: isComplete(point),
      volumes: data
        .map(({ volume, backup }) => ({ name: formatName(volume), backup: backup.id, atMs: backup.atMs }))
        .sort((a, b) => a.name.localeCompare(b.name)),
    };
  });
}
