import { Readable } from "node:stream";
import { setTimeout } from "node:timers/promises";
import { parseHostUrl } from "@keelson/host/host-url";
import { HttpClient, type HttpRequest, type HttpResponse, readBody } from "@keelson/host/http";
import { linesOf } from "@keelson/host/lines";
import { TlsClient, type TlsClientOptions } from "@keelson/tls";
import { isJsonObject, parseJsonObject, parseRetryAfter } from "@keelson/types";
import type { JournalEntry, JournalQuery, UnitOption, UnitStatus } from "@keelson/unit";
import type {
  CordonEntity,
  ExecInput,
  ExecOutput,
  MachineEntity,
  UnitEntity,
  UnitStateEntity,
  VolumesEntity,
  WhyEntity,
} from "../api/entities.ts";
import type { HealthCondition } from "../core/conditions.ts";
import type { ClusterEvent } from "../core/events.ts";
import type { DesiredState } from "../core/model.ts";
import type { Feature } from "../core/versions.ts";
import { ApiError, ConfigError } from "../errors.ts";
import type { CordonOwner } from "../registry/machine-table.ts";

/** Default address of fleetd's API. */
export const DEFAULT_ENDPOINT = "unix:///var/run/fleet.sock";

/** Maximum number of attempts while etcd elects a leader. fleetd's response has the time of the next attempt. */
const ATTEMPTS_MAX = 3;
const RETRY_AFTER_MS_MAX = 5_000;
/** Time for the search in a large journal. */
const SEARCH_MS = 120_000;
/** Maximum size of a response. A page of fleetd's lists has 100 units. */
const BODY_BYTES_MAX = 256 * 1024 * 1024;

/** Options of {@link FleetClient}. */
export interface FleetClientOptions {
  /** `unix:///path`, `http://host:port` or `https://host:port`. */
  readonly endpoint: string;
  /** Time without an answer, or without more of one, after which a request fails. Default 10 s. */
  readonly timeoutMs?: number;
  /** Certificates for an `https` endpoint. Default: the CAs of the system, and no client certificate. */
  readonly tls?: TlsClientOptions | undefined;
  /** Whether connections are used again, which spares a client that polls the handshakes. Default false. */
  readonly keepAlive?: boolean;
}

type Method = "GET" | "PUT" | "POST" | "DELETE";
/** `host` differs from that of the URL for a link-local address, which has its interface. */
type Target = { readonly socketPath: string } | { readonly base: URL; readonly host: string };

/** A client of fleet's HTTP API, ours or upstream's. Upstream's API answers 404 to the calls that only ours has. */
export class FleetClient {
  readonly endpoint: string;
  readonly #target: Target;
  readonly #http: HttpClient;

  /** @throws ConfigError */
  constructor(options: FleetClientOptions) {
    this.endpoint = options.endpoint;
    this.#target = parseEndpoint(options.endpoint);
    const connectTls = /^https:/i.test(options.endpoint) ? tlsClient(options.tls).connect : undefined;
    const { keepAlive = false, timeoutMs: idleMs = 10_000 } = options;
    this.#http = new HttpClient({ env: {}, keepAlive, idleMs, connectTls });
  }

  /** Returns all machines, sorted by id. */
  machines(): Promise<MachineEntity[]> {
    return this.#list<MachineEntity>("machines", "machines", {});
  }

  /** Keeps further units off a machine. With `drain` its units leave, within their budgets. */
  async cordon(machineID: string, options: { readonly drain?: boolean } = {}): Promise<void> {
    await this.#json("PUT", cordonPath(machineID), options);
  }

  /** Removes the cordon of one owner from a machine. */
  async uncordon(machineID: string, by: CordonOwner = "operator"): Promise<void> {
    await this.#json("DELETE", `${cordonPath(machineID)}?by=${by}`);
  }

