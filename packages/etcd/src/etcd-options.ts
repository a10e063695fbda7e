import type { KeepAliveOptions } from "@keelson/grpc";
import type { TlsPolicy, TlsSettings } from "@keelson/tls";
import type { Logger } from "@keelson/types";
import { DEFAULT_CONFIG, type ServerConfig } from "./config.ts";
import { ConfigError } from "./core/errors.ts";
import type { Guard } from "./guard/guard.ts";
import type { ClientHttpOptions } from "./services/client-http.ts";
import type { EtcdEvent } from "./start/etcd-events.ts";
import { isPeerUrl, type ResolveOptions, sameUrls } from "./transport/peer-urls.ts";

/** Options of a member in this process. The defaults start a cluster of one member on free ports. */
export interface EtcdOptions
  extends Partial<Omit<ServerConfig, "initialCluster" | "advertiseClientUrls" | "advertisePeerUrls">>,
    ClientHttpOptions {
  /** Data directory. Required unless `inMemory` is set. */
  readonly dataDir?: string;
  /** Directory of the write-ahead log of an upstream etcd that used `dataDir` before, if it was separate. Data there is detected, too. */
  readonly walDir?: string;
  /** Whether all data is kept in memory only. */
  readonly inMemory?: boolean;
  /** Port for clients on 127.0.0.1, instead of `listenClientUrls`. Default 0: a free port. */
  readonly port?: number;
  /** Default `http://127.0.0.1:0`, a free port, or `https://` with `clientTls`. */
  readonly listenClientUrls?: readonly string[];
  /** Default: `listenClientUrls` with the real ports. */
  readonly advertiseClientUrls?: readonly string[];
  /** Client URLs that serve plain HTTP only. If there are any, `listenClientUrls` serve gRPC only. */
  readonly listenClientHttpUrls?: readonly string[];
  /** Additional URLs that serve `/metrics` and `/health` only. */
  readonly listenMetricsUrls?: readonly string[];
  /** Default `http://127.0.0.1:0`, or `https://` with `peerTls`. */
  readonly listenPeerUrls?: readonly string[];
  /** Default: the entry of `initialCluster` with this name, else `listenPeerUrls` with the real ports. */
  readonly advertisePeerUrls?: readonly string[];
  /** `name=url,name=url` as upstream's flag, or names with their peer URLs. Default: this member alone. */
  readonly initialCluster?: string | Readonly<Record<string, string | readonly string[]>>;
  /** `extensive` adds latency histograms by method. Default `basic`. */
  readonly metrics?: "basic" | "extensive";
  /** Whether `/debug/pprof/` serves CPU profiles and heap snapshots to clients on this machine. */
  readonly profiling?: boolean;
  /** TLS of client and metrics URLs with `https://`. `auto` uses a self-signed certificate, see `Etcd.clientCa`. */
  readonly clientTls?: TlsSettings | "auto";
  /** TLS of peer URLs with `https://`, and of connections to peers. `auto` encrypts without authenticating the peer. */
  readonly peerTls?: TlsSettings | "auto";
  /** Versions and cipher suites, for client and peer URLs. */
  readonly tlsPolicy?: TlsPolicy;
  /** Limits what clients may do by their certificate, besides etcd's own users and roles. Needs `clientTls` with `clientCertAuth`. */
  readonly guard?: Guard;
  /** Maximum number of concurrent calls on a client connection. Default 2^32-1. */
  readonly maxConcurrentStreams?: number;
  /** Pings of idle client connections. Default every 2 h with 20 s to answer. */
  readonly clientKeepAlive?: KeepAliveOptions;
  /** Requests that take longer are logged, milliseconds. Default 300. */
  readonly slowRequestMs?: number;
  /** Receives the member's log. Default: errors only, as JSON lines on standard error. */
  readonly logger?: Logger;
  /** Receives the events of the member, including those before `start` resolves. */
  readonly onEvent?: (event: EtcdEvent) => void;
}

/** Options of a member with the addresses on which it listens. */
export type ListeningOptions = EtcdOptions & Required<Pick<EtcdOptions, "listenClientUrls" | "listenPeerUrls">>;

/** Adds the default addresses to the options. @throws ConfigError */
export function withListenUrls(options: EtcdOptions): ListeningOptions {
  const { port, clientTls, peerTls, listenClientUrls, listenPeerUrls } = options;
  if (port !== undefined && listenClientUrls !== undefined) {
    throw new ConfigError("port and listenClientUrls exclude each other: put the port into the URLs");
  }
  if (options.guard !== undefined && (typeof clientTls !== "object" || clientTls.clientCertAuth !== true)) {
    throw new ConfigError("guard needs clientTls with clientCertAuth: it verifies clients by their certificate");
  }
  const urls = (tls: unknown, at = 0) => [`${tls === undefined ? "http" : "https"}://127.0.0.1:${at}`];
  return {
    ...options,
    listenClientUrls: listenClientUrls ?? urls(clientTls, port),
    listenPeerUrls: listenPeerUrls ?? urls(peerTls),
  };
}

const ELECTION_MS_MAX = 50_000;

/**
 * Returns the configuration with the defaults that depend on the bound peer ports. An initial cluster that cannot be parsed is ignored:
 * only `checkInitialCluster` refuses it, because a member with data does not need it.
 * @throws ConfigError naming the option
 */
