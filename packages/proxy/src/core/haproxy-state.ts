import { memoize } from "@keelson/types";
import { locateReplica } from "./addresses.ts";
import { type Backend, backendsOf, formatBackend } from "./backends.ts";
import { mapCallers } from "./callers.ts";
import { type CertificateFiles, formatCertificates, listCertificates } from "./certificates.ts";
import { formatFrontends, type HaproxyHost } from "./frontends.ts";
import { listRuleFiles } from "./host-rules.ts";
import { LOCAL_MAP, listLocalHops } from "./local-hop.ts";
import {
  assignMachineSlots,
  formatCheckTiming,
  listMachineChecks,
  MACHINE_SLOTS_FILE,
  type MachineSlots,
} from "./machine-checks.ts";
import { WATCHED_MAP } from "./overload.ts";
import { checkTable } from "./syntax.ts";
import type { ProxiedService, ProxyKeys, Table } from "./table.ts";

/** A table in HAProxy's terms. */
export interface HaproxyState {
  readonly directory: string;
  readonly frontends: string;
  readonly backends: readonly Backend[];
  readonly machines: MachineSlots;
  /** Entries by the name of their file. */
  readonly maps: Readonly<Record<string, ReadonlyMap<string, string>>>;
  /** Contents by the name of their file. HAProxy reads these only at a reload. */
  readonly fixedFiles: Readonly<Record<string, string>>;
  readonly certificates: CertificateFiles;
}

/** @throws AssertionError for an invalid table */
export function haproxyState(table: Table, keys: ProxyKeys, host: HaproxyHost, previous?: MachineSlots): HaproxyState {
  checkTable(table, keys);
  const { directory } = host;
  const machines = assignMachineSlots(table, previous);
  return {
    directory,
    frontends: formatCheckTiming(machines) + formatFrontends(table, keys, host),
    backends: [
      ...listChecks(machines, directory),
      ...table.services.flatMap((service) => listBackends(service, directory)),
    ],
    machines,
    maps: mapsOf(table, keys),
    fixedFiles: {
      "proxy.pem": keys.own,
      "trusted.pem": keys.trusted,
      [WATCHED_MAP]: "",
      ...listRuleFiles(table.ingress, directory),
    },
    certificates: listCertificates(keys),
  };
}

const SERVICE_MAPS = ["machines.map", "containers.map", "routes.map", "holds.map", LOCAL_MAP] as const;
type MapEntry = readonly [map: (typeof SERVICE_MAPS)[number], key: string, value: string];

const listChecks = memoize(listMachineChecks);
const listBackends = memoize(backendsOf);
const formatSection = memoize(formatBackend);

const listEntries = memoize((service: ProxiedService): MapEntry[] => {
  const { name, address, slots, routes } = service;
  const entries: MapEntry[] = [];
  for (const { id, ports } of routes)
    for (const port of ports) entries.push(["routes.map", `${address}:${port}`, `${name}-${id}`]);
  for (const [i, { direct }] of slots.entries()) {
    const ofReplica = direct && locateReplica(service, i);
    if (direct === undefined || ofReplica === undefined) continue;
    entries.push(["routes.map", `${ofReplica}:0`, `${name}-r${i}`], ["machines.map", `${name}-r${i}`, direct.machine]);
    if (direct.container !== undefined) entries.push(["containers.map", `${name}-r${i}`, direct.container]);
  }
  for (const pair of listHolds(service)) entries.push(["holds.map", ...pair]);
  for (const pair of listLocalHops(service)) entries.push([LOCAL_MAP, ...pair]);
  return entries;
});

function mapsOf(table: Table, keys: ProxyKeys): HaproxyState["maps"] {
  const { services, ingress } = table;
  const { groups, allowed } = mapCallers(table);
  const ofServices = new Map(SERVICE_MAPS.map((name) => [name, new Map<string, string>()]));
  for (const service of services)
    for (const [map, key, value] of listEntries(service)) ofServices.get(map)?.set(key, value);
  const flags = (names: readonly string[]) => new Map(names.map((name) => [name, "yes"]));
  const settings = flags(ingress?.isReady === true ? ["ready"] : []);
  if (ingress?.thumbprint !== undefined) settings.set("thumbprint", ingress.thumbprint);
  return {
    ...Object.fromEntries(ofServices),
    // In this order, so that a group has its rights before a container enters it.
    "callers.map": allowed,
    "subnets.map": groups,
    "hosts.map": new Map(ingress?.hosts.map(({ host, prefix, service }) => [`${host}${prefix}/`, `${service}-h0`])),
    "https.map": flags(Object.keys(keys.certificates)),
    "trusted.map": flags(ingress?.trusted ?? []),
    "proxy-protocol.map": flags(ingress?.proxyProtocol ?? []),
    "challenges.map": flags(ingress?.challengeHosts ?? ["*"]),
    "ingress.map": settings,
  };
}

