import { createServer, type Server, type Socket } from "node:net";
import { SharedPort } from "@keelson/tls";
import { type BindAddress, bind, type ListenAddress, parseListenUrl, toUrl } from "./address.ts";

/** Creates a TLS server that does not listen yet and calls `accept` with each connection after its handshake. */
export interface TlsServerFactory {
  (accept: (socket: Socket) => void): Server;
  /** See {@link ListenersOptions.onPlain}. */
  readonly onPlain?: ((socket: Socket) => void) | undefined;
}

/** Options of {@link Listeners}. */
export interface ListenersOptions {
  /** Receives the connections, decrypted. */
  readonly accept: (socket: Socket) => void;
  /** Creates the server for URLs with TLS. */
  readonly tls: TlsServerFactory;
  /** Time within which a client has to send its first byte, on a port that serves both TLS and plain text. */
  readonly handshakeTimeoutMs: number;
  /** If set, each TCP address serves clients with and without TLS, whatever its URLs say. Called with each connection without. */
  readonly onPlain?: ((socket: Socket) => void) | undefined;
  /** Receives errors of sockets after they have started to listen. */
  readonly onError?: (error: Error) => void;
}

/** The URLs that share one address. */
interface Group {
  readonly urls: string[];
  readonly addresses: [ListenAddress, ...ListenAddress[]];
}

/** The listening sockets of a server: one for each address, even if several URLs name it, with and without TLS. */
export class Listeners {
  readonly #options: ListenersOptions;
  readonly #servers: Server[] = [];

  constructor(options: ListenersOptions) {
    this.#options = options;
  }

  /**
   * Listens on all `urls` and returns them with the ports in use. After an error, the sockets opened before it stay
   * open until `close`.
   * @throws {ListenAddressError} @throws {ListenError}
   */
  async listen(urls: readonly string[]): Promise<string[]> {
    const ports = new Map<string, number>();
    const groups = groupByAddress(urls);
    for (const group of groups) {
      const server = this.#serverFor(group.addresses);
      this.#servers.push(server);
      const port = await bind(server, addressOf(group, groups), group.urls.join(","));
      server.on("error", (error) => this.#options.onError?.(error));
      for (const url of group.urls) ports.set(url, port);
    }
    return urls.map((url) => toUrl(parseListenUrl(url), ports.get(url) ?? 0));
  }

  /** Stops listening. Resolves when all connections have ended. */
  async close(): Promise<void> {
    await Promise.all(this.#servers.map((server) => new Promise<void>((resolve) => server.close(() => resolve()))));
  }

  #serverFor(addresses: readonly ListenAddress[]): Server {
    const { accept, tls, handshakeTimeoutMs: timeoutMs, onPlain } = this.#options;
    if (onPlain !== undefined && addresses[0]?.kind === "tcp") {
      return new SharedPort({ secure: tls(accept), accept, onPlain, timeoutMs });
    }
    if (!addresses.some((address) => address.tls)) return createServer({ noDelay: true }, accept);
    const secure = tls(accept);
    if (addresses.every((address) => address.tls)) return secure;
    return new SharedPort({ secure, accept, timeoutMs });
  }
}

const ANY_IPV4 = "0.0.0.0";
const ANY_IPV6 = "::";

function groupByAddress(urls: readonly string[]): Group[] {
  const groups = new Map<string, Group>();
  for (const url of urls) {
    const address = parseListenUrl(url);
    const key = address.kind === "unix" ? address.path : `${address.host.replace(/^::$/, ANY_IPV4)} ${address.port}`;
    const group = groups.get(key);
    group?.urls.push(url);
    group?.addresses.push(address);
    if (group === undefined) groups.set(key, { urls: [url], addresses: [address] });
  }
  return Array.from(groups.values());
}

/**
 * Returns the address on which a group listens. As in Go, `0.0.0.0` means IPv4 and IPv6, unless another URL has an IPv6
 * address with the same port.
 */
function addressOf({ addresses }: Group, groups: readonly Group[]): BindAddress {
  const [first] = addresses;
  const hosts = addresses.map((address) => (address.kind === "tcp" ? address.host : ""));
  if (first.kind === "unix" || !hosts.includes(ANY_IPV4)) return first;
  const others = groups.flatMap((group) => group.addresses).filter((address) => !addresses.includes(address));
  const hasOwnIpv6 = others.some(
    (o) => o.kind === "tcp" && o.port === first.port && o.port > 0 && o.host.includes(":"),
  );
  const isDual = hosts.includes(ANY_IPV6) || !hasOwnIpv6;
  return { kind: "tcp", port: first.port, host: isDual ? ANY_IPV6 : ANY_IPV4, fallback: ANY_IPV4 };
}
