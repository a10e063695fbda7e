import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { decodeMessage, type Message } from "@keelson/raft";
import { RETIRE } from "@keelson/tls";
import { assert, type Clock, type ClusterId, hexId, type Logger, type MemberId, type Random } from "@keelson/types";
import { dial, type PeerConnect, PeerDialError, STREAM_PATH, type StreamKind } from "./dial.ts";
import { encodeFrame, FRAME, type Frame, FrameReader, numbered } from "./frames.ts";
import { handshakeHeaders, readHandshake } from "./handshake-headers.ts";
import { PeerLink, PeerRequestError } from "./peer-link.ts";
import type { PeerListener } from "./peer-listener.ts";
import type { PeerAddress, PeerHandler, PeerTransport, TransportEvents } from "./port.ts";
import { receiveSnapshotFrom, sendSnapshotTo } from "./snapshot-stream.ts";

export interface TcpTransportOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Already listening, so that a port in use is detected before any data is written. */
  readonly listener: Pick<PeerListener, "close">;
  readonly events?: TransportEvents;
  readonly connect?: PeerConnect;
  /**
   * Peer URLs by the names of the members, from the flags. They are tried last: the state has newer ones after a change of the membership,
   * but not after all servers got other addresses.
   */
  readonly initialCluster?: ReadonlyMap<string, readonly string[]>;
}

/** Time without data after which an incoming connection is closed. It is long, because a pause of this member counts too. */
const SILENT_MS = 60_000;
/** Interval at which a member reports that a large message is arriving. */
const PROGRESS_MS = 500;
const GONE = "410 Gone";
/** Status of a refused handshake; the response has this member's own handshake. */
const REFUSED = "409 Conflict";

/** Maximum number of refused peers to remember. Any client of the peer port can claim any member ID. */
const REFUSED_PEERS_MAX = 100;
const OTHER_MEMBER = "member ID mismatch";

interface Refusal {
  readonly status: string;
  readonly reason: string;
}

