import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { readLines } from "@keelson/host/lines";
import { isSocketInUse, listenOnSocket } from "@keelson/host/socket";
import { type Logger, silentLogger } from "@keelson/types";
import { type UnitManager, UnitManagerUnavailableError } from "@keelson/unit";
import { encodeError, MESSAGE_LENGTH_MAX, parseRequest, type Reply, type Request, writeMessage } from "./protocol.ts";

/** Maximum number of concurrent requests of a client. */
const REQUESTS_MAX = 1024;
/** Maximum number of buffered bytes for a slow client. Beyond it the client is disconnected. */
const BACKLOG_BYTES_MAX = 32 * 1024 * 1024;

/** A served unit manager. Disposing it closes the socket, but not the manager. */
export interface UnitManagerServer extends AsyncDisposable {
  readonly socketPath: string;
}

/**
 * Serves a unit manager on a Unix socket that only this user can open, so that units keep running when clients disconnect. The protocol is JSON lines;
 * see protocol.ts.
 *
 * @throws UnitManagerUnavailableError when another process serves on the socket already
 */
export async function serveUnitManager(
  manager: UnitManager,
  socketPath: string,
  options: { readonly logger?: Logger } = {},
): Promise<UnitManagerServer> {
  const log = options.logger ?? silentLogger;
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    new ClientSession(manager, socket, log);
  });
  try {
    await listenOnSocket(server, socketPath, { mode: 0o600 });
  } catch (cause) {
    const why = isSocketInUse(cause)
      ? `another process serves on ${socketPath}; stop it first`
      : `cannot listen on ${socketPath}`;
    throw new UnitManagerUnavailableError(why, { socketPath }, { cause });
  }
  return {
    socketPath,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      if (!server.listening) return;
      const closed = once(server, "close");
      server.close();
      await closed;
    },
  };
}

/** A client's connection. */
class ClientSession {
  readonly #manager: UnitManager;
  readonly #socket: Socket;
  readonly #log: Logger;
  readonly #open = new Map<number, AbortController>();
  #subscription: Disposable | undefined;

  constructor(manager: UnitManager, socket: Socket, log: Logger) {
    this.#manager = manager;
    this.#socket = socket;
    this.#log = log;
    readLines(socket, MESSAGE_LENGTH_MAX, (line) => this.#onLine(line));
    socket.on("error", (error) => log.debug("connection of a unit manager client failed", { error }));
    socket.on("close", () => {
      this.#subscription?.[Symbol.dispose]();
      for (const controller of this.#open.values()) controller.abort();
    });
  }

  #onLine(line: string): void {
    const request = parseRequest(line);
    if (request === undefined) {
      this.#log.debug("invalid request of a unit manager client", { line: line.slice(0, 200) });
      this.#socket.destroy();
      return;
    }
    if (request.method === "cancel") return this.#open.get(request.id)?.abort();
    if (this.#open.size >= REQUESTS_MAX || this.#open.has(request.id)) return void this.#socket.destroy();
    const controller = new AbortController();
    this.#open.set(request.id, controller);
    void this.#answer(request, controller.signal).finally(() => this.#open.delete(request.id));
  }

  async #answer(request: Exclude<Request, { method: "cancel" }>, signal: AbortSignal): Promise<void> {
    try {
      const result = await this.#call(request, signal);
      this.#send({ id: request.id, result: result ?? null });
    } catch (error) {
      this.#send({ id: request.id, error: encodeError(error) });
    }
  }

  async #call(request: Request, signal: AbortSignal): Promise<unknown> {
    switch (request.method) {
      case "load":
        return await this.#manager.load(request.units);
      case "unload":
        return await this.#manager.unload(request.names);
      case "start":
        return await this.#manager.start(request.name, { signal });
      case "stop":
        return await this.#manager.stop(request.name, { signal });
      case "list":
        return await this.#manager.list();
      case "content":
        return await this.#manager.content(request.name);
      case "status":
        return await this.#manager.status(request.name);
      case "subscribe":
        this.#subscription ??= this.#manager.subscribe((status) => this.#send({ status }));
        return undefined;
      case "search":
        return (await this.#manager.search?.(request, signal)) ?? [];
      case "journal":
        return await this.#journal(request, signal);
      case "cancel":
        return undefined;
    }
  }

  async #journal(request: Request & { method: "journal" }, signal: AbortSignal): Promise<void> {
    const { id, name, lines, follow } = request;
    for await (const line of this.#manager.journal(name, { lines, follow, signal })) {
      // Only journals have backpressure; statuses and results are buffered.
      if (!this.#send({ id, line })) await once(this.#socket, "drain", { signal });
    }
  }

  #send(reply: Reply): boolean {
    if (this.#socket.writableLength > BACKLOG_BYTES_MAX) {
      this.#log.debug("disconnected slow unit manager client");
      this.#socket.destroy();
    }
    return writeMessage(this.#socket, reply);
  }
}
