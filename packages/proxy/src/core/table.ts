/** Everything that the proxy of one machine needs. Traffic depends on nothing else. */
export interface Table {
  /** The /12 with the addresses of services. */
  readonly range: string;
  readonly services: readonly ProxiedService[];
  /** Projects by the subnets of their bridges on this machine. */
  readonly subnets: Readonly<Record<string, string>>;
  /** The containers on these bridges. A project without an entry is one group in its default network. */
  readonly groups?: readonly Group[];
  /** The published ports that the proxy opens for IPv6 clients. Containers have no IPv6 address to which the kernel could forward them. */
  readonly relays?: readonly Relay[];
  /** Undefined unless this is an ingress machine. */
  readonly ingress?: Ingress;
  /** Whether containers are kept from the metadata service of the cloud. */
  readonly blocksMetadata?: boolean;
  /** Whether the machine forwards only the traffic of its containers and VMs. */
  readonly blocksRouting?: boolean;
}

/** Containers of one project that resolve and reach the same services. */
export interface Group {
  readonly project: string;
  /** The names of their networks, sorted. */
  readonly networks: readonly string[];
  /** Whether they are cut off from everything outside these networks. */
  readonly isInternal?: boolean;
  /** The servers that are asked for other names than those of services. Default: those of the machine. */
  readonly nameServers?: readonly string[];
  /** Set if the project has several groups. Otherwise this one has the whole bridge. */
  readonly addresses?: readonly string[];
}

/** A port of the machine, and the port of a local replica to which it leads. */
export interface Relay {
  readonly port: number;
  readonly service: string;
  readonly slot: number;
  readonly target: number;
}

/** Certificates and keys, in PEM. */
export interface ProxyKeys {
  /** Certificate and key that all proxies of the cluster present to each other. */
  readonly own: string;
  readonly trusted: string;
  /** Chain and key for the ingress, by host name. */
  readonly certificates: Readonly<Record<string, string>>;
}

/** The timing of the checks of a service's replicas. */
export interface HealthCheck {
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** Number of consecutive failures that take a replica out of traffic. */
  readonly retries: number;
}

export const DEFAULT_HEALTH_CHECK: HealthCheck = { intervalMs: 1_000, timeoutMs: 5_000, retries: 3 };

export interface ProxiedService {
  readonly name: string;
  /** First address of its /24. Replica N has the address N in it. */
  readonly address: string;
  /** Host names, with and without a domain. */
  readonly names: readonly string[];
  /** Further host names, which only the containers in its networks know. */
  readonly localNames?: readonly string[];
  /** The entries of `names`, `localNames` and network aliases that an admin has deployed. Default: all. */
  readonly approvedNames?: readonly string[];
  /** The ports that accept connections at its address, in addition to those from {@link DYNAMIC_PORT_MIN} on. Default: all. */
  readonly openPorts?: readonly number[];
  /** The container on this machine to which the kernel forwards some ports, past the proxy. */
  readonly shortcut?: { readonly address: string; readonly ports: readonly number[] };
  /** The containers on this machine to which the kernel forwards UDP, for its address and those of its replicas. */
  readonly udpRoutes?: readonly { readonly address: string; readonly container: string }[];
  /** The networks whose containers may call it, with the further names that it has there. Default: none. */
  readonly networks?: readonly { readonly name: string; readonly aliases?: readonly string[] }[];
  /** Projects that may call it without sharing a network; `*` for all. */
  readonly callers: readonly string[];
  /** Checked on the first HTTP route. */
  readonly healthPath?: string;
  /** The Host header of that check. Default: localhost. */
  readonly healthHost?: string;
  /** Default: {@link DEFAULT_HEALTH_CHECK}. */
  readonly healthCheck?: HealthCheck;
  /** Whether a ready replica that fails the proxy's own check becomes a fallback. See {@link Slot.fallback}. */
  readonly failsOpen?: boolean;
  /** Maximum number of requests or connections that a replica has at a time on each route. Further ones wait in a queue. */
  readonly maxConnections?: number;
  /** Whether a cookie keeps each client of the first HTTP route with one replica. */
  readonly isSticky?: boolean;
  /** Whether the replicas speak HTTP/2 without TLS on the first HTTP route. */
  readonly isGrpc?: boolean;
  readonly routes: readonly Route[];
  /** By the number of the replica. More slots need a reload, other contents do not. */
  readonly slots: readonly Slot[];
  /** The highest number of a replica that is meant to stay. Default: all are. */
  readonly lastIndex?: number;
  /** Whether it has one replica that a volume pins, so that a slow connection cannot be retried elsewhere. */
  readonly isSingle?: boolean;
  /** Set while a replica is expected soon. Until this time of the machine's clock, requests and new connections wait for a table without it. */
  readonly holdUntilMs?: number;
}

/**
 * `hN` is the Nth HTTP port of a service, `tN` its Nth TCP port, and `all` stands for all other ports. So replicas of two revisions share a
 * route even if their port numbers differ.
 */
export type RouteId = `h${number}` | `t${number}` | "all";

export interface Route {
  readonly id: RouteId;
  /** Ports at which the name answers; 0 for `all`. */
  readonly ports: readonly number[];
}

export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

