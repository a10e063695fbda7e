import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { readOptional } from "@keelson/host/optional";
import { type Clock, formatErrorChain, type Logger, VERSION } from "@keelson/types";
import { METRICS_CONTENT_TYPE, Registry } from "@keelson/types/metrics";
import { UpdateConfigError } from "../errors.ts";
import { GraphEndpoint } from "./graph-endpoint.ts";
import { ReleasesDirectory } from "./releases.ts";
import { serveFile } from "./static-files.ts";

const CONNECTIONS_MAX = 1_024;
const KEEP_ALIVE_MS = 30_000;
/** File in the root with the metrics of `osctl release`, which the server adds to its own. */
export const BUILDER_METRICS = "release.prom";

/** Options of {@link UpdateServer}. */
export interface UpdateServerOptions {
  /** Directory with `releases/` and `repo/`, as `osctl publish` writes them. */
  readonly root: string;
  /** Default 127.0.0.1. */
  readonly host?: string;
  /** 0 selects a free port. */
  readonly port: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Serves `/v1/graph`, the archive repository under `/repo/`, signed release metadata under `/releases/`, `/health` and `/metrics`. It never
 * writes, and serves new publications without a restart.
 */
export class UpdateServer implements AsyncDisposable {
  readonly #options: UpdateServerOptions;
  readonly #graphs: GraphEndpoint;
  readonly #server: Server;
  readonly #metrics = new Registry();
  readonly #graphRequests = this.#metrics.counters("update_server_graph_requests_total", "Graph requests, by result.");
  readonly #fileRequests = this.#metrics.counters("update_server_file_requests_total", "File requests.");
  readonly #fileBytes = this.#metrics.counters("update_server_file_bytes_total", "Bytes of files sent.");
  #url = "";

  private constructor(options: UpdateServerOptions) {
    this.#options = options;
    const { root, clock, logger } = options;
    this.#graphs = new GraphEndpoint(new ReleasesDirectory(join(root, "releases"), clock, logger));
    this.#server = createServer({ keepAliveTimeout: KEEP_ALIVE_MS }, (request, response) => {
      void this.#serve(request, response);
    });
    this.#server.maxConnections = CONNECTIONS_MAX;
    this.#server.headersTimeout = 10_000;
    this.#server.requestTimeout = 30_000;
  }

  /** @throws UpdateConfigError when the address cannot be listened on */
  static async start(options: UpdateServerOptions): Promise<UpdateServer> {
    const server = new UpdateServer(options);
    await server.#listen();
    return server;
  }

  /** URL with the actual port, such as `http://127.0.0.1:8080`. */
  get url(): string {
    return this.#url;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await closed;
  }

  async #listen(): Promise<void> {
    const { host = "127.0.0.1", port } = this.#options;
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", (cause) =>
        reject(new UpdateConfigError(`cannot listen on ${host}:${port}`, { host, port }, { cause })),
      );
      this.#server.listen(port, host, resolve);
    });
    const { address, port: bound, family } = this.#server.address() as AddressInfo;
    this.#url = `http://${family === "IPv6" ? `[${address}]` : address}:${bound}`;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // No request needs a body; one that is sent anyway is read and dropped.
    request.resume();
    response.setHeader("Server", `keelson-update-server/${VERSION}`);
    try {
      await this.#route(request, response);
    } catch (error) {
      // A client that disconnects is not an error.
      const { code } = error as NodeJS.ErrnoException;
      if (code !== "ERR_STREAM_PREMATURE_CLOSE" && code !== "ECONNRESET" && code !== "EPIPE") {
        this.#options.logger.error("request failed", { path: request.url, error: formatErrorChain(error) });
      }
      if (response.headersSent) response.destroy();
      else response.writeHead(500, { "Content-Length": 0 }).end();
    }
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const target = request.url ?? "/";
    const query = target.indexOf("?");
    const path = query === -1 ? target : target.slice(0, query);
    if (request.method !== "GET" && request.method !== "HEAD") {
      response.writeHead(405, { Allow: "GET, HEAD", "Content-Length": 0 }).end();
      return;
    }
    if (path === "/v1/graph") {
      const parameters = new URLSearchParams(query === -1 ? "" : target.slice(query + 1));
      const nowS = Math.floor(this.#options.clock.wallMs() / 1_000);
      const { kind } = await this.#graphs.serve(parameters, nowS, request, response);
      this.#graphRequests.of({ result: kind }).inc();
      return;
    }
    for (const area of ["repo", "releases"]) {
      if (!path.startsWith(`/${area}/`)) continue;
      const { root } = this.#options;
      const served = await serveFile(join(root, area), path.slice(area.length + 2), request, response);
      this.#fileRequests.of({ area, status: String(served.status) }).inc();
      this.#fileBytes.of({ area }).inc(served.bytes);
      return;
    }
    await this.#serveOwn(path, response);
  }

  async #serveOwn(path: string, response: ServerResponse): Promise<void> {
    if (path === "/health" || path === "/livez" || path === "/readyz") {
      response.writeHead(200, { "Content-Type": "application/json" }).end('{"health":"true"}');
    } else if (path === "/metrics") {
      const ofBuilder = await readOptional(join(this.#options.root, BUILDER_METRICS));
      response.writeHead(200, { "Content-Type": METRICS_CONTENT_TYPE }).end(this.#metrics.render() + (ofBuilder ?? ""));
    } else {
      const body = JSON.stringify({ kind: "not_found", value: "see /v1/graph, /repo/, /releases/, /health, /metrics" });
      response.writeHead(404, { "Content-Type": "application/json", "Content-Length": Buffer.byteLength(body) });
      response.end(body);
    }
  }
}
