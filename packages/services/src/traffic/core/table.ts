import { type Ingress, type ProxiedService, type Route, type Slot, SYNTAX, type Table } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { Runtime, ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { listNetworks, parseReplicaUnit, replicaUnit, specsOf } from "@keelson/service-records/schemas";
import { type MachineId, memoize, type UnitName } from "@keelson/types";
import { hostNames, routesOf } from "../../core/names.ts";
import { instancesOf } from "../../core/units.ts";
import { isEjected } from "../../replicas/core/error-rates/ejections.ts";
import { isReady, mayHaveTraffic } from "../../replicas/core/health/report.ts";
import { failsOpen, mergeHealthChecks } from "../../replicas/core/health-check.ts";
import { listReadyStandIns } from "../../replicas/core/repair/handover.ts";
import { hasEnded } from "../../replicas/core/rollout/ends.ts";
import { limitSpares } from "../../replicas/core/rollout/spares.ts";
import { listGroups } from "./groups.ts";
import { findHoldDeadline } from "./holds.ts";
import { listHostRules, listListenerRules } from "./host-rules.ts";
import { listRelays, listUdpRoutes } from "./local-routes.ts";
import { findOpenPorts } from "./open-ports.ts";
import { findShortcut } from "./shortcut.ts";
import { TableCache } from "./table-cache.ts";

/** A replica on this machine. */
export interface LocalReplica {
  readonly runtime: Runtime;
  readonly address: string;
  /** The port of `Port=auto`. */
  readonly autoPort?: number;
  readonly isReady: boolean;
  /** Whether it has exited or fails its checks, as opposed to being stopped or started. */
  readonly isUnhealthy?: boolean;
  /** See `canFailOpen`. */
  readonly isFallback?: boolean;
  /** The Host header with which its health check passes, if it refuses `localhost`. */
  readonly healthHost?: string;
  /** See `HealthReport.openPorts`. */
  readonly openPorts?: readonly number[];
  /** Whether its container has ever been seen waiting for datagrams. */
  readonly usesUdp?: boolean;
}

/** What only this machine knows. */
export interface LocalState {
  readonly machineId: MachineId;
  readonly nowMs: number;
  readonly peerPort: number | undefined;
  readonly replicas: ReadonlyMap<UnitName, LocalReplica>;
  readonly subnets: Table["subnets"];
  readonly previous: Table | undefined;
}

/** Returns the table of this machine's proxy. */
export function tableOf(view: ServiceView, local: LocalState, cache = new TableCache()): Table {
  const all = view.listedServices();
  const records = all.filter((record) => specsOf(record).length > 0 && !record.wanted.runtime.isJob);
  const previous = new Map(local.previous?.services.map((service) => [service.name, service]));
  // In /etc/hosts such a name would hide the machine.
  const machineNames = new Set(view.fleet.machines().map(({ record }) => record.name));
  const calculate = (record: ServiceRecord): ProxiedService => {
    const service = serviceOf(view, record, local, previous.get(record.name));
    return {
      ...service,
      shortcut: findShortcut(record, service),
      udpRoutes: listUdpRoutes(service, local.replicas),
      names: service.routes.length === 0 ? [] : service.names.filter((name) => !machineNames.has(name)),
      // As under Docker, a service has names only while it has containers.
      ...(hasEnded(record) ? { names: [], localNames: [] } : {}),
    };
  };
  const awaited = listAwaitedStarts(view.all("service"));
  const hosted = new Set(local.replicas.keys().map((unit) => parseReplicaUnit(unit)?.service));
  const services = records.map((record) => {
    const last = previous.get(record.name);
    // A hold ends by the clock, and the record of another service decides whether this one is needed early.
    const isVolatile = hosted.has(record.name) || last?.holdUntilMs !== undefined || awaited.has(record.name);
    return cache.read(last, isVolatile, () => calculate(record));
  });
  // A record that cannot be read at all is no reason to stop its traffic.
  const frozen = view.unreadableServices().filter((name) => view.listedService(name) === undefined);
  services.push(...frozen.flatMap((name) => previous.get(name) ?? []).map((one) => refreshSlots(view, one, local)));
  const ingress = view.ingressMachines.includes(local.machineId)
    ? keepRules(ingressOf(view, records, local.machineId, local.previous?.ingress), local.previous?.ingress, frozen)
    : undefined;
  return {
    range: view.range,
    services,
    subnets: local.subnets,
    groups: listGroups(all, local),
    relays: listRelays(view, records, local.machineId, ingress),
    blocksMetadata: view.single("network")?.blocksMetadata,
    blocksRouting: view.single("network")?.blocksRouting,
    ingress,
  };
}

/** Follows the replicas of a service whose names and ports stay as they were. */
function refreshSlots(view: ServiceView, service: ProxiedService, local: LocalState): ProxiedService {
  const slots = service.slots.map((slot, i) => slotOf(view, replicaUnit(service.name, i), local, slot, service.routes));
  return { ...service, slots, holdUntilMs: undefined, openPorts: undefined, shortcut: undefined, udpRoutes: undefined };
}

/** Adds the hosts, ports and maintenance pages that some services had in the previous table, unless another service has taken them. */
function keepRules(ingress: Ingress, previous: Ingress | undefined, services: readonly string[]): Ingress {
  const hosts = (previous?.hosts ?? []).filter(
    ({ service, host, prefix }) =>
      services.includes(service) && !ingress.hosts.some((rule) => rule.host === host && rule.prefix === prefix),
  );
  const listeners = (previous?.listeners ?? []).filter(
    ({ service, port }) => services.includes(service) && !ingress.listeners.some((rule) => rule.port === port),
  );
  const pages = Object.entries(previous?.maintenance ?? {}).filter(([service]) => services.includes(service));
  return {
    ...ingress,
    hosts: [...ingress.hosts, ...hosts],
    listeners: [...ingress.listeners, ...listeners],
    maintenance: pages.length === 0 ? ingress.maintenance : { ...ingress.maintenance, ...Object.fromEntries(pages) },
  };
}

function serviceOf(
  view: ServiceView,
  record: ServiceRecord,
  local: LocalState,
  previous: ProxiedService | undefined,
): ProxiedService {
  const { name, address } = record;
  const specs = specsOf(record);
  const indexes = [...instancesOf(view, name)].map((unit) =>
    unit.requirements.service === undefined ? 0 : (parseReplicaUnit(unit.name)?.index ?? 0),
  );
  const needed = Math.max(record.wanted.settings.replicas + limitSpares(record.wanted), ...indexes) + 1;
  // The number of slots grows in steps and never shrinks, since each change is a reload.
  const step = [4, 6].find((count) => count >= needed) ?? 2 ** Math.ceil(Math.log2(needed));
  const length = Math.max(step, previous?.slots.length ?? 0);
  const units = Array.from({ length }, (_, i) => replicaUnit(name, i));
  const runtimes = [
    ...specs.map(({ runtime }) => runtime),
    ...units.flatMap((unit) => local.replicas.get(unit)?.runtime ?? []),
  ];
  const healthPaths = new Set(runtimes.map(({ healthPath }) => healthPath));
  const ready = units.flatMap((unit) => local.replicas.get(unit) ?? []).filter(({ isReady }) => isReady);
  const healthHosts = [...new Set(ready.map(({ healthHost }) => healthHost))];
  const byId = Map.groupBy(
    runtimes.flatMap((runtime) => routesOf(runtime)),
    ({ id }) => id,
  );
  const routes = [...byId].map(
    ([id, same]): Route => ({ id, ports: [...new Set(same.map(({ exposed }) => exposed))] }),
  );
  const rank = ({ id }: Route) => (id === "all" ? "z" : id);
  const slots = units.map((unit, i) => slotOf(view, unit, local, previous?.slots[i], routes));
  const holdUntilMs = findHoldDeadline(view, record, local, slots, previous);
  return {
    name,
    address,
    names: [...new Set(specs.flatMap((spec) => hostNames(name, spec)))],
    localNames: [...new Set(specs.flatMap(({ settings }) => settings.localNames ?? []))],
    approvedNames: record.approvedNames,
    openPorts: findOpenPorts(view, { name, routes, slots, holdUntilMs }, local),
    networks: listNetworks(record.wanted),
    // Like a user, a project that a deploy removes is out at once, even if that deploy pauses.
    callers: record.wanted.settings.allowFrom,
    // One path serves all replicas. While revisions disagree, the proxy checks only the port.
    healthPath: healthPaths.size === 1 && healthHosts.length <= 1 ? [...healthPaths][0] : undefined,
    healthHost: ready.length === 0 ? previous?.healthHost : healthHosts[0],
    healthCheck: mergeHealthChecks(specs, failsOpen(record)),
    failsOpen: failsOpen(record),
    maxConnections: record.wanted.settings.maxConnections,
    isSticky: record.wanted.settings.isSticky,
    isGrpc: record.wanted.settings.isGrpc,
    routes: routes.sort((a, b) => (rank(a) < rank(b) ? -1 : 1)),
    slots,
    lastIndex: record.wanted.runtime.isGlobal ? undefined : record.wanted.settings.replicas,
    isSingle:
      record.wanted.settings.replicas <= 1 &&
      (record.wanted.hasVolumes || view.fleet.pin(replicaUnit(name, 1)) !== undefined),
    holdUntilMs,
  };
}

function slotOf(
  view: ServiceView,
  name: UnitName,
  local: LocalState,
  previous: Slot | undefined,
  routes: readonly Route[],
): Slot {
  const hasOwnName = routes.some(({ id }) => id === "all");
  const here = local.replicas.get(name);
  const target = view.fleet.unit(name)?.target;
  const machine = target === undefined ? undefined : (addressOf(view, target) ?? previous?.direct?.machine);
  const direct =
    hasOwnName && machine !== undefined
      ? { machine, container: here?.runtime.network === "bridge" ? here.address : undefined }
      : undefined;
  const route = (ready: Pick<Slot, "peer" | "local">): Slot =>
    isEjected(view, name) ? { fallback: ready, direct } : { ...ready, direct };
  if (here !== undefined && (here.isReady || isNeededEarly(view, name)))
    return route(routeLocally(here, local, routes));
  const peer = remotePeer(view, name, local.machineId, previous?.peer);
  if (peer !== undefined) return route({ peer });
  return { direct, fallback: findFallback(view, name, local, previous?.peer ?? previous?.fallback?.peer, routes) };
}

/**
 * Returns the port of a replica for each route that it can serve. A deploy can give a port another route, for example when `Port=3000` becomes
 * `Port=3000/http`. Callers then switch at once, so the replicas of the other revision must serve that route too, if they have its port.
 */
function mapPorts({ runtime, autoPort, openPorts = [] }: LocalReplica, routes: readonly Route[]) {
  const own = routesOf(runtime, autoPort);
  const borrowed = routes.flatMap(({ id, ports }) => {
    const declared = own.find(({ exposed }) => ports.includes(exposed));
    const port = declared?.port ?? ports.find((one) => openPorts.includes(one));
    return port === undefined ? [] : { id, port };
  });
  return Object.fromEntries([...borrowed, ...own].map(({ id, port }) => [id, port]));
}

function routeLocally(here: LocalReplica, local: LocalState, routes: readonly Route[]): Pick<Slot, "peer" | "local"> {
  const ports = mapPorts(here, routes);
  const peer =
    local.peerPort === undefined
      ? undefined
      : { machineId: local.machineId, address: "127.0.0.1", port: local.peerPort };
  return { peer, local: { address: here.address, ports } };
}

/** Returns the way to a replica that is not ready, if it can fail open. As in {@link remotePeer}, a missing state removes nothing. */
function findFallback(
  view: ServiceView,
  name: UnitName,
  local: LocalState,
  previous: Slot["peer"],
  routes: readonly Route[],
): Slot["fallback"] {
  const [here, unit, states] = [local.replicas.get(name), view.fleet.unit(name), view.fleet.states(name)];
  if (!failsOpen(view.listedService(parseReplicaUnit(name)?.service ?? ""))) return undefined;
  if (here?.isFallback === true) return routeLocally(here, local, routes);
  if (unit === undefined) return undefined;
  for (const machineId of [unit.target, ...(unit.displacedFrom ?? []), previous?.machineId]) {
    if (machineId === undefined || machineId === local.machineId) continue;
    const [state, address, port] = [
      states.get(machineId),
      addressOf(view, machineId),
      view.get("proxy", machineId)?.peerPort,
    ];
    if (state?.isFallback === true && address !== undefined && port !== undefined)
      return { peer: { machineId, address, port } };
    // A machine that returns publishes its units first, and the port of its proxy last.
    const mayServe = state === undefined || mayHaveTraffic(state);
    if (port === undefined && mayServe && machineId === previous?.machineId) return { peer: previous };
  }
  return undefined;
}

/**
 * A missing state removes nothing: an expired lease may only mean that a fleetd is down, and the proxy finds dead machines by its own checks. A slot
 * changes when its machine reports that the replica is not ready or has left, or when the replica is ready elsewhere.
 */
function remotePeer(view: ServiceView, name: UnitName, self: MachineId, previous: Slot["peer"]): Slot["peer"] {
  const unit = view.fleet.unit(name);
  if (unit?.requirements.service === undefined) return undefined;
  const { target = "" } = unit;
  const states = view.fleet.states(name);
  if (states.get(target)?.end !== undefined) return undefined;
  const isServing = isReady(states.get(target)) || isNeededEarly(view, name);
  const machineId = isServing ? target : listReadyStandIns(view.fleet, unit)[0];
  if (machineId !== undefined && machineId !== self) {
    const [address, port] = [addressOf(view, machineId), view.get("proxy", machineId)?.peerPort];
    if (address !== undefined && port !== undefined) return { machineId, address, port };
  }
  if (previous === undefined || previous.machineId === self) return undefined;
  const state = states.get(previous.machineId);
  if (state !== undefined) return isReady(state) ? previous : undefined;
  const hasLeft = target !== previous.machineId && view.get("proxy", previous.machineId) !== undefined;
  return hasLeft ? undefined : previous;
}

/** Reports whether a replica gets traffic before it is ready: its service is new, and a service that may have to initialize it has stopped waiting. */
function isNeededEarly(view: ServiceView, unit: UnitName): boolean {
  const service = parseReplicaUnit(unit)?.service ?? "";
  const record = view.get("service", service);
  if (record === undefined || record.good !== undefined || record.phase === "destroying") return false;
  return listAwaitedStarts(view.all("service")).has(service);
}

const listAwaitedStarts = memoize(
  (records: ReadonlyMap<string, ServiceRecord>) =>
    new Set(records.values().flatMap(({ after, afterStart = [] }) => (after.length === 0 ? afterStart : []))),
);

/** A machine announces its own address, which must not break the configuration of others. */
function addressOf(view: ServiceView, id: MachineId): string | undefined {
  if (view.get("proxy", id)?.isEmbedded === true) return "127.0.0.1";
  const address = view.fleet.machine(id)?.record.publicIp ?? "";
  return SYNTAX.address.test(address) && (!address.includes(":") || URL.canParse(`tcp://[${address}]`))
    ? address
    : undefined;
}

function ingressOf(
  view: ServiceView,
  records: readonly ServiceRecord[],
  machineId: MachineId,
  previous?: Ingress,
): Ingress {
  const hosts = listHostRules(records);
  const { trusted = [], proxyProtocol, acme, hasAccessLog, floatingAddress } = view.single("ingress") ?? {};
  const pages = records.flatMap(({ name, maintenance }) =>
    maintenance === undefined ? [] : [[name, maintenance] as const],
  );
  return {
    hosts,
    maintenance: pages.length === 0 ? undefined : Object.fromEntries(pages),
    hasAccessLog,
    floating: floatingAddress ? describeFloating(view, floatingAddress, machineId, previous?.floating) : undefined,
    listeners: listListenerRules(records, hosts).map((listener) => keepRoute(view, listener)),
    trusted,
    proxyProtocol,
    challengeHosts: listChallengeHosts(view),
    thumbprint: acme && view.single("acme-account")?.thumbprint,
    isReady: Object.keys(view.fleet.cordonsOf(machineId)).length === 0,
  };
}

/**
 * If only one version declares the target of a port, that route can have another port in the other version. The port
 * may follow the route only if the deploy has given it that other target.
 */
function keepRoute(view: ServiceView, listener: Ingress["listeners"][number]): Ingress["listeners"][number] {
  const { wanted, good } = view.listedService(listener.service) ?? {};
  if (wanted === undefined || good === undefined) return listener;
  const findRoute = ({ runtime }: Spec, port?: number) => routesOf(runtime).find(({ exposed }) => exposed === port)?.id;
  const before = findRoute(good, listener.target);
  const after = findRoute(wanted, listener.target);
  if ((before === undefined) === (after === undefined)) return listener;
  const nextTarget = wanted.settings.listeners.find(({ port }) => port === listener.port)?.target;
  const isRenumbered = before !== undefined && findRoute(wanted, nextTarget) === before;
  return isRenumbered ? listener : { ...listener, route: "all" };
}

/** While a machine is away, the previous peers stay: its fleetd may be down while its keepalived runs, and both would then take the address. */
function describeFloating(
  view: ServiceView,
  address: string,
  self: MachineId,
  previous: Ingress["floating"],
): Ingress["floating"] {
  const own = addressOf(view, self) ?? previous?.own;
  const others = view.ingressMachines.filter((id) => id !== self).map((id) => addressOf(view, id));
  const peers = new Set([...others, ...(others.includes(undefined) ? (previous?.peers ?? []) : [])]);
  return own === undefined ? undefined : { address, own, peers: [...peers].flatMap((peer) => peer ?? []).sort() };
}

/** Returns the hosts with an open order. Challenges for other hosts belong to applications. A controller of 0.4.0 does not record its orders. */
function listChallengeHosts(view: ServiceView): string[] | undefined {
  if (!view.fleet.supports("recordedOrders")) return undefined;
  return [...view.all("certificate")].flatMap(([host, { order }]) =>
    order !== undefined && SYNTAX.host.test(host) ? host : [],
  );
}
