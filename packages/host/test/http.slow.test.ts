import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { TestCa, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { discardBody, followRedirects, HttpClient, readBody, requestText } from "../src/http/index.ts";

async function serve(listener: RequestListener, host = "127.0.0.1") {
  const server = createServer(listener).listen(0, host);
  await once(server, "listening");
  return {
    url: new URL(`http://${host}:${(server.address() as AddressInfo).port}/`),
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await once(server, "close");
    },
  };
}

const LIMITS = { timeoutMs: 60_000, bytesMax: 1_000 };

it("sends requests through the proxy of the environment, but not those to this machine", async () => {
  await using proxy = await serve((request, response) => response.end(`by proxy: ${request.url}`));
  await using local = await serve((request, response) => response.end(`direct: ${request.url}`));
  await using other = await serve((_, response) => response.end("direct"), "127.0.0.2");
  using client = new HttpClient({ env: { HTTP_PROXY: proxy.url.href, no_proxy: "example.com" } });
  const get = async (url: URL) => (await readBody(await client.send({ url }), 1_000)).toString();
  expect(await get(other.url)).toBe(`by proxy: ${other.url.href}`);
  expect(await get(local.url)).toBe("direct: /");
});

it("accepts a proxy without a scheme, and networks as exceptions", async () => {
  await using proxy = await serve((_, response) => response.end("by proxy"));
  await using direct = await serve((_, response) => response.end("direct"), "127.0.0.2");
  const get = async (url: string, no_proxy = "") => {
    using client = new HttpClient({ env: { http_proxy: proxy.url.host, no_proxy } });
    return (await readBody(await client.send({ url: new URL(url) }), 100)).toString();
  };
  expect(await get(direct.url.href)).toBe("by proxy");
  expect(await get(direct.url.href, "corp.example, 127.0.0.0/24")).toBe("direct");
  expect(await get(direct.url.href, "corp.example 127.0.1.0/24")).toBe("by proxy");
});

it("follows redirects, and lets the caller choose the headers for each address", async () => {
  await using second = await serve((request, response) => response.end(`${request.headers.authorization}`));
  await using first = await serve((_, response) => response.writeHead(302, { location: second.url.href }).end());
  using client = new HttpClient();
  const response = await followRedirects(first.url, (url) =>
    client.send({ url, headers: url.origin === first.url.origin ? { authorization: "secret" } : {} }),
  );
  expect((await readBody(response, 100)).toString()).toBe("undefined");
});

it.each([
  ["/", "more than 5 redirects"],
  ["file:///etc/passwd", "redirects to an invalid address"],
  ["http://[", "redirects to an invalid address"],
])("refuses endless and invalid redirects: %s", async (location, message) => {
  await using server = await serve((_, response) => response.writeHead(301, { location }).end());
  await expect(requestText({ url: server.url, ...LIMITS })).rejects.toMatchObject({
    problem: "redirect",
    message: expect.stringContaining(message),
  });
});