  /** Returns who has cordoned a machine, and the units that a drain has to take off it. */
  async cordonOf(machineID: string): Promise<CordonEntity> {
    return (await this.#json("GET", cordonPath(machineID))) as CordonEntity;
  }

  /** Returns all units, sorted by name. */
  units(): Promise<UnitEntity[]> {
    return this.#list<UnitEntity>("units", "units", {});
  }

  /** Returns the states of units on machines. */
  states(filter: { readonly machineID?: string; readonly unitName?: string } = {}): Promise<UnitStateEntity[]> {
    return this.#list<UnitStateEntity>("state", "states", filter);
  }

  /** Returns a unit; undefined when it does not exist. */
  async unit(name: string): Promise<UnitEntity | undefined> {
    return (await this.#optional("GET", unitPath(name))) as UnitEntity | undefined;
  }

  /** Creates a unit or replaces its unit file. */
  async createUnit(name: string, options: readonly UnitOption[], desiredState?: DesiredState): Promise<void> {
    await this.#json("PUT", unitPath(name), { name, options, ...(desiredState === undefined ? {} : { desiredState }) });
  }

  /** Replaces the unit file of a global unit on a tenth of its machines at a time. Machines of 0.4.0 and earlier do not wait for their turn. */
  async rollGlobalUnit(name: string, options: readonly UnitOption[]): Promise<void> {
    await this.#json("PUT", `${unitPath(name)}?rolling`, { name, options });
  }

  async setDesiredState(name: string, desiredState: DesiredState): Promise<void> {
    await this.#json("PUT", unitPath(name), { name, desiredState });
  }

  /** Schedules an inactive unit on a machine of the caller's choice. `data` is required if its volumes are on another one. */
  async placeUnit(
    name: string,
    machineID: string,
    desiredState: DesiredState,
    data?: "copied" | "forget",
  ): Promise<void> {
    await this.#json("PUT", `${unitPath(name)}/place`, { machineID, desiredState, data });
  }

  /** Returns the volumes that pin a unit, and which of them a machine lacks. Undefined without the unit, and from a fleetd without pins. */
  async volumes(name: string, machineID?: string): Promise<VolumesEntity | undefined> {
    return (await this.#optional("GET", `${unitPath(name)}/volumes${onMachine(machineID)}`)) as
      | VolumesEntity
      | undefined;
  }

  /** Destroys a unit. Returns false when it does not exist. */
  async destroyUnit(name: string): Promise<boolean> {
    return (await this.#optional("DELETE", unitPath(name), null)) !== undefined;
  }

  /** Returns where a unit is scheduled, or why it is not; undefined when it does not exist. */
  async why(name: string): Promise<WhyEntity | undefined> {
    return (await this.#optional("GET", `${unitPath(name)}/why`)) as WhyEntity | undefined;
  }

  /** Returns the unit's status in the unit manager of its machine. */
  async status(name: string, machineID?: string): Promise<UnitStatus & { readonly machineID: string }> {
    const answer = await this.#json("GET", `${unitPath(name)}/status${onMachine(machineID)}`);
    return answer as UnitStatus & { readonly machineID: string };
  }

  /** Yields the unit's output, line by line, from its machine. */
  async *journal(
    name: string,
    options: { lines: number; follow?: boolean; machineID?: string; signal?: AbortSignal },
  ): AsyncIterable<string> {
    const query = new URLSearchParams({ lines: String(options.lines) });
    if (options.follow === true) query.set("follow", "1");
    if (options.machineID !== undefined) query.set("machineID", options.machineID);
    const path = `${unitPath(name)}/journal?${query.toString()}`;
    yield* this.#lines({ path, signal: options.signal });
  }

  /** Returns entries of one machine's journal, and the time of that machine before the search. */
  async searchJournal(
    machineID: string,
    { units, ...rest }: JournalQuery,
    signal?: AbortSignal,
  ): Promise<{ nowMs: number; entries: JournalEntry[] }> {
    const query = new URLSearchParams(units.map((unit): [string, string] => ["unit", unit]));
    for (const [key, value] of Object.entries({ ...rest, machineID }))
      if (value !== undefined) query.set(key, String(value));
    const response = await this.#send({ path: `journal?${query.toString()}`, signal, bodyIdleMs: SEARCH_MS });
    const text = await this.#read(response);
    if (response.status !== 200) throw toError(response, text, this.endpoint);
    const { error, ...found } = JSON.parse(text);
    if (error !== undefined) throw new ApiError(error.code, error.message);
    return found;
  }

  /** Returns the stored events, the oldest first. With `after` of an earlier answer, only the new ones. */
  async events(after = 0, signal?: AbortSignal): Promise<{ events: ClusterEvent[]; after: number }> {
    return (await this.#json("GET", `events?after=${after}`, undefined, signal)) as {
      events: ClusterEvent[];
      after: number;
    };
  }

  /** Returns what is wrong in the cluster, the problems first. Returns undefined if the server is older than 0.5.0. */
  async conditions(): Promise<HealthCondition[] | undefined> {
    return ((await this.#optional("GET", "conditions")) as { conditions?: HealthCondition[] } | undefined)?.conditions;
  }

  /** Returns what all machines support. The set is empty if the endpoint is older than 0.6.0. */
  async features(): Promise<ReadonlySet<Feature>> {
    const answer = await this.#optional("GET", "features");
    return new Set(isJsonObject(answer) && Array.isArray(answer["features"]) ? (answer["features"] as Feature[]) : []);
  }

  /** Runs a command in a unit, or makes another call with the same streams. Yields the output, and at last an exit code. */
  async *exec(
    name: string,
    input: AsyncIterable<ExecInput>,
    options: { machineID?: string; signal?: AbortSignal; call?: "exec" | "attach" | "files" | "tunnel" } = {},
  ): AsyncIterable<ExecOutput> {
    const body = Readable.from(input)
      .map((line) => `${JSON.stringify(line)}\n`)
      .on("error", () => {});
    const path = `${unitPath(name)}/${options.call ?? "exec"}${onMachine(options.machineID)}`;
    for await (const line of this.#lines({
      method: "POST",
      path,
      body,
      headers: { "Content-Type": "application/json" },
      signal: options.signal,
    })) {
      const output: ExecOutput = JSON.parse(line);
      yield output;
      if (output.exitCode !== undefined) return;
    }
    throw this.#lost(undefined);
  }

  #lines(request: Omit<HttpRequest, "url"> & { readonly path: string }): AsyncIterable<string> {
    return linesOf(this.stream(request));
  }

  /** Makes any call, and yields the body of its response as it arrives. `path` is relative to `/fleet/v1/`. @internal */
  async *stream(request: Omit<HttpRequest, "url"> & { readonly path: string }): AsyncIterable<Uint8Array> {
    // A unit may print nothing for hours.
    const response = await this.#send({ ...request, bodyIdleMs: 0 });
    if (response.status !== 200) throw toError(response, await this.#read(response), this.endpoint);
    try {
      yield* response.body;
    } catch (cause) {
      request.signal?.throwIfAborted();
      throw this.#lost(cause);
    } finally {
      response.body.destroy();
    }
  }

  /** Makes any call, and returns the JSON of its response. `path` is that below `/fleet/v1/`. */
  call(method: Method, path: string, body?: unknown): Promise<unknown> {
    return this.#json(method, path, body);
  }

  async #list<T>(path: string, field: string, filter: Readonly<Record<string, string>>): Promise<T[]> {
    const items: T[] = [];
    const query = new URLSearchParams(filter);
    for (;;) {
      const page = await this.#json("GET", `${path}?${query.toString()}`);
      if (!isJsonObject(page)) throw new ApiError(502, "answer is not an object");
      // Go omits empty lists.
      const found = page[field] ?? [];
      if (Array.isArray(found)) items.push(...(found as T[]));
      if (typeof page["nextPageToken"] !== "string" || page["nextPageToken"] === "") return items;
      query.set("nextPageToken", page["nextPageToken"]);
    }
  }

  async #optional(method: Method, path: string, empty?: unknown): Promise<unknown> {
    try {
      return (await this.#json(method, path)) ?? empty;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 404) throw error;
      // Upstream's fleetd has the paths of units, but none below them. A server without both is another program, such as etcd.
      if (isWithoutPath(error) && path.split("/").length === 2) throw error;
      return undefined;
    }
  }

  async #json(method: Method, path: string, body?: unknown, signal?: AbortSignal): Promise<unknown> {
    for (let attempt = 1; ; attempt++) {
      const content =
        body === undefined ? {} : { body: JSON.stringify(body), headers: { "Content-Type": "application/json" } };
      const response = await this.#send({ method, path, signal, ...content });
      const { status } = response;
      const text = await this.#read(response);
      if (status >= 200 && status <= 299) return text === "" ? undefined : JSON.parse(text);
      const error = toError(response, text, this.endpoint);
      // A missing unit was destroyed by the attempt whose response was lost.
      if (status === 404 && method === "DELETE" && attempt > 1) return undefined;
      // Requests set a state, so they can be repeated.
      const waitMs = parseRetryAfter(response.headers["retry-after"] ?? "", Date.now());
      if (attempt === ATTEMPTS_MAX || status !== 503 || waitMs === undefined || waitMs > RETRY_AFTER_MS_MAX)
        throw error;
      await setTimeout(waitMs);
    }
  }

  /** Returns the text of a response. @throws ApiError when the connection breaks */
  async #read(response: HttpResponse): Promise<string> {
    try {
      return (await readBody(response, BODY_BYTES_MAX)).toString();
    } catch (cause) {
      throw this.#lost(cause);
    }
  }

  /** Creates the error for a connection that breaks during a response, such as by a restart of fleetd. */
  #lost(cause: unknown): ApiError {
    return new ApiError(0, `lost the connection to fleetd at ${this.endpoint}`, { cause });
  }

  /** @param request `path` is that below `/fleet/v1/` */
  async #send({ path, ...request }: Omit<HttpRequest, "url"> & { readonly path: string }): Promise<HttpResponse> {
    const target = this.#target;
    const whole = `/fleet/v1/${path}`;
    const to =
      "socketPath" in target
        ? { url: { ...target, path: whole } }
        : { url: new URL(whole, target.base), host: target.host };
    try {
      return await this.#http.send({ ...request, ...to });
    } catch (error) {
      request.signal?.throwIfAborted();
      const cause = (error as Error).cause ?? error;
      const isDown = ["ENOENT", "ECONNREFUSED"].includes((cause as NodeJS.ErrnoException).code ?? "");
      const hint = isDown ? " (start it, or name the endpoint of another)" : "";
      throw new ApiError(0, `cannot reach fleetd at ${this.endpoint}${hint}`, { cause });
    }
  }
}

