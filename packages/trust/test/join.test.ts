import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdir, readFile, stat } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import type { TLSSocket } from "node:tls";
import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { readAll } from "@keelson/host/read-all";
import { SystemClock, SystemRandom } from "@keelson/log/system";
import { eventually, type TempDir, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it, vi } from "vitest";
import { TrustAgent } from "../src/agent.ts";
import { bootstrap, proofOfFirst } from "../src/bootstrap.ts";
import { HttpsCertificateClient } from "../src/certificate-client.ts";
import { hashOf, keyIdOf, newPrivateKey, newSecret } from "../src/certificates/keys.ts";
import { bareCertificate, caCertificate } from "../src/certificates/statements.ts";
import { addToken } from "../src/core/commands.ts";
import { planRemoval } from "../src/core/removal.ts";
import type { Token } from "../src/core/token.ts";
import { TRUST_PREFIX, viewOf } from "../src/core/view.ts";
import { TrustDirectory } from "../src/directory.ts";
import { handleCertificate } from "../src/handler.ts";
import { CertificateSigner } from "../src/signer.ts";

const clock = new SystemClock();
const signer = new CertificateSigner();

/** A machine with its directory and its port, on loopback. */
async function startMachine(etcd: MemoryEtcd, dir: TempDir, name: string, token: Token) {
  const store = new MemoryStore(etcd);
  const bare = newPrivateKey();
  const received: string[] = [];
  const tls = { cert: bareCertificate(name, bare), key: bare, requestCert: true, rejectUnauthorized: false };
  const server: Server = createServer(tls, (request, response) => void serve(request, response)).listen(0, "127.0.0.1");
  const serve = async (request: IncomingMessage, response: ServerResponse) => {
    const body = (await readAll(request, 1 << 16))?.toString() ?? "";
    received.push(body);
    const { remoteAddress = "" } = request.socket;
    const certificate = (request.socket as TLSSocket).getPeerX509Certificate();
    const answer = await handleCertificate({ store, signer, clock }, agent.machine.state, {
      certificate,
      remoteAddress,
      body,
    });
    response.writeHead(answer.status).end(answer.body);
  };
  await once(server, "listening");
  const address = { host: "127.0.0.1", port: (server.address() as { port: number }).port };
  // The agent has its certificate in memory before it has written the files.
  const published = Promise.withResolvers<void>();
  const disk = new TrustDirectory(dir.join(name), async ({ own, key }) => {
    if (own === undefined) return;
    server.setSecureContext({ cert: await readFile(dir.join(name, "machine.pem")), key });
    published.resolve();
  });
  const ports = {
    store,
    signer,
    clock,
    disk,
    certificateClient: new HttpsCertificateClient(),
    random: new SystemRandom(),
    logger: silentLogger,
  };
  const settings = { token, hosts: ["127.0.0.1"], address };
  const agent = await TrustAgent.start({ ...ports, setClock: async () => {} }, name, settings);
  const stop = async () => {
    await agent[Symbol.asyncDispose]();
    server.close();
  };
  return { agent, store, address, received, published: published.promise, [Symbol.asyncDispose]: stop };
}

function addRecord(etcd: MemoryEtcd, token: Token): void {
  const nowMs = Date.now();
  const record = {
    version: 1,
    hash: hashOf(token.secret),
    role: "worker",
    endMs: nowMs + 60_000,
    uses: 1,
    by: "ann",
  } as const;
  const view = viewOf(etcd.read([{ prefix: TRUST_PREFIX }]));
  const { conditions, writes } = addToken(view, token.id, record, { by: "ann", nowMs });
  etcd.commit(conditions, writes);
}

