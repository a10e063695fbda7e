// A service gets a new revision number whenever its unit file changes, which includes restarts and new secrets. These
// functions see through that. They compare the *code* of revisions, which only a deploy, a rollback or a restore changes.
import type { HistoryEntry, ReleasedService, ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { readCodeId } from "./older-versions.ts";

type WithHistory = Pick<ServiceRecord, "history">;

export const findEntry = ({ history }: WithHistory, revision: number | undefined): HistoryEntry | undefined =>
  history.find((entry) => entry.revision === revision);

/** Returns the id of the code of a revision, while the service still has that revision. */
export function findCode(service: WithHistory, revision: number | undefined): string | undefined {
  const entry = findEntry(service, revision);
  return entry && readCodeId(service.history, entry);
}

/** Returns the id of the code that a release lists. A service that was destroyed since has reused the numbers. */
export function findReleasedCode(
  service: WithHistory,
  released: Pick<ReleasedService, "revision" | "hash"> | undefined,
): string | undefined {
  if (released === undefined || findEntry(service, released.revision)?.hash !== released.hash) return undefined;
  return findCode(service, released.revision);
}

const listOutcomes = ({ history }: WithHistory, code: string | undefined): HistoryEntry["outcome"][] =>
  history.filter((entry) => readCodeId(history, entry) === code).map(({ outcome }) => outcome);

/** Reports whether a rollout of some code has ever succeeded. */
export const hasRun = (service: WithHistory, code: string | undefined): boolean =>
  listOutcomes(service, code).includes("deployed");

/** Reports whether some code has failed, and has never succeeded. */
export const hasFailed = (service: WithHistory, code: string | undefined): boolean =>
  listOutcomes(service, code).includes("failed") && !hasRun(service, code);

/** Reports whether a job runs once for each deploy, as a migration does. */
export const isMigration = ({ runtime, settings }: Pick<Spec, "runtime" | "settings">): boolean =>
  runtime.isJob === true && settings.schedule === undefined;
