// Finds machines that are dead, cut off or hung, without the help of fleetd.
//
// Each machine is checked twice: its kernel must accept a connection, and its proxy must answer a request. Earlier releases answer it with an error, which is enough.
//
// - A machine that fails one of the checks is *suspect*. It gets no new traffic if a better machine has a replica, and its connections stay open.
//   A false alarm, as packet loss or a busy CPU can cause, therefore costs no request.
// - A machine that keeps failing both checks is *lost*. Its connections are closed, so that their clients can reconnect.
//
// A handshake for every replica would be too expensive, and `track` cannot follow a slot to another machine. So a script applies the results by
// setting the weights of servers, while fleetd sets their addresses and states.
import { memoize } from "@keelson/types";
import type { Backend } from "./backends.ts";
import { DOMAIN, type Endpoint, type ProxiedService, type Table } from "./table.ts";

export const MACHINE_SCRIPT = "machines.lua";
/** The file that passes the {@link MachineSlots} to the next fleetd. */
export const MACHINE_SLOTS_FILE = "checked-machines";

/** For each server of the checking backends, `ADDRESS PORT`, or an empty string if it is unused. */
export type MachineSlots = readonly string[];

/** The route of the request that checks a proxy. No service can have this name. */
const CHECK_ROUTE = "_-h0";
/** The rule with which the frontend for other proxies answers that request. */
export const ANSWER_CHECK = `http-request return status 204 if { var(sess.route) -m str ${CHECK_ROUTE} }`;

/** Slots are added in batches, because that needs a reload. */
const SLOT_BATCH = 16;
const TICK_MS = 250;
/** Time for which both checks must stay down until a machine is lost. */
const LOST_MS = 5_000;

const listPeers = memoize(({ slots }: ProxiedService): string[] =>
  slots
    .flatMap(({ peer, local, fallback }) => ((local ?? fallback?.local) ? [] : (peer ?? fallback?.peer ?? [])))
    .map(({ address, port }) => `${address} ${port}`),
);

/** Gives each other machine of a table a slot. A machine keeps its previous slot, and with it the results of its checks. */
export function assignMachineSlots({ services }: Table, previous: MachineSlots = []): MachineSlots {
  const wanted = new Set(services.flatMap((service) => listPeers(service)));
  const added = [...wanted.difference(new Set(previous))];
  const needed = previous.filter((slot) => slot !== "").length + added.length;
  const length = SLOT_BATCH * Math.ceil(Math.max(1, previous.length, needed) / SLOT_BATCH);
  // A slot is not reused in the same update, since its machine would seem healthy while it still has traffic.
  const fill = (old = "") => (old === "" ? (added.shift() ?? "") : wanted.has(old) ? old : "");
  const slots = Array.from({ length }, (_, i) => fill(previous[i]));
  return slots.every((slot, i) => slot === previous[i]) ? previous : slots;
}

function parseSlot(slot: string): Endpoint | undefined {
  const [address = "", port] = slot.split(" ");
  return port === undefined ? undefined : { address, port: Number(port) };
}

/**
 * Returns a section that starts all checks at the same moment, if there are few machines. HAProxy also wakes up for the checks of unused slots, which
 * costs little only if they coincide. In a large cluster, the handshakes must be spread instead.
 */
export const formatCheckTiming = (slots: MachineSlots): string =>
  slots.length <= SLOT_BATCH ? "global\n  max-spread-checks 1\n" : "";

/** Returns the backends that check machines. A silent kernel is found within 4 seconds, since `inter` is also the timeout, and a hung proxy within 6. */
export function listMachineChecks(slots: MachineSlots, directory: string): Backend[] {
  const define = (name: string, settings: readonly string[], options: string): Backend => ({
    name,
    settings,
    servers: slots.map((slot, i) => ({
      name: `m${i}`,
      options: `check ${options} fastinter 10ms rise 1`,
      endpoint: parseSlot(slot),
      off: "maint",
      hasPort: true,
      afterChange: "fleet-refresh",
    })),
  });
  return [
    define("machine-kernels", [], "inter 500ms downinter 250ms fall 7"),
    define(
      "machine-proxies",
      // A check that ended with the handshake would close the connection while the other proxy sends its session tickets. That proxy would log an error,
      // and each check would need a full handshake.
      [
        "option tcp-check",
        "timeout connect 1500ms",
        `tcp-check connect default linger sni 0-0-${CHECK_ROUTE}.${DOMAIN}`,
        'tcp-check send "GET / HTTP/1.0\\r\\n\\r\\n"',
        "tcp-check expect string HTTP/1.",
      ],
      // Handshakes are the largest cost of an idle proxy. One that fails may be overloaded, so it gets no more of them.
      `ssl crt ${directory}/proxy.pem ca-file ${directory}/trusted.pem verify required inter 3s downinter 3s fall 2`,
    ),
  ];
}

export const MACHINE_SCRIPT_TEXT = `local GOOD, SUSPECT, LOST = 0, 1, 2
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
    new_ranks[address] = new_failing_ms[address] >= ${LOST_MS} and LOST or SUSPECT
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
    core.msleep(${TICK_MS})
    local counts = core.backends["machine-kernels"]:get_stats().act .. " " .. core.backends["machine-proxies"]:get_stats().act
    if counts ~= last_counts or next(ranks) then
      last_counts = counts
      refresh(${TICK_MS})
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
`;
