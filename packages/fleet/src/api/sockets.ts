import { once } from "node:events";
import { createServer as createHttpServer, type Server as HttpServer, type RequestListener } from "node:http";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { isSocketInUse, listenOnSocket } from "@keelson/host/socket";
import { SharedPort, UNPROVEN_MAX } from "@keelson/tls";
import { ConfigError } from "../errors.ts";
import { type ListenAddress, parseListenAddress } from "./listen-address.ts";
import type { ApiTls } from "./tls.ts";

const CONNECTIONS_MAX = 1_000;
/** Time within which a client has to send its first byte, on a port with and without TLS. */
const FIRST_BYTE_MS = 10_000;

/** The listening sockets of the API. One address can serve clients with TLS and without. */
export class ApiSockets implements AsyncDisposable {
  readonly #serve: RequestListener;
  readonly #tls: ApiTls | undefined;
  readonly #open: { readonly http: HttpServer; readonly front: Server }[] = [];

  constructor(serve: RequestListener, tls: ApiTls | undefined) {
    this.#serve = serve;
    this.#tls = tls;
  }

  /** Returns the URLs with the ports in use. @throws ConfigError */
  async listen(urls: readonly string[]): Promise<string[]> {
    const groups = Map.groupBy(urls.map(parseListenAddress), ({ place }) => JSON.stringify(place));
    const bound = new Map<string, string>();
    for (const group of groups.values()) {
      const address = await this.#bind(group);
      for (const each of group) bound.set(each.url, urlOf(each, address));
    }
    return urls.map((url) => bound.get(url) ?? url);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { http, front } of this.#open) {
      const closed = new Promise((resolve) => front.close(resolve));
      if (front !== http) http.close();
      http.closeAllConnections();
      await closed;
    }
  }

  async #bind(group: readonly ListenAddress[]): Promise<AddressInfo | undefined> {
    const http = createHttpServer({ requestTimeout: 0, headersTimeout: 60_000 }, this.#serve);
    const front = this.#frontOf(group, http);
    // With TLS, connections that have not proved anything have a limit of their own, and cannot use up this one.
    front.maxConnections = front === http ? CONNECTIONS_MAX : CONNECTIONS_MAX + 2 * UNPROVEN_MAX;
    const { place } = group[0] as ListenAddress;
    const url = group.map((address) => address.url).join(",");
    try {
      if ("path" in place) await listenOnSocket(front, place.path, { mode: 0o660 });
      else await once(front.listen(place), "listening");
    } catch (cause) {
      const why = "path" in place && isSocketInUse(cause) ? ": another program listens there" : "";
      throw new ConfigError(`cannot listen on ${url}${why}`, { url }, { cause });
    }
    // Otherwise a server that does not listen itself applies no timeouts, and does not know its connections.
    if (front !== http) http.emit("listening");
    this.#open.push({ http, front });
    return tcpAddressOf(front);
  }

  /** Returns the server that listens, and passes its connections to `http`. */
  #frontOf(group: readonly ListenAddress[], http: HttpServer): Server {
    const tls = this.#tls;
    const { place } = group[0] as ListenAddress;
    const [secureAddress] = group.filter(({ isSecure }) => isSecure);
    if (tls === undefined) {
      if (secureAddress !== undefined) throw new ConfigError(`${secureAddress.url} needs a certificate and a key`);
      return http;
    }
    const { onPlain } = tls;
    if ("path" in place || ("port" in place && secureAddress === undefined && onPlain === undefined)) return http;
    const accept = (socket: Socket) => void http.emit("connection", socket);
    const secure = tls.serve(accept);
    if (onPlain === undefined && "fd" in place) return passedFront(accept, secure);
    if (onPlain === undefined && group.every(({ isSecure }) => isSecure)) return secure;
    return new SharedPort({ secure, accept, onPlain, timeoutMs: FIRST_BYTE_MS });
  }
}

/** Returns a server for a socket that systemd passes. Only systemd's unit says of what kind it is. As elsewhere, a Unix socket has no TLS. */
function passedFront(accept: (socket: Socket) => void, secure: Server): Server {
  const front = createServer({ noDelay: true }, (socket) => {
    if (tcpAddressOf(front) === undefined) accept(socket);
    else secure.emit("connection", socket);
  });
  return front;
}

function tcpAddressOf(server: Server): AddressInfo | undefined {
  const address = server.address();
  return typeof address === "object" && address !== null ? address : undefined;
}

function urlOf({ url, place, isSecure }: ListenAddress, bound: AddressInfo | undefined): string {
  if ("path" in place) return `unix://${place.path}`;
  if ("fd" in place || bound === undefined) return url;
  // A certificate may have the name only.
  const host = isSecure ? place.host : bound.address;
  return `${isSecure ? "https" : "http"}://${host.includes(":") ? `[${host}]` : host}:${bound.port}`;
}