function tlsClient(options: TlsClientOptions | undefined): TlsClient {
  try {
    return new TlsClient(options);
  } catch (cause) {
    throw new ConfigError("the certificates for fleetd's endpoint cannot be used", {}, { cause });
  }
}

/** Parses an endpoint. Source: fleet fleetctl.go, getHTTPClient. @throws ConfigError with fleet's text */
export function parseEndpoint(text: string): Target {
  const found = parseHostUrl(text);
  const scheme = /^([A-Za-z][A-Za-z0-9+.-]*):\/\//.exec(text)?.[1]?.toLowerCase();
  if (scheme === undefined) throw new ConfigError("URL scheme undefined", { endpoint: text });
  if (scheme === "unix" || scheme === "file") {
    const rest = text.slice(text.indexOf("://") + 3);
    const host = rest.split("/", 1)[0] ?? "";
    if (host !== "") {
      throw new ConfigError(`unable to connect to host ${JSON.stringify(host)} with scheme ${JSON.stringify(scheme)}`);
    }
    return { socketPath: decodeURIComponent(rest) };
  }
  if (found === undefined || (scheme !== "http" && scheme !== "https")) {
    throw new ConfigError(`URL scheme ${JSON.stringify(scheme)} is not supported: use unix, http or https`);
  }
  return { base: found.url, host: found.host };
}

function unitPath(name: string): string {
  return `units/${encodeURIComponent(name)}`;
}

function cordonPath(machineID: string): string {
  return `machines/${encodeURIComponent(machineID)}/cordon`;
}

function onMachine(machineID: string | undefined): string {
  return machineID === undefined ? "" : `?machineID=${encodeURIComponent(machineID)}`;
}

function toError({ status }: HttpResponse, body: string, endpoint: string): ApiError {
  const text = body.slice(0, 10_000);
  const error = parseJsonObject(text)?.["error"];
  // A response that is not an error in fleet's format is shown as it is.
  const message = isJsonObject(error) && typeof error["message"] === "string" ? error["message"] : text;
  // The format of fleetctl's Google client, which scripts look for.
  const shown = new ApiError(status, `googleapi: Error ${status}: ${message.trim()}`);
  if (!isWithoutPath(shown)) return shown;
  return new ApiError(status, `${shown.message} (is ${endpoint} the address of fleetd, and not of etcd?)`);
}

/** Reports whether the server does not have the path at all. fleetd's answer for a missing unit has another text. */
function isWithoutPath({ status, message }: ApiError): boolean {
  return status === 404 && message.includes(": 404 page not found");
}
