import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { constants, createDeflate, createInflate, type Deflate, type Inflate } from "node:zlib";
import {
  DICTIONARY,
  dataFrame,
  endFrame,
  type Frame,
  frameLength,
  HEAD_BYTES,
  parseFrame,
  parseHeaders,
  pingFrame,
  replyFrame,
  resetFrame,
} from "../core/spdy-frames.ts";
import { ProtocolError } from "../errors.ts";

const DATA_BYTES_MAX = 32 * 1024;
const HEADER_BYTES_MAX = 64 * 1024;
/** Two for each forwarded connection. */
const STREAMS_MAX = 4096;
/** Data that waits for the reader of one stream. With more, all streams wait: Kubernetes does not use SPDY's flow control. */
const BUFFER_BYTES = 1024 * 1024;

/** A stream that a client has opened. */
export class SpdyStream extends Duplex {
  readonly headers: ReadonlyMap<string, string>;
  readonly #id: number;
  readonly #socket: Socket;
  #onDemand: (() => void) | undefined;
  #isReset = false;

  constructor(socket: Socket, id: number, headers: ReadonlyMap<string, string>) {
    super({ readableHighWaterMark: BUFFER_BYTES });
    this.#socket = socket;
    this.#id = id;
    this.headers = headers;
    // Its users notice `close`.
    this.on("error", () => {});
  }

  /** Takes data of the client, and resolves when there is room for more. */
  async receive(data: Uint8Array, isLast: boolean): Promise<void> {
    const hasRoom = data.length === 0 || this.push(data);
    if (isLast) this.push(null);
    if (hasRoom || isLast || this.destroyed) return;
    await new Promise<void>((resolve) => {
      this.#onDemand = resolve;
    });
  }

  /** Ends the stream because the client has given it up. */
  reset(): void {
    this.#isReset = true;
    this.destroy();
  }

  override _read(): void {
    this.#onDemand?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    let at = 0;
    for (; chunk.length - at > DATA_BYTES_MAX; at += DATA_BYTES_MAX)
      this.#socket.write(dataFrame(this.#id, chunk.subarray(at, at + DATA_BYTES_MAX)));
    this.#socket.write(dataFrame(this.#id, chunk.subarray(at)), done);
  }

  override _final(done: (error?: Error | null) => void): void {
    this.#socket.write(endFrame(this.#id), done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.#isReset && !this.writableFinished && this.#socket.writable) this.#socket.write(resetFrame(this.#id));
    this.#onDemand?.();
    done(error);
  }
}

/** Serves SPDY/3.1 on a socket until it ends, and then destroys all streams. @throws ProtocolError, or the error of the socket */
export async function serveSpdy(socket: Socket, onStream: (stream: SpdyStream) => void): Promise<void> {
  const streams = new Map<number, SpdyStream>();
  const options = { dictionary: DICTIONARY, flush: constants.Z_SYNC_FLUSH };
  using inflate = new HeaderCoder(createInflate(options));
  // Replies have no headers, so the smallest window will do.
  using deflate = new HeaderCoder(createDeflate({ ...options, windowBits: 11, memLevel: 1 }));
  const closeAll = () => {
    for (const stream of streams.values()) stream.reset();
  };
  socket.once("close", closeAll);
  const open = async ({ id, block, isLast }: Frame & { kind: "open" }) => {
    const stream = new SpdyStream(socket, id, parseHeaders(await inflate.convert(block)));
    if (streams.has(id) || streams.size >= STREAMS_MAX) throw new ProtocolError("too many streams, or one twice");
    streams.set(
      id,
      stream.once("close", () => streams.delete(id)),
    );
    socket.write(replyFrame(id, await deflate.convert(new Uint8Array(4))));
    if (isLast) stream.push(null);
    onStream(stream);
  };
  try {
    for await (const frame of framesOf(socket)) {
      if (frame.kind === "data") await streams.get(frame.id)?.receive(frame.data, frame.isLast);
      else if (frame.kind === "open") await open(frame);
      else if (frame.kind === "headers") await inflate.convert(frame.block);
      else if (frame.kind === "reset") streams.get(frame.id)?.reset();
      else if (frame.kind === "ping" && !socket.writableNeedDrain) socket.write(pingFrame(frame.id));
    }
  } finally {
    socket.destroy();
    closeAll();
  }
}

async function* framesOf(socket: Socket): AsyncGenerator<Frame> {
  let chunks: Buffer[] = [];
  let length = 0;
  let needed = HEAD_BYTES;
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    length += chunk.length;
    if (length < needed) continue;
    let rest = Buffer.concat(chunks);
    for (;;) {
      needed = rest.length < HEAD_BYTES ? HEAD_BYTES : frameLength(rest);
      if (rest.length < needed) break;
      yield parseFrame(rest.subarray(0, needed));
      rest = rest.subarray(needed);
    }
    [chunks, length] = [[rest], rest.length];
  }
}

/** The one zlib stream that has all blocks of headers of a direction. */
class HeaderCoder implements Disposable {
  readonly #zlib: Inflate | Deflate;

  constructor(zlib: Inflate | Deflate) {
    this.#zlib = zlib.on("error", () => {});
  }

  async convert(block: Uint8Array): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const chunks: Buffer[] = [];
    let length = 0;
    const collect = () => {
      for (let chunk: Buffer | null = this.#zlib.read(); chunk !== null; chunk = this.#zlib.read()) {
        length += chunk.length;
        if (length > HEADER_BYTES_MAX) return reject(new ProtocolError("the headers are too long"));
        chunks.push(chunk);
      }
    };
    const fail = (cause: unknown) => reject(new ProtocolError("the headers are damaged", {}, { cause }));
    this.#zlib.on("readable", collect).on("error", fail);
    this.#zlib.write(block, (error) => (error ? fail(error) : resolve(collect())));
    await promise.finally(() => this.#zlib.off("readable", collect).off("error", fail));
    return Buffer.concat(chunks);
  }

  [Symbol.dispose](): void {
    this.#zlib.destroy();
  }
}
