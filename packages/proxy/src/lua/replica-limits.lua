-- Limits the requests in a replica, but only while they pile up inside it. See core/overload.ts.
--
-- A request for the health page serves as a probe, because it waits in the application's queue like any other. When it
-- is answered, the requests that were sent before it have left that queue. Those of them that are still open, such as
-- WebSockets, are *settled* and do not count. The limit is the settled requests plus a *window* of new ones. The window
-- starts with the requests that are open, and doubles until proofs.lua finds a queue.

-- Once a queue is proven, the window holds the work of this time, but at least this many requests.
local WINDOW_MS, WINDOW_MIN = 200, 2
-- By how much a probe may exceed its usual time to be prompt.
local PROMPT_MS = 50
-- A replica is silent if it has answered nothing for this many times the mean time of its requests, within these
-- bounds.
local SILENCE = { times = 3, min_ms = 1000, max_ms = 5000 }
-- The intervals between the probes of a replica without a limit. The short one applies if its open requests have grown
-- by half.
local PROBE_MS = { growing = 250, steady = 2000 }
-- After a probe, the replica rests for this many times the page's usual time, but for `max_ms` at most.
local REST = { times = 4, max_ms = 1000 }
-- A limit is lifted after this time without a waiting request.
local CALM_MS = 3000

local function ask(replica, page)
  local address, port = replica.server:get_addr():match("^(.*):(%d+)$")
  local socket = core.tcp()
  socket:settimeout(page.timeout_s)
  local is_answered = socket:connect(address, tonumber(port)) and socket:send(page.request) and socket:receive(1)
  socket:close()
  return is_answered
end

-- A request whose client has left is no longer open, but the replica may still have it in its queue.
local function count_abandoned(replica) return replica.stats.cli_abrt - replica.forgotten end

local function apply_window(replica)
  local limit = replica.settled + math.max(1, replica.window - count_abandoned(replica))
  replica.server:set_maxconn(tostring(math.min(replica.ceiling, limit)))
end

local function set_window(replica, window)
  replica.window = math.min(replica.ceiling, math.floor(math.max(WINDOW_MIN, window)))
  apply_window(replica)
end

local function lift_limit(replica)
  replica.window, replica.proof, replica.round_rate = nil, nil, 0
  replica.server:set_maxconn(tostring(replica.ceiling))
end

-- Notes that the first `started` requests of a replica have left its queue.
local function settle(replica, started)
  local stats = replica.stats
  replica.settled = math.max(0, stats.scur - (stats.stot - started))
  replica.forgotten = stats.cli_abrt
end

local function finish_round(replica, watch, now_ms)
  local delay_ms = now_ms - replica.probe.sent_ms - replica.usual_ms
  PROOFS.finish_round(replica, watch.waiting, now_ms)
  local is_queued = replica.proof and delay_ms > PROMPT_MS
  set_window(replica, is_queued and replica.rate * (replica.usual_ms + WINDOW_MS) or 2 * replica.window)
end

local function finish_probe(replica, watch, now_ms)
  local probe = replica.probe
  replica.stats = replica.server:get_stats()
  settle(replica, probe.started)
  if not PROOFS.was_refuted(replica, now_ms) then replica.usual_ms = math.max(0, math.min(replica.usual_ms, now_ms - probe.sent_ms)) end
  local is_prompt = now_ms - probe.sent_ms <= replica.usual_ms + PROMPT_MS
  if is_prompt and not replica.window then replica.request_ms = replica.stats.rtime end
  if not replica.window then return end
  -- The rest of a probe that has already had a round is too short to be judged.
  if replica.round.at_ms == probe.sent_ms then finish_round(replica, watch, now_ms) else apply_window(replica) end
  if not replica.proof and (is_prompt or watch.waiting == 0) then lift_limit(replica) end
end

local function is_silent(replica, now_ms)
  local mean_ms = replica.stats.rtime
  local patience_ms = mean_ms > 0 and math.max(SILENCE.min_ms, SILENCE.times * mean_ms) or SILENCE.max_ms
  return now_ms - replica.heard_ms > math.min(SILENCE.max_ms, patience_ms)
end

-- The open requests of a silent replica may be long polls, so they stop counting. Abandoned ones still count, because
-- nothing shows that they have ended.
local function break_silence(replica, now_ms)
  replica.settled, replica.heard_ms = replica.stats.scur, now_ms
  if not replica.proof and count_abandoned(replica) == 0 then set_window(replica, 2 * replica.window) end
  PROOFS.start_round(replica, now_ms)
end

local function start_probe(replica, page, watch, now_ms)
  local stats = replica.stats
  replica.probe, replica.probed_open = { sent_ms = now_ms, started = stats.stot }, stats.scur
  PROOFS.start_round(replica, now_ms)
  core.register_task(function()
    local is_done, is_answered = pcall(ask, replica, page)
    if is_done and is_answered then finish_probe(replica, watch, WATCHES.read_ms()) end
    replica.probe, replica.probed_ms = nil, WATCHES.read_ms()
  end)
