// What follows when a replica does not answer its checks. It may hang, but it may also be working on a long request, or waiting for a database.
// So nothing is destroyed on that suspicion: a fresh copy starts first, and the suspect is restarted when the copy is ready and no client is left.
import type { HealthReport } from "@keelson/fleet/internal";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { mayRepair } from "../repair/policy.ts";
import type { Activity } from "./outcomes.ts";
import { canFailOpen, type Readiness } from "./readiness.ts";

const SILENCE_MS = 60_000;
/** Time for which a response shows that a replica is working, and an abandoned request that its clients suffer. */
const RECENT_MS = 60_000;
/** Time for which a replica whose work is not visible is assumed to be busy with it. */
const UNSEEN_WORK_MS = 90_000;
/** This many waiting requests are more than a few exports. */
const PILE_REQUESTS = 10;
/** Longer than any usual long poll. */
const PILE_MS = 120_000;

export type Suspicion = Pick<HealthReport, "isBusy" | "needsCopy" | "hungId">;

/** What the agent knows about one of its replicas. */
export interface Evidence {
  readonly record: ServiceRecord;
  readonly readiness: Readiness;
  readonly activity: Activity;
  /** Whether it writes to a volume. */
  readonly hasData: boolean;
  /** Whether it is itself the additional replica of its service. */
  readonly isSurge: boolean;
  /** The state of that additional replica. */
  readonly copy: "ready" | "unschedulable" | "pending";
}

/** Reports whether a replica's work consists of HTTP requests. A worker may have an HTTP port only for its health check. */
function isWorkVisible({ record: { wanted }, activity }: Pick<Evidence, "record" | "activity">): boolean {
  const isCalled = activity.hasClients || wanted.settings.hosts.length + wanted.settings.listeners.length > 0;
  return isCalled && wanted.runtime.ports.some(({ isHttp }) => isHttp);
}

/** Reports whether a replica gives no sign of life to its checks. */
export function failsToRespond(evidence: Pick<Evidence, "record" | "readiness" | "activity">): boolean {
  const { health, isUnresponsive = false, failsOwnCheck = false } = evidence.readiness;
  if (health !== "unhealthy" && health !== "starting") return false;
  // The check of a worker often tests the age of a file, and so ends with an error when the worker hangs.
  return isUnresponsive || (failsOwnCheck && !isWorkVisible(evidence));
}

/** Reports whether requests have piled up at a replica that answers none of them, although no client may have given up yet. */
export const isPiledUp = ({ waiting, waitingMs }: Activity): boolean =>
  waiting >= PILE_REQUESTS && waitingMs >= PILE_MS;

export function judgeSilence(evidence: Evidence): Suspicion {
  if (!failsToRespond(evidence)) return {};
  const { record, readiness, activity, hasData, copy } = evidence;
  const isVisible = isWorkVisible(evidence);
  const mayBeWorking = isVisible ? isWorking(activity) : activity.silentMs < UNSEEN_WORK_MS;
  const isBusy = (mayBeWorking && readiness.isUnresponsive === true && canFailOpen(readiness)) || undefined;
  if (activity.silentMs < findPatienceMs(evidence)) return { isBusy };
  const needsCopy = (isVisible && !hasData && record.wanted.noSurge === undefined) || undefined;
  const isDue =
    needsCopy && copy !== "unschedulable"
      ? copy === "ready" && activity.open === 0
      : record.wanted.settings.healthRestartMs !== undefined;
  return { isBusy, needsCopy, hungId: isDue ? readiness.invocationId : undefined };
}

function isWorking(activity: Activity): boolean {
  const { open, sinceSentMs = RECENT_MS, sinceAbandonedMs = RECENT_MS } = activity;
  return (open > 0 || sinceSentMs < RECENT_MS) && sinceAbandonedMs >= RECENT_MS && !isPiledUp(activity);
}

/** Returns the time for which a replica may be silent before anything is done about it. */
function findPatienceMs({ record, readiness, hasData, isSurge }: Evidence): number {
  const { healthRestartMs = SILENCE_MS, timeoutMs } = record.wanted.settings;
  // If the copy is silent too, the cause lies elsewhere.
  if (healthRestartMs === 0 || isSurge || !mayRepair(record)) return Number.POSITIVE_INFINITY;
  if (readiness.health !== "starting" && readiness.lastExit === undefined) return healthRestartMs;
  // A database that is starting may be replaying its log, and a restart would only begin that again.
  return hasData ? Number.POSITIVE_INFINITY : Math.max(healthRestartMs, timeoutMs);
}