it("reports a silent server, a body that breaks off, and one that is too large", async () => {
  await using silent = await serve(() => {});
  using client = new HttpClient({ idleMs: 50 });
  await expect(client.send({ url: silent.url })).rejects.toMatchObject({ problem: "timeout" });
  await expect(requestText({ url: silent.url, ...LIMITS, timeoutMs: 50 })).rejects.toThrow("no answer within 50 ms");
  const reason = new Error("stopped");
  await expect(client.send({ url: silent.url, signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
  await using broken = await serve((_, response) => {
    response.writeHead(200, { "content-length": 10 });
    response.write("half", () => response.destroy());
  });
  await expect(requestText({ url: broken.url, ...LIMITS })).rejects.toMatchObject({ problem: "unreachable" });
  await using large = await serve((_, response) => response.end("x".repeat(1_001)));
  await expect(requestText({ url: large.url, ...LIMITS })).rejects.toMatchObject({ problem: "too-large" });
});

it("accepts a length with status 304, which has no body", async () => {
  await using server = await serve((_, response) => response.writeHead(304, { "content-length": 100_000 }).end());
  expect(await requestText({ url: server.url, ...LIMITS })).toMatchObject({ status: 304, body: "" });
  using client = new HttpClient();
  const sockets = new Set<unknown>();
  for (let i = 0; i < 2; i++) {
    const response = await client.send({ url: server.url });
    sockets.add(response.body.socket);
    discardBody(response);
    await once(response.body, "close");
  }
  expect(sockets.size).toBe(1);
});

it("presents its certificate, and expects the server's to have the given name", async () => {
  await using dir = await tempDir("host-http");
  const testCa = new TestCa(dir.path);
  const pem = (path: string) => readFileSync(path);
  const ca = pem(testCa.caFile);
  const member = testCa.issue("member", { hosts: ["member.test"] });
  const own = testCa.issue("reader");
  const tls = { ca, cert: pem(member.certFile), key: pem(member.keyFile), requestCert: true };
  const server = createTlsServer(tls, ({ socket }, response) => {
    response.end((socket as TLSSocket).getPeerCertificate().subject.CN);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = new URL(`https://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  const options = { ca, cert: pem(own.certFile), key: pem(own.keyFile), keepAlive: false, env: {} };
  using named = new HttpClient({ ...options, serverName: "member.test" });
  expect((await readBody(await named.send({ url }), 100)).toString()).toBe("reader");
  using unnamed = new HttpClient(options);
  await expect(unnamed.send({ url })).rejects.toMatchObject({ problem: "unreachable" });
  expect((await readBody(await unnamed.send({ url, verifyTls: false }), 100)).toString()).toBe("reader");
  server.close();
});

it("trusts each given certificate, without the ones that issued it", async () => {
  await using dir = await tempDir("anchor");
  const { certFile, keyFile } = new TestCa(dir.path).issue("server", { hosts: ["127.0.0.1"] });
  const [cert, key] = [readFileSync(certFile), readFileSync(keyFile)];
  const server = createTlsServer({ cert, key }, (_, response) => response.end("trusted")).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = new URL(`https://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  using client = new HttpClient({ ca: cert });
  expect((await readBody(await client.send({ url }), 1_000)).toString()).toBe("trusted");
  server.close();
});

it("keeps the connection while the consumer is slow, and closes it when the server then stops sending", async () => {
  const size = 8 * 1024 * 1024;
  await using server = await serve((_, response) => {
    response.writeHead(200, { "content-length": size + 1 }).write(Buffer.alloc(size));
  });
  using client = new HttpClient({ idleMs: 60_000 });
  const response = await client.send({ url: server.url });
  const { socket } = response.body;
  // The idle time ends now, while data waits for the consumer, and starts again.
  await expect.poll(() => response.body.readableLength).toBeGreaterThan(0);
  socket.setTimeout(1);
  await once(socket, "timeout");
  expect(socket.timeout).toBe(60_000);
  let received = 0;
  const read = async () => {
    for await (const chunk of response.chunks()) {
      received += chunk.length;
      if (received === size) socket.setTimeout(1);
    }
  };
  const message = `no byte arrived for 60000 ms from ${server.url.origin}`;
  await expect(read()).rejects.toMatchObject({ problem: "timeout", message });
  expect(received).toBe(size);
});

it("lets a server pause for any time in a body without a timeout", async () => {
  let finish = () => {};
  await using server = await serve((_, response) => {
    response.write("first ");
    finish = () => response.end("second");
  });
  using client = new HttpClient({ idleMs: 60_000 });
  const response = await client.send({ url: server.url, bodyIdleMs: 0 });
  expect(response.body.socket.timeout).toBe(0);
  finish();
  expect((await readBody(response, 100)).toString()).toBe("first second");
});

it("sends a PUT once more when the server closed the idle connection, but no DELETE", async () => {
  const received: string[] = [];
  await using server = await serve((request, response) => {
    received.push(`${request.method}`);
    if (received.length % 2 === 0) request.socket.destroy();
    else response.setHeader("content-length", 0).end();
  });
  using client = new HttpClient({ connectionsMax: 1 });
  for (const method of ["GET", "PUT"] as const) {
    const response = await client.send({ url: server.url, method });
    const isFree = once(response.body.socket, "free");
    discardBody(response);
    await isFree;
  }
  await expect(client.send({ url: server.url, method: "DELETE" })).rejects.toMatchObject({ problem: "unreachable" });
  expect(received).toEqual(["GET", "PUT", "PUT", "DELETE"]);
});

it("sends requests over TLS on a Unix socket, on a connection of the caller", async () => {
  await using dir = await tempDir("host-http");
  const testCa = new TestCa(dir.path);
  const { certFile, keyFile } = testCa.issue("member", { hosts: ["member.test"] });
  const socketPath = join(dir.path, "peer.sock");
  const server = createTlsServer(
    { cert: readFileSync(certFile), key: readFileSync(keyFile) },
    (request, response) => void response.end(`${request.method} ${request.url}`),
  ).listen(socketPath);
  await once(server, "listening");
  const ca = readFileSync(testCa.caFile);
  const connectTls = (options: ConnectionOptions) => connect({ ...options, ca, servername: "member.test" });
  using client = new HttpClient({ keepAlive: false, env: {}, connectTls });
  const response = await client.send({ url: { socketPath, path: "/members", isSecure: true } });
  expect((await readBody(response, 100)).toString()).toBe("GET /members");
  server.close();
});

it("uses a connection again after a short body was dropped", async () => {
  const ports = new Set<number | undefined>();
  await using server = await serve((request, response) => {
    ports.add(request.socket.remotePort);
    response.setHeader("content-length", 3).end("not");
  });
  using client = new HttpClient({ connectionsMax: 1 });
  for (let i = 0; i < 3; i++) discardBody(await client.send({ url: server.url }));
  expect(ports.size).toBe(1);
});

it("sends a request again when the server closes a connection that was used before, except a POST", async () => {
  const used = new Set<number | undefined>();
  await using server = await serve(({ socket }, response) => {
    if (used.has(socket.remotePort)) socket.destroy();
    else response.end(`${used.add(socket.remotePort).size}`);
  });
  using client = new HttpClient();
  const get = async () => (await readBody(await client.send({ url: server.url }), 100)).toString();
  expect([await get(), await get()]).toEqual(["1", "2"]);
  await expect(client.send({ url: server.url, method: "POST" })).rejects.toMatchObject({ problem: "unreachable" });
});

it("does not send a request again after the client was disposed", async () => {
  const pending = Promise.withResolvers<void>();
  let count = 0;
  await using server = await serve((_, response) => {
    if (++count === 2) pending.resolve();
    else response.end("answer");
  });
  const client = new HttpClient();
  await readBody(await client.send({ url: server.url }), 100);
  const sent = client.send({ url: server.url });
  await pending.promise;
  client[Symbol.dispose]();
  await expect(sent).rejects.toMatchObject({ problem: "unreachable" });
});
