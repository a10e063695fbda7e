import type { HttpHandler, RpcServerOptions } from "@keelson/grpc";
import { jsonGateway } from "@keelson/grpc/json";
import type { Logger } from "@keelson/types";
import type { EtcdServer } from "../server.ts";
import { GATEWAY_ROUTES } from "./gateway-routes.ts";
import { clientPages, type HttpDeps, onceServing } from "./http.ts";
import { type WebAccess, withAccess } from "./web-access.ts";

const GATEWAY_PREFIX = "/v3/";

/** Reports whether a path belongs to the JSON gateway, with one of its present and former prefixes. */
export function isGatewayPath(path: string): boolean {
  return /^\/v3(?:alpha|beta)?\//.test(path);
}

/** The options of `Etcd` for plain HTTP. */
export interface ClientHttpOptions extends Partial<WebAccess> {
  /** Whether the JSON gateway serves `/v3/`. Default true. */
  readonly jsonGateway?: boolean;
}

/** Serves everything on a client port that is not gRPC. `calls` has the server's services and interceptors, for the JSON gateway. */
export function clientHttp(
  server: EtcdServer,
  calls: Pick<RpcServerOptions, "services" | "intercept" | "toRpcError" | "onCall"> & { maxRequestBytes: number },
  options: ClientHttpOptions,
  pages: HttpDeps,
  logger: Logger,
): HttpHandler {
  const gateway =
    options.jsonGateway === false
      ? undefined
      : jsonGateway({ ...calls, routes: GATEWAY_ROUTES, prefix: GATEWAY_PREFIX });
  const v2 = onceServing(server, (request) => server.v2?.handle(request));
  const others = onceServing(server, clientPages(server, pages));
  const access = { cors: options.cors ?? ["*"], hostWhitelist: options.hostWhitelist ?? ["*"] };
  return withAccess(access, logger, (request) => {
    if (gateway !== undefined && request.path.startsWith(GATEWAY_PREFIX)) return gateway(request);
    if (server.config.enableV2 && request.path.startsWith("/v2/")) return v2(request);
    return others(request);
  });
}
