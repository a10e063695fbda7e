-- Defines the action `lua.hold`, which core/holds.ts uses. It counts its own sleeps, so that a clock that is set back cannot prolong the wait.

-- Only `size` released requests may be unanswered at a time, so the new replica sets the pace. A request gives up its place after `request_ms`, and
-- a TCP connection, whose answer is not visible, after `connection_ms`. Nobody waits for a place longer than `patience_ms` for each request ahead of it.
local WINDOW = { size = 8, request_ms = 3000, connection_ms = 50, patience_ms = 25 }

local deadlines = Map.new(SETTINGS.directory .. "/holds.map", Map._str)

local windows = {}

local function read_ms(txn) return txn.f:date() * 1000 + txn.f:date_us() // 1000 end

local function take_place(txn, route, state)
  local window, now = windows[route] or {}, read_ms(txn)
  windows[route] = window
  for i = 1, WINDOW.size do
    if window[i] == nil or window[i].expiry <= now then
      window[i] = { expiry = now + (route:match("%-h%d+$") and WINDOW.request_ms or WINDOW.connection_ms) }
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
    state.patience = state.position * WINDOW.patience_ms
    return state.position * SETTINGS.release_interval_ms
  end
  if is_held and not is_stopping and state.waited < SETTINGS.hold_ms then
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
