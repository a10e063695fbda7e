-- Orders and bounds the queue of a watched backend, and defines the action `lua.enqueue` for the requests that must
-- wait in it. See core/overload.ts.

-- A growing queue counts as long if working it off would take longer than `usual`. `patient` applies to refusals, and
-- during a shortage of processor time, which usually comes from a deploy and ends before a client leaves. `not_growing`
-- applies to a queue that does not grow, which comes from a fixed number of clients, such as a batch job, or from a
-- pause that is over.
local LONG_MS = { usual = 1000, patient = 4000, not_growing = 10000 }
-- A queue grows if its backend has gained this share of its requests, and at least `requests`, in both halves of the
-- last ticks. One jump is no growth.
-- Its order, unlike its refusals, also depends on growth within the last `memory_ms`.
local GROWTH = { ticks = 30, share = 0.1, requests = 4, memory_ms = 3000 }
-- A backend that finishes nothing for this time is stalled. Refusals would not help it, so its queue counts as new when
-- it moves again.
local STALL_MS = 1000
-- A queue is also long if its clients leave at this rate, compared with the rate of finished requests, and at least at
-- `per_ms`.
local LEAVING = { share = 0.1, per_ms = 0.001 }
-- The length of a queue is not judged before it has existed for this time, which its rate needs to be known.
local YOUNG_MS = 1000
-- A long queue overflows at the age of `after_ms`, if it holds at least `requests`.
local OVERFLOW = { after_ms = 3000, requests = 20 }
-- A queue that has overflowed may hold only the work of `length_ms`, until it has stayed below that for `for_ms`.
-- After `max_ms` it must overflow again, because a fixed number of clients that retry at once would keep it full for
-- ever.
local SHEDDING = { length_ms = 500, for_ms = 2000, max_ms = 10000 }
-- Requests that join a moving queue of this length are not logged. Most of their clients may leave, and the log lines
-- would slow the rest down.
local CROWD = 100
-- By frontend, the pause before the first request of a connection joins a queue. See `pause`.
local PAUSE_MS = core.get_info().Version:match("^2%.") and { peers = 100, names = 4 } or {}
-- HAProxy serves the lowest class first.
local FIRST_CLASS = -2047

-- What watches.lua calls.
QUEUES = {}

