import { promises as dns } from "node:dns";
import { readFileSync } from "node:fs";
import { Etcd } from "@keelson/etcd";
import { freePort, SimClock, type TempDir, TestCa, tempDir } from "@keelson/testkit";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { EtcdClient, type EtcdClientOptions } from "../src/index.ts";

// What a first user does wrong, and the message that has to name the cause. Mistakes that are noticed without a server are in
// src/client.test.ts.

let dir: TempDir;
let ca: TestCa;
const servers = new AsyncDisposableStack();
/** Client URLs: of nobody, and of members without TLS, with a certificate of `ca`, and with one that also requires it of clients. */
let dead: string;
let plain: string;
let secure: string;
let strict: string;

beforeAll(async () => {
  dir = servers.use(await tempDir("mistakes"));
  ca = new TestCa(dir.path);
  const server = ca.issue("server", { hosts: ["127.0.0.1"] });
  const urlOf = async (options: Parameters<typeof Etcd.start>[0]) =>
    servers.use(await Etcd.start({ inMemory: true, ...options })).clientUrls[0] ?? "";
  dead = `http://127.0.0.1:${await freePort()}`;
  plain = await urlOf({});
  secure = await urlOf({ clientTls: server });
  strict = await urlOf({ clientTls: { ...server, trustedCaFile: ca.caFile, clientCertAuth: true } });
});
afterAll(() => servers.disposeAsync());

const trusted = () => ({ ca: readFileSync(ca.caFile) });
const stranger = () => {
  const { certFile, keyFile } = new TestCa(dir.path, "other").issue("mallory");
  return { ...trusted(), cert: readFileSync(certFile), key: readFileSync(keyFile) };
};

/** Answers that no name exists, instead of the resolver of this machine. */
function withoutNames(): void {
  vi.spyOn(dns, "lookup").mockRejectedValue(new Error("getaddrinfo ENOTFOUND"));
}
afterEach(() => vi.restoreAllMocks());

it.each<[string, () => EtcdClientOptions, unknown]>([
  ["nothing listens", () => ({ endpoints: dead }), expect.stringMatching(/^connect ECONNREFUSED 127\.0\.0\.1:\d+$/)],
  [
    "wrong host name",
    () => {
      withoutNames();
      return { endpoints: "http://etcd-1.invalid:2379" };
    },
    "cannot resolve the host name etcd-1.invalid",
  ],
  ["no such socket", () => ({ endpoints: `unix://${dir.join("x")}` }), expect.stringMatching(/^connect ENOENT \S+$/)],
  [
    "untrusted certificate",
    () => ({ endpoints: secure }),
    expect.stringMatching(/^untrusted certificate: .* unknown authority; the client needs the certificate of its CA$/),
  ],
  [
    "name that is not in the certificate",
    () => ({ endpoints: secure, tls: { ...trusted(), serverName: "etcd" } }),
    expect.stringMatching(/^certificate is (not )?valid for .* etcd$/),
  ],
  ["no client certificate", () => ({ endpoints: strict, tls: trusted() }), "the server requires a client certificate"],
  [
    "client certificate of another CA",
    () => ({ endpoints: strict, tls: stranger() }),
    "the server closed the connection after the TLS handshake: it may not accept the client certificate",
  ],
  [
    "https to an http server",
    () => ({ endpoints: plain.replace("http:", "https:") }),
    "the server does not use TLS: the endpoint must begin with http://",
  ],
  [
    "http to an https server",
    () => ({ endpoints: secure.replace("https:", "http:") }),
    "the server closed the connection: the endpoint may have to begin with https://",
  ],
])("%s", async (_mistake, optionsOf, reason) => {
  const options = optionsOf();
  await using client = new EtcdClient(options);
  const error: unknown = await client.put("k", "v").catch((e: unknown) => e);
  expect(error).toMatchObject({ code: "ERR_UNAVAILABLE", outcomeUnknown: false });
  const [, url, found] =
    /^none of the etcd endpoints can be reached: (\S+) \((.*)\)$/.exec((error as Error).message) ?? [];
  expect(url).toBe(options.endpoints);
  expect(found).toEqual(reason);
});

it("a value that is too large is refused at once", async () => {
  await using client = new EtcdClient({ endpoints: plain });
  for (const [bytes, message] of [
    [1_600_000, "etcdserver: request is too large"],
    [3_000_000, "grpc: received message larger than max (3000008 vs. 2097152)"],
    [70_000_000, "Attempted to send message with a size larger than 67108864"],
  ] as const) {
    const put = client.put("k", new Uint8Array(bytes));
    await expect(put).rejects.toMatchObject({ code: "ERR_REQUEST_TOO_LARGE", message, outcomeUnknown: false });
  }
});

it("withLock rejects if its function blocked the event loop for longer than the TTL", async () => {
  const time = new SimClock();
  const clock = time.view();
  await using client = new EtcdClient({ endpoints: plain, clock });
  const block = () => {
    clock.pause();
    time.run(31_000);
  };
  await expect(client.withLock("import", block)).rejects.toMatchObject({ code: "ERR_LEASE_LOST" });
});

it("a client keeps its endpoints if members advertise URLs that it cannot reach", async () => {
  await using etcd = await Etcd.start({ inMemory: true, advertiseClientUrls: [dead] });
  await using client = new EtcdClient({ endpoints: etcd.clientUrls });
  expect((await client.cluster.memberList())[0]?.clientUrls).toEqual([dead]);
  expect(await client.cluster.sync()).toEqual(etcd.clientUrls);
  await client.put("k", "v");
});
