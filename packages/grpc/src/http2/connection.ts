import type { Socket } from "node:net";
import { afterReads } from "./arrivals.ts";
import { FrameReader } from "./frame-reader.ts";
import { HeaderBlock } from "./header-block.ts";
import { encodeHeaders, HeaderDecoder, type Headers, LIST_BYTES_MAX } from "./hpack.ts";
import { Outbox } from "./outbox.ts";
import {
  ConnectionError,
  DEFAULT_WINDOW,
  FLAG,
  FRAME,
  FRAME_BYTES_MAX,
  NO_PAYLOAD,
  REASON,
  readU32,
  SETTING,
  u32Payload,
  WINDOW_MAX,
} from "./protocol.ts";
import { SendMemory } from "./send-memory.ts";
import { ServerStream, STREAM_WINDOW, type StreamCarrier, type StreamHandler } from "./stream.ts";

export interface ConnectionOptions {
  readonly maxConcurrentStreams: number;
  /** A request has begun. Must set the stream's `handler` before it returns. */
  readonly onStream: (stream: ServerStream) => void;
  readonly onClose: (connection: Connection) => void;
  /** The client violated the protocol, or the socket failed. `onClose` follows. */
  readonly onError: (error: unknown) => void;
}

/** Flow-control window of a connection: the maximum size of requests in flight. */
const CONNECTION_WINDOW = 4 << 20;
/** Maximum size of the data that paused streams hold. Above it, the connection's window is not renewed. */
const HELD_BYTES_MAX = 64 << 20;
/**
 * Maximum size of the data in the socket's buffer. Above it, data waits in the streams, so that others can overtake it. Writing as much takes a fraction of a
 * millisecond.
 */
const SOCKET_BYTES_MAX = 256 * 1024;
/**
 * Size of the socket's buffer above which the client's requests are not read, because it does not read the responses.
 */
const PAUSE_BYTES = 4 << 20;
/** Maximum size of responses that wait for the client's windows. Above it, new requests are refused. */
const WAITING_BYTES_MAX = 64 << 20;
/** Maximum number of bytes that a stream sends before it is the next one's turn. */
const TURN_BYTES = 64 * 1024;
/** Headers larger than this share the limit below, so that one connection cannot fill the memory with them. */
const LARGE_HEADERS_BYTES = 64 * 1024;
const LARGE_HEADERS_TOTAL_BYTES = 2 * LIST_BYTES_MAX;
const HEADERS_TOO_LARGE = encodeHeaders([[":status", "431"]]);
const UNLIMITED = 2 ** 32 - 1;
/** Default size of the header compression table. */
const HEADER_TABLE_BYTES = 4_096;
/** Sets the size of the compression table to zero, in a header block. */
const EMPTY_TABLE = Buffer.from([0x20]);
/** Minimum number of ended streams after which the table of streams is copied. */
const ENDED_MIN = 16;
/** Time to send GOAWAY to a client that violated the protocol, before its socket is destroyed. */
const CLOSE_MS = 1_000;

const memory = new SendMemory();
const allocate = (bytes: number) => memory.take(bytes);

/** The server's side of an HTTP/2 connection (RFC 9113), without push, priorities and upgrades. */
export class Connection implements StreamCarrier {
  readonly socket: Socket;
  waitingBytes = 0;
  readonly #options: ConnectionOptions;
  readonly #reader = new FrameReader((type, flags, stream, payload) => this.#frame(type, flags, stream, payload));
  readonly #decoder = new HeaderDecoder();
  #streams = new Map<number, ServerStream>();
  /** Number of streams that have ended since `#streams` was copied. */
  #ended = 0;
  readonly #blocked = new Set<ServerStream>();
  readonly #pings: (() => void)[] = [];
  #lastId = 0;
  #greeted = false;
  #sendWindow = DEFAULT_WINDOW;
  #streamWindow = DEFAULT_WINDOW;
  #receiveWindow = CONNECTION_WINDOW;
  #credit = 0;
  #heldBytes = 0;
  #largeHeaderBytes = 0;
  /** A header block that is not complete yet. */
  #block: HeaderBlock | undefined;
  readonly #out = new Outbox();
  readonly #flushOut = () => this.#flush();
  /** Bytes received in this turn of the event loop. */
  #arrived: Buffer[] = [];
  readonly #receive = () => this.#readArrived();
  /** The socket's send buffer is full: streams wait until it drains, whatever the client's windows allow. */
  #isFull = false;
  #closing = false;
  /** The client knows that the connection is closing. */
  #mayEnd = false;
  #isBroken = false;
  #mustShrinkTable = false;

