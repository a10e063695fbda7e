import type { Socket } from "node:net";
import type { Logger } from "@keelson/types";
import { remoteAddressOf } from "./remote-address.ts";

const REPORT_MS = 3_600_000;
/** Maximum number of hosts that are logged when they appear, until the next report. */
const HOSTS_MAX = 1_000;
/** Maximum number of addresses in a log line. */
const SHOWN_MAX = 20;

/** Logs which hosts connect without TLS, so that the operator knows when nobody needs it any more: each when it appears, and all every hour. */
export class PlainClients {
  readonly #endpoint: string;
  readonly #logger: Logger;
  readonly #admit: ((socket: Socket) => void) | undefined;
  readonly #open = new Map<Socket, string>();
  #reported = new Set<string>();
  #timer: NodeJS.Timeout | undefined;

  /**
   * @param endpoint name of the endpoint in log lines
   * @param admit receives each connection first, and may destroy it
   */
  constructor(endpoint: string, logger: Logger, admit?: (socket: Socket) => void) {
    this.#admit = admit;
    this.#endpoint = endpoint;
    this.#logger = logger;
  }

  readonly add = (socket: Socket): void => {
    // A Unix socket is on this machine, and has no TLS anyway.
    if (socket.remoteAddress === undefined) return;
    this.#admit?.(socket);
    if (socket.destroyed) return;
    const host = remoteAddressOf(socket).replace(/:\d*$/, "");
    this.#open.set(socket, host);
    socket.once("close", () => this.#open.delete(socket));
    this.#timer ??= setInterval(() => this.#report(), REPORT_MS).unref();
    if (this.#reported.has(host) || this.#reported.size >= HOSTS_MAX) return;
    this.#reported.add(host);
    this.#log([host]);
  };

  #report(): void {
    this.#reported = new Set(this.#open.values());
    if (this.#reported.size > 0) return this.#log([...this.#reported]);
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #log(hosts: readonly string[]): void {
    const shown = hosts.slice(0, SHOWN_MAX);
    this.#logger.info(`connected without TLS to the ${this.#endpoint} endpoint`, { hosts: shown, count: hosts.length });
  }
}
