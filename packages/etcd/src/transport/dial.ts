import { type ClientRequest, type IncomingMessage, type RequestOptions, request } from "node:http";
import { Agent, request as requestSecurely } from "node:https";
import type { Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { parseHostUrl } from "@keelson/host/host-url";
import { TlsClient } from "@keelson/tls";
import { type ClusterId, CoreError, hexId, type MemberId } from "@keelson/types";
import type { Handshake } from "../core/peer-record.ts";
import { handshakeHeaders, readHandshake } from "./handshake-headers.ts";
import type { EndpointTls } from "./member-tls.ts";

/** A peer could not be reached, or refused the connection. */
export class PeerDialError extends CoreError<"ERR_ETCD_PEER_DIAL"> {
  readonly code = "ERR_ETCD_PEER_DIAL";
  /** The response of a peer that refused; absent if there was none. */
  answer: { readonly status: number; readonly handshake: Handshake } | undefined;
}

/** A connection to a peer, with the peer's handshake. */
export interface Dialed {
  readonly socket: Socket;
  readonly handshake: Handshake;
}

/** Ids in the headers of each handshake. */
export interface PeerIds {
  readonly clusterId: ClusterId;
  readonly from: MemberId;
  readonly to: MemberId;
}

/** Opens connections to `https://` peers. Default: with the CAs of Node and of the system. */
export type PeerConnect = EndpointTls["connect"] | undefined;

/** Purpose of a connection. A snapshot has a separate one, so that it does not delay heartbeats. */
export type StreamKind = "messages" | "snapshot";

export const STREAM_PATH = "/raft/stream";
export const STREAM_PROTOCOL = "keelson-raft/1";
/** Timeout for the peer's kernel to accept the connection. It is short, so that members find each other soon after a partition. */
const CONNECT_TIMEOUT_MS = 2_000;
/** Timeout for the handshakes that follow. If it were short too, a busy peer would spend its time on handshakes that are then given up. */
const ANSWER_TIMEOUT_MS = 10_000;

/** Said of a peer URL. The members of a cluster exchange messages and files that upstream's etcd does not know. */
export const IS_UPSTREAM = "runs upstream's etcd, which cannot be in one cluster with this one";

/**
 * Opens a connection to a peer by an HTTP/1.1 Upgrade. Its headers name both members, so that a proxy in between can route it.
 * @throws PeerDialError
 */
export function dial(
  url: string,
  ids: PeerIds,
  kind: StreamKind,
  connect: PeerConnect,
  handshake: Handshake,
): Promise<Dialed> {
  const { promise, resolve, reject } = Promise.withResolvers<Dialed>();
  const req = (isSecure(url) ? requestSecurely : request)({
    ...addressOf(url),
    path: STREAM_PATH,
    agent: isSecure(url) ? agentOf(connect) : false,
    headers: {
      ...hostHeader(url),
      Connection: "Upgrade",
      Upgrade: STREAM_PROTOCOL,
      "X-Server-From": hexId(ids.from),
      "X-Raft-To": hexId(ids.to),
      "X-Etcd-Cluster-ID": hexId(ids.clusterId),
      "X-Stream-Kind": kind,
      ...handshakeHeaders(handshake),
    },
  });
  const giveUp = (ms: number) => void req.destroy(new Error(`no answer within ${ms} ms`));
  let timer = afterWaitingInput(CONNECT_TIMEOUT_MS, () => {
    if (req.socket?.connecting !== false) return giveUp(CONNECT_TIMEOUT_MS);
    timer = afterWaitingInput(ANSWER_TIMEOUT_MS - CONNECT_TIMEOUT_MS, () => giveUp(ANSWER_TIMEOUT_MS));
  });
  const done = () => timer[Symbol.dispose]();
  req.on("upgrade", (res, socket: Socket, head) => {
    done();
    socket.setNoDelay(true);
    if (head.length > 0) socket.unshift(head);
    resolve({ socket, handshake: readHandshake(res.headers) });
  });
  req.on("response", (res) => {
    done();
    res.resume();
    const error = new PeerDialError(refusalText(url, res), { url });
    error.answer = { status: res.statusCode ?? 0, handshake: readHandshake(res.headers) };
    reject(error);
    (req as ClientRequest).destroy();
  });
  req.on("error", (cause) => {
    done();
    reject(new PeerDialError(`cannot reach the peer at ${url}`, { url }, { cause }));
  });
  req.end();
  return promise;
}

/** Calls `fn` after `ms`, once the waiting input has been read. After a pause of this process, a plain timer would run before an answer that arrived in time. */
function afterWaitingInput(ms: number, fn: () => void): Disposable {
  let immediate: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    immediate = setImmediate(fn);
  }, ms).unref();
  return {
    [Symbol.dispose]() {
      clearTimeout(timer);
      clearImmediate(immediate);
    },
  };
}

function agentOf(connect: PeerConnect = new TlsClient().connect): Agent {
  const agent = new Agent();
  agent.createConnection = (options: ConnectionOptions) => connect(options);
  return agent;
}

/** Describes the answer of a peer that refused a connection. */
function refusalText(url: string, { statusCode, headers }: IncomingMessage): string {
  // Upstream's etcd has its streams below this path.
  if (statusCode === 301 && headers.location === `${STREAM_PATH}/`) {
    return `${url} ${IS_UPSTREAM}: stop it, and start all members on the same converted data (see "etcdutl migrate-from --help")`;
  }
  return `${url} refused the connection: ${statusCode} ${String(headers["x-reason"] ?? "")}`;
}

/** Reports whether a peer URL needs TLS. */
export function isSecure(url: string): boolean {
  return /^(https|unixs):/.test(url);
}

/** Returns the path of a `unix://` or `unixs://` URL. */
export function socketPathOf(url: string): string | undefined {
  return /^unixs?:\/\/(.+)$/.exec(url)?.[1];
}

function addressOf(url: string): RequestOptions {
  const socketPath = socketPathOf(url);
  if (socketPath !== undefined) return { socketPath };
  const parsed = parseHostUrl(url);
  return { host: parsed?.host ?? "", port: parsed?.url.port ?? "" };
}

/** Returns the header without the interface of a link-local address, which has a meaning on this machine only. */
function hostHeader(url: string): { Host?: string } {
  const parsed = socketPathOf(url) === undefined ? parseHostUrl(url) : undefined;
  return parsed === undefined ? {} : { Host: parsed.url.host };
}
