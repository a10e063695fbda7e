import type { IncomingMessage, ServerResponse } from "node:http";
import { StoreUnavailableError } from "@keelson/coordination";
import { formatErrorChain, VERSION } from "@keelson/types";
import { METRICS_CONTENT_TYPE } from "@keelson/types/metrics";
import { UnitManagerUnavailableError } from "@keelson/unit";
import { clusterMetrics } from "../cluster-metrics.ts";
import { formatConditionMetrics } from "../conditions/monitoring.ts";
import { ApiError, ContentionError } from "../errors.ts";
import { SERVICE_CALLS } from "../service-calls.ts";
import { explainRefusal, NO_STORE } from "../store-problem.ts";
import { ALL_RIGHTS, demand } from "./access.ts";
import type { ApiContext } from "./context.ts";
import { sendError, sendJson } from "./http.ts";
import { serveImages } from "./images.ts";
import { route } from "./routes.ts";
import { ApiSockets } from "./sockets.ts";
import { VOLUME_DATA } from "./volume-data.ts";

/** Time for the body of a request. */
const BODY_MS = 300_000;

/** fleet's HTTP API v1 with the additions that README.md lists. */
export class ApiServer implements AsyncDisposable {
  readonly #context: ApiContext;
  readonly #sockets: ApiSockets;
  readonly #closing = new AbortController();
  /**
   * Whether this machine has been in the cluster. From then on reads are answered from memory also while the store is
   * away.
   */
  #wasRegistered = false;

  constructor(context: ApiContext) {
    this.#context = context;
    this.#sockets = new ApiSockets((request, response) => void this.#serve(request, response), context.tls);
  }

  /**
   * Listens on `unix:///path`, `http://host:port` or `https://host:port`, or on sockets that systemd passed (`fd:3`), and returns the
   * addresses. @throws ConfigError
   */
  listen(urls: readonly string[]): Promise<string[]> {
    return this.#sockets.listen(urls);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.#sockets[Symbol.asyncDispose]();
  }

  async #serve(raw: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController();
    response.on("close", () => gone.abort()).on("error", () => gone.abort());
    // The input of a command lasts as long as its output, so the limit holds only until the response begins.
    using bodyLimit = this.#context.clock.after(BODY_MS, () => raw.complete || response.headersSent || raw.destroy());
    response.setHeader("Server", `fleetd/${VERSION}`);
    try {
      const url = new URL(raw.url ?? "/", "http://fleet");
      const signal = AbortSignal.any([gone.signal, this.#closing.signal]);
      const received = { method: raw.method ?? "GET", query: url.searchParams, raw, response, signal };
      const { access } = this.#context;
      if (access !== undefined && (await access.serve(this.#context, received, url.pathname))) return;
      const request = {
        ...received,
        rights: access?.rightsOf(raw) ?? ALL_RIGHTS,
        callerMachineId: access?.identifyMachine?.(raw, this.#context),
        project: access?.findProject?.(raw),
        audit: (details: Readonly<Record<string, unknown>>) => access?.audit?.(raw, details),
      };
      const path = /^\/(?:fleet\/v1|v1-alpha)(\/.*)?$/.exec(url.pathname);
      if (request.project === undefined || path === null) demand(request, "status");
      if (this.#serveOwn(url.pathname, response)) return;
      this.#checkAvailable(url.pathname, response);
      // The upload of a volume or an image takes as long as it needs.
      if (path?.[1]?.startsWith(VOLUME_DATA) || path?.[1] === SERVICE_CALLS.pushBlob.path) bodyLimit[Symbol.dispose]();
      if (path !== null) await route(this.#context, request, (path[1] ?? "").replace(/\/$/, ""));
      else if (url.pathname.startsWith("/v2/")) await serveImages(this.#context, request);
      else throw new ApiError(url.pathname === "/" ? 405 : 404, "");
    } catch (error) {
      this.#answerError(raw, response, error);
    }
  }

  /** Handles the paths that do not depend on the state of the cluster. */
  #serveOwn(path: string, response: ServerResponse): boolean {
    const problem = this.#context.problem();
    if (path === "/metrics") {
      response.writeHead(200, { "Content-Type": METRICS_CONTENT_TYPE });
      const {
        metrics,
        extraMetrics,
        registry: { view },
        machineId,
        services,
      } = this.#context;
      // Only from servers, so that the series do not multiply with the machines, and not from one whose view may be outdated.
      const hasCluster = problem === undefined && view.engines().includes(machineId);
      const conditions = this.#context.conditions?.()?.list() ?? [];
      response.end(
        [
          metrics.render(),
          extraMetrics?.(),
          formatConditionMetrics(
            conditions.filter((one) => hasCluster || (one.kind === "machine" && one.machineId === machineId)),
          ),
          hasCluster ? clusterMetrics(view) : "",
          services?.()?.opened?.metrics(hasCluster),
        ].join(""),
      );
    } else if (path === "/livez") sendJson(response, 200, { health: "true" });
    else if (path === "/health" || path === "/readyz") {
      const reason = problem ?? (this.#context.registry.revision === 0 ? "the registry has not been read yet" : "");
      sendJson(response, reason === "" ? 200 : 503, { health: String(reason === ""), reason });
    } else return false;
    return true;
  }

  #checkAvailable(path: string, response: ServerResponse): void {
    const { problem, standby, registry } = this.#context;
    // Conditions and notifications are needed most when the machine cannot register.
    if (path === "/fleet/v1/conditions" || (path === "/fleet/v1/notifications/ledgers" && registry.revision > 0))
      return;
    const isRegistered = problem() === undefined || standby?.() !== undefined;
    this.#wasRegistered ||= isRegistered || this.#context.wasRegistered?.() === true;
    if (!this.#wasRegistered || registry.revision === 0) throw new ApiError(503, this.#context.refusal?.() ?? NO_STORE);
    if (!isRegistered) response.setHeader("Warning", '110 fleetd "etcd cannot be reached; this may be out of date"');
  }

  #answerError(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    // The rest of a refused body is not read, so the connection closes after the response.
    if (!request.complete && !response.headersSent) response.setHeader("Connection", "close");
    if (error instanceof ApiError) return sendError(response, error.status, error.message);
    // etcd refuses what the role of this machine does not allow, even if the client's role allows it.
    const denied = /permission denied: (.*)/.exec(
      error instanceof StoreUnavailableError ? formatErrorChain(error) : "",
    );
    if (denied !== null) return sendError(response, 403, denied[1] ?? "");
    if (error instanceof StoreUnavailableError || error instanceof ContentionError) {
      this.#context.logger.warn("request failed", { path: request.url, error });
      if (!response.headersSent) response.setHeader("Retry-After", "1");
      return sendError(
        response,
        503,
        error instanceof ContentionError ? error.message : (explainRefusal(error) ?? NO_STORE),
      );
    }
    if (error instanceof UnitManagerUnavailableError) return sendError(response, 503, error.message);
    this.#context.logger.error("request failed", { path: request.url, error: formatErrorChain(error) });
    sendError(response, 500, "");
  }
}
