import { CALLS, type CallName } from "@keelson/admin-client/calls";
import { callPath } from "@keelson/admin-client/paths";
import { ApiError, type ApiRequest, sendJson } from "@keelson/fleet";
import { type Action, REQUEST_BYTES_MAX, toReleased } from "@keelson/trust";
import type { JsonObject } from "@keelson/types";
import type { Call, Handler, Handlers } from "./call.ts";
import { HANDLERS } from "./handlers.ts";
import { readRequest, sendItems, toApiError, watchClient } from "./wire.ts";

/** Maximum size of the request of a caller with a role, without its input. */
const KNOWN_BYTES_MAX = 1 << 20;
/** Maximum number of running calls of one role. Most start a program. */
const RUNNING_MAX = 32;
/** Fields that the log of changes has. The others may be secret. */
const LOGGED = [
  "name",
  "role",
  "project",
  "kind",
  "type",
  "id",
  "host",
  "isCompromised",
  "do",
  "unit",
  "force",
  "command",
  "version",
  "path",
  "mode",
  "image",
  "disk",
];

const NAMES = new Map(Object.keys(CALLS).map((name) => [callPath(name), name as CallName]));

/** What the access rules do for a call. */
export interface Guard {
  /** @throws ApiError if the caller lacks the right */
  authorize(name: CallName, action: Action): void;
  /** Logs a change with its author. */
  audit(change: JsonObject): void;
}

/** Serves the calls of the admin API: authorizes, validates, logs and handles each. */
export class Dispatcher {
  readonly #running = new Map<string, number>();
  readonly #handlers: Handlers<CallName>;

  constructor(handlers = HANDLERS) {
    this.#handlers = handlers;
  }

  /** @throws ApiError */
  async serve(
    path: string,
    { raw, response }: Pick<ApiRequest, "raw" | "response">,
    call: Omit<Call, "input">,
    guard: Guard,
  ): Promise<void> {
    const name = NAMES.get(path);
    if (name === undefined) throw new ApiError(404, `this machine has no call ${path.split("/").at(-1)}; update it`);
    const { type, needs } = CALLS[name];
    if (needs !== "anyone") guard.authorize(name, needs);
    try {
      const { request, input } = await readRequest(name, raw, call.who ? KNOWN_BYTES_MAX : REQUEST_BYTES_MAX);
      using _ = this.#enter(call.who?.role ?? "");
      if (!isReadOnly(name, request)) guard.audit({ call: name, ...pickLogged(request) });
      const result = await (this.#handlers[name] as Handler<CallName>)({ ...call, input }, request);
      using _watch = name === "debug" || name === "exec" ? watchClient(raw, response) : undefined;
      if (type === "stream") await sendItems(response, result as AsyncIterable<unknown>, call.signal);
      else sendJson(response, 200, toReleased(result));
    } catch (error) {
      throw toApiError(error);
    }
  }

  /** Counts a running call. By role, so that those who read logs cannot keep an admin out. */
  #enter(role: string): Disposable {
    const add = (count: number) => void this.#running.set(role, (this.#running.get(role) ?? 0) + count);
    if ((this.#running.get(role) ?? 0) >= RUNNING_MAX)
      throw new ApiError(429, `${RUNNING_MAX} calls are running already`);
    add(1);
    return { [Symbol.dispose]: () => add(-1) };
  }
}

function isReadOnly(name: CallName, request: JsonObject): boolean {
  return (
    ["anyone", "connect", "status", "logs"].includes(CALLS[name].needs) ||
    request["dryRun"] === true ||
    request["do"] === "extend"
  );
}

function pickLogged(request: JsonObject): JsonObject {
  const program = Array.isArray(request["argv"]) ? { program: request["argv"][0] as unknown } : {};
  return {
    ...Object.fromEntries(LOGGED.filter((name) => request[name] !== undefined).map((name) => [name, request[name]])),
    ...program,
  };
}