it("bootstraps a cluster and lets a machine join over TLS, which sends its token to no other server", async () => {
  await using dir = await tempDir();
  const etcd = new MemoryEtcd(clock);
  const key = newPrivateKey();
  const ca = { certificate: caCertificate("prod", key, Date.now()), key };
  const first: Token = { id: "first", secret: newSecret().secret, ca: keyIdOf(key), servers: [] };
  await using m1 = await startMachine(etcd, dir, "m1", first);
  expect(proofOfFirst(m1.agent.machine)).toHaveLength(43);
  const operator = new X509Certificate(bareCertificate("ann", newPrivateKey()));
  const other = newPrivateKey();
  const foreign = { certificate: caCertificate("prod", other, Date.now()), key: other, name: "eve" };
  await expect(bootstrap(m1.agent, operator, foreign)).rejects.toThrow("not the CA that this machine's");
  await bootstrap(m1.agent, operator, { ...ca, name: "ann" });
  await eventually(() => m1.agent.machine.view?.seen.size === 1);

  const token: Token = { ...newSecret(), ca: keyIdOf(key), servers: [m1.address] };
  addRecord(etcd, token);
  // A server with a CA of the same name, in place of m1.
  await using liar = await startMachine(new MemoryEtcd(clock), dir, "liar", { ...first, ca: keyIdOf(other) });
  await bootstrap(liar.agent, operator, foreign);
  await eventually(() => liar.agent.machine.view?.seen.size === 1);
  await using w0 = await startMachine(etcd, dir, "w0", { ...token, servers: [liar.address] });
  await eventually(() => w0.agent.machine.problem?.includes("nothing was sent to it"));
  expect(liar.received).toEqual([]);

  await using w1 = await startMachine(etcd, dir, "w1", token);
  await w1.published;
  const { state } = w1.agent.machine;
  expect([state.role, state.caKeys]).toEqual(["worker", []]);
  const certificate = new X509Certificate(await readFile(dir.join("w1", "machine.pem")));
  expect([certificate.subject, certificate.subjectAltName]).toEqual(["O=worker\nCN=w1", "IP Address:127.0.0.1"]);

  // The token is used up. The key of w1 is known, also with a certificate that expired a year ago.
  await using w2 = await startMachine(etcd, dir, "w2", token);
  await eventually(() => w2.agent.machine.problem?.startsWith("the token has been used"));
  const nowMs = Date.now() - 400 * 86_400_000;
  const old = signer.issue({ ...ca, id: keyIdOf(key) }, state.key, {
    name: "w1",
    role: "worker",
    hosts: [],
    nowMs,
  });
  const question = { server: m1.address, trusted: state.caBundle?.trusted ?? [], token: undefined };
  const expired = { ...state, own: { ...old, renewMs: 0, hosts: [] } };
  const answer = await new HttpsCertificateClient().ask({ ...question, state: expired }, AbortSignal.timeout(10_000));
  expect(answer).toMatchObject({ kind: "certificate", name: "w1", role: "worker", caKeys: [] });

  expect((await stat(dir.join("w1", "state.json"))).mode & 0o777).toBe(0o600);
  expect(JSON.stringify(etcd.read([{ prefix: "" }]).entries, (_, v) => (typeof v === "bigint" ? 0 : v))).not.toMatch(
    /PRIVATE/,
  );
});

/** Starts the first machine of a cluster, whose operator is ann. */
async function startFirst(etcd: MemoryEtcd, dir: TempDir) {
  const key = newPrivateKey();
  const m1 = await startMachine(etcd, dir, "m1", { ...newSecret(), id: "first", ca: keyIdOf(key), servers: [] });
  const ca = { certificate: caCertificate("prod", key, Date.now()), key, name: "ann" };
  await bootstrap(m1.agent, new X509Certificate(bareCertificate("ann", newPrivateKey())), ca);
  await eventually(() => m1.agent.machine.view?.seen.size === 1);
  return m1;
}

it("applies changes of the records without reading all of them again", async () => {
  await using dir = await tempDir();
  const etcd = new MemoryEtcd(clock);
  await using m1 = await startFirst(etcd, dir);
  const read = vi.spyOn(m1.store, "read");
  for (let count = 1; count <= 5; count++) {
    addRecord(etcd, { ...newSecret(), ca: "", servers: [] });
    await eventually(() => m1.agent.machine.view?.tokens.size === count);
  }
  etcd.commit([], [{ type: "deletePrefix", prefix: `${TRUST_PREFIX}tokens/` }]);
  await eventually(() => m1.agent.machine.view?.tokens.size === 0);
  expect(m1.agent.machine.view).toEqual(viewOf(etcd.read([{ prefix: TRUST_PREFIX }])));
  expect(read).not.toHaveBeenCalled();
});

it("enforces each revocation while the disk refuses writes, and reports the disk", async () => {
  await using dir = await tempDir();
  const etcd = new MemoryEtcd(clock);
  await using m1 = await startFirst(etcd, dir);
  const bob = { version: 1, name: "bob", role: "read", sinceMs: 0, by: "ann" };
  etcd.commit([], [{ type: "put", key: `${TRUST_PREFIX}keys/${hashOf("bob")}`, value: JSON.stringify(bob) }]);
  await mkdir(dir.join("m1/state.json.new/blocked"), { recursive: true });
  for (const [i, name] of ["bob", "ann"].entries()) {
    const view = viewOf(etcd.read([{ prefix: TRUST_PREFIX }]));
    const { transaction } = planRemoval(view, { type: "user", name }, { by: "root", nowMs: Date.now() });
    etcd.commit(transaction?.conditions ?? [], transaction?.writes ?? []);
    await eventually(() => m1.agent.enforced.revoked.length === i + 1 && m1.agent.diskProblem !== undefined);
  }
  expect([m1.agent.machine.state.revoked, m1.agent.diskProblem]).toEqual([[], expect.stringMatching(/^cannot save/)]);
});
