import type { Socket } from "node:net";
import { encodeMessage, type Message } from "@keelson/raft";
import { RETIRE } from "@keelson/tls";
import { Backoff, type Clock, CoreError, type Logger, type MemberId, type Random } from "@keelson/types";
import { encodeFrame, FRAME, type Frame, FrameReader, nextNumber, numbered } from "./frames.ts";
import type { PeerAddress, TransportEvents } from "./port.ts";

/** A request to a peer failed. */
export class PeerRequestError extends CoreError<"ERR_ETCD_PEER_REQUEST"> {
  readonly code = "ERR_ETCD_PEER_REQUEST";
}

/** Maximum number of buffered bytes in a connection. Further messages are dropped and reported to Raft. */
const BUFFER_BYTES_MAX = 64 * 1024 * 1024;
const BACKOFF = { minMs: 20, maxMs: 500 };
/** Time between pings. Members of releases 0.4.0 and 0.5.0 close a connection that is silent for ten seconds. */
const PING_MS = 2_500;
/** A peer counts as disconnected when a ping is unanswered for an election timeout, or for at least this time. */
const INACTIVE_MIN_MS = 1_000;
/**
 * The connection is closed when a ping is unanswered for four election timeouts, within these limits. A paused peer would have to spend its first CPU time
 * on new TLS handshakes. After a partition, however, a new connection works sooner than the retransmissions of the old one.
 */
const [CLOSE_MIN_MS, CLOSE_MAX_MS] = [5_000, 20_000];
const CLOSE_ELECTIONS = 4;

interface Asked {
  readonly resolve: (reply: Uint8Array) => void;
  readonly reject: (error: Error) => void;
}

/** The outgoing connection to a peer. Reconnects when it is lost. */
export class PeerLink {
  #address: PeerAddress;
  readonly #self: MemberId;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #events: TransportEvents | undefined;
  readonly #open: (url: string) => Promise<Socket>;
  readonly #onUnreachable: () => void;
  readonly #onGone: () => void;
  readonly #backoff: Backoff;
  #socket: Socket | undefined;
  /** URL of the connection. */
  #socketUrl: string | undefined;
  #connectedAtMs = 0;
  /** Time for which a ping has been unanswered. It is counted in ticks, so that a pause of this member is not blamed on its peer. */
  #unansweredMs: number | undefined;
  #isActive = false;
  #untilPingMs = 0;
  #pingedMs = 0;
  #urlIndex = 0;
  #retry: Disposable | undefined;
  #closed = false;
  #nextRequest = 1;
  readonly #asked = new Map<number, Asked>();
  #failing = false;

  constructor(
    address: PeerAddress,
    self: MemberId,
    deps: {
      clock: Clock;
      random: Random;
      logger: Logger;
      /** Opens a connection and completes its handshake. */
      open: (url: string) => Promise<Socket>;
      events: TransportEvents | undefined;
      onUnreachable: () => void;
      onGone: () => void;
    },
  ) {
    this.#address = address;
    this.#self = self;
    this.#clock = deps.clock;
    this.#logger = deps.logger;
    this.#events = deps.events;
    this.#open = deps.open;
    this.#onUnreachable = deps.onUnreachable;
    this.#onGone = deps.onGone;
    this.#backoff = new Backoff({ ...deps, ...BACKOFF });
    this.#connect();
  }

  get address(): PeerAddress {
    return this.#address;
  }