function listHolds({ name, routes, holdUntilMs }: ProxiedService): [route: string, seconds: string][] {
  return holdUntilMs === undefined
    ? []
    : routes.map(({ id }) => [`${name}-${id}`, String(Math.ceil(holdUntilMs / 1_000))]);
}

/** Returns the files by name, the configuration last. With the scripts in ../lua they have the whole state, so that HAProxy can start without fleetd. */
export function haproxyFiles({
  directory,
  frontends,
  backends,
  machines,
  maps,
  fixedFiles,
  certificates,
}: HaproxyState): Map<string, string> {
  const lines = (map: ReadonlyMap<string, string>) => [...map].map(([key, value]) => `${key} ${value}\n`).join("");
  return new Map([
    ...Object.entries(fixedFiles),
    ...formatCertificates(certificates, directory),
    ...Object.entries(maps).map(([name, map]) => [name, lines(map)] as const),
    [MACHINE_SLOTS_FILE, machines.join("\n")],
    ["haproxy.cfg", frontends + backends.map((backend) => formatSection(backend)).join("")],
  ]);
}

function needsReload(before: HaproxyState, after: HaproxyState): boolean {
  const outline = ({ frontends, fixedFiles, backends }: HaproxyState) =>
    JSON.stringify([frontends, fixedFiles, backends.length]);
  const shape = ({ name, settings, servers }: Partial<Backend> = {}) =>
    JSON.stringify([name, settings, servers?.map(({ options }) => options)]);
  const differs = (backend: Backend, i: number) =>
    backend !== before.backends[i] && shape(backend) !== shape(before.backends[i]);
  return outline(before) !== outline(after) || after.backends.some(differs);
}

/** Returns the commands that turn one state into another, except for its certificates; undefined if that needs a reload. Servers are enabled before others are disabled. */
export function haproxyCommands(before: HaproxyState, after: HaproxyState): string[] | undefined {
  if (needsReload(before, after)) return undefined;
  const [leaving, first, last]: [string[], string[], string[]] = [[], [], []];
  for (const [b, { name: backend, servers }] of after.backends.entries()) {
    if (servers === before.backends[b]?.servers) continue;
    for (const [s, { name, endpoint, options, off, hasPort, beforeLeaving, afterChange }] of servers.entries()) {
      const old = before.backends[b]?.servers[s]?.endpoint;
      if (old?.address === endpoint?.address && old?.port === endpoint?.port) continue;
      const set = `set server ${backend}/${name}`;
      if (old !== undefined && beforeLeaving !== undefined) leaving.push(beforeLeaving);
      const hooks = afterChange === undefined ? [] : [afterChange];
      // A backend depends on those before it, so servers are disabled in the opposite order.
      if (endpoint === undefined) last.unshift(`${set} state ${off}`, ...hooks);
      else {
        first.push(`${set} addr ${endpoint.address}${hasPort ? ` port ${endpoint.port}` : ""}`, `${set} state ready`);
        // The checks so far were of another address.
        if (/(?:^| )check /.test(options)) first.push(`${set} health up`);
        first.push(...hooks);
      }
    }
  }
  for (const [name, map] of Object.entries(after.maps)) {
    const [path, old = new Map<string, string>()] = [`${after.directory}/${name}`, before.maps[name]];
    if (!after.frontends.includes(path)) continue;
    for (const [key, value] of map)
      if (old.get(key) !== value) first.push(`${old.has(key) ? "set" : "add"} map ${path} ${key} ${value}`);
    for (const key of old.keys()) if (!map.has(key)) last.push(`del map ${path} ${key}`);
  }
  return [...leaving, ...first, ...last];
}
