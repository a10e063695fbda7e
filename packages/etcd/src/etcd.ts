import { HealthReporter } from "@keelson/grpc";
import { createLogger, SystemClock, SystemRandom } from "@keelson/log";
import { CoreError, formatErrorChain, hexId, type Logger } from "@keelson/types";
import { Registry } from "@keelson/types/metrics";
import { parseTokenOption } from "./auth/token-option.ts";
import { ConfigError, DataDirError, type MemberFailedError } from "./core/errors.ts";
import { META } from "./core/keys.ts";
import {
  checkInitialCluster,
  type EtcdOptions,
  type ListeningOptions,
  resolveConfig,
  withListenUrls,
} from "./etcd-options.ts";
import { EtcdServer } from "./server.ts";
import { memberMetrics } from "./services/metrics/member-metrics.ts";
import { peerMetrics } from "./services/metrics/peer-metrics.ts";
import { serveClients } from "./services/serve-clients.ts";
import { ServerMetrics } from "./services/server-metrics.ts";
import { reportLeader } from "./services/services.ts";
import { Cleanup } from "./start/cleanup.ts";
import { notifier, reportingEvents } from "./start/etcd-events.ts";
import { fetchRemoteCluster, membersJson } from "./start/join.ts";
import { warnIfAlone, warnIfMixedUp } from "./start/mixed-up.ts";
import { type EndpointTls, endpointTls } from "./transport/member-tls.ts";
import { PeerListener } from "./transport/peer-listener.ts";
import { TcpTransport } from "./transport/tcp-transport.ts";
import { checkDataDir } from "./upstream/check-data-dir.ts";
import { openStore } from "./upstream/open-store.ts";
import { SERVER_VERSION } from "./version.ts";

/**
 * A running etcd member: sockets, disk and clock around an `EtcdServer`.
 *
 * ```ts
 * await using etcd = await Etcd.start({ dataDir });
 * ```
 */
export class Etcd implements AsyncDisposable {
  /** The member without its sockets, for programs that need more than its URLs, such as its revision. */
  readonly server: EtcdServer;
  /** Client URLs that this member listens on, with their real ports. */
  readonly clientUrls: readonly string[];
  /** Peer URLs that this member listens on, with their real ports. */
  readonly peerUrls: readonly string[];
  /** With `clientTls: "auto"`: the generated certificate (PEM), which clients need as their CA. */
  readonly clientCa: string | undefined;
  /** Resolves with the cause if the member stops itself; never otherwise. */
  readonly failed: Promise<MemberFailedError>;
  readonly #cleanup: Cleanup;
  readonly #clients: Cleanup;
  #closing: Promise<void> | undefined;

  private constructor(parts: EtcdParts, cleanup: Cleanup) {
    this.server = parts.server;
    this.clientUrls = parts.clientUrls;
    this.peerUrls = parts.peerUrls;
    this.clientCa = parts.clientCa;
    this.failed = parts.failed;
    this.#cleanup = cleanup;
    this.#clients = parts.clients;
  }

  /**
   * Starts a member. When this resolves, the only member of a cluster is ready. A member of a larger cluster is reachable then, and
   * `ready` resolves when it has found the others.
   * @throws ConfigError @throws DataDirError @throws ListenError @throws PeerListenError
   */
  static start(options: EtcdOptions = {}): Promise<Etcd> {
    return Etcd.startWith(options);
  }

  /**
   * As `start`, for members that learn the peer URLs of the others after they have bound their own.
   * @internal Use `EtcdCluster`.
   */
  static async startWith(options: EtcdOptions, meet?: Meet): Promise<Etcd> {
    const cleanup = new Cleanup();
    try {
      const parts = await assemble(options, cleanup, meet);
      const etcd = new Etcd(parts, cleanup);
      const voters = parts.server.member.view.members.voters();
      if (voters.length === 1 && voters[0]?.id === parts.server.id) await etcd.ready;
      return etcd;
    } catch (error) {
      await cleanup.run();
      throw error;
    }
  }

  /** Name of the member, unique in its cluster. */
  get name(): string {
    return this.server.config.name;
  }

  /** Whether this member is the leader. */
  get isLeader(): boolean {
    return this.server.member.isLeader;
  }

  /** Resolves once this member has a leader and the cluster knows its addresses. */
  get ready(): Promise<void> {
    return this.server.ready;
  }

