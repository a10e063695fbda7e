import { generateKeyPairSync } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { Etcd, EtcdError } from "@keelson/etcd";
import { type CallOptions, Metadata } from "@keelson/grpc";
import { Auth, KV, Lease, Permission_Type, Watch, type WatchResponse } from "@keelson/proto";
import {
  eventually,
  runEtcdctl,
  startUpstreamEtcd,
  TestCa,
  tempDir,
  upstreamEtcdctl,
  upstreamEtcdServer,
} from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { bytes, TestClient, TestCluster } from "./support.ts";

const DENIED = "etcdserver: permission denied";
const INVALID = "etcdserver: invalid auth token";
const EMPTY = new Uint8Array(0);

/** Returns the call options of a user who logs in with the password `pw`. */
async function login({ channel }: TestClient, name: string): Promise<CallOptions> {
  const { token } = await channel.unary(Auth.method.authenticate, { name, password: "pw" }, { timeoutMs: 10_000 });
  return { metadata: Metadata.of({ token }), timeoutMs: 10_000 };
}

/** Returns the error text of a call, or undefined if it succeeded. */
async function refusal(call: Promise<unknown>): Promise<string | undefined> {
  return call.then(
    () => undefined,
    (error: Error) => error.message,
  );
}

/** Creates root and the given users with the password `pw`, each with a role of the same name, and enables authentication. */
async function enableAuth({ channel }: TestClient, users: readonly string[]): Promise<void> {
  for (const name of ["root", ...users]) {
    await channel.unary(Auth.method.userAdd, { name, password: "pw" }, { timeoutMs: 10_000 });
    if (name !== "root") await channel.unary(Auth.method.roleAdd, { name });
    await channel.unary(Auth.method.userGrantRole, { user: name, role: name });
  }
  await channel.unary(Auth.method.authEnable, {});
}

const permission = (key: string, rangeEnd = "", permType: Permission_Type = Permission_Type.READWRITE) => ({
  permType,
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
});

it("a change of a role is effective at once on every member, for all requests", async () => {
  await using cluster = await TestCluster.start(3, { bcryptCost: 4 });
  const clients = [0, 1, 2].map((i) => cluster.client(i));
  const [first] = clients as [TestClient];
  await enableAuth(first, ["u"]);
  // A token is valid on all members, also on those that lag behind.
  const root = await login(first, "root");
  const user = await login(first, "u");
  const key = bytes("k");
  for (let round = 0; round < 3; round++) {
    const admin = clients[round] as TestClient;
    await admin.channel.unary(Auth.method.roleGrantPermission, { name: "u", perm: permission("k") }, root);
    for (const { channel } of clients) {
      expect(await refusal(channel.unary(KV.method.put, { key, value: key }, user))).toBeUndefined();
      expect((await channel.unary(KV.method.range, { key }, user)).kvs).toHaveLength(1);
    }
    await admin.channel.unary(Auth.method.roleRevokePermission, { role: "u", key, rangeEnd: EMPTY }, root);
    const refusals = clients.flatMap(({ channel }) => [
      refusal(channel.unary(KV.method.put, { key }, user)),
      refusal(channel.unary(KV.method.range, { key }, user)),
    ]);
    expect(new Set(await Promise.all(refusals))).toEqual(new Set([DENIED]));
  }
  // Deleted users and users with a changed password are logged out, and the old password is invalid.
  await first.channel.unary(Auth.method.userChangePassword, { name: "u", password: "new" }, root);
  for (const client of clients) {
    await eventually(async () => (await refusal(client.channel.unary(KV.method.range, { key }, user))) === INVALID);
    expect(await refusal(login(client, "u"))).toBe("etcdserver: authentication failed, invalid user ID or password");
  }
});

it("users survive restarts and are part of snapshots; tokens are not", async () => {
  await using cluster = await TestCluster.start(3, { bcryptCost: 4, snapshotCount: 10, snapshotCatchUpEntries: 5 });
  await cluster.stopMember(2);
  const client = cluster.client(0);
  await enableAuth(client, ["u"]);
  const root = await login(client, "root");
  await client.channel.unary(Auth.method.roleGrantPermission, { name: "u", perm: permission("a", "b") }, root);
  for (let i = 0; i < 40; i++) await client.channel.unary(KV.method.put, { key: bytes("a") }, root);
  await cluster.startMember(2);
  const late = cluster.client(2);
  await eventually(async () => (await refusal(login(late, "u"))) === undefined);
  const { server } = cluster.members[2] as Etcd;
  expect(server.member.state.auth.userNames()).toEqual(["root", "u"]);
  expect(server.member.state.auth.existingRole("u").keyPermission).toMatchObject([
    { key: bytes("a"), rangeEnd: bytes("b") },
  ]);
  await cluster.stopMember(0);
  await cluster.startMember(0);
  const again = cluster.client(0);
  expect(await refusal(again.channel.unary(KV.method.range, { key: bytes("a") }, root))).toBe(INVALID);
  expect(await refusal(again.channel.unary(KV.method.range, { key: bytes("a") }, await login(again, "u")))).toBe(
    undefined,
  );
});