export function resolveConfig(
  options: EtcdOptions,
  boundPeerUrls: readonly string[],
  advertiseClientUrls = options.advertiseClientUrls ?? [],
): ServerConfig {
  const name = options.name ?? DEFAULT_CONFIG.name;
  if (name === "") throw new ConfigError("the member's name must not be empty");
  const given = tryParseInitialCluster(options.initialCluster);
  const peerUrls = options.advertisePeerUrls ?? given?.get(name) ?? boundPeerUrls;
  const config: ServerConfig = {
    ...DEFAULT_CONFIG,
    ...definedOf(options),
    name,
    advertiseClientUrls,
    advertisePeerUrls: peerUrls,
    initialCluster: given ?? new Map([[name, peerUrls]]),
  };
  checkTimes(config);
  return config;
}

/**
 * Checks that a member without data knows the members of its cluster and is one of them. Resolves host names.
 * @throws ConfigError as upstream words it
 */
export async function checkInitialCluster(
  options: Pick<EtcdOptions, "initialCluster">,
  { name, initialCluster, advertisePeerUrls }: ServerConfig,
  resolve: ResolveOptions = {},
): Promise<void> {
  if (options.initialCluster !== undefined) parseInitialCluster(options.initialCluster);
  const own = initialCluster.get(name);
  if (own === undefined) {
    throw new ConfigError(`couldn't find local name "${name}" in the initial cluster configuration`, {
      names: [...initialCluster.keys()],
    });
  }
  if (await sameUrls(own, advertisePeerUrls, resolve)) return;
  const [given, advertised] = [own, advertisePeerUrls].map((urls) => urls.toSorted().join(","));
  throw new ConfigError(
    `--initial-cluster has ${name}=${given} but missing from --initial-advertise-peer-urls=${advertised}: they must lead to the same addresses`,
  );
}

function definedOf(options: EtcdOptions): Partial<ServerConfig> {
  const own = Object.keys(DEFAULT_CONFIG) as (keyof ServerConfig)[];
  const values = options as Partial<Record<keyof ServerConfig, unknown>>;
  const chosen = own.filter((key) => values[key] !== undefined && key !== "initialCluster");
  return Object.fromEntries(chosen.map((key) => [key, values[key]])) as Partial<ServerConfig>;
}

function checkTimes({ heartbeatMs, electionMs, maxElectionMs = electionMs }: ServerConfig): void {
  if (!(heartbeatMs > 0)) throw new ConfigError(`heartbeat-interval must be >0 (set to ${heartbeatMs}ms)`);
  if (!(electionMs > 0)) throw new ConfigError(`election-timeout must be >0 (set to ${electionMs}ms)`);
  if (5 * heartbeatMs > electionMs) {
    throw new ConfigError(
      `--election-timeout[${electionMs}ms] should be at least as 5 times as --heartbeat-interval[${heartbeatMs}ms]`,
    );
  }
  if (electionMs > ELECTION_MS_MAX) {
    throw new ConfigError(
      `--election-timeout[${electionMs}ms] is too long, and should be set less than ${ELECTION_MS_MAX}ms`,
    );
  }
  if (!(maxElectionMs >= electionMs && maxElectionMs <= ELECTION_MS_MAX)) {
    throw new ConfigError(`maxElectionMs must be from ${electionMs} to ${ELECTION_MS_MAX} (set to ${maxElectionMs})`);
  }
}

function tryParseInitialCluster(value: EtcdOptions["initialCluster"]): Map<string, string[]> | undefined {
  try {
    return value === undefined ? undefined : parseInitialCluster(value);
  } catch {
    return undefined;
  }
}

/** Parses `name=url,name=url`; a name may occur several times. @throws ConfigError naming the invalid part */
export function parseInitialCluster(value: NonNullable<EtcdOptions["initialCluster"]>): Map<string, string[]> {
  const out = new Map<string, string[]>();
  const add = (name: string, url: string) => {
    if (!isPeerUrl(url)) {
      throw new ConfigError(`initial-cluster: "${url}" of member "${name}" is not http://HOST:PORT`);
    }
    const urls = out.get(name) ?? [];
    out.set(name, [...urls, url]);
  };
  if (typeof value !== "string") {
    for (const [name, urls] of Object.entries(value)) for (const url of [urls].flat()) add(name, url);
  } else {
    // Upstream ignores empty parts, such as after a comma at the end.
    for (const part of value.split(",").filter((text) => text.trim() !== "")) {
      const cut = part.indexOf("=");
      if (cut <= 0) throw new ConfigError(`initial-cluster: "${part}" is not NAME=URL`);
      add(part.slice(0, cut).trim(), part.slice(cut + 1).trim());
    }
  }
  for (const urls of out.values()) urls.sort();
  checkDistinct(out);
  return out;
}

function checkDistinct(cluster: ReadonlyMap<string, readonly string[]>): void {
  const owner = new Map<string, string>();
  for (const [name, urls] of cluster) {
    for (const url of urls) {
      const other = owner.get(url);
      if (other !== undefined) {
        throw new ConfigError(
          other === name
            ? `initial-cluster: member "${name}" has the URL ${url} twice`
            : `initial-cluster: members "${other}" and "${name}" have the same peer URL ${url}`,
        );
      }
      owner.set(url, name);
    }
  }
}
