import { once } from "node:events";
import { Agent, type AgentOptions, type RequestOptions } from "node:http";
import type { Agent as HttpsAgent } from "node:https";
import type { Duplex } from "node:stream";
import { type ConnectionOptions, getCACertificates, type TLSSocket } from "node:tls";
import { callbackify } from "node:util";
import { TIMER_MS_MAX } from "@keelson/types";
import { ACROSS_SLOW_LINKS } from "../route.ts";
import { HttpError } from "./errors.ts";
import { type Environment, Proxies } from "./proxies.ts";
import { connectThroughSocks } from "./socks.ts";

/** Options of `HttpClient`. */
export interface HttpClientOptions {
  /** Maximum number of connections to one host. Default 8. */
  readonly connectionsMax?: number;
  /** Time after which a connection that sends nothing is closed; 0 for no limit. Default 60 s. */
  readonly idleMs?: number;
  /** Whether connections stay open for further requests. Default true. */
  readonly keepAlive?: boolean;
  /** Certificate authorities in PEM, instead of those of Node and of the system. */
  readonly ca?: string | Uint8Array | undefined;
  /** Client certificate in PEM, for servers that ask for one, and its key. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  /** Name that servers' certificates must have, if it differs from the host in the URL. */
  readonly serverName?: string | undefined;
  /** Opens TLS connections, in place of the four above. */
  readonly connectTls?: ((options: ConnectionOptions) => TLSSocket) | undefined;
  /**
   * Variables `http_proxy`, `https_proxy` and `no_proxy`, in either case. Proxies are `http://`, `https://`, `socks5://` and `socks5h://`. Default: the
   * environment of the process.
   */
  readonly env?: Environment;
}

type AgentSettings = HttpClientOptions &
  Required<Pick<HttpClientOptions, "connectionsMax" | "idleMs" | "keepAlive" | "env">>;

/** Options of a request. Node passes them to the function that opens its connection, but without `signal`. */
export interface DialOptions extends RequestOptions {
  readonly dialSignal?: AbortSignal | undefined;
}

type Encryption = "plain" | "verified" | "unverified";

/**
 * Connection pools of one client: plain, verified TLS, and TLS without verification, each with and without a proxy. They are created at their first
 * use.
 */
export class Agents implements Disposable {
  readonly #settings: AgentSettings;
  readonly #proxies: Proxies;
  readonly #agents = new Map<string, Agent>();
  readonly #disposed = new AbortController();

  constructor(settings: AgentSettings) {
    this.#settings = settings;
    this.#proxies = new Proxies(settings.env);
  }

  [Symbol.dispose](): void {
    this.#disposed.abort();
    for (const agent of this.#agents.values()) agent.destroy();
    this.#agents.clear();
  }

  plain(url: URL): Agent {
    return this.#get("plain", url, (options) => new Agent(options));
  }

  /** @param url undefined for a Unix socket, which no proxy leads to */
  tls(https: { readonly Agent: typeof HttpsAgent }, url: URL | undefined, isVerified: boolean): Agent {
    return this.#get(isVerified ? "verified" : "unverified", url, (common) => {
      const { ca, cert, key, serverName, connectTls } = this.#settings;
      if (connectTls !== undefined) {
        const agent = new https.Agent(common);
        agent.createConnection = (to: ConnectionOptions) => connectTls(to);
        return agent;
      }
      const options = {
        ...common,
        ...(cert === undefined ? {} : { cert: toPem(cert) }),
        ...(key === undefined ? {} : { key: toPem(key) }),
        ...(serverName === undefined ? {} : { servername: serverName }),
      };
      if (!isVerified) return new https.Agent({ ...options, rejectUnauthorized: false });
      // The administrator's certificates are trusted, too: Node alone trusts only those that it was built with.
      const trusted = ca === undefined ? [...getCACertificates("default"), ...getCACertificates("system")] : toPem(ca);
      // As podman and docker do, which trust each certificate in the file: an issuing CA without its root, or the server's own.
      return new https.Agent({ ...options, ca: trusted, allowPartialTrustChain: true });
    });
  }

  #get(encryption: Encryption, url: URL | undefined, create: (options: AgentOptions) => Agent): Agent {
    const isDirect = url === undefined || this.#proxies.isExcluded(url);
    const key = isDirect ? `${encryption} direct` : encryption;
    const known = this.#agents.get(key);
    if (known !== undefined) return known;
    const socks = isDirect ? undefined : this.#proxies.socksFor(url);
    const agent = create(this.#options(isDirect || socks !== undefined));
    if (socks !== undefined) this.#connectThrough(socks, agent);
    this.#agents.set(key, agent);
    return agent;
  }

  #connectThrough(proxy: URL, agent: Agent): void {
    const { idleMs } = this.#settings;
    const connectDirectly = agent.createConnection.bind(agent);
    const open = async (options: DialOptions): Promise<Duplex> => {
      const { host, port, dialSignal = this.#disposed.signal } = options;
      const late = idleMs === 0 ? new AbortController().signal : AbortSignal.timeout(Math.min(idleMs, TIMER_MS_MAX));
      const signal = AbortSignal.any([late, dialSignal, this.#disposed.signal]);
      try {
        const socket = await connectThroughSocks(proxy, host ?? "", Number(port), signal);
        if (!isTls(agent)) return socket;
        // The agent for HTTPS adds TLS to a socket that it gets.
        const secure = connectDirectly({ ...options, socket } as DialOptions) as Duplex;
        secure.on("error", () => {}); // reported below, or by the request
        // Node's HTTP client refuses a connected socket with unread data, which a fast server's part of the handshake would be.
        await once(secure, "secureConnect", { signal }).catch((error: unknown) => {
          secure.destroy();
          throw error;
        });
        // A check of the certificate may just have refused the server.
        if (secure.errored !== null) throw secure.errored;
        return secure;
      } catch (cause) {
        if (!late.aborted) throw cause;
        throw new HttpError("timeout", `the proxy ${proxy.host} did not answer within ${idleMs} ms`);
      }
    };
    agent.createConnection = (options, callback) => {
      callbackify(open)(options, (error, socket) => callback?.(error, socket));
      return undefined;
    };
  }

  #options(isDirect: boolean): AgentOptions {
    const { connectionsMax, keepAlive } = this.#settings;
    const proxyEnv = isDirect ? undefined : this.#proxies.variables;
    return {
      keepAlive,
      maxSockets: connectionsMax,
      scheduling: "lifo",
      ...ACROSS_SLOW_LINKS,
      ...(proxyEnv === undefined ? {} : { proxyEnv }),
    };
  }
}

function isTls(agent: Agent): boolean {
  return "protocol" in agent && agent.protocol === "https:";
}

function toPem(ca: string | Uint8Array): string | Buffer {
  return typeof ca === "string" ? ca : Buffer.from(ca);
}
