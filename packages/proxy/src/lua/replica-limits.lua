-- Limits the requests in a replica, but only while they pile up inside it. See core/overload.ts.
--
-- A request for the health page serves as a probe, because it waits in the application's queue like any other. When it is answered, the requests
-- that were sent before it have left that queue. Those of them that are still open, such as WebSockets, are *settled* and do not count. The limit is
-- the settled requests plus a *window* of new ones, which the replica can work off in a short time.
--
-- A burst would fill the replica for seconds before a probe is late. So the window closes as soon as a probe is not prompt, but it opens again
-- quickly until a late probe has *proven* that there is a queue.

-- The window holds the work of this time, but at least this many requests.
local WINDOW_MS, WINDOW_MIN = 200, 2
-- By how much a probe may exceed its usual time to be prompt, and by how much it must exceed it to be late.
local PROMPT_MS, LATE_MS = 50, 500
-- The shortest interval between two probes of a replica without a limit.
local PROBE_MS = 250
local PROBE_TIMEOUT_S = 10
-- A limit is lifted after this time without a waiting request.
local CALM_MS = 3000

local function ask(replica, request)
  local address, port = replica.server:get_addr():match("^(.*):(%d+)$")
  local socket = core.tcp()
  socket:settimeout(PROBE_TIMEOUT_S)
  local is_answered = socket:connect(address, tonumber(port)) and socket:send(request) and socket:receive(1)
  socket:close()
  return is_answered
end

local function set_window(replica, window)
  replica.is_proven = window and replica.is_proven
  replica.window = window and math.min(replica.ceiling, math.floor(window))
  local limit = window and math.min(replica.ceiling, replica.settled + replica.window) or replica.ceiling
  replica.server:set_maxconn(tostring(limit))
end

-- Returns the window after a probe was answered, or nil for no limit.
local function choose_window(replica, probe, took_ms)
  local is_prompt = took_ms <= replica.usual_ms + PROMPT_MS
  if not replica.is_proven then return not is_prompt and 2 * replica.window or nil end
  if probe.is_late and not probe.is_alone then return 1 end
  local window = math.max(WINDOW_MIN, replica.rate * (replica.usual_ms + WINDOW_MS))
  return is_prompt and math.max(window, 2 * replica.window) or window
end

local function finish_probe(replica, probe)
  local stats, took_ms = replica.server:get_stats(), QUEUES.read_ms() - probe.sent_ms
  replica.settled = math.max(0, stats.scur - (stats.stot - probe.started))
  -- With nothing ahead of it, a probe shows how long the page itself takes, which may have changed.
  replica.usual_ms = math.max(0, probe.is_alone and took_ms or math.min(replica.usual_ms, took_ms))
  if replica.window then set_window(replica, choose_window(replica, probe, took_ms)) end
end

local function start_probe(replica, stats, request, now_ms)
  local is_alone = replica.window == 1 and stats.scur <= replica.settled + 1
  local probe = { sent_ms = now_ms, started = stats.stot, is_alone = is_alone }
  replica.probe, replica.probed_ms = probe, now_ms
  core.register_task(function()
    local is_done, is_answered = pcall(ask, replica, request)
    if is_done and is_answered and replica.probe == probe then finish_probe(replica, probe) end
    replica.probe = nil
  end)
end

local function await_probe(replica, stats, now_ms)
  local probe = replica.probe
  local delay_ms = now_ms - probe.sent_ms - replica.usual_ms
  if delay_ms > LATE_MS and not probe.is_late then
    probe.is_late, replica.is_proven, replica.needed_ms = true, true, now_ms
    set_window(replica, 1)
  elseif delay_ms > PROMPT_MS and not replica.window then
    replica.needed_ms = now_ms
    set_window(replica, math.max(WINDOW_MIN, stats.scur - replica.settled))
  end
end

local function adjust_replica(replica, request, watch, now_ms)
  local stats = replica.stats
  QUEUES.measure_rate(replica, stats.stot - stats.scur, now_ms)
  replica.settled = math.min(replica.settled, stats.scur)
  if replica.probe then return await_probe(replica, stats, now_ms) end
  if stats.status:match("^DOWN") then return end
  if replica.window and watch.waiting > 0 then replica.needed_ms = now_ms end
  if replica.window and math.abs(now_ms - replica.needed_ms) >= CALM_MS then set_window(replica, nil) end
  local is_suspicious = stats.scur - replica.settled >= SETTINGS.suspicious_requests
  if replica.window or (is_suspicious and math.abs(now_ms - replica.probed_ms) >= PROBE_MS) then
    start_probe(replica, stats, request, now_ms)
  end
end

-- Requests that wait in a backend are passed to a backup server only when one of its connections ends, or when its limit is set.
local function wake_backups(name)
  for id, server in pairs(core.backends[name].servers) do
    if id:sub(1, 1) == "p" then server:set_maxconn("1000000") end
  end
end

core.register_action("watch-replicas", { "http-req" }, function(txn, path, host, ceiling)
  local name = txn.f:be_name()
  local checked = core.backends["at" .. name:match("%-.*")].servers
  local request = "GET " .. path .. " HTTP/1.1\r\nHost: " .. host .. "\r\nConnection: close\r\n\r\n"
  QUEUES.watch(name, {
    prepare = function(replica, id)
      replica.ceiling, replica.usual_ms = tonumber(ceiling), checked[id]:get_stats().check_duration or 0
      replica.rate, replica.settled, replica.probed_ms = 0, 0, 0
    end,
    adjust = function(watch, replicas, now_ms)
      for _, replica in ipairs(replicas) do adjust_replica(replica, request, watch, now_ms) end
      if watch.waiting > 0 and core.backends[name]:get_stats().act == 0 then wake_backups(name) end
    end,
    release = function(replica) set_window(replica, nil) end,
  })
end, 3)

-- Returns the replica with the fewest requests that are open or waiting.
core.register_fetches("least_busy", function(txn)
  local best, fewest = "none", math.huge
  local watch = QUEUES.watches[txn.f:be_name()]
  for id in pairs(watch and watch.slots or {}) do
    -- These fetches also accept BACKEND/SERVER, but HAProxy 2.6 then overwrites the slash in Lua's own string.
    local is_up, count = txn.f:srv_is_up(id), txn.f:srv_conn(id) + txn.f:srv_queue(id)
    if (is_up == true or is_up == 1) and count < fewest then best, fewest = id, count end
  end
  return best
end)
