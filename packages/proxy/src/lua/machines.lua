-- Applies the results of the checks in core/machine-checks.ts, and defines the commands and converters that depend on them.

local TICK_MS = 250
-- Time for which both checks must stay down until a machine is lost.
local LOST_MS = 5000

local GOOD, SUSPECT, LOST = 0, 1, 2
-- These tables are indexed by address, and contain only machines with a problem.
local ranks, unreachable, failing_ms = {}, {}, {}
local has_changed = false

-- Returns the servers of a backend that are other proxies.
local function list_peers(name)
  local prefix, peers = ({ to = "r", get = "r", at = "p" })[name:match("^%a+")], {}
  for id, server in pairs(core.backends[name].servers) do
    if id:sub(1, 1) == prefix then peers[id] = server end
  end
  return peers
end

local function rank_of(server) return ranks[server:get_addr()] or GOOD end
local function is_enabled(server) return server:get_stats().status == "no check" end

local function balance(name)
  local peers, best = list_peers(name), next(ranks) and SUSPECT or GOOD
  for _, server in pairs(peers) do
    if rank_of(server) < best and is_enabled(server) then best = GOOD end
  end
  -- Weights are raised first, so that the backend always has a server.
  for _, server in pairs(peers) do
    if rank_of(server) <= best and server:get_weight() == 0 then server:set_weight("1") end
  end
  for _, server in pairs(peers) do
    if rank_of(server) > best then server:set_weight("0") end
    -- GET requests are left to their TCP timeout, after which they are retried.
    if rank_of(server) == LOST and not name:match("^get") then server:shut_sess() end
  end
end

local function list_down(name)
  local down = {}
  for _, server in pairs(core.backends[name].servers) do
    if server:get_stats().status:match("^DOWN") then down[server:get_addr()] = true end
  end
  return down
end

local function refresh(elapsed_ms)
  local kernels, proxies = list_down("machine-kernels"), list_down("machine-proxies")
  local new_ranks, new_failing_ms = {}, {}
  for address in pairs(proxies) do new_ranks[address] = SUSPECT end
  for address in pairs(kernels) do
    new_failing_ms[address] = proxies[address] and (failing_ms[address] or 0) + elapsed_ms or 0
    new_ranks[address] = new_failing_ms[address] >= LOST_MS and LOST or SUSPECT
  end
  for address in pairs(ranks) do has_changed = has_changed or new_ranks[address] == nil end
  for address, rank in pairs(new_ranks) do
    if rank ~= ranks[address] then
      has_changed = true
      core.Warning("proxy " .. address .. (rank == LOST and " is unreachable, closing its connections" or " does not answer, preferring other machines"))
    end
  end
  ranks, unreachable, failing_ms = new_ranks, kernels, new_failing_ms
end

-- While nothing is wrong, only the numbers of machines that pass are read.
local last_counts
core.register_task(function()
  while true do
    core.msleep(TICK_MS)
    local counts = core.backends["machine-kernels"]:get_stats().act .. " " .. core.backends["machine-proxies"]:get_stats().act
    if counts ~= last_counts or next(ranks) then
      last_counts = counts
      refresh(TICK_MS)
    end
    if has_changed then
      has_changed = false
      for name in pairs(core.backends) do
        balance(name)
        core.yield()
      end
    end
  end
end)

core.register_cli({ "fleet-refresh" }, "fleet-refresh", function()
  last_counts = nil
  refresh(0)
end)
core.register_cli({ "fleet-balance" }, "fleet-balance <backend>", function(_, _, name) balance(name) end)
-- Once a slot has a new machine, its old connections can no longer be told from the new ones.
core.register_cli({ "fleet-leave" }, "fleet-leave <backend> <server>", function(_, _, name, id)
  local server = core.backends[name].servers[id]
  if rank_of(server) == SUSPECT then refresh(0) end
  if unreachable[server:get_addr()] and not name:match("^get") then server:shut_sess() end
end)

local function has_healthy(name) return core.backends[name]:get_stats().act > 0 end
core.register_converters("has_healthy", function(name) return tostring(has_healthy(name)) end)

-- Reports whether a route has a fallback on this machine. The backend "open-" makes no regular checks, so a replica that has refused its check in "at-" does not count.
core.register_converters("has_fallback", function(route)
  local checked = core.backends["at-" .. route].servers
  for id, server in pairs(core.backends["open-" .. route].servers) do
    local stats = checked[id]:get_stats()
    if stats.tracked then stats = core.backends[stats.tracked:match("^[^/]+")].servers[id]:get_stats() end
    local is_refusing = stats.status:match("^DOWN") and (stats.check_status or ""):match("L4CON")
    if not is_refusing and not server:get_stats().status:match("^[DM]") then return "true" end
  end
  return "false"
end)

-- Returns the name of a server if it gets new traffic. Otherwise, the load balancer chooses.
core.register_converters("usable_peer", function(id, name)
  local server = core.backends[name].servers[id]
  return server and server:get_weight() > 0 and is_enabled(server) and id or "none"
end)

-- Chooses a machine other than the one that a request came from. An unknown name leaves the choice to the load balancer.
core.register_fetches("next_machine", function(txn)
  local name, source, ids = txn.f:be_name(), txn.f:src(), {}
  if has_healthy(name) then return "none" end
  for id, server in pairs(list_peers(name)) do
    local address = server:get_addr():match("^%[?(.-)%]?:%d+$")
    if address ~= source and server:get_weight() > 0 and is_enabled(server) then ids[#ids + 1] = id end
  end
  return #ids > 0 and ids[math.random(#ids)] or "none"
end)