describe("one member", () => {
  it("a token expires when it was not used for its TTL, and only then", async () => {
    const ttlMs = 1_500;
    await using etcd = await Etcd.start({ inMemory: true, authTokenTtlMs: ttlMs, bcryptCost: 4 });
    using client = new TestClient(etcd.clientUrls[0] as string);
    await enableAuth(client, []);
    const read = (options: CallOptions) => refusal(client.channel.unary(KV.method.range, { key: bytes("a") }, options));
    const expiresUnused = async (): Promise<boolean> => {
      let usedMs = performance.now();
      const [used, unused] = [await login(client, "root"), await login(client, "root")];
      for (const startMs = performance.now(); usedMs - startMs < ttlMs + 500; ) {
        const beforeMs = performance.now();
        const answer = await read(used);
        // The machine stalled, and this token may have expired, too.
        if (performance.now() - usedMs >= ttlMs) return false;
        expect(answer).toBe(undefined);
        usedMs = beforeMs;
      }
      expect(await read(unused)).toBe(INVALID);
      return true;
    };
    while (!(await expiresUnused()));
    expect(await read({ metadata: Metadata.of({ authorization: "Bearer nonsense.7" }) })).toBe(INVALID);
    expect(await read({})).toBe("etcdserver: user name is empty");
  });

  it("identifies a user by the name in a verified certificate, unless there is a token", async () => {
    await using etcd = await Etcd.start({ inMemory: true, bcryptCost: 4 });
    using client = new TestClient(etcd.clientUrls[0] as string);
    await client.channel.unary(Auth.method.userAdd, { name: "machine", options: { noPassword: true } });
    await enableAuth(client, []);
    const root = await login(client, "root");
    await client.channel.unary(Auth.method.userGrantRole, { user: "machine", role: "root" }, root);
    const { kv } = etcd.server;
    const get = { key: bytes("a"), rangeEnd: EMPTY } as Parameters<typeof kv.range>[0];
    const metadata = new Metadata();
    expect(await kv.range(get, { metadata, certificateName: "machine" })).toMatchObject({ count: 0n });
    await expect(kv.range(get, { metadata, certificateName: "stranger" })).rejects.toThrow(DENIED);
    await expect(kv.range(get, { metadata, certificateName: undefined })).rejects.toThrow(EtcdError);
    const wrong = Metadata.of({ token: "x.1" });
    await expect(kv.range(get, { metadata: wrong, certificateName: "machine" })).rejects.toThrow(INVALID);
    expect(await refusal(login(client, "machine"))).toBe(
      "auth: authentication failed, password was given for no password user",
    );
  });

  it("takes that name from TLS, for etcdctl too", async ({ skip }) => {
    const found = await upstreamEtcdctl("3.5");
    if (!found.ok) return skip(found.reason);
    await using dir = await tempDir("auth");
    const ca = new TestCa(dir.path);
    const clientTls = {
      ...ca.issue("server", { hosts: ["127.0.0.1"] }),
      trustedCaFile: ca.caFile,
      clientCertAuth: true,
    };
    await using etcd = await Etcd.start({
      inMemory: true,
      bcryptCost: 4,
      listenClientUrls: ["https://127.0.0.1:0"],
      clientTls,
    });
    const as = async (name: string, line: string) => {
      const { certFile, keyFile } = ca.issue(name, { usage: "clientAuth" });
      const files = [`--cacert=${ca.caFile}`, `--cert=${certFile}`, `--key=${keyFile}`];
      const { stdout, stderr } = await runEtcdctl("3.5", etcd.clientUrls, [...files, ...line.split(" ")]);
      return stdout || stderr.slice(stderr.indexOf("Error:"));
    };
    for (const line of [
      "user add root:pw",
      "user add machine --no-password",
      "role add r",
      "user grant-role machine r",
    ]) {
      await as("anybody", line);
    }
    await as("anybody", "role grant-permission r readwrite m/ --prefix");
    expect(await as("anybody", "auth enable")).toBe("Authentication Enabled\n");
    expect(await as("machine", "put m/1 v")).toBe("OK\n");
    expect(await as("machine", "put other v")).toBe(`Error: ${DENIED}\n`);
    expect(await as("stranger", "put m/1 v")).toBe(`Error: ${DENIED}\n`);
    expect(await as("machine", "--user=root:pw put other v")).toBe("OK\n");
  });

  it("a watch and a lease renewal end with the permission", async () => {
    await using etcd = await Etcd.start({ inMemory: true, bcryptCost: 4 });
    using client = new TestClient(etcd.clientUrls[0] as string);
    const { channel } = client;
    await enableAuth(client, ["u"]);
    const root = await login(client, "root");
    const user = await login(client, "u");
    await channel.unary(Auth.method.roleGrantPermission, { name: "u", perm: permission("a", "b") }, root);
    const watch = channel.bidi(Watch.method.watch, user);
    const create = (key: string, rangeEnd: string) =>
      watch.send({ requestUnion: { case: "createRequest", value: { key: bytes(key), rangeEnd: bytes(rangeEnd) } } });
    const next = async () => (await watch.next()).value as WatchResponse;
    const because = `rpc error: code = PermissionDenied desc = ${DENIED}`;
    await create("a", "\0");
    expect(await next()).toMatchObject({ created: true, canceled: true, watchId: -1n, cancelReason: because });
    await create("a", "b");
    expect(await next()).toMatchObject({ created: true, canceled: false });
    await channel.unary(KV.method.put, { key: bytes("a1") }, root);
    expect((await next()).events).toHaveLength(1);

    await channel.unary(Lease.method.leaseGrant, { ID: 7n, TTL: 60n }, user);
    await channel.unary(KV.method.put, { key: bytes("a2"), lease: 7n }, root);
    const keepAlive = channel.bidi(Lease.method.leaseKeepAlive, user);
    await keepAlive.send({ ID: 7n });
    expect((await keepAlive.next()).value).toMatchObject({ TTL: 60n });

    const range = { key: bytes("a"), rangeEnd: bytes("b") };
    await channel.unary(Auth.method.roleRevokePermission, { role: "u", ...range }, root);
    await channel.unary(KV.method.put, { key: bytes("a3"), value: bytes("secret") }, root);
    const events: unknown[] = [];
    const response = await eventually(async () => {
      const one = await next();
      events.push(...one.events);
      return one.canceled ? one : undefined;
    });
    expect(response).toMatchObject({ watchId: 0n, cancelReason: because });
    expect(events).toHaveLength(1); // a2, from before
    await keepAlive.send({ ID: 7n });
    await expect(keepAlive.next()).rejects.toThrow(DENIED);
    watch.cancel();
  });

  it("signs tokens that upstream accepts, and accepts upstream's, with the same key", async (context) => {
    const available = await upstreamEtcdServer("3.5");
    if (!available.ok) return context.skip(available.reason);
    await using dir = await tempDir("jwt");
    const pair = generateKeyPairSync("rsa", {
      modulusLength: 2048,
      publicKeyEncoding: { type: "spki", format: "pem" },
      privateKeyEncoding: { type: "pkcs1", format: "pem" },
    });
    await writeFile(dir.join("key.pem"), pair.privateKey);
    await writeFile(dir.join("pub.pem"), pair.publicKey);
    const authToken = `jwt,sign-method=PS384,priv-key=${dir.join("key.pem")},pub-key=${dir.join("pub.pem")},ttl=1m`;
    await using ours = await Etcd.start({ inMemory: true, authToken, bcryptCost: 4 });
    await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags: [`--auth-token=${authToken}`] });
    using a = new TestClient(ours.clientUrls[0] as string);
    using b = new TestClient(theirs.endpoints[0] as string);
    for (const client of [a, b]) await enableAuth(client, []);
    const tokens = [await login(a, "root"), await login(b, "root")];
    const get = { key: bytes("a") };
    for (const { channel } of [a, b]) {
      for (const token of tokens) expect(await refusal(channel.unary(KV.method.range, get, token))).toBe(undefined);
      // A signed token has the revision at which it was issued.
      await channel.unary(Auth.method.roleAdd, { name: "r" }, tokens[0] as CallOptions);
      await channel.unary(Auth.method.userAdd, { name: "u", options: { noPassword: true } }, tokens[1] as CallOptions);
      await channel.unary(Auth.method.userGrantRole, { user: "u", role: "r" }, tokens[1] as CallOptions);
      // As upstream: root may read with a token of an old revision, but not write.
      for (const token of tokens) {
        expect(await refusal(channel.unary(KV.method.put, get, token))).toBe(
          "etcdserver: revision of auth store is old",
        );
      }
    }
  });
});