export interface Slot {
  /** The proxy of the replica's machine, while the replica is ready. */
  readonly peer?: Endpoint & { readonly machineId: string };
  /** Set while the replica is ready on this machine. */
  readonly local?: { readonly address: string; readonly ports: Readonly<Partial<Record<RouteId, number>>> };
  /** The same for a replica that is unhealthy or ejected. It gets traffic only if no healthy replica is found. */
  readonly fallback?: Pick<Slot, "peer" | "local">;
  /** Where the replica's own name leads, ready or not: the address of its machine, and there that of its container. */
  readonly direct?: { readonly machine: string; readonly container?: string };
}

/** The requests that go to a service, and what the ingress does with them first. */
export interface HostRule {
  /** It may begin with `*.`. */
  readonly host: string;
  /** Empty, or a path without a slash at its end. */
  readonly prefix: string;
  readonly service: string;
  /** The networks of the only clients that are admitted. */
  readonly allowedClients?: readonly string[];
  /** The users of basic authentication, as in the files of htpasswd. */
  readonly logins?: readonly { readonly user: string; readonly hash: string }[];
  /** The kinds of lists that this rule does not inherit from the rules that enclose it. See access.ts. */
  readonly lifts?: readonly ("logins" | "allowedClients")[];
  /** The URL that replaces the host and the prefix. */
  readonly redirect?: { readonly to: string; readonly status: number };
  /** The longest one that begins the path is removed from it. */
  readonly stripPrefixes?: readonly string[];
  /** The lists of a service above that has the same path in its code. They guard the other spellings that reach it. */
  readonly shadowed?: Pick<HostRule, "service" | "logins" | "allowedClients">;
}

/** The page that a service's visitors get in place of the service. */
export interface Maintenance {
  readonly page: string;
  /** The networks of clients that still reach the service. */
  readonly exempt: readonly string[];
}

/** An address that the ingress machines pass between them with VRRP. */
export interface FloatingAddress {
  readonly address: string;
  /** The address of this machine. */
  readonly own: string;
  /** The addresses of the other ingress machines. */
  readonly peers: readonly string[];
}

export interface Ingress {
  readonly hosts: readonly HostRule[];
  /** By the name of the service. */
  readonly maintenance?: Readonly<Record<string, Maintenance>>;
  readonly hasAccessLog?: boolean;
  readonly floating?: FloatingAddress;
  readonly listeners: readonly {
    readonly port: number;
    readonly service: string;
    readonly target: number;
    /** The route that it keeps during a deploy. Default: that of `target`. */
    readonly route?: RouteId;
  }[];
  /** Networks of load balancers, whose forwarding headers are kept. */
  readonly trusted: readonly string[];
  /** Networks of load balancers that start each connection with a header of the PROXY protocol. */
  readonly proxyProtocol?: readonly string[];
  /** Of the ACME account, with which each machine answers HTTP-01 challenges. */
  readonly thumbprint?: string;
  /** The hosts whose challenges the ingress answers itself. Default: all. */
  readonly challengeHosts?: readonly string[];
  /** Whether {@link READY_PATH} answers 200. */
  readonly isReady: boolean;
}

export const DOMAIN = "fleet.internal";
export const READY_PATH = "/.fleet/ready";
export const CHALLENGE_PATH = "/.well-known/acme-challenge/";
/** The ingress answers this challenge for every host, so that the cluster can check that a host routes to it. */
export const SELF_CHECK_TOKEN = "fleet-self-check";
/** TLS between the proxies of machines. */
export const PEER_PORT = 49154;
/** The packet filter leads connections to services, and DNS queries, to these ports of the range's first address. */
export const NAMES_PORT = 49155;
export const DNS_PORT = 49156;
/** The address from which fleetd tests the firewall. It is the dummy address of RFC 7600, which no host has. */
export const VISITOR_ADDRESS = "192.0.0.8";
/** Programs open ports from this one on for a single transfer, and announce them at once, so connections to them are never refused. */
export const DYNAMIC_PORT_MIN = 32_768;
/** Number of times that a request is passed on in search of a healthy replica. */
export const HOPS_MAX = 2;
/** Maximum time for which requests and new connections wait for a replica. */
export const HOLD_MS = 30_000;
/** Maximum number of requests or connections that wait for one route in one proxy. */
export const HELD_MAX = 5_000;
/** Waiting requests are released at this interval, the oldest first. All at once, they would overflow the listen queue of the new replica. */
export const RELEASE_INTERVAL_MS = 2;

/** Maximum size of a maintenance page. HAProxy must fit it into one buffer. */
export const PAGE_BYTES_MAX = 12_000;

/** Reports whether the ingress does more with the requests of a rule than to pass them on. */
export const hasActions = ({ allowedClients, logins, redirect, stripPrefixes }: HostRule): boolean =>
  (allowedClients ?? logins ?? redirect ?? stripPrefixes) !== undefined;

export const isHttp = (id: RouteId): boolean => id.startsWith("h");

/**
 * Returns the route of a service's port. While a deploy gives the port another position, two routes have it. One that
 * also has another port leads there in some replicas, and must not be used.
 */
export function routeOf({ routes }: ProxiedService, port: number): Route | undefined {
  const own = routes.filter(({ ports }) => ports.includes(port));
  const any = routes.find(({ id }) => id === "all");
  if (own.length < 2) return own[0] ?? any;
  return own.find(({ ports }) => ports.length === 1) ?? any ?? own[0];
}

/** Reports whether a service has a replica on this machine that may get traffic. */
export const hasLocalReplica = ({ slots }: ProxiedService): boolean =>
  slots.some(({ local, fallback }) => (local ?? fallback?.local) !== undefined);
