-- Decides for replica-limits.lua whether a replica has a queue inside it. See core/overload.ts.
--
-- A slow probe is only a suspicion, because the health page itself may be slow. So the replica's window doubles in each
-- *round*, and a queue is *proven* when a larger window has not made the replica finish more requests. A round ends
-- with the probe, or when the replica has worked off its window, because the page may hang, and Node answers a new
-- connection only after many used ones.

-- By how much a probe must exceed its usual time to be late, and by how much on a machine that is short of processor
-- time.
local LATE_MS, STARVED_MS = 500, 200
-- A doubled window has helped if the rate of the replica has risen by this factor.
local GAIN_MIN = 1.3
-- Requests have waited in the replica only if they took this many times as long as usual.
local SLOWDOWN_MIN = 1.5
-- A first round proves a queue if its requests take `request_ms`. The replica must have kept the share `rate` of its
-- rate, which it would not if something that it waits for had become slow.
local DANGER = { request_ms = 1000, rate = 0.4 }
-- A round proves a queue if its requests take this long, and some of their clients have left.
local LEAVING_MS = 2500
-- While the probes stay late, a proof expires after this time.
local PROOF_MS = 10000
-- A proof is refuted if the small window has passed less than the share `rate` of the requests that the large one would
-- have, and those are at least `requests`. The page's time then counts as its usual one for `for_ms`.
local REFUTATION = { rate = 0.35, requests = 8, for_ms = 30000 }

-- What replica-limits.lua calls.
PROOFS = {}

-- A WebSocket or a stream counts as soon as its response begins.
local function count_answers(stats) return stats.hrsp_1xx + stats.hrsp_2xx + stats.hrsp_3xx + stats.hrsp_4xx + stats.hrsp_5xx end
PROOFS.count_answers = count_answers

local function mark(replica, now_ms)
  local stats = replica.stats
  return { at_ms = now_ms, started = stats.stot, answers = count_answers(stats), abandoned = stats.cli_abrt }
end

-- Several backends lead to one replica. What one of them gains from a larger window, another one may lose.
local function count_all_answers(replica)
  local count = 0
  for _, server in ipairs(replica.servers) do count = count + count_answers(server:get_stats()) end
  return count
end

-- Returns how many requests have been answered or abandoned in each millisecond since a mark.
local function measure_passing(replica, since, now_ms)
  local passed = count_answers(replica.stats) - since.answers + replica.stats.cli_abrt - since.abandoned
  return passed / math.max(1, now_ms - since.at_ms)
end

function PROOFS.start_round(replica, now_ms)
  replica.round = mark(replica, now_ms)
  replica.round.open, replica.round.ahead = replica.stats.scur, replica.stats.scur - replica.settled
  replica.round.all_answers = count_all_answers(replica)
  local proof = replica.proof
  if proof and replica.round.ahead <= replica.window then proof.shrunk = proof.shrunk or replica.round end
end

-- Returns whether a round proves a queue, if its probe was late and its requests were slow.
local function proves_queue(replica, rate, request_ms)
  if request_ms > LEAVING_MS and replica.stats.cli_abrt > replica.round.abandoned then return true end
  if rate == 0 then return false end
  if replica.round_rate > 0 then return rate < GAIN_MIN * replica.round_rate end
  -- A doubled window of slow requests would outlast its clients, and the health checks.
  return request_ms > DANGER.request_ms and rate >= DANGER.rate * replica.rate
end

-- A replica with a queue does as much with the small window as before. If it does not, it waits for something else, and
-- so does its health page.
local function is_refuted(replica, now_ms)
  local proof = replica.proof
  if not proof.shrunk then return false end
  local expected = proof.passing_rate * (now_ms - proof.shrunk.at_ms)
  local passing_rate = measure_passing(replica, proof.shrunk, now_ms)
  return expected >= REFUTATION.requests and passing_rate < REFUTATION.rate * proof.passing_rate
end

-- Returns whether a round is over although its probe has not been answered.
function PROOFS.is_round_over(replica, now_ms)
  local round = replica.round
  local is_worked_off = count_answers(replica.stats) - round.answers >= math.max(1, round.ahead)
  return is_worked_off and now_ms - round.at_ms > replica.usual_ms + LATE_MS
end

-- Returns whether a proof has lately been refuted, so that the slow health page counts as normal.
function PROOFS.was_refuted(replica, now_ms) return math.abs(now_ms - replica.refuted_ms) < REFUTATION.for_ms end

-- Sets or clears `replica.proof`. A refutation also restores the window. `waiting` is the length of the backend's
-- queue.
function PROOFS.finish_round(replica, waiting, now_ms)
  local probe_ms = now_ms - replica.probe.sent_ms
  local delay_ms = probe_ms - replica.usual_ms
  local rate = (count_all_answers(replica) - replica.round.all_answers) / math.max(1, now_ms - replica.round.at_ms)
  local passing_rate = measure_passing(replica, replica.round, now_ms)
  -- The requests that have settled during the round are long ones, which say nothing about a queue.
  local ended = math.max(0, replica.round.open - replica.settled)
  local request_ms = passing_rate > 0 and ended / passing_rate or math.huge
  local is_late = delay_ms > LATE_MS
  local is_slow = request_ms > math.max(LATE_MS, SLOWDOWN_MIN * replica.request_ms)
  -- A larger window cannot help a replica that lacks processor time, unless its requests are long anyway.
  local is_starved = PROCESSOR.is_short and delay_ms > STARVED_MS and (is_slow or replica.request_ms < LATE_MS)
  local proof = replica.proof
  if is_starved or not proof then
    local is_proven = is_starved or (is_late and is_slow and waiting > 0 and proves_queue(replica, rate, request_ms))
    if is_proven then replica.proof = { window = replica.window, passing_rate = passing_rate, at_ms = now_ms } end
  elseif is_late and is_refuted(replica, now_ms) then
    replica.usual_ms, replica.refuted_ms, replica.proof = probe_ms, now_ms, nil
    replica.window = math.max(replica.window, proof.window)
  elseif is_late and (not is_slow or math.abs(now_ms - proof.at_ms) > PROOF_MS) then
    replica.proof = nil
  end
  -- A single round of a small window has too few requests for a rate.
  local shrunk = proof and proof.shrunk
  replica.round_rate = shrunk and (count_all_answers(replica) - shrunk.all_answers) / math.max(1, now_ms - shrunk.at_ms) or rate
end
