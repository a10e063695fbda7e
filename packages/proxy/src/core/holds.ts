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

local function read_ms(txn) return txn.f:date() * 1000 + txn.f:date_us() // 1000 end

local function take_place(txn, route, state)
  local window, now = windows[route] or {}, read_ms(txn)
  windows[route] = window
  for i = 1, ${WINDOW.size} do
    if window[i] == nil or window[i].expiry <= now then
      window[i] = { expiry = now + (route:match("%-h%d+$") and ${WINDOW.requestMs} or ${WINDOW.connectionMs}) }
      state.place = window[i]
      return true
    end
  end
end

core.register_action("free-place", { "http-res" }, function(txn)
  local state = txn:get_priv()
  if type(state) == "table" and state.place then state.place.expiry = 0 end
  return act.CONTINUE
end)

-- Returns the length of a request's next sleep, or nothing if it may go on. Once it is released, state.patience is its time to find a place.
local function choose_delay(txn, state)
  local route, interval = txn:get_var("txn.held"), math.min(50 + state.position, 500)
  local is_held = tonumber(deadlines:lookup(route) or 0) > txn.f:date()
  -- Depending on its version, HAProxy returns a number or a boolean.
  local is_stopping = txn.f:stopping() == 1 or txn.f:stopping() == true
  if state.patience then
    if state.patience > 0 and not (is_stopping or is_held or take_place(txn, route, state)) then
      local delay = math.min(state.patience, interval)
      state.patience = state.patience - delay
      return delay
    end
    state.patience = nil
  elseif state.waited > 0 and (is_stopping or (not is_held and txn.f:nbsrv("at-" .. route) > 0)) then
    state.patience = state.position * ${WINDOW.patienceMs}
    return state.position * ${RELEASE_INTERVAL_MS}
  end
  if is_held and not is_stopping and state.waited < ${HOLD_MS} then
    state.waited = state.waited + interval
    return interval
  end
end

-- In a TCP rule, a busy HAProxy 2.6 can miss the end of core.msleep. So the action returns, and asks to be called again.
core.register_action("hold", { "tcp-req", "http-req" }, function(txn)
  local state, now = txn:get_priv(), read_ms(txn)
  if type(state) ~= "table" then
    state = { position = math.max(1, txn.f:sc0_conn_cur() or 1), waited = 0, since = now, due = now }
    txn:set_priv(state)
  end
  if now >= state.due or now < state.since then
    local delay = choose_delay(txn, state)
    if delay == nil then return act.CONTINUE end
    state.since, state.due = now, now + delay
  end
  act.wake_time(state.due - now)
  return act.YIELD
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
