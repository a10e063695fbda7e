import { connect } from "node:net";
import { KV } from "@keelson/proto";
import { scaled } from "@keelson/testkit";
import fc from "fast-check";
import { expect, it } from "vitest";
import { encodeHeaders } from "../src/http2/hpack.ts";
import { FLAG, FRAME, FRAME_HEADER_BYTES } from "../src/http2/protocol.ts";
import { Channel, RpcServer } from "../src/index.ts";
import { echoServices, newFrame, utf8 } from "./helpers.ts";

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
/** Returns a range request for nine keys, or a put with a lease. */
const MESSAGE = Buffer.from([0, 0, 0, 0, 5, 0x0a, 1, 107, 0x18, 9]);
const SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);

/** Sends bytes, and waits until the server closes the connection or everything is sent. */
function throwBytes(port: number, chunks: readonly Uint8Array[]): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => {
      for (const chunk of chunks) socket.write(chunk);
      socket.end();
    });
    socket.on("error", () => undefined);
    socket.on("data", () => undefined);
    socket.on("close", () => resolve());
    socket.setTimeout(5_000, () => socket.destroy());
  });
}

const frame = fc
  .record({
    length: fc.oneof(fc.nat(40), fc.constant(0xffffff)),
    type: fc.nat(12),
    flags: fc.nat(255),
    stream: fc.oneof(fc.nat(9), fc.nat(0x7fffffff)),
    body: fc.uint8Array({ maxLength: 40 }),
  })
  .map(({ length, type, flags, stream, body }) => {
    const head = Buffer.alloc(9);
    head.writeUIntBE(length, 0, 3);
    head[3] = type;
    head[4] = flags;
    head.writeUInt32BE(stream, 5);
    return Buffer.concat([head, body]);
  });

/** The valid start of a call, so that the random bytes after it are processed further. */
const call = fc
  .record({ stream: fc.nat(4), method: fc.constantFrom("Put", "RangeStream"), end: fc.boolean() })
  .map((r) => {
    const fields = [
      [":method", "POST"],
      [":path", `/etcdserverpb.KV/${r.method}`],
      ["content-type", "application/grpc"],
    ] as const;
    const block = encodeHeaders(fields);
    const head = newFrame(FRAME.headers, FLAG.endHeaders, 2 * r.stream + 1, block.length);
    head.set(block, FRAME_HEADER_BYTES);
    const body = newFrame(FRAME.data, r.end ? FLAG.endStream : 0, 2 * r.stream + 1, MESSAGE.length);
    body.set(MESSAGE, FRAME_HEADER_BYTES);
    return Buffer.concat([head, body]);
  });

it("keeps serving a valid client during random bytes, random frames and broken connections", {
  timeout: scaled(600_000),
}, async () => {
  const seed = Number(process.env["SEED"] ?? Date.now() & 0x7fffffff);
  const server = new RpcServer({ services: echoServices(), handshakeTimeoutMs: 500 });
  const { url } = await server.listen("http://127.0.0.1:0");
  const port = Number(new URL(url).port);
  using channel = new Channel(`127.0.0.1:${port}`);
  try {
    await fc.assert(
      fc.asyncProperty(
        fc.oneof(
          fc.array(fc.uint8Array({ maxLength: 200 }), { minLength: 1, maxLength: 4 }),
          fc.array(frame, { maxLength: 6 }).map((frames) => [PREFACE, SETTINGS, ...frames]),
          fc.array(fc.oneof(call, frame), { maxLength: 12 }).map((frames) => [PREFACE, SETTINGS, ...frames]),
          fc.uint8Array({ maxLength: 100 }).map((junk) => [Buffer.from("GET / HTTP/1.1\r\n"), junk]),
          fc.nat(23).map((n) => [PREFACE.subarray(0, n)]),
        ),
        async (chunks) => throwBytes(port, chunks),
      ),
      { numRuns: Number(process.env["KEELSON_FUZZ_RUNS"] ?? 300), seed },
    );
    const reply = await channel.unary(KV.method.put, { key: utf8("alive") });
    expect(reply.prevKv?.key).toEqual(utf8("alive"));
  } finally {
    await server.close(0);
  }
});
