import type { Socket } from "node:net";

/** Maximum number of connections of one listener that have not proved anything yet. */
export const UNPROVEN_MAX = 1_000;
/** Time after which such a connection closes, however slowly it goes on sending. */
const UNPROVEN_MS = 30_000;

/**
 * The connections of a listener before the end of their handshake. When there are too many, the oldest one of the host that has most of them ends. A limit
 * that refused new connections would let idle ones lock everybody out.
 */
export class UnprovenConnections {
  readonly #max: number;
  readonly #byHost = new Map<string, Set<Socket>>();
  readonly #all = new Map<Socket, { readonly host: string; readonly timer: NodeJS.Timeout }>();

  constructor(max = UNPROVEN_MAX) {
    this.#max = max;
  }

  /** Adds a connection. Returns the host whose connection had to end for it, if any. */
  add(socket: Socket): string | undefined {
    const host = socket.remoteAddress ?? "";
    this.#all.set(socket, { host, timer: setTimeout(() => socket.destroy(), UNPROVEN_MS).unref() });
    this.#byHost.set(host, (this.#byHost.get(host) ?? new Set()).add(socket));
    socket.once("close", () => this.delete(socket));
    return this.#all.size > this.#max ? this.#evict() : undefined;
  }

  /** Leaves a connection to its new owner. */
  delete(socket: Socket): void {
    const entry = this.#all.get(socket);
    if (entry === undefined) return;
    clearTimeout(entry.timer);
    this.#all.delete(socket);
    const others = this.#byHost.get(entry.host);
    others?.delete(socket);
    if (others?.size === 0) this.#byHost.delete(entry.host);
  }

  destroyAll(): void {
    for (const socket of this.#all.keys()) socket.destroy();
  }

  #evict(): string {
    const [host, [oldest]] = this.#byHost.entries().reduce((most, next) => (next[1].size > most[1].size ? next : most));
    if (oldest !== undefined) this.delete(oldest.destroy());
    return host;
  }
}