function responseHead(status: string, headers: Readonly<Record<string, string>>): string {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value.replace(/[^ -~]/g, " ")}\r\n`);
  return `HTTP/1.1 ${status}\r\n${lines.join("")}\r\n`;
}

/**
 * {@link PeerTransport} over TCP. Each member connects to every other one and sends its messages on that connection. Snapshots have separate
 * connections.
 */
export class TcpTransport implements PeerTransport {
  readonly #options: TcpTransportOptions;
  readonly #links = new Map<MemberId, PeerLink>();
  readonly #incoming = new Set<Socket>();
  #peers: readonly PeerAddress[] = [];
  /** Peer URLs as the peers themselves name them. Those in the state may be outdated: a peer can move while this member is down. */
  readonly #named = new Map<MemberId, readonly string[]>();
  /** The logged reason for each peer that is refused. */
  readonly #refused = new Map<MemberId, string>();
  #ids: { clusterId: ClusterId; memberId: MemberId } | undefined;
  #handler: PeerHandler | undefined;
  #stopped = false;

  constructor(options: TcpTransportOptions) {
    this.#options = options;
  }

  start(handler: PeerHandler, self: { readonly clusterId: ClusterId; readonly memberId: MemberId }): void {
    this.#handler = handler;
    this.#ids = self;
  }

  /** Takes over the connection of a peer. Returns false before `start`. */
  accept(req: IncomingMessage, socket: Duplex, head: Buffer): boolean {
    if (this.#handler === undefined) return false;
    void this.#upgrade(req, socket, head);
    return true;
  }

  setPeers(peers: readonly PeerAddress[]): void {
    if (this.#stopped) return;
    this.#peers = peers;
    const wanted = new Map(peers.map((p) => [p.id, this.#withNamed(p)]));
    for (const [id, link] of this.#links) {
      const peer = wanted.get(id);
      const isSame = peer?.peerUrls.join() === link.address.peerUrls.join();
      if (peer !== undefined && (isSame || link.moveTo(peer))) continue;
      link.close();
      this.#links.delete(id);
    }
    for (const [id, peer] of wanted) if (!this.#links.has(id)) this.#links.set(id, this.#newLink(peer));
  }

  #withNamed(peer: PeerAddress): PeerAddress {
    const named = this.#named.get(peer.id) ?? [];
    const configured = this.#options.initialCluster?.get(peer.name ?? "") ?? [];
    return { id: peer.id, peerUrls: [...new Set([...named, ...peer.peerUrls, ...configured])] };
  }

  /** Takes over the URLs of a peer that has connected, unless the present ones work. */
  #learnUrls(from: MemberId, urls: readonly string[] = []): void {
    if (urls.length === 0 || !this.#links.has(from) || this.connectedForMs(from) !== undefined) return;
    this.#named.set(from, urls);
    this.setPeers(this.#peers);
  }

  send(messages: readonly Message[]): void {
    const byPeer = Map.groupBy(messages, (m) => m.to);
    for (const [id, list] of byPeer) {
      if (this.#links.get(id)?.send(list) === true) continue;
      for (const m of list) this.#handler?.onNotSent(m);
    }
  }

  async sendSnapshot(message: Message, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const url = this.#links.get(message.to)?.url;
    if (url === undefined) throw new PeerRequestError("the peer is not known", { to: message.to });
    await this.#timed("sent", message.to, async () => {
      await sendSnapshotTo(await this.#open(url, message.to, "snapshot"), message, chunks);
    });
  }

  request(to: MemberId, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const link = this.#links.get(to);
    if (link === undefined) return Promise.reject(new PeerRequestError("the peer is not known", { to }));
    return link.request(body, timeoutMs);
  }

  connectedForMs(id: MemberId): number | undefined {
    return this.#links.get(id)?.connectedForMs;
  }

  tick(intervalMs: number, electionMs: number): void {
    for (const link of this.#links.values()) link.tick(intervalMs, electionMs);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
    for (const socket of this.#incoming) socket.destroy();
    await this.#options.listener.close();
  }

  #newLink(peer: PeerAddress): PeerLink {
    const { clock, random, logger, events } = this.#options;
    assert(this.#ids !== undefined, "the transport knows whose it is");
    const open = (url: string) => this.#open(url, peer.id, "messages");
    const onUnreachable = () => this.#handler?.onUnreachable(peer.id);
    const onGone = () => this.#handler?.onGone(peer.id);
    return new PeerLink(peer, this.#ids.memberId, {
      clock,
      random,
      logger,
      open,
      events,
      onUnreachable,
      onGone,
    });
  }

  /** Connects to a peer and exchanges handshakes. Rejects if either side refuses. */
  async #open(url: string, to: MemberId, kind: StreamKind): Promise<Socket> {
    const [ids, handler] = [this.#ids, this.#handler];
    assert(ids !== undefined && handler !== undefined, "the transport was started");
    const peerIds = { clusterId: ids.clusterId, from: ids.memberId, to };
    try {
      const { socket, handshake } = await dial(url, peerIds, kind, this.#options.connect, handler.handshake(to));
      socket.on("error", () => undefined); // "close" follows
      await handler.onHandshake(to, handshake).catch((error: unknown) => {
        socket.destroy();
        throw error;
      });
      return socket;
    } catch (error) {
      const answer = error instanceof PeerDialError ? error.answer : undefined;
      if (answer?.status === Number.parseInt(GONE, 10)) handler.onRemoved();
      else if (answer !== undefined) await handler.onHandshake(to, answer.handshake);
      throw error;
    }
  }

  async #upgrade(req: IncomingMessage, duplex: Duplex, head: Buffer): Promise<void> {
    const socket = duplex as Socket;
    socket.on("error", () => undefined); // "close" follows
    this.#incoming.add(socket);
    socket.on("close", () => this.#incoming.delete(socket));
    const from = BigInt(`0x${/^[0-9a-f]{1,16}$/.exec(String(req.headers["x-server-from"]))?.[0] ?? "0"}`);
    const refusal = this.#refusal(req, from) ?? (await this.#meet(req, from));
    if (refusal !== undefined) {
      this.#logRefusal(from, refusal.reason);
      const headers = { "X-Reason": refusal.reason, "Content-Length": "0", Connection: "close" };
      const own = refusal.status === REFUSED ? this.#ownHandshake(from) : {};
      return void socket.end(responseHead(refusal.status, { ...headers, ...own }));
    }
    this.#refused.delete(from);
    this.#learnUrls(from, readHandshake(req.headers).urls);
    socket.setNoDelay(true);
    const headers = { Connection: "Upgrade", Upgrade: String(req.headers.upgrade) };
    socket.write(responseHead("101 Switching Protocols", { ...headers, ...this.#ownHandshake(from) }));
    if (head.length > 0) socket.unshift(head);
    if (req.headers["x-stream-kind"] === "snapshot") {
      void receiveSnapshotFrom(socket, (m, chunks) => this.#takeSnapshot(from, m, chunks));
    } else this.#readMessages(socket, from);
  }

  /** Logs a refusal once, not for each attempt: a refused peer connects several times a second until it is stopped. */
  #logRefusal(from: MemberId, reason: string): void {
    if (this.#refused.get(from) === reason) return;
    if (this.#refused.size >= REFUSED_PEERS_MAX) this.#refused.clear();
    this.#refused.set(from, reason);
    // Upstream's words for a peer that knows this member by an earlier id.
    const text = reason.startsWith(OTHER_MEMBER) ? "ignored streaming request; ID mismatch" : "refused peer connection";
    this.#options.logger.warn(text, { from: hexId(from), reason });
  }

  #ownHandshake(to: MemberId): Record<string, string> {
    return this.#handler === undefined ? {} : handshakeHeaders(this.#handler.handshake(to));
  }

  /** Checks the handshake of a peer that connects. Returns the reason if the peer is refused. */
  async #meet(req: IncomingMessage, from: MemberId): Promise<Refusal | undefined> {
    try {
      await this.#handler?.onHandshake(from, readHandshake(req.headers));
      return undefined;
    } catch (error) {
      return { status: REFUSED, reason: error instanceof Error ? error.message : String(error) };
    }
  }

  #refusal(req: IncomingMessage, from: MemberId): Refusal | undefined {
    const header = (name: string) => String(req.headers[name] ?? "");
    if (this.#ids === undefined || this.#handler === undefined || this.#stopped) {
      return { status: "503 Service Unavailable", reason: "not ready" };
    }
    if ((req.url ?? "").split("?")[0] !== STREAM_PATH) return { status: "404 Not Found", reason: "unknown path" };
    const [cluster, to] = [header("x-etcd-cluster-id"), header("x-raft-to")];
    if (cluster !== hexId(this.#ids.clusterId)) {
      return {
        status: "412 Precondition Failed",
        reason: `cluster ID mismatch: ${cluster.slice(0, 16)} is not ${hexId(this.#ids.clusterId)}`,
      };
    }
    if (to !== hexId(this.#ids.memberId)) {
      return { status: "412 Precondition Failed", reason: `${OTHER_MEMBER}: this is ${hexId(this.#ids.memberId)}` };
    }
    if (from === 0n) return { status: "400 Bad Request", reason: "bad X-Server-From" };
    if (this.#handler.isRemoved(from)) return { status: GONE, reason: "the member was removed" };
    return undefined;
  }

  #readMessages(socket: Socket, from: MemberId): void {
    // The peer sends pings regularly. Without this timeout, sockets of a peer that vanished would stay open forever.
    socket.setTimeout(SILENT_MS, () => socket.destroy());
    // The peer connects again, and what it has sent until then still arrives.
    socket.once(RETIRE, () => socket.end());
    const reader = new FrameReader();
    const { clock } = this.#options;
    let shownMs = Number.NEGATIVE_INFINITY;
    // On a slow link, the peer's pings wait behind a large message. Without an answer it would close the connection and send the message again.
    const showProgress = () => {
      if (clock.monotonicMs() - shownMs < PROGRESS_MS) return;
      shownMs = clock.monotonicMs();
      socket.write(encodeFrame(FRAME.partial));
    };
    socket.on("data", (chunk: Buffer) => {
      this.#options.events?.onReceived?.(from, chunk.length);
      try {
        const frames = reader.push(chunk);
        for (const frame of frames) this.#frame(socket, from, frame);
        if (frames.length === 0) showProgress();
      } catch (error) {
        this.#options.logger.warn("closing peer connection", { from, error });
        socket.destroy();
      }
    });
  }

  #frame(socket: Socket, from: MemberId, { kind, body }: Frame): void {
    if (kind === FRAME.message) {
      const message = decodeMessage(body);
      if (message.to === this.#ids?.memberId && !this.#stopped) this.#handler?.onMessage(message);
    } else if (kind === FRAME.ping) socket.write(encodeFrame(FRAME.pong));
    else if (kind === FRAME.request) void this.#answer(socket, from, body.readUInt32BE(0), body.subarray(4));
  }

  async #answer(socket: Socket, from: MemberId, id: number, request: Buffer): Promise<void> {
    let frame: Buffer;
    try {
      const reply = await this.#handler?.onRequest(from, request);
      frame = encodeFrame(FRAME.reply, numbered(id, reply ?? new Uint8Array(0)));
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error);
      frame = encodeFrame(FRAME.refusal, numbered(id, Buffer.from(text, "utf8")));
    }
    if (!socket.destroyed) socket.write(frame);
  }

  async #takeSnapshot(from: MemberId, message: Message, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (message.from !== from || message.to !== this.#ids?.memberId)
      throw new PeerRequestError("a snapshot for another");
    await this.#timed("received", from, async () => this.#handler?.onSnapshot(message, chunks));
  }

  async #timed(direction: "sent" | "received", peer: MemberId, work: () => Promise<void>): Promise<void> {
    const { clock, events } = this.#options;
    const startMs = clock.monotonicMs();
    let ok = false;
    try {
      await work();
      ok = true;
    } finally {
      events?.onSnapshot?.(direction, peer, clock.monotonicMs() - startMs, ok);
    }
  }
}
