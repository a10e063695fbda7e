import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Agent, request } from "node:https";
import type { AddressInfo } from "node:net";
import { type ConnectionOptions, connect, createServer, type TLSSocket } from "node:tls";
import { replaceCertificate, type TempDir, TestCa, type TestCertificate, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { createTlsServer, TlsClient } from "../src/index.ts";

let dir: TempDir;
let ca: TestCa;
let server: TestCertificate;

beforeAll(async () => {
  dir = await tempDir("tls");
  ca = new TestCa(dir.path);
  server = ca.issue("server", { hosts: ["127.0.0.1"] });
});
afterAll(() => dir[Symbol.asyncDispose]());

const pair = ({ certFile, keyFile }: TestCertificate) => ({ cert: readFileSync(certFile), key: readFileSync(keyFile) });

it("sends no data to a server that it does not trust", async () => {
  const received: Buffer[] = [];
  const ended = Promise.withResolvers<void>();
  const listener = createServer(pair(server), (socket) => {
    socket.on("data", (data: Buffer) => received.push(data)).on("error", () => undefined);
  });
  listener.on("connection", (socket) => socket.on("close", () => ended.resolve()));
  listener.listen(0, "127.0.0.1");
  await once(listener, "listening");
  const agent = new Agent();
  const other = new TestCa(dir.path, "other");
  const client = new TlsClient({ caFile: other.caFile });
  agent.createConnection = (options: ConnectionOptions) => client.connect(options);
  const { port } = listener.address() as AddressInfo;
  // The request is written before the handshake.
  const sent = request({ host: "127.0.0.1", port, agent, method: "POST", auth: "root:secret" });
  sent.end("secret");
  const [error] = (await once(sent, "error")) as [Error];
  expect(error.message).toBe("x509: certificate signed by unknown authority");
  await ended.promise;
  expect(Buffer.concat(received).toString()).toBe("");
  listener.close();
});

it("accepts a server's common name if its certificate has no alternative names, as earlier versions did", async () => {
  const listener = createServer(pair(ca.issue("m1.example")), (socket) => void socket.end("x"));
  listener.listen(0, "127.0.0.1");
  await once(listener, "listening");
  const { port } = listener.address() as AddressInfo;
  const visit = async (serverName: string) => {
    const socket = new TlsClient({ caFile: ca.caFile, serverName }).connect({ host: "127.0.0.1", port });
    let result = "accepted";
    socket.on("error", (error) => (result = error.message));
    await new Promise((closed) => socket.resume().on("close", closed));
    return result;
  };
  expect(await visit("m1.example")).toBe("accepted");
  expect(await visit("m2.example")).toMatch("legacy Common Name");
  expect(await visit("127.0.0.1")).toMatch("any IP SANs");
  listener.close();
});

it("shows a renewed certificate to the next server, and keeps the last good one meanwhile", async () => {
  const names: string[] = [];
  const options = { ...pair(server), ca: readFileSync(ca.caFile), requestCert: true };
  const listener = createTlsServer(options, (socket) => {
    names.push(String(socket.getPeerCertificate().subject.CN));
    socket.end("x");
  }).listen(0, "127.0.0.1");
  await once(listener, "listening");
  const own = ca.issue("old");
  const client = new TlsClient({ caFile: ca.caFile, ...own });
  const visit = async () => {
    const socket: TLSSocket = client.connect({ host: "127.0.0.1", port: (listener.address() as AddressInfo).port });
    await once(socket.resume(), "close");
  };
  await visit();
  const renewed = ca.issue("new");
  replaceCertificate({ ...own, keyFile: dir.join("aside") }, renewed);
  await visit();
  replaceCertificate(own, renewed);
  await visit();
  expect(names).toEqual(["old", "old", "new"]);
  listener.close();
});

it("ends a connection whose client wants to change its certificate", async () => {
  const options = { ...pair(server), ca: readFileSync(ca.caFile), requestCert: true };
  const names = new Set<unknown>();
  const closed = Promise.withResolvers<void>();
  const listener = createTlsServer(options, (socket) => {
    socket.on("data", () => names.add(socket.getPeerCertificate().subject.CN));
    socket.on("error", () => undefined).on("close", () => closed.resolve());
  }).listen(0, "127.0.0.1");
  await once(listener, "listening");
  const { port } = listener.address() as AddressInfo;
  const to = { host: "127.0.0.1", port, maxVersion: "TLSv1.2", rejectUnauthorized: false } as const;
  // Not our client, which never renegotiates.
  const socket = connect({ ...to, ...pair(ca.issue("bob")) }).on("error", () => undefined);
  await once(socket, "secureConnect");
  socket.setKeyCert(pair(new TestCa(dir.path, "forged").issue("root")));
  socket.renegotiate({}, () => socket.write("as root"));
  await closed.promise;
  expect(names).toEqual(new Set());
  socket.destroy();
  listener.close();
});

it.each([
  ["of another CA", () => new TestCa(dir.path, "stranger").issue("eve"), "unknown authority"],
  ["that is for servers", () => ca.issue("web", { usage: "serverAuth" }), "incompatible key usage"],
  ["that has expired", () => ca.issue("late", { expired: true }), "has expired"],
  ["that is missing", () => undefined, "peer did not return a certificate"],
])("createTlsServer refuses a certificate %s", async (_title, make, reason) => {
  const refused = Promise.withResolvers<Error>();
  const options = { ...pair(server), ca: readFileSync(ca.caFile), requestCert: true };
  const accept = (socket: TLSSocket) => void socket.end("secret");
  const listener = createTlsServer(options, accept, refused.resolve).listen(0, "127.0.0.1");
  await once(listener, "listening");
  const client = new TlsClient({ caFile: ca.caFile, ...make() });
  const socket = client.connect({ host: "127.0.0.1", port: (listener.address() as AddressInfo).port });
  const received: Buffer[] = [];
  socket.on("data", (data: Buffer) => received.push(data)).on("error", () => undefined);
  await new Promise((resolve) => socket.on("close", resolve));
  expect((await refused.promise).message).toContain(reason);
  expect(received).toEqual([]);
  listener.close();
});
