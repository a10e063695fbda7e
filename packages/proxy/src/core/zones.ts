// The names that each caller knows. Containers also know the services in their networks by the names that Docker would give them.
import { memoize } from "@keelson/types";
import { addressAt, locateReplica } from "./addresses.ts";
import { mayCall, STRANGERS } from "./callers.ts";
import { SYNTAX } from "./syntax.ts";
import { DOMAIN, type Group, type ProxiedService } from "./table.ts";

/** Addresses by host name. */
export type Zone = ReadonlyMap<string, readonly string[]>;

type Named = Pick<ProxiedService, "names" | "localNames" | "networks">;

/** Returns the project of a service and its names there, the main one first. They follow from its names of the form `NAME.PROJECT.fleet.internal`. */
function findProject({ names }: Named): { project: string | undefined; own: string[] } {
  const labels = names.map((name) => name.split(".")).filter((one) => one.slice(2).join(".") === DOMAIN);
  return { project: labels[0]?.[1], own: labels.map(([name = ""]) => name) };
}

/**
 * Returns a service without the names that only the credential of its project has chosen. For callers of other
 * projects, such a name must neither hide a public domain nor compete for a short name.
 */
function keepApprovedNames(service: ProxiedService): ProxiedService {
  const { approvedNames, names, localNames, networks } = service;
  if (approvedNames === undefined) return service;
  const isApproved = (name: string) => approvedNames.includes(name);
  return {
    ...service,
    names: names.filter(isApproved),
    localNames: localNames?.filter(isApproved),
    networks: networks?.map((network) => ({ ...network, aliases: network.aliases?.filter(isApproved) })),
  };
}

/** Adds `NAME.NETWORK`. */
const withNetwork = (names: readonly string[], network: string): string[] =>
  [...names, ...names.map((name) => `${name}.${network.toLowerCase()}`)].filter((name) => SYNTAX.host.test(name));

/** Returns the names by which the containers in its networks call a service. */
export function listLocalNames(service: Named): string[] {
  const { localNames = [], networks = [] } = service;
  const { own } = findProject(service);
  if (own.length === 0) return [];
  return [
    ...new Set(networks.flatMap(({ name, aliases = [] }) => withNetwork([...own, ...localNames, ...aliases], name))),
  ];
}

/** Returns the names that Compose 2 and Compose 1 give the Nth container of a service. */
export function listContainerNames(service: Named, index: number): string[] {
  const { project, own } = findProject(service);
  if (project === undefined) return [];
  const names = ["-", "_"].flatMap((separator) => own.slice(0, 1).map((one) => [project, one, index].join(separator)));
  return (service.networks ?? []).flatMap(({ name }) => withNetwork(names, name));
}

/** Returns the default host name of a replica's container. It is one DNS label without underscores, which Java refuses in URLs. */
export function nameHost(service: Named & { readonly name: string }, index: number): string {
  const { project, own } = findProject(service);
  const usual = [project, own[0], index].join("-");
  return (project === undefined || usual.length > 63 ? `${service.name}-${index}` : usual).replaceAll("_", "-");
}

/** Returns the numbers of the replicas that have an address of their own. */
const listIndexes = ({ routes, slots }: ProxiedService): number[] =>
  routes.some(({ id }) => id === "all") ? [...slots.keys()].slice(1, 256) : [];

/** Returns the numbers of the replicas behind `tasks.NAME`. Those that exist only during a deploy are left out. */
const listTasks = (service: ProxiedService): number[] =>
  listIndexes(service).filter((i) => service.slots[i]?.direct !== undefined && i <= (service.lastIndex ?? i));

/** Returns a text that changes with everything that the zones read of a service. */
export const summarizeNames = memoize((service: ProxiedService): string => {
  const { name, address, names, localNames, networks, callers, routes, slots } = service;
  return JSON.stringify([
    name,
    address,
    names,
    localNames,
    service.approvedNames,
    networks,
    callers,
    routes,
    slots.length,
    listTasks(service),
  ]);
});

/** Returns the names that are the same for every caller, including the programs of the machine. */
export function createClusterZone(services: readonly ProxiedService[]): Zone {
  return new Map(
    services.flatMap((service) => {
      const { address, names } = service;
      const full = names.filter((name) => name.endsWith(DOMAIN));
      return [
        ...names.map((name) => [name, [address]] as const),
        ...listIndexes(service).flatMap((i) => full.map((name) => [`${i}.${name}`, [addressAt(address, i)]] as const)),
      ];
    }),
  );
}

