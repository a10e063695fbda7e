import { once } from "node:events";
import { existsSync, readFileSync, renameSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect, createServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { create } from "@bufbuild/protobuf";
import { KV, RangeResponseSchema } from "@keelson/proto";
import { freePort, scaled, type TempDir, TestCa, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { Channel, type HttpRequest, implement, ListenError, RpcServer } from "../src/index.ts";
import { echoServices, until, utf8 } from "./helpers.ts";

let dir: TempDir;
let ca: Buffer;
let certificate: { cert: Buffer; key: Buffer };
let server: RpcServer;

beforeAll(async () => {
  dir = await tempDir("listen");
  const testCa = new TestCa(dir.path);
  const { certFile, keyFile } = testCa.issue("server", { hosts: ["127.0.0.1"] });
  ca = readFileSync(testCa.caFile);
  certificate = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
});
afterAll(() => dir[Symbol.asyncDispose]());
beforeEach(() => {
  const http = () => ({ status: 200, body: "page" });
  // A server that waits for a handshake when it closes exceeds the timeout of the test.
  server = new RpcServer({ services: echoServices(), http, tls: certificate, handshakeTimeoutMs: 200_000 });
  return () => server.close(0);
});

const page = async (url: string) => (await fetch(url)).text();

async function echoes(target: string, tls?: { ca: Buffer }): Promise<boolean> {
  using channel = new Channel(target, tls === undefined ? {} : { tls });
  return (await channel.unary(KV.method.put, { key: utf8("k") })).prevKv !== undefined;
}

it("serves http and https on one port, also if a URL is given twice", async () => {
  const port = await freePort();
  const urls = [`http://127.0.0.1:${port}`, `https://127.0.0.1:${port}`, `http://127.0.0.1:${port}`];
  expect(await server.listenAll(urls)).toEqual(urls);
  expect(await Promise.all([echoes(`127.0.0.1:${port}`), echoes(`127.0.0.1:${port}`, { ca })])).toEqual([true, true]);
  expect(await page(`http://127.0.0.1:${port}/`)).toBe("page");
  // A client that sends nothing does not delay `close`.
  const silent = connect(port, "127.0.0.1").on("error", () => undefined);
  await once(silent, "connect");
  await server.close(0);
});

it("closes without waiting for a client that has not started its TLS handshake", async () => {
  const [url = ""] = await server.listenAll(["https://127.0.0.1:0"]);
  const silent = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => undefined);
  await once(silent, "connect");
  expect(await page(url.replace("https", "http")).catch(() => "refused")).toBe("refused");
  await server.close(0);
});

it("listens on IPv4 and IPv6 for 0.0.0.0, like Go, and returns the given host", async () => {
  const [url = ""] = await server.listenAll(["http://0.0.0.0:0"]);
  expect(url).toMatch(/^http:\/\/0\.0\.0\.0:\d+$/);
  const { port } = new URL(url);
  expect([await page(`http://127.0.0.1:${port}/`), await page(`http://[::1]:${port}/`)]).toEqual(["page", "page"]);
  const [only = ""] = await server.listenAll(["http://127.0.0.1:0"]);
  await expect(page(`http://[::1]:${new URL(only).port}/`)).rejects.toThrow("fetch failed");
});

it("answers the HTTP requests that are running when it closes", async () => {
  const started = Promise.withResolvers<void>();
  const released = Promise.withResolvers<void>();
  const http = async () => {
    started.resolve();
    await released.promise;
    return { status: 200, body: "page" };
  };
  const busy = new RpcServer({ services: [], http });
  const { url } = await busy.listen("http://127.0.0.1:0");
  const answer = page(url);
  await started.promise;
  const closing = busy.close(60_000);
  released.resolve();
  await Promise.all([closing, expect(answer).resolves.toBe("page")]);
});

it("sends the responses completely that slow clients read when it closes", async () => {
  const bytes = 8 << 20;
  const range = () => create(RangeResponseSchema, { kvs: [{ value: new Uint8Array(bytes) }] });
  const http = () => ({ status: 200, body: "x".repeat(bytes) });
  const busy = new RpcServer({ services: [implement(KV, { range })], http });
  const { url } = await busy.listen("http://127.0.0.1:0");
  const session = connectHttp2(url);
  const headers = { ":method": "POST", ":path": "/etcdserverpb.KV/Range", "content-type": "application/grpc" };
  const call = session.request(headers).end(Buffer.alloc(5));
  const [answer] = await Promise.all([fetch(url), once(call, "response")]);
  const closing = busy.close(60_000);
  // Longer than `close` waits for the last trailers.
  await new Promise((resolve) => setTimeout(resolve, 60));
  let received = 0;
  call.on("data", (chunk: Buffer) => {
    received += chunk.length;
  });
  await Promise.all([once(call, "end"), expect(answer.text()).resolves.toHaveLength(bytes)]);
  expect(received).toBeGreaterThan(bytes);
  await closing;
});

it(
  "closes an HTTP/1.1 connection whose request headers do not end",
  async () => {
    await using hasty = new RpcServer({ services: [], handshakeTimeoutMs: 50 });
    const { url } = await hasty.listen("http://127.0.0.1:0");
    const client = connect(Number(new URL(url).port), "127.0.0.1");
    client.write("GET / HTTP/1.1\r\nhost: ");
    await once(client.resume(), "close");
    // Half of Node's own limit.
  },
  scaled(30_000),
);

it("accepts requests with a whole URL, as clients of proxies send them", async () => {
  const http = ({ path, search, headers }: HttpRequest) => ({ status: 200, body: `${headers.host} ${path} ${search}` });
  await using open = new RpcServer({ services: [], http });
  const { port } = new URL((await open.listen("http://127.0.0.1:0")).url);
  const request = get({ host: "127.0.0.1", port, path: "http://etcd.test:2379/health?serializable=true" });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  expect(await text(response)).toBe("etcd.test:2379 /health serializable=true");
});

it("reports the addresses of IPv4 clients without a prefix, whatever it listens on", async () => {
  await using named = new RpcServer({ services: [], http: ({ peer }) => ({ status: 200, body: peer }) });
  const { url } = await named.listen("http://0.0.0.0:0");
  expect(await page(`http://127.0.0.1:${new URL(url).port}/`)).toMatch(/^127\.0\.0\.1:\d+$/);
});

/** Returns whether the system probes the client of a connection (the fields of proc_net_tcp.txt). */
function isProbed(clientPort: number, serverPort: number): boolean {
  const hex = (port: number) => port.toString(16).toUpperCase().padStart(4, "0");
  const rows = readFileSync("/proc/net/tcp", "utf8").split("\n");
  const row = rows
    .map((line) => line.trim().split(/\s+/))
    .find(([, local, remote]) => {
      return local?.endsWith(`:${hex(serverPort)}`) === true && remote?.endsWith(`:${hex(clientPort)}`) === true;
    });
  return row?.[5]?.startsWith("02:") === true;
}

const hasProcNet = existsSync("/proc/net/tcp");
if (!hasProcNet) process.stdout.write("skipped: TCP keep-alive of HTTP/1.1 clients: needs /proc/net/tcp (Linux)\n");

it.skipIf(!hasProcNet)("enables TCP keep-alive for HTTP/1.1 clients", async () => {
  const urls = await server.listenAll(["http://127.0.0.1:0", "https://127.0.0.1:0"]);
  const [plain = 0, encrypted = 0] = urls.map((url) => Number(new URL(url).port));
  const clients: [number, Socket][] = [
    [plain, connect(plain, "127.0.0.1")],
    [encrypted, connectTls({ port: encrypted, host: "127.0.0.1", ca })],
  ];
  for (const [port, client] of clients) {
    client.write("GET / HTTP/1.1\r\nhost: x\r\n\r\n");
    await once(client, "data");
    await until("the connection is probed", () => isProbed(client.localPort ?? 0, port));
    client.destroy();
  }
});

it.each([
  ["both names of all addresses", ["0.0.0.0", "[::]"]],
  ["an IPv6 address beside 0.0.0.0", ["0.0.0.0", "[::1]"]],
])("listens on %s at one port", async (_title, hosts) => {
  const port = await freePort();
  await server.listenAll(hosts.map((host) => `http://${host}:${port}`));
  expect([await page(`http://127.0.0.1:${port}/`), await page(`http://[::1]:${port}/`)]).toEqual(["page", "page"]);
});

it("refuses an address that 0.0.0.0 uses already, like upstream", async () => {
  const port = await freePort();
  const urls = [`http://0.0.0.0:${port}`, `http://127.0.0.1:${port}`];
  await expect(server.listenAll(urls)).rejects.toThrow(ListenError);
});

it("replaces a Unix socket that a killed process has left, but not one in use", async () => {
  const [path, elsewhere] = [dir.join("a.sock"), dir.join("b.sock")];
  const other = createServer().listen(path);
  await once(other, "listening");
  await expect(server.listenAll([`unix://${path}`])).rejects.toThrow(ListenError);
  // Closing removes the file, so it is moved away for that time.
  renameSync(path, elsewhere);
  other.close();
  await once(other, "close");
  renameSync(elsewhere, path);
  expect(await server.listenAll([`unix://${path}`])).toEqual([`unix://${path}`]);
  expect(await echoes(`unix://${path}`)).toBe(true);
});
