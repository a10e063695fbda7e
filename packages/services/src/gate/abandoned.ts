// The part of the rule on code and data that concerns a migration whose deploy has failed or was cancelled. The project
// has stayed with its earlier code, so only a deploy may try that migration again.
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listStoredReleases } from "../core/catalog.ts";
import { listMembers } from "../core/history.ts";
import { findCode, hasRun, isMigration } from "../core/revisions.ts";
import { advance } from "../replicas/core/rollout/states.ts";
import type { NextState } from "./next-state.ts";

/** Keeps such a migration failed through a start or a new secret, and lets the other services go on without it. */
export function keepMigrationsAbandoned(next: NextState): void {
  if (next.author !== "command") return;
  for (const { name, before, after } of next.listDifferences()) {
    if (before === undefined || after?.phase !== "deploying" || !isAbandoned(next.view, before)) continue;
    const { phase, failure, backup } = before;
    next.update(name, { phase, failure, backup, after: before.after });
    const clients = next.list().filter((one) => one.phase === "deploying" && one.after.includes(name));
    for (const client of clients) next.put(proceedWithout(next.view, client, name));
  }
}

/** Code that was already waiting for the migration cannot do without it. */
function proceedWithout(view: ServiceView, client: ServiceRecord, migration: string): ServiceRecord {
  const present = view.listedService(client.name);
  if (present?.after.includes(migration) === true && !present.isReverted)
    return advance(client, "fail", { reason: `the deploy of ${migration} has failed` });
  return { ...client, after: client.after.filter((one) => one !== migration) };
}

/** While new code waits for a migration and nothing has gone back, the user may repair the cause of its failure and go on. */
function isAbandoned(view: ServiceView, migration: ServiceRecord): boolean {
  const { name, wanted, phase } = migration;
  if (!isMigration(wanted) || (phase !== "failed" && phase !== "paused")) return false;
  if (hasRun(migration, findCode(migration, wanted.revision))) return false;
  const { project } = wanted.runtime;
  const members = listMembers(view, project);
  const { release = 0 } = wanted;
  const isBehind = members.some((member) => (member.wanted.release ?? 0) < release);
  // Rollbacks and restores have a cause.
  const later = listStoredReleases(view, project).filter(({ number }) => number > release);
  const hasGoneBack = isBehind || later.some(({ cause }) => cause !== undefined);
  return hasGoneBack || !members.some(({ after }) => after.includes(name));
}
