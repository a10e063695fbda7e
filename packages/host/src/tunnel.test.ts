import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { duplexPair } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { joinTunnel, serveTunnel, Tunnel } from "./tunnel.ts";

const NEVER = new AbortController().signal;

async function listen(accept: (socket: Socket) => unknown): Promise<number> {
  const server = createServer({ allowHalfOpen: true }, (socket) => void accept(socket.on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function dial(port: number): Promise<Socket> {
  const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
  await once(socket, "connect");
  return socket;
}

/** Returns a local port that leads through a tunnel to an application. */
async function forward(application: (socket: Socket) => void) {
  const target = await listen(application);
  const [near, far] = duplexPair();
  const server = serveTunnel(far, dial);
  const tunnel = new Tunnel(near);
  onTestFinished(() => void [near, far].map((end) => end.destroy()));
  const port = await listen(async (socket) => {
    const stream = await tunnel.open(target, NEVER);
    if (typeof stream === "string") socket.resetAndDestroy();
    else joinTunnel(socket, stream);
  });
  return { port, target, tunnel, server, near };
}

it("carries many connections at once, and lets each client end its side first", async () => {
  const { port } = await forward((socket) => socket.pipe(socket));
  const results = Array.from({ length: 50 }, async () => {
    const sent = randomBytes(300_000);
    return sent.equals(await buffer((await dial(port)).end(sent)));
  });
  expect(await Promise.all(results)).not.toContain(false);
});

it("lets the application end its side first", async () => {
  const received = Promise.withResolvers<string>();
  const { port } = await forward((socket) => received.resolve(text(socket.end("hello"))));
  const client = await dial(port);
  await once(client.resume(), "end");
  client.end("still there");
  expect(await received.promise).toBe("still there");
});

it("holds up only the sender whose client does not read, and loses nothing of it", async () => {
  const senders: Socket[] = [];
  const size = 40 * 2 ** 20;
  const { port } = await forward((socket) => senders.push(socket.end(Buffer.alloc(size))));
  const slow = (await dial(port)).end();
  await expect.poll(() => senders.length).toBe(1);
  expect((await buffer(await dial(port))).length).toBe(size);
  expect(senders[0]?.writableFinished).toBe(false);
  expect((await buffer(slow)).length).toBe(size);
});

it.each(["application", "transport"])("resets the client if the %s breaks", async (what) => {
  const accepted = Promise.withResolvers<Socket>();
  const { port, near } = await forward(accepted.resolve);
  const client = await dial(port);
  (await accepted.promise).write("half");
  await once(client, "data");
  if (what === "transport") near.destroy();
  else (await accepted.promise).resetAndDestroy();
  await expect(text(client)).rejects.toThrow("ECONNRESET");
});

it("resets the application if the client breaks", async () => {
  const accepted = Promise.withResolvers<Socket>();
  const { port } = await forward(accepted.resolve);
  const client = await dial(port);
  client.write("half");
  await once(await accepted.promise, "data");
  client.resetAndDestroy();
  await expect(text(await accepted.promise)).rejects.toThrow("ECONNRESET");
});

it("tells a closed port from a far end that is gone, and keeps the open connections", async () => {
  const { port, target, tunnel, server } = await forward((socket) => socket.pipe(socket));
  expect(await tunnel.open(1, NEVER)).toBe("refused");
  const client = await dial(port);
  client.write("before");
  await once(client, "data");
  server.close();
  expect(await tunnel.open(target, NEVER)).toBe("gone");
  expect(await text(client.end("after"))).toBe("after");
});
