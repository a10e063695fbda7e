// Holds requests and new connections while the only replica of a service is being replaced. The script lua/hold.lua does the waiting.
//
// The map holds.map lists the routes that are held, each with its deadline, so a hold also ends without fleetd. An entry is added before the last
// server is disabled, and deleted after the new one is enabled. Requests wait in the frontends, because a worker from before a reload never learns of
// the new replica, and must still be able to choose the backend that passes them to the current worker.
import { peerTls, TCP_SETTING } from "./backends.ts";
import { HELD_MAX, HOLD_MS, PEER_PORT } from "./table.ts";

/** Returns the condition that a route may hold one more request. As in limits.ts, a part of the frontend stays free for other services. */
function formatRoomCheck(route: string): string {
  const count = `var(${route}),table_conn_cur(held)`;
  return `!{ ${count} -m int ge ${HELD_MAX} } !{ ${count},sub(sess.share) -m int gt 0 }`;
}

/** Returns the last `http-request` rules of a frontend. `route` is the variable with the request's route. */
export function formatRequestHold(directory: string, route: string): string {
  return `  http-request set-var(txn.held) var(${route}) if { var(${route}),map(${directory}/holds.map) -m found } ${formatRoomCheck(route)}
  http-request track-sc0 var(txn.held) table held if { var(txn.held) -m found }
  http-request lua.hold if { var(txn.held) -m found }
  http-response lua.free-place if { var(txn.held) -m found }
`;
}

/** Returns the rule that prepares {@link HOLD_CONNECTION}. */
export const formatDeadlineLookup = (directory: string): string =>
  `  tcp-request session set-var(sess.deadline) var(sess.route),map(${directory}/holds.map)\n`;

/** The rule that holds a TCP connection. Further conditions may follow. */
export const HOLD_CONNECTION = `  use_backend held-connections if { date,sub(sess.deadline) lt 0 } ${formatRoomCheck("sess.route")}`;

/**
 * Returns the sections in which TCP connections wait. HAProxy ends a TCP rule as soon as the client has filled a buffer or closed its half of the
 * connection. So the proxy connects to its own port for peers instead, and delays the TLS handshake, during which none of the client's data is sent.
 */
export function formatHoldSections(directory: string): string {
  const timeoutMs = 3 * HOLD_MS;
  return `backend held
  stick-table type string len 64 size 64k expire 1m store conn_cur
backend held-connections
  ${TCP_SETTING}
  timeout connect ${timeoutMs}
  retries 0
  server own abns@fleet-proxy-hold ${peerTls(directory, ",sess.route,")} no-ssl-reuse
listen held-handshakes
  ${TCP_SETTING}
  bind abns@fleet-proxy-hold
  tcp-request inspect-delay ${timeoutMs}
  tcp-request content reject unless { req.ssl_sni -m found }
  tcp-request content set-var(txn.held) req.ssl_sni,field(1,.),field(3,-,0)
  tcp-request content track-sc0 var(txn.held) table held
  tcp-request content lua.hold
  use-server current-worker if { stopping }
  server current-worker abns@fleet-proxy-hold weight 0
  server peers 127.0.0.1:${PEER_PORT}
`;
}
