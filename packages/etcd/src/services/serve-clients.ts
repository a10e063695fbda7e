import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import {
  type BoundMethod,
  type CallContext,
  type HealthReporter,
  type HttpHandler,
  RpcServer,
  type Status,
  statusName,
} from "@keelson/grpc";
import { Cluster } from "@keelson/proto";
import { FAST_CODECS } from "@keelson/proto/fast";
import type { Logger } from "@keelson/types";
import type { ListeningOptions } from "../etcd-options.ts";
import { Gatekeeper } from "../guard/gatekeeper.ts";
import type { EtcdServer } from "../server.ts";
import type { Cleanup } from "../start/cleanup.ts";
import { storeDir } from "../start/store-dir.ts";
import type { EndpointTls } from "../transport/member-tls.ts";
import { Admission } from "./admission.ts";
import { clientHttp, isGatewayPath } from "./client-http.ts";
import { monitoringPages, onceServing } from "./http.ts";
import type { ServerMetrics } from "./server-metrics.ts";
import { etcdServices, toRpcError } from "./services.ts";

const STOP_GRACE_MS = 1_000;
const SLOW_REQUEST_MS = 300;
const GRPC_OVERHEAD_BYTES = 512 * 1024;

interface Surroundings {
  readonly metrics: ServerMetrics;
  readonly health: HealthReporter;
  readonly logger: Logger;
  readonly cleanup: Cleanup;
  readonly tls: EndpointTls | undefined;
}

/** Serves gRPC and HTTP on the client URLs, and HTTP on the metrics URLs. Returns the client URLs with their real ports. */
export async function serveClients(
  options: ListeningOptions,
  server: EtcdServer,
  { metrics, health, logger, cleanup, tls }: Surroundings,
): Promise<string[]> {
  const storeBytes = () =>
    options.dataDir === undefined ? Promise.resolve(0) : directoryBytes(storeDir(options.dataDir));
  const encrypted = tls === undefined ? {} : { tls: tls.serve };
  const { listenClientHttpUrls: httpUrls = [], slowRequestMs: slowMs = SLOW_REQUEST_MS } = options;
  const admission = new Admission(server);
  const gatekeeper = options.guard && new Gatekeeper(options.guard, (id) => server.member.view.lessor.keysOf(id));
  const onWatchResponse = metrics.watches.onSent.bind(metrics.watches);
  const services = etcdServices(server, { storeBytes, health, onWatchResponse });
  const calls = {
    services: gatekeeper?.services(services) ?? services,
    maxRequestBytes: server.config.maxRequestBytes + GRPC_OVERHEAD_BYTES,
    codecs: FAST_CODECS,
    intercept: (method: BoundMethod, context: CallContext) => {
      metrics.calls.onStart(method, context);
      return admission.check(method, context);
    },
    toRpcError,
    onCall: (method: BoundMethod, status: Status, ms: number) => {
      metrics.calls.onCall(method, status, ms);
      if (method.desc === Cluster.method.memberPromote && status === 0 && server.member.isLeader) metrics.onPromotion();
      if (ms < slowMs || method.desc.methodKind !== "unary") return;
      const spent = `${Math.round(ms)}ms`;
      logger.warn("request stats", { method: method.path, "time spent": spent, status: statusName(status) });
    },
    onMessage: metrics.calls.onMessage.bind(metrics.calls),
  };
  const monitoring = { metrics, storeBytes, profiling: options.profiling === true };
  const allPages = clientHttp(server, calls, options, monitoring, logger);
  const pages = gatekeeper?.pages(allPages, isGatewayPath) ?? allPages;
  const metricsPages = onceServing(server, monitoringPages(server, monitoring));
  const rpc = new RpcServer({
    ...calls,
    ...(httpUrls.length > 0 ? {} : { http: pages }),
    ...encrypted,
    maxConcurrentStreams: options.maxConcurrentStreams,
    keepAlive: options.clientKeepAlive,
    logger,
  });
  cleanup.add(() => rpc.close(STOP_GRACE_MS));
  const urls = await rpc.listenAll(options.listenClientUrls);
  await serveHttp(httpUrls, pages);
  await serveHttp(options.listenMetricsUrls ?? [], gatekeeper?.pages(metricsPages) ?? metricsPages);
  return urls;

  async function serveHttp(listenUrls: readonly string[], handler: HttpHandler): Promise<void> {
    if (listenUrls.length === 0) return;
    const plain = new RpcServer({ services: [], http: handler, ...encrypted, logger });
    cleanup.add(() => plain.close(0));
    await plain.listenAll(listenUrls);
  }
}

async function directoryBytes(dir: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(dir).catch(() => [])) {
    // A compaction may delete a table meanwhile.
    bytes += await stat(join(dir, name)).then(
      (s) => s.size,
      () => 0,
    );
  }
  return bytes;
}
