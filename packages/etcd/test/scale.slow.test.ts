// What a member bears: many idle connections, many watchers, readers that do not read, and nonsense. KEELSON_SCALE=full has the
// numbers that the package's README names; without it all is smaller by ten or more.
import { type ClientHttp2Session, connect as connectHttp2, type IncomingHttpHeaders } from "node:http2";
import { connect, type Socket } from "node:net";
import { create, type DescMessage, type DescMethod, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { Channel, Encoded } from "@keelson/grpc";
import { KV, Lease, PutRequestSchema, RangeRequestSchema, TxnRequestSchema, Watch } from "@keelson/proto";
import { eventually, Prng, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CountingStream, openConnection } from "../bench/counting-stream.ts";
import { type Subject, startOurs } from "../bench/subject.ts";
import { bytes, target } from "./support.ts";

const isFull = process.env["KEELSON_SCALE"] === "full";
const CONNECTIONS = isFull ? 10_000 : 1_000;
const WATCHERS = isFull ? 100_000 : 10_000;
const NONSENSE = isFull ? 20_000 : 600;
const UNREAD_PUTS = isFull ? 2_000 : 300;
/** Of a mebibyte each. */
const LARGE_KEYS = isFull ? 500 : 30;
const TIMEOUT_MS = isFull ? 900_000 : 120_000;

const GREETING = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", "latin1");

let member: Subject;
let channel: Channel;
beforeAll(async () => {
  member = await startOurs(1);
  channel = new Channel(target(endpoint()));
}, scaled(TIMEOUT_MS));
afterAll(async () => {
  channel?.close();
  await member?.[Symbol.asyncDispose]();
});

/** Prints a figure of this run. */
const printFigure = (text: string) => process.stderr.write(`${text}\n`);
const endpoint = () => member.endpoints[0] as string;
const put = (key: string, value: Uint8Array = bytes("v")) =>
  channel.unary(KV.method.put, { key: bytes(key), value }, { timeoutMs: 60_000 });

/** Returns the member's memory for each of the `count` objects that `make` creates, in kB. Checks that other requests are served. */
async function costOf(what: string, count: number, make: () => Promise<void>): Promise<number> {
  await put("before");
  const before = member.rssMb();
  await make();
  await put("meanwhile");
  const each = ((member.rssMb() - before) * 1000) / count;
  printFigure(`${count} ${what}: ${each.toFixed(2)} kB each, ${member.rssMb().toFixed(0)} MB in all`);
  return each;
}

describe("a member", { timeout: scaled(TIMEOUT_MS) }, () => {
  it("supports many idle connections", async () => {
    const sockets: Socket[] = [];
    let answered = 0;
    const each = await costOf("idle connections", CONNECTIONS, async () => {
      for (let i = 0; i < CONNECTIONS; i++) {
        const socket = connect(Number(new URL(endpoint()).port), "127.0.0.1");
        socket.on("error", () => undefined);
        socket.once("data", () => answered++);
        socket.write(GREETING);
        sockets.push(socket);
        // No more at a time than the queue of a listening socket holds.
        if (i % 200 === 199) await eventually(() => answered === sockets.length, { timeoutMs: TIMEOUT_MS });
      }
    });
    for (const socket of sockets) socket.destroy();
    expect(each).toBeLessThan(60);
  });

  it("supports many watchers, and notifies all of them", async () => {
    const sessions = Array.from({ length: 10 }, () => openConnection(endpoint()));
    try {
      const streams = sessions.map((session) => new CountingStream(session, Watch.method.watch));
      const share = WATCHERS / streams.length;
      const request = { requestUnion: { case: "createRequest" as const, value: { key: bytes("watched") } } };
      const each = await costOf("watchers", WATCHERS, async () => {
        for (const stream of streams) for (let i = 0; i < share; i++) stream.send(request);
        await Promise.all(streams.map((stream) => stream.until(share)));
      });
      expect(each).toBeLessThan(8);
      await put("watched");
      await Promise.all(streams.map((stream) => stream.until(2 * share)));
    } finally {
      for (const session of sessions) session.destroy();
    }
  });

  it("neither waits for a watcher that does not read, nor buffers all its events", async () => {
    const session = connectHttp2(endpoint());
    try {
      const stream = session.request(headersOf(Watch.method.watch));
      stream.on("error", () => undefined);
      stream.pause();
      const create = { requestUnion: { case: "createRequest" as const, value: { key: bytes("big") } } };
      stream.write(frameOf(Watch.method.watch, create));
      await put("big");
      const before = member.rssMb();
      const value = new Uint8Array(256 * 1024).fill(1);
      for (let i = 0; i < UNREAD_PUTS; i++) await put("big", value);
      const grown = member.rssMb() - before;
      const written = (UNREAD_PUTS * value.length) / 1e6;
      printFigure(
        `${written.toFixed(0)} MB written past a reader that does not read: ${grown.toFixed(0)} MB more memory`,
      );
      // The caches of log, store and events have a size, and garbage is collected at leisure; half a gigabyte is neither.
      expect(grown).toBeLessThan(400);
      let read = 0;
      stream.on("data", (chunk: Buffer) => {
        read += chunk.length;
      });
      stream.resume();
      await eventually(() => read > UNREAD_PUTS * value.length, {
        timeoutMs: TIMEOUT_MS,
        what: "all events in the end",
      });
    } finally {
      session.destroy();
    }
  });

  it("streams a range that is larger than its memory may grow", async () => {
    const value = new Uint8Array(1024 * 1024).fill(1);
    for (let i = 0; i < LARGE_KEYS; i++) await put(`large/${String(i).padStart(4, "0")}`, value);
    const session = connectHttp2(endpoint());
    try {
      const before = member.rssMb();
      let most = 0;
      let read = 0;
      const stream = session.request(headersOf(KV.method.rangeStream));
      stream.on("data", (chunk: Buffer) => {
        read += chunk.length;
        most = Math.max(most, member.rssMb());
      });
      const ended = new Promise((resolve, reject) => stream.on("end", resolve).on("error", reject));
      stream.end(frameOf(KV.method.rangeStream, { key: bytes("large/"), rangeEnd: bytes("large0") }));
      await ended;
      printFigure(`a range of ${(read / 1e6).toFixed(0)} MB in a stream: ${(most - before).toFixed(0)} MB more memory`);
      expect(read).toBeGreaterThan(LARGE_KEYS * value.length);
      // Half of the large form's answer.
      expect(most - before).toBeLessThan(250);
    } finally {
      session.destroy();
    }
  });

  it("survives malformed requests", async () => {
    const seed = Number(process.env["SEED"] ?? Date.now() & 0x7fffffff);
    printFigure(`SEED=${seed}`);
    const random = new Prng(seed);
    const session = connectHttp2(endpoint());
    try {
      const methods = [KV, Lease, Watch].flatMap((service): DescMethod[] => [...service.methods]);
      for (let i = 0; i < NONSENSE; i++) {
        const method = random.pick(methods);
        const status = await tell(session, method, nonsense(random));
        expect(Number(status), `${method.name} with SEED=${seed}`).toBeGreaterThanOrEqual(0);
      }
      const tooLarge = Buffer.concat([Buffer.from([0, 0x7f, 0xff, 0xff, 0xff]), Buffer.alloc(100_000)]);
      expect(await tell(session, KV.method.put, tooLarge)).toBe("8");
    } finally {
      session.destroy();
    }
    const responses = await Promise.all(
      ["{", "[]", '{"key":5}', `{"key":"${"A".repeat(3_000_000)}"}`, `${'{"a":'.repeat(50_000)}`].map((body) =>
        fetch(`${endpoint()}/v3/kv/range`, { method: "POST", body }).then(
          (r) => r.status,
          () => 0,
        ),
      ),
    );
    for (const status of responses) expect(status).not.toBe(200);
    await put("after");
  });
});

const headersOf = (method: DescMethod) => ({
  ":method": "POST",
  ":path": `/${method.parent.typeName}/${method.name}`,
  "content-type": "application/grpc",
  te: "trailers",
});

function frameOf(method: DescMethod, request: MessageInitShape<DescMessage>): Uint8Array {
  return Encoded.fromBytes(toBinary(method.input, create(method.input, request))).frame;
}

/** Whole requests with some bytes changed, cut or added: most of them get beyond the first field. */
function nonsense(random: Prng): Uint8Array {
  const good = random.pick([
    toBinary(PutRequestSchema, create(PutRequestSchema, { key: bytes("k"), value: bytes("value"), lease: 5n })),
    toBinary(RangeRequestSchema, create(RangeRequestSchema, { key: bytes("a"), rangeEnd: bytes("z"), limit: 9n })),
    toBinary(
      TxnRequestSchema,
      create(TxnRequestSchema, { success: [{ request: { case: "requestRange", value: { key: bytes("k") } } }] }),
    ),
  ]);
  const body = Array.from(good);
  for (let i = random.below(4); i >= 0; i--)
    body.splice(random.below(body.length + 1), random.below(3), random.below(256));
  const frame = Buffer.from(Encoded.fromBytes(Uint8Array.from(body)).frame);
  if (random.below(10) === 0) frame[random.below(5)] = random.below(256);
  return frame;
}

/** Sends a body and returns the status of gRPC. */
function tell(session: ClientHttp2Session, method: DescMethod, body: Uint8Array): Promise<string> {
  return new Promise((resolve, reject) => {
    const stream = session.request(headersOf(method));
    const look = ({ "grpc-status": status }: IncomingHttpHeaders) => {
      if (typeof status === "string") resolve(status);
    };
    stream.on("response", look);
    stream.on("trailers", look);
    stream.on("error", reject);
    stream.on("close", () => reject(new Error(`${method.name} was not answered`)));
    stream.on("data", () => {
      // A watch that was understood goes on; its first answer is enough.
      if (method.methodKind !== "bidi_streaming") return;
      resolve("0");
      stream.close();
    });
    stream.end(body);
  });
}