local function is_growing(watch, requests, now_ms)
  if now_ms - watch.since_ms < YOUNG_MS / 2 then watch.counts = {} end
  local counts = watch.counts
  table.insert(counts, requests)
  if #counts > GROWTH.ticks then table.remove(counts, 1) end
  local middle = counts[(#counts + 1) // 2]
  return math.min(middle - counts[1], requests - middle) >= math.max(GROWTH.requests, GROWTH.share * requests)
end

local function is_long(watch, patience_ms, now_ms)
  if watch.waiting == 0 then return false end
  if watch.leaving.rate > math.max(LEAVING.per_ms, LEAVING.share * watch.rate) then return true end
  return watch.waiting > SETTINGS.peer_floor and now_ms - watch.since_ms >= YOUNG_MS and watch.waiting > watch.rate * patience_ms
end

local function choose_patience_ms(watch, now_ms)
  if watch.room then return LONG_MS.usual end
  if now_ms - watch.grown_ms >= GROWTH.memory_ms then return LONG_MS.not_growing end
  return PROCESSOR.is_short and LONG_MS.patient or LONG_MS.usual
end

-- A long queue is served newest first, because its oldest clients are the next to leave. The requests of each tick then
-- get a class of their own.
local function order_queue(watch, requests, now_ms)
  local is_stalled = now_ms - watch.moved_ms >= STALL_MS
  if watch.waiting == 0 then watch.empty_ms = now_ms end
  if watch.waiting == 0 or is_stalled then watch.since_ms = now_ms end
  watch.is_growing = is_growing(watch, requests, now_ms)
  if watch.is_growing then watch.grown_ms = now_ms end
  local is_newest_first = is_long(watch, choose_patience_ms(watch, now_ms), now_ms)
  watch.class = is_newest_first and watch.class > FIRST_CLASS + 1 and watch.class - 1 or 0
end

-- Sets `watch.room`, the length from which a queue refuses requests. It is nil without an overload.
local function bound_queue(watch, now_ms)
  local room = math.max(SETTINGS.peer_floor, watch.rate * SHEDDING.length_ms)
  local is_standing = now_ms - watch.since_ms >= OVERFLOW.after_ms
  local patience_ms = watch.is_growing and LONG_MS.patient or LONG_MS.not_growing
  local is_overflowing = is_standing and watch.waiting >= OVERFLOW.requests and is_long(watch, patience_ms, now_ms)
  if is_overflowing then watch.overflowed_ms = now_ms end
  local is_kept_full = watch.room and watch.waiting >= room and math.abs(now_ms - watch.overflowed_ms) < SHEDDING.max_ms
  if is_overflowing or is_kept_full then watch.full_ms = now_ms end
  local is_shedding = watch.full_ms and math.abs(now_ms - watch.full_ms) < SHEDDING.for_ms
  watch.room = is_shedding and room or nil
end

-- A full queue still admits a request for each one that has finished, because its old requests must not keep the new
-- ones out.
local function earn_credit(watch, finished)
  local earned = math.max(0, finished - (watch.credited or finished))
  watch.credit = math.min(watch.credit, watch.room or 0) + earned
  watch.credited = finished
end

-- Adds the state of an empty queue to a watch. `since_ms` is the time from which the queue's age counts.
function QUEUES.prepare(watch, now_ms)
  watch.since_ms, watch.empty_ms = now_ms, now_ms
  watch.moved_ms, watch.grown_ms = 0, 0
  watch.credit, watch.class = 0, 0
  watch.counts = {}
end

-- `requests` are those that wait or are open, and `finished` counts all that the servers have finished.
function QUEUES.adjust(watch, requests, finished, now_ms)
  if finished > (watch.credited or finished) then watch.moved_ms = now_ms end
  order_queue(watch, requests, now_ms)
  bound_queue(watch, now_ms)
  watch.is_crowded = watch.waiting >= CROWD and watch.moved_ms == now_ms
  earn_credit(watch, finished)
end

-- WebSockets and server-sent events keep their connections, so they gain nothing by waiting for a used one.
local function is_stream(txn)
  return txn.sf:req_hdr("upgrade") ~= "" or txn.sf:req_hdr("accept"):find("text/event-stream", 1, true) == 1
end

local refusals = {}

local function count_refusal(txn)
  local name = txn.f:be_name()
  refusals[name] = (refusals[name] or 0) + 1
end

core.register_action("count-refusal", { "http-res" }, count_refusal)

core.register_cli({ "fleet-refusals" }, "fleet-refusals", function(applet)
  local lines = {}
  for name, count in pairs(refusals) do lines[#lines + 1] = "refused " .. name .. " " .. count .. "\n" end
  applet:send(table.concat(lines))
end)

local function admit(txn, watch)
  -- The requests that a hold releases are a backlog, and no overload.
  if txn:get_var("txn.held") then watch.since_ms = WATCHES.read_ms() end
  if is_stream(txn) then
    watch.streams = watch.streams + 1
    txn:set_priority_class(FIRST_CLASS)
    return true
  end
  if watch.room and watch.credit < 1 and txn.f:queue(watch.name) >= watch.room then return false end
  watch.credit = math.max(0, watch.credit - 1)
  txn:set_priority_class(watch.class)
  if watch.is_crowded then txn:set_var("txn.is_quiet", true) end
  return true
end

-- After it has switched a connection to HTTP, HAProxy 2.6 must read it once more before the request joins a queue, or
-- it will not notice that the client leaves. Such requests would later flood the replica. That read takes two turns,
-- and has to wait for all pending TLS handshakes.
local function pause(txn, queued_ms)
  local pause_ms, is_first = PAUSE_MS[txn.f:fe_name()], txn.f:http_first_req() == 1
  if not (pause_ms and is_first and txn.req:may_recv()) then return act.CONTINUE end
  if math.abs(WATCHES.read_ms() - queued_ms) >= pause_ms then return act.CONTINUE end
  act.wake_time(pause_ms // 2)
  return act.YIELD
end

-- Sets `txn.queued` to the time of its first call. HAProxy calls it again after each pause.
core.register_action("enqueue", { "http-req" }, function(txn)
  local watch, queued_ms = WATCHES.running[txn.f:be_name()], txn:get_var("txn.queued")
  if not watch then return act.CONTINUE end
  if queued_ms then return pause(txn, queued_ms) end
  queued_ms = WATCHES.read_ms()
  txn:set_var("txn.queued", queued_ms)
  if admit(txn, watch) then return pause(txn, queued_ms) end
  txn:set_var("txn.refused", true)
  txn:set_var("txn.is_quiet", true)
  count_refusal(txn)
  return act.CONTINUE
end)