  /** Takes over a socket. Its first bytes may have been put back. */
  constructor(socket: Socket, options: ConnectionOptions) {
    this.socket = socket;
    this.#options = options;
    this.#greet();
    socket.on("data", (chunk: Buffer) => {
      if (this.#arrived.push(chunk) === 1) afterReads(this.#receive);
    });
    // Answers a client's last requests before the socket closes its own side.
    socket.prependListener("end", () => this.#readLast());
    socket.on("drain", () => this.#drained());
    socket.on("error", (error) => options.onError(error));
    socket.on("close", () => this.#closed());
    socket.resume();
  }

  get destroyed(): boolean {
    return this.socket.destroyed;
  }

  /** Whether the connection accepts no new requests. */
  get closed(): boolean {
    return this.#closing || this.socket.destroyed;
  }

  /** The handlers of all open streams. */
  get handlers(): (StreamHandler | undefined)[] {
    return Array.from(this.#streams.values(), (stream) => stream.handler);
  }

  /** Accepts no more requests, and closes when the pending ones are answered. */
  close(): void {
    if (this.closed) return;
    this.#closing = true;
    this.#sendGoAway(REASON.none);
    // Until the client has received that, its requests are refused, and it sends them again elsewhere. If the connection ended, they would fail.
    this.ping(() => {
      this.#mayEnd = true;
      this.#endIfIdle();
    });
  }

  destroy(): void {
    this.socket.destroy();
  }

  /** Sends a PING. Returns false if the connection is closed. */
  ping(answered: () => void): boolean {
    if (this.socket.destroyed) return false;
    this.#pings.push(answered);
    this.queue(FRAME.ping, 0, 0, new Uint8Array(8));
    return true;
  }

  queue(type: number, flags: number, stream: number, payload: Uint8Array): void {
    if (this.#out.bytes === 0) process.nextTick(this.#flushOut);
    this.#out.add(type, flags, stream, payload);
  }

  queueHeaders(id: number, block: Uint8Array, isEnd: boolean): void {
    // The encoder uses no table, but a client that reduces its table expects an acknowledgement in the next block.
    const whole = this.#mustShrinkTable ? Buffer.concat([EMPTY_TABLE, block]) : block;
    this.#mustShrinkTable = false;
    for (let at = 0; at === 0 || at < whole.length; at += FRAME_BYTES_MAX) {
      const part = whole.length <= FRAME_BYTES_MAX ? whole : whole.subarray(at, at + FRAME_BYTES_MAX);
      const flags =
        (at + part.length === whole.length ? FLAG.endHeaders : 0) | (isEnd && at === 0 ? FLAG.endStream : 0);
      this.queue(at === 0 ? FRAME.headers : FRAME.continuation, flags, id, part);
    }
  }

  sendData(stream: ServerStream, data: Uint8Array): number {
    let at = 0;
    while (at < data.length) {
      this.#isFull = this.#out.bytes + this.socket.writableLength >= SOCKET_BYTES_MAX;
      if (this.#isFull) break;
      const length = Math.min(data.length - at, FRAME_BYTES_MAX, stream.sendWindow, this.#sendWindow);
      if (length <= 0) break;
      this.queue(FRAME.data, 0, stream.id, length === data.length ? data : data.subarray(at, at + length));
      stream.sendWindow -= length;
      this.#sendWindow -= length;
      at += length;
    }
    return at;
  }

  block(stream: ServerStream): void {
    this.#blocked.add(stream);
  }

  forget(stream: ServerStream): void {
    if (stream.closed) return;
    this.#streams.delete(stream.id);
    if (++this.#ended > ENDED_MIN + this.#streams.size) this.#copyStreams();
    this.#blocked.delete(stream);
    stream.close();
    this.#endIfIdle();
  }

  /**
   * When V8 enlarges or compacts the table of a Map, the old table keeps its entries and refers to the new one. Once a
   * table is in the old generation, all later ones and their entries, here whole calls, stay in memory until a major
   * collection. A copy breaks that chain.
   */
  #copyStreams(): void {
    this.#streams = new Map(this.#streams);
    this.#ended = 0;
  }

  hold(bytes: number): void {
    this.#heldBytes += bytes;
    if (bytes < 0) this.#renewWindow(0);
  }

  holdHeaders(bytes: number): void {
    this.#largeHeaderBytes += bytes;
  }

  /**
   * Renews the client's window, whether or not the streams read their data, because one that does not must not block
   * the others.
   */
  #renewWindow(bytes: number): void {
    this.#credit += bytes;
    if (this.#credit < CONNECTION_WINDOW / 4 || this.#heldBytes > HELD_BYTES_MAX || this.socket.destroyed) return;
    this.queue(FRAME.windowUpdate, 0, 0, u32Payload(this.#credit));
    this.#receiveWindow += this.#credit;
    this.#credit = 0;
  }

  #greet(): void {
    const settings: [number, number][] = [
      [SETTING.initialWindowSize, STREAM_WINDOW],
      [SETTING.maxHeaderListSize, LIST_BYTES_MAX],
    ];
    const { maxConcurrentStreams } = this.#options;
    if (maxConcurrentStreams < UNLIMITED) settings.push([SETTING.maxConcurrentStreams, maxConcurrentStreams]);
    const payload = Buffer.alloc(settings.length * 6);
    for (const [i, [id, value]] of settings.entries()) {
      payload.writeUInt16BE(id, i * 6);
      payload.writeUInt32BE(value, i * 6 + 2);
    }
    this.queue(FRAME.settings, 0, 0, payload);
    this.queue(FRAME.windowUpdate, 0, 0, u32Payload(CONNECTION_WINDOW - DEFAULT_WINDOW));
  }

  #readArrived(): void {
    const arrived = this.#arrived;
    this.#arrived = [];
    for (const chunk of arrived) this.#read(chunk);
  }

  #readLast(): void {
    this.#readArrived();
    this.#flush();
    this.#mayEnd = this.#closing;
    this.#endIfIdle();
  }

  #read(chunk: Buffer): void {
    if (this.#isBroken) return;
    try {
      this.#reader.push(chunk);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.#isBroken = true;
      this.#options.onError(error);
      this.#sendGoAway(error.reason);
      this.#flush();
      this.socket.end();
      setTimeout(() => this.socket.destroy(), CLOSE_MS).unref();
    }
  }

  #frame(type: number, flags: number, id: number, payload: Buffer): void {
    if (this.socket.destroyed) return;
    if (!this.#greeted && type !== FRAME.settings) throw broken("the first frame has to be SETTINGS");
    if (this.#block !== undefined && (type !== FRAME.continuation || id !== this.#block.id))
      throw broken("a header block was interrupted");
    switch (type) {
      case FRAME.data:
        return this.#data(flags, id, payload);
      case FRAME.headers:
        return this.#headers(flags, id, payload);
      case FRAME.continuation:
        return this.#continuation(flags, payload);
      case FRAME.resetStream:
        return this.#reset(id, payload);
      case FRAME.settings:
        return this.#settings(flags, id, payload);
      case FRAME.ping:
        return this.#ping(flags, id, payload);
      case FRAME.windowUpdate:
        return this.#window(id, payload);
      case FRAME.pushPromise:
        throw broken("a client cannot push");
      default: // PRIORITY, and unknown frames, which must be ignored
    }
  }

  #data(flags: number, id: number, payload: Buffer): void {
    if (id === 0 || id > this.#lastId) throw broken("DATA for a stream that is not open");
    this.#receiveWindow -= payload.length;
    if (this.#receiveWindow < 0) throw new ConnectionError(REASON.flowControl, "more data than allowed");
    this.#renewWindow(payload.length);
    const stream = this.#streams.get(id);
    const data = unpad(flags, payload);
    // Data of a stream that this side has ended may still be in flight.
    if (stream === undefined) return;
    if (stream.remoteEnded) return stream.reset(REASON.streamClosed);
    if (stream.receive(data, payload.length, (flags & FLAG.endStream) !== 0)) return;
    throw new ConnectionError(REASON.flowControl, "more data on a stream than allowed");
  }

  #headers(flags: number, id: number, payload: Buffer): void {
    if ((id & 1) === 0) throw broken("a client's streams have odd numbers");
    const body = unpad(flags, payload);
    const hasPriority = (flags & FLAG.priority) !== 0;
    if (hasPriority && body.length < 5) throw new ConnectionError(REASON.frameSize, "HEADERS are too short");
    const block = hasPriority ? body.subarray(5) : body;
    if ((flags & FLAG.endHeaders) !== 0) return this.#open(id, flags, block);
    this.#block = new HeaderBlock(id, flags, block);
  }

  #continuation(flags: number, payload: Buffer): void {
    const block = this.#block;
    if (block === undefined) throw broken("CONTINUATION without HEADERS");
    block.add(payload);
    if ((flags & FLAG.endHeaders) === 0) return;
    this.#block = undefined;
    this.#open(block.id, block.flags, block.join());
  }

  #open(id: number, flags: number, block: Buffer): void {
    // Decoded even if the stream is refused, because later blocks depend on the table.
    const headers = this.#decoder.decode(block);
    const isEnd = (flags & FLAG.endStream) !== 0;
    const known = this.#streams.get(id);
    if (known !== undefined) {
      // Trailers of a request are ignored.
      if (!isEnd || known.remoteEnded) return known.reset(REASON.protocol);
      return known.requestEnded();
    }
    if (id <= this.#lastId) return; // trailers of a stream that this side has ended
    this.#lastId = id;
    const refusal = this.#refusal(headers);
    if (refusal !== undefined || headers === undefined) {
      this.queue(FRAME.resetStream, 0, id, u32Payload(refusal ?? REASON.protocol));
      return;
    }
    const { listBytes, isTooLarge } = this.#decoder;
    const isLarge = listBytes > LARGE_HEADERS_BYTES;
    const hasRoom = !isLarge || this.#largeHeaderBytes + listBytes <= LARGE_HEADERS_TOTAL_BYTES;
    const stream = new ServerStream(this, id, headers, this.#streamWindow);
    this.#streams.set(id, stream);
    if (isTooLarge || !hasRoom) stream.respond(HEADERS_TOO_LARGE, true);
    else {
      if (isLarge) stream.holdHeaders(listBytes);
      this.#options.onStream(stream);
    }
    if (isEnd && !stream.closed) stream.requestEnded();
  }

  #refusal(headers: Headers | undefined): typeof REASON.protocol | typeof REASON.refused | undefined {
    if (headers?.[":method"] === undefined || headers[":path"] === undefined) return REASON.protocol;
    const isFull = this.#streams.size >= this.#options.maxConcurrentStreams || this.waitingBytes > WAITING_BYTES_MAX;
    return this.#closing || isFull ? REASON.refused : undefined;
  }

  #reset(id: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(REASON.frameSize, "RST_STREAM has four bytes");
    if (id === 0 || id > this.#lastId) throw broken("RST_STREAM for a stream that is not open");
    const stream = this.#streams.get(id);
    if (stream !== undefined) this.forget(stream);
  }

  #settings(flags: number, id: number, payload: Buffer): void {
    if (id !== 0) throw broken("SETTINGS are the connection's");
    this.#greeted = true;
    if (payload.length % 6 !== 0) throw new ConnectionError(REASON.frameSize, "SETTINGS have six bytes each");
    if ((flags & FLAG.ack) !== 0) return;
    for (let at = 0; at < payload.length; at += 6) {
      this.#set(payload.readUInt16BE(at), readU32(payload, at + 2));
    }
    this.queue(FRAME.settings, FLAG.ack, 0, NO_PAYLOAD);
    this.#pump();
  }

  #set(id: number, value: number): void {
    if (id === SETTING.initialWindowSize) {
      if (value > WINDOW_MAX) throw new ConnectionError(REASON.flowControl, "a window is too large");
      for (const stream of this.#streams.values()) stream.sendWindow += value - this.#streamWindow;
      this.#streamWindow = value;
    } else if (id === SETTING.maxFrameSize) {
      if (value < FRAME_BYTES_MAX || value >= 2 ** 24) throw broken("a frame size that is not allowed");
      // Not used: larger frames would delay other streams and save nothing.
    } else if (id === SETTING.headerTableSize && value < HEADER_TABLE_BYTES) this.#mustShrinkTable = true;
  }

  #ping(flags: number, id: number, payload: Buffer): void {
    if (id !== 0) throw broken("PING is the connection's");
    if (payload.length !== 8) throw new ConnectionError(REASON.frameSize, "PING has eight bytes");
    if ((flags & FLAG.ack) !== 0) return this.#pings.shift()?.();
    // A copy, because the payload is only valid during the call.
    this.queue(FRAME.ping, FLAG.ack, 0, Buffer.from(payload));
  }

  #window(id: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(REASON.frameSize, "WINDOW_UPDATE has four bytes");
    const bytes = readU32(payload, 0) & WINDOW_MAX;
    if (id > this.#lastId) throw broken("WINDOW_UPDATE for a stream that is not open");
    const stream = this.#streams.get(id);
    if (id !== 0 && stream === undefined) return;
    const window = (stream?.sendWindow ?? this.#sendWindow) + bytes;
    if (bytes === 0 || window > WINDOW_MAX) {
      if (stream !== undefined) return stream.reset(bytes === 0 ? REASON.protocol : REASON.flowControl);
      throw new ConnectionError(REASON.flowControl, "a window that cannot be");
    }
    if (stream === undefined) this.#sendWindow = window;
    else stream.sendWindow = window;
    this.#pump();
  }

  /** Lets the waiting streams send, round-robin, as long as any of them can. */
  #pump(): void {
    for (let isMoving = this.#blocked.size > 0; isMoving; ) {
      isMoving = false;
      for (const stream of Array.from(this.#blocked)) {
        const before = this.waitingBytes;
        // Removed first, because `flush` may add it again with new data.
        this.#blocked.delete(stream);
        if (!stream.flush(TURN_BYTES)) this.#blocked.add(stream);
        isMoving ||= this.waitingBytes < before && this.#blocked.size > 0;
      }
    }
  }

  #flush(): void {
    if (this.#out.bytes === 0) return;
    const out = this.#out.take(allocate);
    // A write after the end, such as the answer to a PING, would destroy the socket with the responses in its buffer.
    if (this.socket.destroyed || this.socket.writableEnded) return;
    const isTaken = memory.send(this.socket, out);
    // There is no "drain" event after a write that the kernel accepted completely.
    if (isTaken && this.#isFull) setImmediate(() => this.#drained());
    if (this.socket.writableLength > PAUSE_BYTES) this.socket.pause();
  }

  #drained(): void {
    this.#isFull = false;
    this.#pump();
    if (this.socket.isPaused()) this.socket.resume();
  }

  #sendGoAway(reason: number): void {
    this.queue(FRAME.goAway, 0, 0, Buffer.concat([u32Payload(this.#lastId), u32Payload(reason)]));
  }

  #endIfIdle(): void {
    if (!this.#mayEnd || this.#streams.size > 0) return;
    this.#flush();
    this.socket.end();
  }

  #closed(): void {
    const streams = Array.from(this.#streams.values());
    this.#streams.clear();
    this.#blocked.clear();
    for (const stream of streams) stream.close();
    this.#options.onClose(this);
  }
}

function broken(what: string): ConnectionError {
  return new ConnectionError(REASON.protocol, what);
}

function unpad(flags: number, payload: Buffer): Buffer {
  if ((flags & FLAG.padded) === 0) return payload;
  const end = payload.length - (payload[0] ?? payload.length);
  if (end < 1) throw broken("more padding than frame");
  return payload.subarray(1, end);
}
