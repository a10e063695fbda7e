import type { EtcdClient, EtcdClientOptions } from "@keelson/etcd-client";
import { RpcServer, type RpcServerOptions } from "@keelson/grpc";
import { SystemClock } from "@keelson/log/system";
import { Auth, Maintenance } from "@keelson/proto";
import { FAST_CODECS } from "@keelson/proto/fast";
import { type Logger, silentLogger } from "@keelson/types";
import { forwarded, toRpcError } from "./calls.ts";
import { clusterService, Registrar } from "./cluster.ts";
import { electionService, lockService } from "./contention.ts";
import { httpPages } from "./http-pages.ts";
import { Identities } from "./identity.ts";
import { KeyPrefix } from "./key-prefix.ts";
import { kvService } from "./kv.ts";
import { leaseService } from "./lease.ts";
import { refuseOwnRights } from "./own-rights.ts";
import { watchService } from "./watch.ts";

/** Options of {@link EtcdProxy.start}. Only `cluster` is required. */
export interface EtcdProxyOptions {
  /** The cluster's members and how to reach them. Clients bring their own tokens. */
  readonly cluster: Omit<EtcdClientOptions, "credentials" | "logger">;
  /**
   * Allows the proxy to have rights of its own: those of the common name in `cluster.tls.cert`, or of `credentials` in
   * `cluster`. Every client without a token then acts with them. Without this option, `start` refuses both.
   */
  readonly lendsOwnRights?: boolean;
  /** `http://127.0.0.1:0` by default; `https://` needs `tls`. */
  readonly listenUrl?: string;
  /** Certificate of the proxy, and whether its clients need one, as Node's `tls` takes them. */
  readonly tls?: RpcServerOptions["tls"];
  /** Another address, which serves only `/health` and `/metrics`. */
  readonly metricsUrl?: string;
  /** URL at which clients reach this proxy. If set, clients get a member list of proxies instead of members. */
  readonly advertiseClientUrl?: string | undefined;
  /** Prefix of the keys with which proxies register. */
  readonly resolverPrefix?: string | undefined;
  /** TTL of the registration, seconds. Default 60. */
  readonly resolverTtlS?: number;
  /** Prefix of all keys, which clients do not see. */
  readonly namespace?: string;
  /** Serializable reads never go back in time, whichever member answers. */
  readonly ordered?: boolean;
  /** Maximum size of a request. Default 2 MiB. */
  readonly maxRequestBytes?: number;
  /** Maximum number of concurrent calls on a client connection. Default 2^32-1. */
  readonly maxConcurrentStreams?: number;
  /** Pings of idle client connections. */
  readonly keepAlive?: RpcServerOptions["keepAlive"];
  /** Receives lost connections and other problems that the proxy handles itself. Default: nothing is logged. */
  readonly logger?: Logger;
}

const STOP_GRACE_MS = 1_000;

/**
 * Serves many clients with few requests to a cluster: a thousand equal watches cost the members one watch, a thousand
 * lease renewals one stream, and equal serializable reads within a second one read. (Upstream: `etcd grpc-proxy`.)
 *
 * ```ts
 * await using proxy = await EtcdProxy.start({ cluster: { endpoints: ["http://10.0.0.1:2379"] } });
 * ```
 */
export class EtcdProxy implements AsyncDisposable {
  /** The address on which it listens. */
  readonly url: string;
  readonly #identities: Identities;
  readonly #servers: readonly RpcServer[];
  readonly #registrar: Registrar | undefined;

  private constructor(
    url: string,
    identities: Identities,
    servers: readonly RpcServer[],
    registrar: Registrar | undefined,
  ) {
    this.url = url;
    this.#identities = identities;
    this.#servers = servers;
    this.#registrar = registrar;
  }

  /**
   * Starts a proxy. It does not wait for the cluster: until a member answers, requests wait or fail. @throws {ListenError} @throws
   * {ProxyRightsError} @throws {EtcdError} when an endpoint is invalid
   */
  static async start(options: EtcdProxyOptions): Promise<EtcdProxy> {
    const { cluster, listenUrl = "http://127.0.0.1:0", logger = silentLogger } = options;
    if (options.lendsOwnRights !== true) refuseOwnRights(cluster);
    const clock = cluster.clock ?? new SystemClock();
    const identities = new Identities({ ...cluster, logger }, clock);
    const prefix = new KeyPrefix(new TextEncoder().encode(options.namespace ?? ""));
    const { advertiseClientUrl, resolverPrefix } = options;
    const http = httpPages(identities, cluster);
    const tls = options.tls === undefined ? {} : { tls: options.tls };
    const server = new RpcServer({
      services: [
        kvService({ identities, prefix, clock, ordered: options.ordered === true }),
        watchService(identities, prefix),
        leaseService(identities, prefix),
        clusterService({ identities, advertiseClientUrl, resolverPrefix }),
        lockService(identities, prefix),
        electionService(identities, prefix),
        forwarded(Maintenance, identities),
        forwarded(Auth, identities),
      ],
      http,
      codecs: FAST_CODECS,
      toRpcError,
      logger,
      ...tls,
      keepAlive: options.keepAlive,
      maxRequestBytes: options.maxRequestBytes,
      maxConcurrentStreams: options.maxConcurrentStreams,
    });
    const monitoring = new RpcServer({ services: [], http, ...tls, logger });
    try {
      const { url } = await server.listen(listenUrl);
      if (options.metricsUrl !== undefined) await monitoring.listen(options.metricsUrl);
      const registrar = register(options, identities.anonymous.client, clock, logger);
      return new EtcdProxy(url, identities, [server, monitoring], registrar);
    } catch (error) {
      await server.close(0);
      identities[Symbol.dispose]();
      throw error;
    }
  }

  /** Number of watches that the cluster runs for all clients of this proxy. */
  get clusterWatches(): number {
    return this.#identities.watches;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#registrar?.[Symbol.asyncDispose]();
    await Promise.all(this.#servers.map((server) => server.close(STOP_GRACE_MS)));
    this.#identities[Symbol.dispose]();
  }
}

function register(
  { advertiseClientUrl: url, resolverPrefix: prefix, resolverTtlS = 60 }: EtcdProxyOptions,
  client: EtcdClient,
  clock: ConstructorParameters<typeof Registrar>[1],
  logger: Logger,
): Registrar | undefined {
  if (prefix === undefined || url === undefined) return undefined;
  const registrar = new Registrar(client, clock, logger);
  void registrar.run(prefix, url, resolverTtlS);
  return registrar;
}
