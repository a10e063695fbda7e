// Keeps HTTP services answering under overload. docs/internals/overload.md explains the design, and these scripts carry
// it out:
//
// - lua/replica-limits.lua keeps a queue from forming inside a replica, where nothing could be dropped.
// - lua/proofs.lua tells such a queue from slow requests.
// - lua/peer-limits.lua paces new connections to other proxies, whose handshakes would take the processor from the
//   application.
// - lua/queues.lua orders the requests that wait because of these limits, and refuses the excess.
// - lua/watches.lua measures the busy backends for them.
// - lua/processor.lua tells them whether the machine is short of processor time.
//
// The scripts run only for backends that are busy, so an idle proxy does no work for them.
import { CAPACITY, formatFullQueue } from "./limits.ts";
import { MAY_RETRY } from "./retries.ts";
import { DEFAULT_HEALTH_CHECK, isHttp, type ProxiedService, type RouteId } from "./table.ts";

/** The backends that the scripts are watching. The file is always empty, because only the scripts add entries. */
export const WATCHED_MAP = "watched.map";

/** Number of requests that a backend may always have open at each other proxy. */
export const PEER_FLOOR = 4;
/** A replica with fewer open requests than this is never suspected of having a queue. */
export const SUSPICIOUS_REQUESTS = 4;

/**
 * The header with which a replica's proxy tells the caller that it has a queue, so that more connections would not
 * help. `full` marks a refusal.
 */
const QUEUE_HEADER = "x-fleet-queue";

/**
 * The settings with which a backend refuses a request that has `txn.refused`. `txn.is_quiet` suppresses the log line,
 * which would cost more than the refusal.
 */
const REFUSAL_SETTINGS = [
  "http-request set-log-level silent if { var(txn.is_quiet) -m found } !{ var(txn.is_logged) -m found }",
  'http-request deny status 503 content-type text/plain string "the service is overloaded\\n" if { var(txn.refused) -m found }',
  "http-after-response set-header retry-after 1 if { status 503 } { var(txn.queued) -m found } !{ res.hdr(retry-after) -m found }",
];

/**
 * The setting of a backend whose requests may have to wait. It must follow the rule that starts the watch, and may
 * pause a request.
 */
const ENQUEUE = "http-request lua.enqueue if { queue gt 0 }";

/** The command that lists how many requests each backend has refused, or seen refused by another proxy. */
export const REFUSALS_COMMAND = "fleet-refusals";

/** Returns the refusals by backend, from a text that contains the output of that command. */
export function parseRefusals(text: string): Map<string, number> {
  return new Map(text.matchAll(/^refused (\S+) (\d+)$/gm).map(([, backend = "", count]) => [backend, Number(count)]));
}

function formatWatch(action: string, requests: number, directory: string): string {
  return `http-request lua.${action} if { be_conn ge ${requests} } !{ be_name,map(${directory}/${WATCHED_MAP}) -m found }`;
}

/** Returns the settings of a backend whose servers are other proxies. */
export const listPeerLimits = (directory: string): string[] => [
  formatWatch("watch-peers", PEER_FLOOR, directory),
  ENQUEUE,
  ...REFUSAL_SETTINGS,
  `http-response lua.count-refusal if { res.hdr(${QUEUE_HEADER}) full }`,
  `http-response lua.note-queue if { res.hdr(${QUEUE_HEADER}) -m found }`,
  `http-response del-header ${QUEUE_HEADER}`,
];

/** The option of each of these servers. */
export const PEER_OPTION = `maxconn ${PEER_FLOOR}`;

/**
 * Returns the settings of a backend whose servers are the replicas on this machine. Without a health page that waits in
 * the application's queue, nothing tells that queue from long requests, and only the service's own limit applies.
 */
export function listReplicaLimits(service: ProxiedService, id: RouteId, directory: string): string[] {
  const { healthPath, healthHost = "localhost", maxConnections, isGrpc } = service;
  const hasProbe = id === "h0" && healthPath !== undefined && isGrpc !== true;
  if (!isHttp(id) || (!hasProbe && maxConnections === undefined)) return [];
  const ceiling = maxConnections ?? CAPACITY.peers;
  const timeoutS = Math.ceil((service.healthCheck ?? DEFAULT_HEALTH_CHECK).timeoutMs / 1_000);
  const action = hasProbe ? `watch-replicas ${healthPath} ${healthHost} ${timeoutS} ${ceiling}` : "watch-queue";
  const watch = formatWatch(action, Math.min(SUSPICIOUS_REQUESTS, ceiling), directory);
  if (maxConnections === undefined) return [watch, "timeout queue 30s", ENQUEUE, ...REFUSAL_SETTINGS];
  const bound = `http-request set-var(txn.refused) bool(true) if ${formatFullQueue(maxConnections)}`;
  return [watch, ENQUEUE, bound, ...REFUSAL_SETTINGS];
}

/**
 * Settings of a backend that serves other proxies. A retry of a refusal would only add to the overload, so its status
 * is final. See retries.ts.
 */
export const listCallerSettings = ({ maxConnections }: ProxiedService, directory: string): string[] => [
  `http-response set-header ${QUEUE_HEADER} waiting if { queue gt 0 }` +
    (maxConnections === undefined ? ` { be_name,map(${directory}/${WATCHED_MAP}) -m str announced }` : ""),
  `http-after-response set-header ${QUEUE_HEADER} full if { var(txn.refused) -m found }`,
  `http-after-response set-var(txn.final) status if { var(txn.refused) -m found } ${MAY_RETRY}`,
];
