import { mkdir } from "node:fs/promises";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { dirname } from "node:path";
import { isSocketInUse, listenOnSocket } from "@keelson/host/socket";
import { formatErrorChain, type Logger, VERSION } from "@keelson/types";
import { METRICS_CONTENT_TYPE } from "@keelson/types/metrics";
import { withoutCredentials } from "../core/public-url.ts";
import { cveState } from "../core/signed.ts";
import { describeAgent, describeEntry, type StatusView } from "../core/status.ts";
import type { Updater } from "../driver.ts";
import { UpdateConfigError } from "../errors.ts";
import type { AgentMetrics } from "../metrics.ts";

const CONNECTIONS_MAX = 32;
/** Time for which a command waits until a running check for updates has ended. It usually takes less than a second. */
const CHECK_MS = 15_000;
const COMMANDS = ["check", "now", "rollback", "allow"] as const;

/** Settings that the API reports. */
export interface ApiFacts {
  readonly agent: StatusView["agent"];
  readonly server: StatusView["server"];
}

/**
 * Serves the agent's API on a Unix socket that only root can open: `GET /v1/status`, `GET /v1/history`, `GET /v1/cve?id=ID`, `POST /v1/check`,
 * `POST /v1/now`, `POST /v1/rollback`, `POST /v1/allow?version=V` (202, or 409 with the reason), `/metrics`, `/livez`.
 */
export class AgentApi implements AsyncDisposable {
  readonly #updater: Updater;
  readonly #facts: ApiFacts;
  readonly #metrics: AgentMetrics;
  readonly #logger: Logger;
  readonly #server: Server;

  constructor(updater: Updater, facts: ApiFacts, metrics: AgentMetrics, logger: Logger) {
    this.#updater = updater;
    this.#facts = { ...facts, server: { ...facts.server, url: withoutCredentials(facts.server.url) } };
    this.#metrics = metrics;
    this.#logger = logger;
    this.#server = createServer((request, response) => void this.#serve(request, response));
    this.#server.maxConnections = CONNECTIONS_MAX;
    this.#server.headersTimeout = 10_000;
    this.#server.requestTimeout = 10_000;
  }

  /** @throws UpdateConfigError when another process listens on the path */
  async listen(path: string): Promise<void> {
    await mkdir(dirname(path), { recursive: true });
    try {
      await listenOnSocket(this.#server, path, { mode: 0o600 });
    } catch (cause) {
      const why = isSocketInUse(cause) ? ": another updated listens there" : "";
      throw new UpdateConfigError(`cannot listen on ${path}${why}`, { path }, { cause });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await closed;
  }

  /** Returns the current status. */
  status(): StatusView {
    const { agent, facts, release } = this.#updater;
    const { pull, gate, saveProblem } = facts;
    return {
      ...this.#facts,
      ...describeAgent(agent),
      release: release && {
        publishedAt: release.publishedAt,
        expires: release.expires,
        openCves: release.fixes?.open.keys().toArray(),
        problem: release.problem,
      },
      ...(saveProblem === undefined ? {} : { note: `updates wait until the state is saved: ${saveProblem}` }),
      progress:
        pull === undefined
          ? null
          : {
              objectsDone: pull.objectsDone,
              objectsTotal: pull.objectsTotal,
              bytesReceived: pull.bytesReceived,
            },
      health:
        gate === undefined
          ? null
          : {
              green: gate.isGreen,
              checks: gate.results.map(({ name, outcome, isRequired, tookMs, detail }) => ({
                name,
                outcome,
                required: isRequired,
                tookMs,
                detail,
              })),
            },
    };
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // No request needs a body; one that is sent anyway is read and dropped.
    request.resume();
    response.setHeader("Server", `updated/${VERSION}`);
    try {
      const { pathname, searchParams } = new URL(request.url ?? "/", "http://updated");
      await this.#route(request.method ?? "GET", pathname, searchParams, response);
    } catch (error) {
      this.#logger.error("API request failed", { path: request.url, error: formatErrorChain(error) });
      if (!response.headersSent) send(response, 500, { kind: "internal", value: "see the journal of updated" });
    }
  }

  async #route(method: string, path: string, parameters: URLSearchParams, response: ServerResponse): Promise<void> {
    const command = COMMANDS.find((name) => path === `/v1/${name}`);
    const isKnown =
      command !== undefined || ["/v1/status", "/v1/history", "/v1/cve", "/metrics", "/livez"].includes(path);
    if (!isKnown) return send(response, 404, { kind: "not_found", value: `there is no ${path}` });
    if (method !== (command === undefined ? "GET" : "POST")) {
      response.setHeader("Allow", command === undefined ? "GET" : "POST");
      return send(response, 405, { kind: "method_not_allowed", value: `${method} is not for ${path}` });
    }
    if (command !== undefined) {
      const version = parameters.get("version") ?? "";
      if (command === "allow" && version === "") {
        return send(response, 400, { kind: "missing_parameter", value: "the parameter version is missing" });
      }
      await this.#updater.checked(CHECK_MS);
      const { refused } = command === "allow" ? this.#updater.allow(version) : this.#updater.command(command);
      if (refused === undefined) return send(response, 202, { accepted: command });
      return send(response, 409, { kind: "refused", value: refused });
    }
    if (path === "/v1/status") return send(response, 200, this.status());
    if (path === "/v1/cve")
      return send(response, 200, cveState(this.#updater.release?.fixes, parameters.get("id") ?? ""));
    if (path === "/livez") return send(response, 200, { health: "true" });
    if (path === "/v1/history") {
      const { history } = this.#updater.agent.memory;
      return send(response, 200, { history: history.map((entry) => ({ ...entry, text: describeEntry(entry) })) });
    }
    response.writeHead(200, { "Content-Type": METRICS_CONTENT_TYPE });
    response.end(this.#metrics.render(this.#updater));
  }
}

function send(response: ServerResponse, status: number, body: unknown): void {
  const text = JSON.stringify(body);
  response.writeHead(status, { "Content-Type": "application/json", "Content-Length": Buffer.byteLength(text) });
  response.end(text);
}