end

local function await_probe(replica, watch, now_ms)
  local stats = replica.stats
  if now_ms - replica.probe.sent_ms <= replica.usual_ms + PROMPT_MS then return end
  if not replica.window then
    replica.needed_ms, replica.heard_ms, replica.forgotten = now_ms, now_ms, stats.cli_abrt
    return set_window(replica, stats.scur - replica.settled)
  end
  if PROOFS.is_round_over(replica, now_ms) then
    settle(replica, replica.round.started)
    finish_round(replica, watch, now_ms)
    PROOFS.start_round(replica, now_ms)
  elseif is_silent(replica, now_ms) then
    break_silence(replica, now_ms)
  end
  apply_window(replica)
end

local function needs_probe(replica, now_ms)
  local open, rested_ms = replica.stats.scur, math.abs(now_ms - replica.probed_ms)
  if rested_ms < math.min(REST.max_ms, REST.times * replica.usual_ms) or replica.stats.status:match("^DOWN") then return false end
  if replica.window then return true end
  local interval_ms = open > 1.5 * replica.probed_open and PROBE_MS.growing or PROBE_MS.steady
  return open - replica.settled >= SETTINGS.suspicious_requests and rested_ms >= interval_ms
end

local function adjust_replica(replica, page, watch, now_ms)
  local stats = replica.stats
  local answers = PROOFS.count_answers(stats)
  WATCHES.measure_rate(replica, answers, now_ms)
  if answers ~= replica.answers then replica.answers, replica.heard_ms = answers, now_ms end
  replica.settled, replica.probed_open = math.min(replica.settled, stats.scur), math.min(replica.probed_open, 2 * stats.scur)
  if watch.waiting > 0 then replica.needed_ms = now_ms end
  if replica.probe then return await_probe(replica, watch, now_ms) end
  if replica.window and math.abs(now_ms - replica.needed_ms) >= CALM_MS then lift_limit(replica) end
  if needs_probe(replica, now_ms) then start_probe(replica, page, watch, now_ms) end
end

-- Requests that wait in a backend are passed to a backup server only when one of its connections ends, or when its
-- limit is set.
local function wake_backups(name)
  for id, server in pairs(core.backends[name].servers) do
    if id:sub(1, 1) == "p" then server:set_maxconn("1000000") end
  end
end

-- Returns the servers with some name in all backends of the same route that contain the replicas on this machine.
local function list_servers(name, id)
  local servers = {}
  for _, kind in ipairs({ "at", "here", "open" }) do
    local backend = core.backends[kind .. name:match("%-.*")]
    servers[#servers + 1] = backend and backend.servers[id]
  end
  return servers
end

core.register_action("watch-replicas", { "http-req" }, function(txn, path, host, timeout_s, ceiling)
  local name = txn.f:be_name()
  local checked = core.backends["at" .. name:match("%-.*")].servers
  local request = "GET " .. path .. " HTTP/1.1\r\nHost: " .. host .. "\r\nConnection: close\r\n\r\n"
  local page = { request = request, timeout_s = tonumber(timeout_s) }
  WATCHES.start(name, {
    prepare = function(replica, id)
      local stats = checked[id]:get_stats()
      replica.ceiling, replica.servers = tonumber(ceiling), list_servers(name, id)
      replica.usual_ms = (stats.check_status or ""):match("L7OK") and stats.check_duration or 0
      replica.request_ms = replica.server:get_stats().rtime
      replica.rate, replica.settled, replica.probed_ms, replica.probed_open, replica.round_rate = 0, 0, 0, 0, 0
      replica.forgotten, replica.refuted_ms = 0, 0
    end,
    adjust = function(watch, replicas, now_ms)
      local has_proof = false
      for _, replica in ipairs(replicas) do
        adjust_replica(replica, page, watch, now_ms)
        has_proof = has_proof or replica.proof ~= nil
      end
      -- Callers that held their requests back would keep a window from filling, and so prevent the proof.
      WATCHES.announce(watch, has_proof)
      if watch.waiting > 0 and core.backends[name]:get_stats().act == 0 then wake_backups(name) end
    end,
    release = lift_limit,
  })
end, 4)

-- Returns the replica with the fewest requests that are open or waiting.
core.register_fetches("least_busy", function(txn)
  local best, fewest = "none", math.huge
  local watch = WATCHES.running[txn.f:be_name()]
  for id in pairs(watch and watch.slots or {}) do
    -- These fetches also accept BACKEND/SERVER, but HAProxy 2.6 then overwrites the slash in Lua's own string.
    local is_up, count = txn.f:srv_is_up(id), txn.f:srv_conn(id) + txn.f:srv_queue(id)
    if (is_up == true or is_up == 1) and count < fewest then best, fewest = id, count end
  end
  return best
end)
