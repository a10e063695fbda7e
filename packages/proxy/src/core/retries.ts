// The retry budget of GET and HEAD requests:
//
// - A request that no application has received is retried up to three times.
// - A request whose connection to the replica broke is retried once, because it may have crashed the replica.
// - A request that an application has answered is never retried.
//
// HAProxy has a single retry counter, and the caller's proxy cannot tell who produced a 502 or 503. So the caller's proxy retries both statuses,
// and the replica's proxy disguises those that are final. The caller announces its attempt in the port field of the TLS server name, which HTTP
// routes do not otherwise use. A caller that cannot restore the status, such as release 0.4.0, sends 0 there.

const STATUS_HEADER = "x-fleet-status";

/**
 * A sample expression that sets `txn.attempt` to 1 for the first attempt and to 2 for a retry. HAProxy 2.6 has no fetch for its retry counter, and
 * 3.0 evaluates a server name twice per attempt, so this compares times: `date` is constant within one turn of the event loop.
 */
export const NOTE_ATTEMPT = "date(0,us),set-var(txn.began,ifnotset),sub(txn.began),bool,add(1),set-var(txn.attempt)";

/** Settings of a backend that retries requests. */
export const RETRY_SETTINGS: readonly string[] = [
  "retry-on conn-failure empty-response 502 503",
  ...[502, 503].map((status) => `http-response set-status ${status} if { res.hdr(${STATUS_HEADER}) -m str ${status} }`),
  `http-response del-header ${STATUS_HEADER}`,
];

/**
 * Rules of the frontend for other proxies. Servers named `pN` are further proxies, which have applied these rules themselves. The connection of a
 * retry is not reused, because on a reused connection HAProxy reports a broken request by closing it, which the caller would retry again.
 */
export const FINAL_STATUS_RULES = `  acl may-retry var(sess.port) -m str 1 2
  acl is-retry var(sess.port) -m str 2
  http-response set-var(txn.final) status if may-retry { status 502 503 } !{ srv_name -m beg p }
  http-after-response set-var(txn.final) status if is-retry { status 502 }
  http-after-response set-header ${STATUS_HEADER} %[var(txn.final)] if { var(txn.final) -m found }
  http-after-response set-status 599 if { var(txn.final) -m found }
  http-after-response set-header connection close if is-retry
`;