  /** The URL of the connection, or without one the URL that is tried next. Undefined if the peer has none. */
  get url(): string | undefined {
    if (this.#socket !== undefined) return this.#socketUrl;
    const urls = this.#address.peerUrls;
    return urls[this.#urlIndex % urls.length];
  }

  /**
   * Sets the URLs for the next connection. Returns false without a connection; then a new link connects sooner. The present connection stays, as
   * upstream's: a member gets its new URLs first, and restarts with them later.
   */
  moveTo(address: PeerAddress): boolean {
    if (this.#socket === undefined) return false;
    this.#address = address;
    return true;
  }

  /** Milliseconds since the connection was established, or undefined if there is none or the peer does not answer on it. */
  get connectedForMs(): number | undefined {
    return this.#socket !== undefined && this.#isActive ? this.#clock.monotonicMs() - this.#connectedAtMs : undefined;
  }

  /** Sends a ping when one is due, and closes the connection to a peer that does not answer. */
  tick(intervalMs: number, electionMs: number): void {
    const socket = this.#socket;
    if (socket === undefined) return;
    if (this.#unansweredMs !== undefined) {
      this.#unansweredMs += intervalMs;
      if (this.#unansweredMs > Math.max(INACTIVE_MIN_MS, electionMs)) this.#isActive = false;
      if (this.#unansweredMs > Math.min(Math.max(CLOSE_ELECTIONS * electionMs, CLOSE_MIN_MS), CLOSE_MAX_MS)) {
        return this.#drop(new PeerRequestError(`the peer sent nothing for ${this.#unansweredMs} ms`));
      }
    }
    this.#untilPingMs -= intervalMs;
    if (this.#untilPingMs > 0) return;
    this.#untilPingMs = PING_MS;
    this.#unansweredMs ??= 0;
    this.#pingedMs = this.#clock.monotonicMs();
    socket.write(encodeFrame(FRAME.ping));
  }

  /** Sends messages. Returns false if they were certainly not sent. */
  send(messages: readonly Message[]): boolean {
    const socket = this.#socket;
    if (socket === undefined || socket.writableLength > BUFFER_BYTES_MAX) {
      this.#onUnreachable();
      this.#events?.onSendFailed?.(this.#address.id);
      return false;
    }
    socket.cork();
    let bytes = 0;
    for (const m of messages) {
      const frame = encodeFrame(FRAME.message, encodeMessage(m));
      bytes += frame.length;
      socket.write(frame);
    }
    socket.uncork();
    this.#events?.onSent?.(this.#address.id, bytes);
    return true;
  }

  request(body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const socket = this.#socket;
    if (socket === undefined) return Promise.reject(new PeerRequestError("the peer is not connected"));
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const id = this.#nextRequest;
    this.#nextRequest = nextNumber(id);
    const timer = this.#clock.after(timeoutMs, () =>
      this.#finish(id, new PeerRequestError("the peer did not answer in time")),
    );
    const settle = (fn: () => void) => {
      timer[Symbol.dispose]();
      fn();
    };
    this.#asked.set(id, {
      resolve: (reply) => settle(() => resolve(reply)),
      reject: (error) => settle(() => reject(error)),
    });
    socket.write(encodeFrame(FRAME.request, numbered(id, body)));
    return promise;
  }

  close(): void {
    this.#closed = true;
    this.#retry?.[Symbol.dispose]();
    this.#drop(undefined);
  }

  #connect(): void {
    const { url } = this;
    if (this.#closed || url === undefined) return;
    this.#open(url).then(
      (socket) => this.#connected(socket, url),
      (error: unknown) => this.#failed(error),
    );
  }

  #connected(socket: Socket, url: string): void {
    if (this.#closed) return void socket.destroy();
    this.#socket = socket;
    this.#socketUrl = url;
    this.#failing = false;
    this.#backoff.reset();
    this.#connectedAtMs = this.#clock.monotonicMs();
    this.#markActive();
    const reader = new FrameReader();
    socket.on("data", (chunk: Buffer) => {
      try {
        for (const frame of reader.push(chunk)) this.#received(frame);
      } catch (error) {
        this.#drop(error);
      }
    });
    const lost = (error?: unknown) => {
      if (this.#socket === socket) this.#drop(error);
    };
    socket.on("error", lost).on("close", () => lost());
    socket.once(RETIRE, () => void this.#replace(socket, url));
    this.#logger.info("established TCP streaming connection with remote peer", { peer: this.#address.id });
  }

  /** Moves to a new connection before the present one ends, so that no message is lost. */
  async #replace(old: Socket, url: string): Promise<void> {
    // Without a new one, the end of the old one is handled like any other.
    const next = await this.#open(url).catch(() => undefined);
    if (next === undefined) return;
    if (this.#closed || this.#socket !== old) return void next.destroy();
    this.#connected(next, url);
  }

  #markActive(): void {
    this.#unansweredMs = undefined;
    this.#isActive = true;
  }

  #received({ kind, body }: Frame): void {
    this.#markActive();
    if (kind === FRAME.pong) this.#events?.onRoundTrip?.(this.#address.id, this.#clock.monotonicMs() - this.#pingedMs);
    if (kind === FRAME.reply) this.#finish(body.readUInt32BE(0), new Uint8Array(body.subarray(4)));
    else if (kind === FRAME.refusal) {
      this.#finish(body.readUInt32BE(0), new PeerRequestError(body.subarray(4).toString("utf8")));
    }
  }

  #finish(id: number, result: Uint8Array | Error): void {
    const asked = this.#asked.get(id);
    this.#asked.delete(id);
    if (result instanceof Error) asked?.reject(result);
    else asked?.resolve(result);
  }

  #drop(error: unknown): void {
    const socket = this.#socket;
    if (socket === undefined) return;
    this.#socket = undefined;
    socket.removeAllListeners("error");
    socket.on("error", () => undefined);
    socket.destroy();
    for (const id of Array.from(this.#asked.keys())) this.#finish(id, new PeerRequestError("the connection broke"));
    if (this.#closed) return;
    this.#onUnreachable();
    this.#events?.onLost?.(this.#address.id, this.#self);
    this.#failed(error ?? new PeerRequestError("the peer closed the connection"));
  }

  #logFailure(error: unknown): void {
    const peer = this.#address.id;
    const [, own, other] = OTHER_CLUSTER.exec(error instanceof Error ? error.message : "") ?? [];
    if (other === undefined) return this.#logger.warn("peer connection lost", { peer, error });
    // Upstream's words and fields, by which scripts recognize the data of another cluster.
    this.#logger.warn("request sent was ignored by remote peer due to cluster ID mismatch", {
      "remote-peer-id": peer,
      "remote-peer-cluster-id": other,
      "local-member-id": this.#self,
      "local-member-cluster-id": own,
      url: this.url,
      error: "cluster ID mismatch",
    });
  }

  #failed(error: unknown): void {
    if (this.#closed) return;
    // Logged once for each outage, not for each attempt.
    if (!this.#failing) this.#logFailure(error);
    this.#failing = true;
    if (isRefused(error)) this.#onGone();
    this.#urlIndex++;
    this.#retry = this.#clock.after(this.#backoff.nextMs(), () => this.#connect());
  }
}

// The reason of a peer that belongs to another cluster, see `TcpTransport`.
const OTHER_CLUSTER = /cluster ID mismatch: (\w*) is not (\w+)/;

/** Reports whether the peer's host refused the connection, since no process listens there. */
function isRefused(error: unknown): boolean {
  for (let e = error, depth = 0; e instanceof Error && depth < 4; e = e.cause, depth++) {
    if ("code" in e && e.code === "ECONNREFUSED") return true;
  }
  return false;
}
