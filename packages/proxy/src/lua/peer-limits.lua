-- Sets how many requests a backend may have open at each other proxy. See core/overload.ts.
--
-- Each open request needs its own TLS connection, and a handshake costs as much as several requests. So connections
-- that exist may always be used, and only new ones are rationed: they may double at each tick, unless the machine is
-- short of processor time or the other proxy has a queue.

local FLOOR = SETTINGS.peer_floor
-- Number of connections that a server may gain in a tick, even if it has fewer than that.
local GROWTH_MIN = 16
-- While the processor is short, handshakes may use this part of the time that the machine gets. One of them costs both
-- proxies about `HANDSHAKE_MS`.
local HANDSHAKE_SHARE, HANDSHAKE_MS = 0.1, 3.4
-- A handshake counts once if the requests take `duration_ms`, and more often if they are shorter.
local PRICE = { duration_ms = 1000, min = 0.5, max = 10 }
-- Time for which another proxy's word about its queue holds.
local QUEUE_MS = 500

-- The handshakes that all backends together may still make while the processor is short.
local budget = { handshakes = 0, filled_ms = 0 }

-- Returns what a new connection costs of the budget. Short requests gain little from it, because they soon free a
-- connection that exists.
local function choose_price(watch, now_ms)
  local duration_ms = math.min(now_ms - watch.empty_ms, watch.rate > 0 and watch.open / watch.rate or math.huge)
  return math.max(PRICE.min, math.min(PRICE.max, PRICE.duration_ms / duration_ms))
end

-- Returns how many new connections the budget allows for a backend.
local function take_handshakes(watch, now_ms)
  local earned = math.abs(now_ms - budget.filled_ms) * PROCESSOR.usage * HANDSHAKE_SHARE / HANDSHAKE_MS
  local available, price = math.min(GROWTH_MIN, budget.handshakes + earned), choose_price(watch, now_ms)
  local granted = math.min(watch.waiting, math.floor(available / price))
  budget.handshakes, budget.filled_ms = available - granted * price, now_ms
  return granted
end

local function set_limit(peer, limit)
  peer.limit = math.max(FLOOR, limit)
  peer.server:set_maxconn(tostring(peer.limit))
end

-- Lowers the limit of a peer by one for each response that has reported a queue, and returns whether that report still
-- holds.
local function follow_reports(peer, now_ms)
  if peer.reports > 0 then
    peer.limit = math.min(peer.limit, peer.stats.scur) - peer.reports
    peer.reports, peer.queue_ms, peer.is_lowered = 0, now_ms, true
  end
  return math.abs(now_ms - peer.queue_ms) < QUEUE_MS
end

-- Sets the limit of a peer to the connections that it has. It does not follow those that HAProxy 2.6 has opened beyond
-- the limit, or it would rise at each tick.
local function reset_limit(peer)
  local stats = peer.stats
  local connections = stats.scur + (stats.idle_conn_cur or 0) + (stats.safe_conn_cur or 0)
  peer.limit = math.max(FLOOR, peer.is_lowered and connections or math.min(peer.limit, connections))
  peer.is_lowered = false
end

local function share(peers, count)
  table.sort(peers, function(a, b) return a.limit < b.limit end)
  for i, peer in ipairs(peers) do peer.limit = peer.limit + (count + #peers - i) // #peers end
end

local function adjust(watch, peers, now_ms)
  local usable, growing = {}, {}
  for _, peer in ipairs(peers) do
    if not follow_reports(peer, now_ms) then
      reset_limit(peer)
      if peer.stats.status == "no check" and peer.stats.weight > 0 then growing[#growing + 1] = peer end
    end
    if peer.stats.scur > 0 then usable[#usable + 1] = peer end
  end
  if not PROCESSOR.is_short then
    for _, peer in ipairs(growing) do peer.limit = peer.limit + math.max(GROWTH_MIN, peer.limit) end
  elseif #growing > 0 then
    share(growing, take_handshakes(watch, now_ms))
  end
  share(usable, math.min(watch.waiting, watch.streams))
  for _, peer in ipairs(peers) do set_limit(peer, peer.limit) end
end

local function set_floor(peer) set_limit(peer, FLOOR) end

local function prepare(peer)
  peer.reports, peer.queue_ms, peer.is_lowered = 0, 0, true
  set_floor(peer)
end

core.register_action("watch-peers", { "http-req" }, function(txn)
  WATCHES.start(txn.f:be_name(), { prepare = prepare, adjust = adjust, release = set_floor })
end)

core.register_action("note-queue", { "http-res" }, function(txn)
  local watch = WATCHES.running[txn.f:be_name()]
  local peer = watch and watch.slots[txn.f:srv_name()]
  if peer then peer.reports = peer.reports + 1 end
end)
