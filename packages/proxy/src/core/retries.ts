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

/** WebSockets and server-sent events are excluded, because packet loss would often exceed the short TCP timeout of repeatable requests. */
export const IS_REPEATABLE =
  "{ method GET HEAD } !{ req.hdr(upgrade) -m found } !{ req.hdr(accept) -m beg text/event-stream }";

/**
 * A sample expression that sets `txn.attempt` to 1 for the first attempt and to 2 for a retry. HAProxy 2.6 has no fetch
 * for its retry counter, and 3.0 evaluates a server name twice per attempt, so this compares times: `date` is constant
 * within one turn of the event loop. The first attempt notes its own time, because the request may have waited in a
 * queue.
 */
export const NOTE_ATTEMPT = [
  "date(0,us),set-var(txn.now)",
  // This replaces a 0 with the time. `ifnotexists` would make the whole expression fail from its second evaluation on.
  "and(0),add(txn.began),not,mul(txn.now),add(txn.began),set-var(txn.began)",
  "sub(txn.now),bool,add(1),set-var(txn.attempt)",
].join(",");

/** Settings of a backend that retries requests. */
export const RETRY_SETTINGS: readonly string[] = [
  "retry-on conn-failure empty-response 502 503",
  "http-request set-var(txn.began) int(0) unless { var(txn.began) -m found }",
  ...[502, 503].map((status) => `http-response set-status ${status} if { res.hdr(${STATUS_HEADER}) -m str ${status} }`),
  `http-response del-header ${STATUS_HEADER}`,
];

/** Returns the setting that names the route of a request for {@link NAMELESS_RULES}. */
export const formatRouteHeader = (route: string): string => `http-request set-header x-fleet-route ${route}`;

/**
 * Rules of the frontend for other proxies. If the first attempt used a pooled connection, Debian's HAProxy 2.6 and 3.0 do not set the server name for
 * the retry. With `no-ssl-reuse` they send none, rather than the name of a cached session. So a connection without a name carries a retry.
 */
export const NAMELESS_RULES = `  tcp-request content switch-mode http unless { ssl_fc_has_sni }
  http-request set-var(sess.hops) int(1) unless { ssl_fc_has_sni }
  http-request set-var(sess.port) str(2) unless { ssl_fc_has_sni }
  http-request set-var(sess.route) req.hdr(x-fleet-route) unless { ssl_fc_has_sni }
  http-request del-header x-fleet-route
`;

/** The condition that the caller of a request retries a 502 or 503. */
export const MAY_RETRY = "{ var(sess.port) -m str 1 2 }";
const IS_RETRY = "{ var(sess.port) -m str 2 }";

/**
 * Settings of a backend that serves other proxies. Servers named `pN` are further proxies, which have applied these rules themselves. A retry gets
 * new connections all the way, because on a reused connection HAProxy reports a broken request by closing it, which the caller would retry again.
 */
export const FINAL_STATUS_SETTINGS: readonly string[] = [
  "http-reuse safe",
  `http-response set-var(txn.final) status if { status 502 503 } ${MAY_RETRY} !{ srv_name -m beg p }`,
  `http-after-response set-var(txn.final) status if { status 502 } ${IS_RETRY}`,
  `http-after-response set-header ${STATUS_HEADER} %[var(txn.final)] if { var(txn.final) -m found }`,
  "http-after-response set-status 599 if { var(txn.final) -m found }",
  `http-after-response set-header connection close if ${IS_RETRY}`,
];
