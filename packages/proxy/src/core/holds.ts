// Holds requests and new connections while the only replica of a service is being replaced.
//
// The map holds.map lists the routes that are held, each with its deadline, so a hold also ends without fleetd. An entry is added before the last
// server is disabled, and deleted after the new one is enabled. Requests wait in the frontends, because a worker from before a reload never learns of
// the new replica, and must still be able to choose the backend that passes them to the current worker.
import { peerTls, TCP_SETTING } from "./backends.ts";
import { HELD_MAX, HOLD_MS, PEER_PORT, RELEASE_INTERVAL_MS } from "./table.ts";

export const HOLD_SCRIPT = "hold.lua";

/**
 * Only `size` released requests may be unanswered at a time, so the new replica sets the pace. A request gives up its place after `requestMs`, and
 * a TCP connection, whose answer is not visible, after `connectionMs`. Nobody waits for a place longer than `patienceMs` for each request ahead of it.
 */
const WINDOW = { size: 8, requestMs: 3_000, connectionMs: 50, patienceMs: 25 } as const;

/** Returns the script with the action `lua.hold`. It counts its own sleeps, so that a clock that is set back cannot prolong the wait. */
export const formatHoldScript = (
  directory: string,
): string => `local deadlines = Map.new("${directory}/holds.map", Map._str)

local windows = {}

local function take_place(txn, route)
  local window, now = windows[route] or {}, txn.f:date() * 1000 + txn.f:date_us() // 1000
  windows[route] = window
  for i = 1, ${WINDOW.size} do
    if window[i] == nil or window[i].expiry <= now then
      window[i] = { expiry = now + (route:match("%-h%d+$") and ${WINDOW.requestMs} or ${WINDOW.connectionMs}) }
      txn:set_priv(window[i])
      return true
    end
  end
end

core.register_action("free-place", { "http-res" }, function(txn)
  local place = txn:get_priv()
  if type(place) == "table" then place.expiry = 0 end
end)

core.register_action("hold", { "tcp-req", "http-req" }, function(txn)
  local route, position = txn:get_var("txn.held"), txn.f:sc0_conn_cur() or 1
  local function is_held() return tonumber(deadlines:lookup(route) or 0) > txn.f:date() end
  -- Depending on its version, HAProxy returns a number or a boolean.
  local function is_stopping() return txn.f:stopping() == 1 or txn.f:stopping() == true end
  local interval, waited = math.min(50 + position, 500), 0
  while is_held() and not is_stopping() and waited < ${HOLD_MS} do
    core.msleep(interval)
    waited = waited + interval
    if is_stopping() or (not is_held() and txn.f:nbsrv("at-" .. route) > 0) then
      core.msleep(position * ${RELEASE_INTERVAL_MS})
      for left = position * ${WINDOW.patienceMs}, 1, -interval do
        if is_stopping() or is_held() or take_place(txn, route) then break end
        core.msleep(math.min(left, interval))
      end
    end
  end
end)
`;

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
