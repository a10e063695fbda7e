import { Server, type Socket } from "node:net";
import { peek } from "./peek.ts";
import { UnprovenConnections } from "./unproven.ts";

/** The record type with which every TLS connection begins (RFC 8446, section 5.1). */
const TLS_HANDSHAKE = 0x16;

export interface SharedPortOptions {
  /** Receives the encrypted connections, as its event `connection`. It does not listen itself. */
  readonly secure: Server;
  /** Receives the plain connections. */
  readonly accept: (socket: Socket) => void;
  /** Receives each plain connection before `accept`, and may destroy it. */
  readonly onPlain?: ((socket: Socket) => void) | undefined;
  /** Time within which a client has to send its first byte. */
  readonly timeoutMs: number;
}

/** A TCP server for clients with and without TLS, which their first byte distinguishes. */
export class SharedPort extends Server {
  readonly #options: SharedPortOptions;
  /** Connections that have not sent their first byte. */
  readonly #silent = new UnprovenConnections();

  constructor(options: SharedPortOptions) {
    super({ noDelay: true });
    this.#options = options;
    this.on("connection", (socket: Socket) => this.#route(socket));
  }

  override close(callback?: (error?: Error) => void): this {
    this.#silent.destroyAll();
    this.#options.secure.close();
    return super.close(callback);
  }

  #route(socket: Socket): void {
    const { secure, accept, onPlain, timeoutMs } = this.#options;
    this.#silent.add(socket);
    const isTls = (seen: Buffer) => seen[0] === TLS_HANDSHAKE;
    peek(socket, timeoutMs, isTls, (isEncrypted) => {
      this.#silent.delete(socket);
      if (isEncrypted) return void secure.emit("connection", socket);
      onPlain?.(socket);
      if (socket.destroyed) return;
      accept(socket);
      // `accept` has read the bytes that were put back; now the rest can follow.
      socket.resume();
    });
  }
}
