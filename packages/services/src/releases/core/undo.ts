// Takes back a service's part of an atomic deploy that has failed.

import type { ServiceView } from "@keelson/service-records/core";
import type { Failure, ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { hasData, wantsReplicas } from "../../core/progress.ts";
import { findCode, hasRun } from "../../core/revisions.ts";
import { findNewDatabase } from "../../data/core/databases-in-use.ts";
import { listUsedBy } from "../../data/core/unnamed.ts";
import { listStoredVolumes } from "../../data/core/volumes.ts";
import { explainNoWayBack } from "../../gate/way-back.ts";
import { mayAdvance, undoRelease } from "../../replicas/core/rollout/states.ts";
import { findLastRun } from "./fallback.ts";

/** Why a service keeps its new revision when an atomic deploy fails. Undefined if it returns to `before`. */
export function explainIrreversible(
  view: ServiceView,
  service: ServiceRecord,
  before: Spec | undefined,
): string | undefined {
  const { name, wanted } = service;
  if (before === undefined) return "it has no earlier revision";
  if (wanted.runtime.isJob && wanted.settings.schedule === undefined) return "a job that has run cannot be undone";
  const unnamed = [...listStoredVolumes(view, name), ...listUsedBy(view, service, before.revision)];
  const mayHaveWritten = hasData(wanted) || hasData(before) || unnamed.length > 0;
  if (mayHaveWritten) return "the new revision may have changed the data in its volumes";
  const database = findNewDatabase(
    view,
    { service, revision: before.revision },
    { service, revision: wanted.revision },
  );
  // Code that is still waiting for its dependencies has written nothing.
  if (database !== undefined && service.after.length === 0)
    return `the new revision may have written to ${database}, which the earlier one does not use`;
  // It was accepted without replicas, and a revert has no fallback if it fails.
  const isUntried = !hasRun(service, findCode(service, before.revision));
  if (isUntried && wantsReplicas(service)) return "its earlier revision has never run";
  return explainNoWayBack(view, service, before);
}

/** Returns the record with which a service begins to return to `before`, or undefined if it cannot. */
export function undoService(
  view: ServiceView,
  record: ServiceRecord,
  before: Spec | undefined,
  failure: Failure,
): ServiceRecord | undefined {
  if (before === undefined || explainIrreversible(view, record, before) !== undefined) return undefined;
  if (!mayAdvance(record, "undo")) return undefined;
  const undone = undoRelease(record, before, failure);
  // Without replicas, the code to which it returns may never have been tried.
  return wantsReplicas(undone) ? undone : { ...undone, lastRun: findLastRun(record, undone) };
}
