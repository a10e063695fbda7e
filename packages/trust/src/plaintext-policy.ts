import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { RefusalLog } from "@keelson/tls/internal";
import type { Logger } from "@keelson/types";
import { parseTlsMode, type TlsMode } from "./core/records.ts";
import { admitsPlain } from "./core/tls-mode.ts";

const CHECK_MS = 1_000;
/** Maximum number of hosts and ports that are remembered after their connections have ended. */
const REMEMBERED_MAX = 1_000;

/** Connections without TLS from one host to one port. */
export interface PlainClient {
  readonly host: string;
  /** The port of this machine. */
  readonly port: number;
  /** The client's ports of the connections that are open, by which a program on this machine is found. */
  readonly open: readonly number[];
  /** Time of the last new connection. */
  readonly lastMs: number;
}

/** Decides about the connections without TLS of one program, by a file that fleetd writes. Without the file none is served. */
export class PlaintextPolicy {
  readonly #file: string;
  readonly #refusals: RefusalLog;
  readonly #onChange: (clients: readonly PlainClient[]) => void;
  readonly #open = new Map<Socket, { readonly id: string; readonly host: string; readonly from: number }>();
  readonly #seen = new Map<string, Omit<PlainClient, "open">>();
  #tlsMode: TlsMode | undefined;
  #readMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;

  /** @param onChange receives the clients once a second while there are any */
  constructor(file: string, logger: Logger, onChange: (clients: readonly PlainClient[]) => void = () => {}) {
    this.#file = file;
    this.#onChange = onChange;
    this.#refusals = new RefusalLog(logger, "rejected connection without TLS");
  }

  /** Takes a new connection, and destroys it if mTLS is required. */
  readonly admit = (socket: Socket): void => {
    const host = (socket.remoteAddress ?? "").replace(/^::ffff:(?=\d+\.)/, "");
    const port = socket.localPort ?? 0;
    if (!this.#admits(host)) {
      this.#refusals.warn(`${host} ${port}`, { host, port });
      return void socket.destroy();
    }
    const id = `${host} ${port}`;
    if (this.#seen.has(id) || this.#seen.size < REMEMBERED_MAX) this.#seen.set(id, { host, port, lastMs: Date.now() });
    this.#open.set(socket, { id, host, from: socket.remotePort ?? 0 });
    socket.once("close", () => this.#open.delete(socket));
    this.#timer ??= setInterval(() => this.#check(), CHECK_MS).unref();
  };

  clients(): PlainClient[] {
    const open = Map.groupBy(this.#open.values(), ({ id }) => id);
    return [...this.#seen].map(([id, seen]) => ({ ...seen, open: open.get(id)?.map(({ from }) => from) ?? [] }));
  }

  #check(): void {
    for (const [socket, { host }] of this.#open) if (!this.#admits(host)) socket.destroy();
    this.#onChange(this.clients());
    if (this.#open.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #admits(host: string): boolean {
    if (performance.now() - this.#readMs >= CHECK_MS / 2) {
      this.#readMs = performance.now();
      this.#tlsMode = this.#read();
    }
    return admitsPlain(this.#tlsMode, /^127\.|^::1$/.test(host), Date.now());
  }

  #read(): TlsMode | undefined {
    try {
      return parseTlsMode(readFileSync(this.#file, "utf8"));
    } catch {
      return undefined;
    }
  }
}