/**
 * Returns `SERVICE.PROJECT` for the services that a project may call. musl does not try the search domains for a name with a dot. For all other
 * callers, a name such as `web.dev` is a public domain.
 */
function* listQualifiedNames(services: readonly ProxiedService[], caller: Group): Iterable<[string, string[]]> {
  for (const service of services) {
    if (!mayCall(caller, service)) continue;
    const { project, own } = findProject(service);
    for (const name of own) yield [`${name}.${project}`, [service.address]];
  }
}

/** Returns the names that some services have in the networks of a caller. As under Docker, several services can have the same one. */
function createNetworkZone(services: readonly ProxiedService[], caller: Group): Zone {
  const members = services.flatMap((service) => {
    const networks = service.networks?.filter(({ name }) => caller.networks.includes(name)) ?? [];
    return networks.length === 0 ? [] : { ...service, networks };
  });
  const [derived, chosen] = [new Map<string, string[]>(), new Map<string, string[]>()];
  for (const service of members) {
    const { address, slots } = service;
    const { own } = findProject(service);
    const tasks = listTasks(service).map((i) => addressAt(address, i));
    for (const name of tasks.length > 0 ? own : []) derived.set(`tasks.${name}`, tasks);
    for (const i of listIndexes(service).length > 0 ? slots.keys() : []) {
      const ofReplica = locateReplica(service, i);
      if (ofReplica !== undefined) derived.set(nameHost(service, i), [ofReplica]);
    }
    for (const i of listIndexes(service))
      for (const name of [...listContainerNames(service, i), ...own.map((one) => `${i}.${one}`)])
        derived.set(name, [addressAt(address, i)]);
    for (const name of listLocalNames(service))
      if (!name.endsWith(`.${DOMAIN}`)) chosen.getOrInsert(name, []).push(address);
  }
  // A client tries its search domains first, and the second one has the services of the project `default`.
  const searched = [...chosen].flatMap(([name, addresses]) =>
    name.includes(".") ? [] : [[`${name}.${caller.project}.${DOMAIN}`, addresses] as const],
  );
  // A name that the user has chosen wins over a derived one.
  return new Map([...derived, ...searched, ...chosen]);
}

/** Returns all names that a group of containers knows. Those of its own project win over those of other projects in its networks. */
export function createGroupZone(services: readonly ProxiedService[], caller: Group, cluster: Zone): Zone {
  const { own = [], others = [] } = Object.groupBy(services, (service) =>
    findProject(service).project === caller.project ? "own" : "others",
  );
  const hidden = (caller.isInternal === true ? services : own).filter((service) => !mayCall(caller, service));
  const zone = new Map(cluster);
  for (const name of createClusterZone(hidden).keys()) zone.delete(name);
  const approved = others.map(keepApprovedNames);
  const isHarmless = (name: string) => !name.includes(".") || name.endsWith(`.${DOMAIN}`);
  const parts = [
    createNetworkZone(approved, caller),
    // An admin has shared the network so that its members find each other, and these names hide no domain.
    [...createNetworkZone(others, caller)].filter(([name]) => isHarmless(name)),
    listQualifiedNames([...approved, ...own], caller),
    createClusterZone(own.filter((service) => mayCall(caller, service))),
    createNetworkZone(own, caller),
  ];
  for (const part of parts) for (const [name, addresses] of part) zone.set(name, addresses);
  return zone;
}

/**
 * Returns the further names for callers whose project is unknown, such as containers in the network of the machine. They get a short name if only one
 * service of the cluster has it. Only the names that an admin has deployed count.
 */
export function createSharedZone(all: readonly ProxiedService[]): Zone {
  const services = all.map(keepApprovedNames);
  const claims = services.flatMap((service) => findProject(service).own.map((name) => ({ name, service })));
  const unique = Map.groupBy(claims, ({ name }) => name)
    .values()
    .flatMap((same) => (same.length === 1 ? same : []));
  return new Map<string, readonly string[]>([
    // The proxy also counts a container of no known project as one of this project.
    ...listQualifiedNames(services, STRANGERS),
    ...unique.map(({ name, service }) => [name, [service.address]] as const),
  ]);
}

/** Formats a zone like /etc/hosts. */
export function formatHosts(zone: Zone): string {
  const pairs = [...zone].flatMap(([name, addresses]) => addresses.map((address) => ({ name, address })));
  return [...Map.groupBy(pairs, ({ address }) => address)]
    .map(([address, names]) => `${address} ${names.map(({ name }) => name).join(" ")}\n`)
    .join("");
}
