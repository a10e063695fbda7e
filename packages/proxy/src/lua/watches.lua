-- Measures a backend ten times a second while it is busy, and lets its queue and its limits follow. See
-- core/overload.ts.

local TICK_MS = 100
-- A watch ends after this time without a need for it.
local CALM_MS = 5000
-- The interval at which rates are measured, and the part of the best rate that remains after each interval.
local RATE_MS, RATE_DECAY = 500, 0.9
-- The interval at which an empty slot is read.
local EMPTY_SLOT_MS = 1000

local WATCHED_MAP = SETTINGS.directory .. "/watched.map"

-- What the other scripts use. `running` has the watches by the name of their backend.
WATCHES = { running = {} }

function WATCHES.read_ms()
  local now = core.now()
  return now.sec * 1000 + now.usec // 1000
end

-- Updates `meter.rate`, the best recent number of finished requests per millisecond. The current rate falls with a
-- limit, and would drag it down.
function WATCHES.measure_rate(meter, finished, now_ms)
  local elapsed_ms = now_ms - (meter.measured_ms or now_ms)
  if elapsed_ms >= RATE_MS then
    meter.rate = math.max(RATE_DECAY * meter.rate, (finished - meter.finished) / elapsed_ms)
  elseif meter.measured_ms and elapsed_ms >= 0 then
    return
  end
  meter.measured_ms, meter.finished = now_ms, finished
end

-- Returns the slots of a backend by their names, without its backups. The other scripts keep their own state in these
-- tables.
local function create_slots(name)
  local slots = {}
  for id, server in pairs(core.backends[name].servers) do
    if id:sub(1, 1) == "r" then slots[id] = { server = server } end
  end
  return slots
end

-- Sets `stats` for the slots that are in use, and returns them. Most slots are empty, and reading them would be most of
-- a tick's work.
local function read_slots(slots, now_ms)
  local used = {}
  for _, slot in pairs(slots) do
    if math.abs(now_ms - (slot.empty_ms or 0)) >= EMPTY_SLOT_MS then
      slot.stats = slot.server:get_stats()
      local is_off = slot.stats.status:match("^MAINT") or slot.stats.status:match("^DRAIN")
      if is_off and slot.stats.scur == 0 then slot.empty_ms = now_ms else used[#used + 1] = slot end
    end
  end
  return used
end

-- Sets `watch.waiting` and `watch.open`, and returns the slots that are in use.
local function count_requests(watch, stats, now_ms)
  local used = read_slots(watch.slots, now_ms)
  -- A request waits in the queue of a server if it has already been assigned to one.
  watch.waiting, watch.open = stats.qcur, 0
  for _, slot in ipairs(used) do
    watch.waiting, watch.open = watch.waiting + slot.stats.qcur, watch.open + slot.stats.scur
  end
  return used
end

local function count_abandoned(slots)
  local count = 0
  for _, slot in pairs(slots) do count = count + slot.stats.cli_abrt end
  return count
end

local function step(watch, now_ms)
  local stats = core.backends[watch.name]:get_stats()
  local used = count_requests(watch, stats, now_ms)
  -- The missing requests may be at a slot that has just been filled. They would count as finished now, and later as
  -- clients that have left.
  if watch.waiting + watch.open < stats.scur then
    for _, slot in pairs(watch.slots) do slot.empty_ms = nil end
    used = count_requests(watch, stats, now_ms)
  end
  local finished = stats.connect + stats.reuse - watch.open - count_abandoned(watch.slots)
  PROCESSOR.look(now_ms)
  WATCHES.measure_rate(watch, finished, now_ms)
  WATCHES.measure_rate(watch.leaving, stats.stot - stats.scur - stats.dreq - finished, now_ms)
  QUEUES.adjust(watch, stats.scur, finished, now_ms)
  if watch.waiting > 0 or (stats.stot ~= watch.arrived and stats.scur >= SETTINGS.peer_floor) then watch.needed_ms = now_ms end
  watch.arrived = stats.stot
  watch.limits.adjust(watch, used, now_ms)
  watch.streams = 0
end

local function run(watch)
  repeat
    step(watch, WATCHES.read_ms())
    core.msleep(TICK_MS)
  until math.abs(WATCHES.read_ms() - watch.needed_ms) >= CALM_MS
end

-- Decides whether a backend tells its callers about its queue, so that they open no more connections.
function WATCHES.announce(watch, is_announced)
  if watch.is_announced ~= is_announced then core.set_map(WATCHED_MAP, watch.name, is_announced and "announced" or "quiet") end
  watch.is_announced = is_announced
end

-- Starts to watch a backend. `limits.prepare` and `limits.release` are called for each slot at the start and the end,
-- and `limits.adjust` at each tick.
function WATCHES.start(name, limits)
  if WATCHES.running[name] then return end
  local now_ms = WATCHES.read_ms()
  local watch = { name = name, limits = limits, slots = create_slots(name), rate = 0, leaving = { rate = 0 }, streams = 0, needed_ms = now_ms }
  QUEUES.prepare(watch, now_ms)
  for id, slot in pairs(watch.slots) do limits.prepare(slot, id) end
  WATCHES.running[name] = watch
  WATCHES.announce(watch, false)
  core.register_task(function()
    local is_done, problem = pcall(run, watch)
    if not is_done then core.Warning("the limits of " .. name .. " have failed: " .. tostring(problem)) end
    for _, slot in pairs(watch.slots) do limits.release(slot) end
    core.del_map(WATCHED_MAP, name)
    WATCHES.running[name] = nil
  end)
end

-- Watches a backend whose limits are fixed.
core.register_action("watch-queue", { "http-req" }, function(txn)
  local function do_nothing() end
  WATCHES.start(txn.f:be_name(), { prepare = do_nothing, adjust = do_nothing, release = do_nothing })
end)
