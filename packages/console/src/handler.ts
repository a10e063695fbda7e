import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { type Clock, formatErrorChain, sleep } from "@keelson/types";
import { presentHistory } from "./core/history.ts";
import type { ServiceAction } from "./core/services.ts";
import type { Action, UnitAction } from "./core/state.ts";
import { Feed } from "./feed.ts";
import { FILES } from "./files.ts";
import { checkHost, checkOrigin, checkToken } from "./guard.ts";
import type { ConsoleSource } from "./source.ts";
import { isReadOnly } from "./source.ts";

export interface HandlerOptions {
  readonly source: ConsoleSource;
  readonly host: string;
  readonly token?: string;
  readonly clock: Clock;
  readonly everyMs: number;
}

const HEADERS = {
  "Cache-Control": "no-store",
  "Content-Security-Policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; " +
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Referrer-Policy": "no-referrer",
  "X-Content-Type-Options": "nosniff",
};

const ACTIONS: readonly Action[] = ["kill", "cut-off", "restore"];
const SERVICE_ACTIONS: readonly ServiceAction[] = ["scale", "rollback", "run"];
const UNIT_ACTIONS: readonly UnitAction[] = ["start", "stop", "restart", "move"];

/** Answers the requests of the page: its files, its content and logs as streams, the graphs of a service, and actions. */
export class Handler implements Disposable {
  readonly #options: HandlerOptions;
  readonly #feed: Feed;

  constructor(options: HandlerOptions) {
    this.#options = options;
    this.#feed = new Feed(options);
  }

  [Symbol.dispose](): void {
    this.#feed[Symbol.dispose]();
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // No request needs a body; one that is sent anyway is read and dropped.
    request.resume();
    for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value);
    const { host, token } = this.#options;
    const url = URL.parse(request.url ?? "/", "http://console");
    const [path, query] = [url?.pathname ?? "", url?.searchParams ?? new URLSearchParams()];
    // Node leaves out the body of an answer to HEAD, which monitoring sends.
    const file = request.method === "GET" || request.method === "HEAD" ? FILES.get(path) : undefined;
    // The files hold no data, so a link on another site may open the page.
    const refusal =
      checkHost(request, host) ??
      (file === undefined ? (checkOrigin(request) ?? checkToken(request, query, token)) : undefined);
    if (refusal !== undefined) return reply(response, refusal.status, refusal.message);
    if (file !== undefined) return reply(response, 200, file.text, file.type);
    switch (`${request.method} ${path}`) {
      case "GET /events":
        return await this.#sendPage(response);
      case "GET /history":
        return this.#sendHistory(response, query.get("service") ?? "");
      case "GET /log":
        return await this.#sendLog(response, query);
      case "POST /act":
        return await this.#act(response, query);
      case "POST /control":
        return await this.#control(response, query);
      case "POST /service":
        return await this.#change(response, query);
      default:
        return reply(response, 404, "not found");
    }
  }

  async #sendPage(response: ServerResponse): Promise<void> {
    const stream = new EventStream(response);
    using _ = this.#feed.watch((text) => stream.send(text));
    await once(response, "close");
  }

  #sendHistory(response: ServerResponse, service: string): void {
    const history = this.#options.source.services?.readHistory(service);
    if (history === undefined) return reply(response, 404, `there is no service ${service}`);
    reply(response, 200, JSON.stringify(presentHistory(history)), "application/json");
  }

  /** Sends the newest lines of a log as JSON, and sends them again after each change. */
  async #sendLog(response: ServerResponse, query: URLSearchParams): Promise<void> {
    const { source, clock, everyMs } = this.#options;
    const [machine, log, unit] = ["machine", "log", "unit"].map((name) => query.get(name) ?? undefined);
    const ofService = query.has("service") ? source.services?.openLog(query.get("service") ?? "") : undefined;
    const read = async () => {
      if (ofService !== undefined) return { text: await ofService() };
      if (unit !== undefined) return { text: await source.unitLog(unit, machine) };
      return { text: await source.machineLog(machine ?? "", log ?? "") };
    };
    const stream = new EventStream(response);
    let sent = "";
    while (!response.closed) {
      const content = await read().catch((error: unknown) => ({ problem: formatErrorChain(error) }));
      const why = unit === undefined ? undefined : await source.why?.(unit).catch(formatErrorChain);
      const actions = unit === undefined || source.control === undefined ? undefined : UNIT_ACTIONS;
      const line = JSON.stringify({ ...content, why, actions });
      if (line !== sent) stream.send(line);
      sent = line;
      await sleep(clock, everyMs);
    }
  }

  async #act(response: ServerResponse, query: URLSearchParams): Promise<void> {
    const { source } = this.#options;
    const action = ACTIONS.find((name) => name === query.get("action"));
    if (source.act === undefined) return reply(response, 403, "this page is read-only");
    if (action === undefined) return reply(response, 400, `action is not one of ${ACTIONS.join(", ")}`);
    await replyAfter(response, async () => await source.act?.(action, query.get("machine") ?? ""));
  }

  async #change(response: ServerResponse, query: URLSearchParams): Promise<void> {
    const { source } = this.#options;
    const [action, number] = [SERVICE_ACTIONS.find((name) => name === query.get("action")), query.get("number") ?? ""];
    if (isReadOnly(source) || source.services === undefined) return reply(response, 403, "this page is read-only");
    if (action === undefined || !/^\d{1,9}$/.test(number))
      return reply(response, 400, `it needs a number, and one of the actions ${SERVICE_ACTIONS.join(", ")}`);
    await replyAfter(
      response,
      async () => await source.services?.change(action, query.get("service") ?? "", Number(number)),
    );
  }

  async #control(response: ServerResponse, query: URLSearchParams): Promise<void> {
    const { source } = this.#options;
    const action = UNIT_ACTIONS.find((name) => name === query.get("action"));
    if (source.control === undefined) return reply(response, 403, "this page controls no units");
    if (action === undefined) return reply(response, 400, `action is not one of ${UNIT_ACTIONS.join(", ")}`);
    await replyAfter(
      response,
      async () => await source.control?.(action, query.get("unit") ?? "", query.get("machine") ?? ""),
    );
  }
}

async function replyAfter(response: ServerResponse, work: () => Promise<void>): Promise<void> {
  await work().then(
    () => reply(response, 200, ""),
    (error: unknown) => reply(response, 409, formatErrorChain(error)),
  );
}

function reply(response: ServerResponse, status: number, text: string, type = "text/plain"): void {
  response.writeHead(status, { "Content-Type": `${type}; charset=utf-8` }).end(text);
}

/** Server-sent events on a response. A slow client receives only the newest of the texts that have waited for it. */
class EventStream {
  readonly #response: ServerResponse;
  #waiting: string | undefined;

  constructor(response: ServerResponse) {
    this.#response = response;
    response.writeHead(200, { "Content-Type": "text/event-stream" }).flushHeaders();
    response.on("drain", () => {
      const text = this.#waiting;
      this.#waiting = undefined;
      if (text !== undefined) this.send(text);
    });
  }

  /** Sends one line of text, such as JSON. */
  send(line: string): void {
    if (this.#response.writableNeedDrain) this.#waiting = line;
    else this.#response.write(`data: ${line}\n\n`);
  }
}
