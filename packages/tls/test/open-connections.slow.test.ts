import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import type { AddressInfo, Socket } from "node:net";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { eventually, type TempDir, TestCa, type TestCertificate, tempDir } from "@keelson/testkit";
import { type LogFields, type Logger, silentLogger } from "@keelson/types";
import { afterAll, beforeAll, expect, it } from "vitest";
import { TlsClient, TlsFiles, TlsListener } from "../src/index.ts";

let dir: TempDir;
let ca: TestCa;
let next: TestCa;
let server: TestCertificate;

beforeAll(async () => {
  dir = await tempDir("open");
  ca = new TestCa(dir.path);
  next = new TestCa(dir.path, "next");
  server = ca.issue("server", { hosts: ["127.0.0.1"] });
});
afterAll(() => dir[Symbol.asyncDispose]());

/** A listener that echoes, and the certificates that it has closed connections for. */
async function listen(
  trustedCaFile: string,
  { crlFile = "", own = server } = {},
): Promise<{ port: number; reasons: string[] } & Disposable> {
  const reasons: string[] = [];
  const warn = (_: string, fields?: LogFields) => void reasons.push(String(fields?.["error"]));
  const logger: Logger = { ...silentLogger, warn };
  const files = new TlsFiles("server", { ...own, trustedCaFile, crlFile }, {}, logger);
  const echo = (socket: Socket) => void socket.on("error", () => undefined).pipe(socket);
  const listener = new TlsListener({ files, protocols: [], endpoint: "client", logger }, echo);
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const { port } = listener.address() as AddressInfo;
  return { port, reasons, [Symbol.dispose]: () => void listener.close() };
}

interface Visit {
  readonly socket: TLSSocket;
  readonly closed: Promise<string>;
}

async function visit(port: number, client: TlsClient): Promise<Visit> {
  const socket = client.connect({ host: "127.0.0.1", port });
  let reason = "closed by the server";
  socket.on("error", (error) => (reason = error.message));
  const closed = new Promise<string>((resolve) => socket.on("close", () => resolve(reason)));
  await once(socket, "secureConnect");
  await echoes(socket);
  return { socket, closed };
}

async function echoes(socket: TLSSocket): Promise<void> {
  socket.write("x");
  expect(String((await once(socket, "data"))[0])).toBe("x");
}

it("closes the connection of a revoked certificate, and no other, while the server's own files do not match", async () => {
  const crlFile = ca.writeRevocationList(dir.join("live.crl"));
  const own = ca.issue("unlucky", { hosts: ["127.0.0.1"] });
  using listener = await listen(ca.caFile, { crlFile, own });
  const [ann, bob] = [ca.issue("ann"), ca.issue("bob")];
  const annVisit = await visit(listener.port, new TlsClient({ caFile: ca.caFile, ...ann }));
  const bobVisit = await visit(listener.port, new TlsClient({ caFile: ca.caFile, ...bob }));
  ca.revoke(bob);
  writeFileSync(own.keyFile, readFileSync(server.keyFile));
  ca.writeRevocationList(crlFile);
  await bobVisit.closed;
  await echoes(annVisit.socket);
  expect(listener.reasons).toEqual([
    expect.stringContaining("tls: private key does not match public key"),
    expect.stringMatching(/^transport: certificate serial 10\d\d revoked$/),
  ]);
  annVisit.socket.destroy();
});

/** Replaces the files of a mounted secret as the kubelet does: a new directory, and a link to it that is renamed over the old one. */
function publish(mount: string, version: string, files: Readonly<Record<string, string>>): void {
  mkdirSync(join(mount, version), { recursive: true });
  for (const [name, from] of Object.entries(files)) writeFileSync(join(mount, version, name), readFileSync(from));
  symlinkSync(version, join(mount, "..data_tmp"));
  renameSync(join(mount, "..data_tmp"), join(mount, "..data"));
}

it("closes connections of a CA that is gone from a secret of Kubernetes", async () => {
  const mount = dir.join("secret");
  const both = dir.join("both.crt");
  writeFileSync(both, readFileSync(ca.caFile, "utf8") + readFileSync(next.caFile, "utf8"));
  publish(mount, "..1", { "ca.crt": both });
  symlinkSync("..data/ca.crt", join(mount, "ca.crt"));
  using listener = await listen(join(mount, "ca.crt"));
  const old = await visit(listener.port, new TlsClient({ caFile: ca.caFile, ...ca.issue("old") }));
  const renewed = await visit(listener.port, new TlsClient({ caFile: ca.caFile, ...next.issue("renewed") }));
  publish(mount, "..2", { "ca.crt": next.caFile });
  rmSync(join(mount, "..1"), { recursive: true });
  await old.closed;
  await echoes(renewed.socket);
  expect(listener.reasons).toEqual([expect.stringContaining("x509: certificate signed by unknown authority")]);
  renewed.socket.destroy();
});

it("keeps connections when their CA's certificate is renewed", async () => {
  const caFile = dir.join("renewed-ca.crt");
  const crlFile = ca.writeRevocationList(dir.join("renewed.crl"));
  writeFileSync(caFile, readFileSync(ca.caFile));
  using listener = await listen(caFile, { crlFile });
  const [ann, eve] = [ca.issue("ann"), ca.issue("eve")];
  const annVisit = await visit(listener.port, new TlsClient({ caFile: ca.caFile, ...ann }));
  const eveVisit = await visit(listener.port, new TlsClient({ caFile: ca.caFile, ...eve }));
  // Certificates have whole seconds: the new one begins after the handshakes.
  const second = Math.floor(Date.now() / 1_000);
  await eventually(() => Date.now() / 1_000 >= second + 1);
  const key = ["-key", join(dir.path, "ca.key"), "-subj", "/CN=ca", "-days", "2"];
  execFileSync("openssl", ["req", "-x509", ...key, "-out", caFile]);
  ca.revoke(eve);
  ca.writeRevocationList(crlFile);
  await eveVisit.closed;
  await echoes(annVisit.socket);
  expect(listener.reasons).toHaveLength(1);
  annVisit.socket.destroy();
});

it("a client closes its connection when its CA file no longer has the server's CA", async () => {
  using listener = await listen(ca.caFile);
  const caFile = dir.join("client-ca.crt");
  writeFileSync(caFile, readFileSync(ca.caFile));
  const { closed } = await visit(listener.port, new TlsClient({ caFile, ...ca.issue("ann") }));
  writeFileSync(caFile, readFileSync(next.caFile));
  expect(await closed).toBe("x509: certificate signed by unknown authority");
});