  /**
   * Stops the member. A leader transfers the leadership first, unless `transfer` is false. Requests that have arrived get a second to
   * complete. May be called twice.
   */
  close(options: { transfer?: boolean } = {}): Promise<void> {
    this.#closing ??= this.#close(options.transfer ?? true);
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(transfer: boolean): Promise<void> {
    await this.server.handOver(transfer);
    // Before the member stops, so that it completes the requests that it has received.
    await this.#clients.run();
    await this.#cleanup.run();
  }
}

/** Receives the peer URLs of this member, and resolves with those of all members. */
export type Meet = (peerUrls: readonly string[]) => Promise<Readonly<Record<string, readonly string[]>>>;

interface EtcdParts {
  readonly server: EtcdServer;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  readonly clientCa: string | undefined;
  readonly failed: Promise<MemberFailedError>;
  /** Closes the client URLs. */
  readonly clients: Cleanup;
}

async function assemble(given: EtcdOptions, cleanup: Cleanup, meet?: Meet): Promise<EtcdParts> {
  let options = withListenUrls(given);
  const logger = options.logger ?? createLogger({ component: "etcd", level: "error" });
  const ports = { clock: new SystemClock(), random: new SystemRandom(), logger };
  const tls = memberTls(options, logger);
  const hasStore = await findStore(options);
  // Binds the ports first: if one is in use, no incomplete data directory is left behind.
  const listener = await PeerListener.listen(options.listenPeerUrls, tls.peer?.serve);
  cleanup.add(() => listener.close());
  if (meet !== undefined) options = { ...options, initialCluster: await meet(listener.urls) };
  const config = resolveConfig(options, listener.urls);
  const checkNew = () => checkInitialCluster(options, config, { logger });
  if (!hasStore) await checkNew();
  const health = new HealthReporter();
  reportLeader(health, false);
  const registry = new Registry();
  const transport = new TcpTransport({
    ...ports,
    listener,
    events: peerMetrics(registry),
    connect: tls.peer?.connect,
    initialCluster: config.initialCluster,
  });
  const failed = Promise.withResolvers<MemberFailedError>();
  const server = new EtcdServer({
    ...ports,
    config,
    store: async () => {
      const store = await openStore(options);
      cleanup.add(() => store.close());
      // A crash during the first start may have left a store without a member.
      if (hasStore && store.get(META.identity) === undefined) await checkNew();
      return store;
    },
    transport,
    jwt: parseTokenOption(config.authToken, ports.clock),
    remote: () => fetchRemoteCluster(config, tls.peer?.connect),
    events: reportingEvents(memberMetrics(registry), {
      health,
      notify: notifier(options.onEvent, logger),
      fail: failed.resolve,
    }),
  });
  listener.serve({
    onUpgrade: (...connection) => transport.accept(...connection),
    onGet: (path) => (server.isStarted ? peerPage(server, path) : undefined),
  });
  const metrics = new ServerMetrics(registry, server, options.metrics === "extensive");
  const clients = new Cleanup();
  cleanup.add(() => clients.run());
  const surroundings = { metrics, health, logger, cleanup: clients, tls: tls.client };
  const clientUrls = await serveClients(options, server, surroundings);
  await startServer(server, options, clientUrls);
  warnIfMixedUp(server, logger);
  warnIfAlone(server, logger);
  cleanup.add(() => server.stop());
  const start = { name: config.name, dataDir: options.dataDir, peerUrls: listener.urls, clientUrls };
  logStart(server, start, logger);
  const clientCa = tls.client?.generatedCertificate;
  return { server, clientUrls, peerUrls: listener.urls, clientCa, failed: failed.promise, clients };
}

interface Start {
  readonly name: string;
  readonly dataDir: string | undefined;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

function logStart(server: EtcdServer, { name, dataDir = "", peerUrls, clientUrls }: Start, logger: Logger): void {
  logger.info("started etcd member", {
    name,
    "member-id": hexId(server.id),
    "cluster-id": hexId(server.clusterId),
    "data-dir": dataDir,
    "listen-peer-urls": peerUrls,
    "listen-client-urls": clientUrls,
    version: SERVER_VERSION,
  });
}

/** Reports whether the member has a store already. @throws DataDirError when the directory holds other data */
async function findStore({ dataDir, inMemory, walDir }: EtcdOptions): Promise<boolean> {
  return inMemory !== true && dataDir !== undefined && (await checkDataDir(dataDir, walDir)).hasStore;
}

function memberTls(options: ListeningOptions, logger: Logger): { client?: EndpointTls; peer?: EndpointTls } {
  const { dataDir, tlsPolicy: policy = {}, listenPeerUrls, listenClientUrls } = options;
  const clientUrls = [
    ...listenClientUrls,
    ...(options.listenClientHttpUrls ?? []),
    ...(options.listenMetricsUrls ?? []),
  ];
  const common = { policy, dataDir, logger };
  const peer = endpointTls({ ...common, endpoint: "peer", settings: options.peerTls, listenUrls: listenPeerUrls });
  const client = endpointTls({ ...common, endpoint: "client", settings: options.clientTls, listenUrls: clientUrls });
  return { ...(client === undefined ? {} : { client }), ...(peer === undefined ? {} : { peer }) };
}

/** Starts the server. Errors about its data name the data directory. */
async function startServer(server: EtcdServer, options: EtcdOptions, clientUrls: readonly string[]): Promise<void> {
  try {
    await server.start(options.advertiseClientUrls ?? clientUrls);
  } catch (error) {
    if (error instanceof ConfigError || error instanceof DataDirError || !(error instanceof CoreError)) throw error;
    throw new DataDirError(
      `the data in ${options.dataDir ?? "memory"} cannot be used (${formatErrorChain(error)}): restore it, or remove this member from the cluster and add it again with an empty data directory`,
      { dataDir: options.dataDir },
      { cause: error },
    );
  }
}

function peerPage(server: EtcdServer, path: string): string | undefined {
  if (path === "/members") return membersJson(server.clusterId, server.member.view.members.list());
  if (path === "/version")
    return `{"etcdserver":"${SERVER_VERSION}","etcdcluster":"${server.member.view.clusterVersion}"}`;
  return undefined;
}
