import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { connect, type IncomingHttpHeaders } from "node:http2";
import { EtcdStore } from "@keelson/coordination";
import { Etcd } from "@keelson/etcd";
import { EtcdClient } from "@keelson/etcd-client";
import * as pb from "@keelson/proto";
import { type TempDir, tempDir } from "@keelson/testkit";
import { CertificateSigner, caCertificate, keyIdOf, newPrivateKey, ROLES, type Role } from "@keelson/trust";
import { guard } from "@keelson/trust/etcd";
import { afterAll, beforeAll, expect, it } from "vitest";

const SERVICES = [
  pb.KV,
  pb.Watch,
  pb.Lease,
  pb.Cluster,
  pb.Maintenance,
  pb.Auth,
  pb.v3lockpb.Lock,
  pb.v3electionpb.Election,
];
const PERMISSION_DENIED = "7";
const FLEET = "/_coreos.com/fleet";

const key = newPrivateKey();
const ca = { id: keyIdOf(key), key, certificate: caCertificate("prod", key, Date.now()) };
const pems = new Map(
  ROLES.map((role) => {
    const own = newPrivateKey();
    const options = { name: role, role, hosts: ["127.0.0.1"], machineId: "own", nowMs: Date.now() };
    return [role, new CertificateSigner().issue(ca, own, options).certificate + own];
  }),
);

let dir: TempDir;
let etcd: Etcd;
const filesOf = (role: Role) => ({ certFile: dir.join(role), keyFile: dir.join(role), caFile: dir.join("ca") });
const clientOf = (role: Role) => new EtcdClient({ endpoints: etcd.clientUrls, tls: filesOf(role) });

beforeAll(async () => {
  dir = await tempDir("roles");
  for (const [name, text] of [...pems, ["ca", ca.certificate] as const]) await writeFile(dir.join(name), text);
  const { caFile: trustedCaFile, ...own } = filesOf("server");
  etcd = await Etcd.start({
    inMemory: true,
    enableV2: true,
    clientTls: { ...own, trustedCaFile, clientCertAuth: true },
    guard,
  });
});
afterAll(async () => {
  await etcd[Symbol.asyncDispose]();
  await dir[Symbol.asyncDispose]();
});

/** Sends a request, and returns the headers and trailers of the answer. */
async function send(
  role: Role,
  headers: Record<string, string>,
  body?: Uint8Array | string,
): Promise<IncomingHttpHeaders> {
  const session = connect(etcd.clientUrls[0] ?? "", {
    ca: ca.certificate,
    cert: pems.get(role),
    key: pems.get(role),
  });
  const stream = session.request(headers, { endStream: false }).end(body).resume();
  const all = {};
  for (const event of ["response", "trailers"]) stream.on(event, (some) => Object.assign(all, some));
  await once(stream, "close");
  session.close();
  return all;
}

/** Prints for each call who may make it, and returns the calls of each role that may not make all. */
async function matrix(calls: readonly string[], isAllowed: (role: Role, call: string) => Promise<boolean>) {
  const rows = await Promise.all(calls.map((call) => Promise.all(ROLES.map((role) => isAllowed(role, call)))));
  process.stdout.write(
    calls.map((call, i) => `${call.padEnd(44)}${ROLES.filter((_, n) => rows[i]?.[n]).join(" ")}\n`).join(""),
  );
  const allowedTo = (n: number) =>
    calls.filter((_, i) => rows[i]?.[n]).map((call) => call.replace(/^\/\w+\.\w+\//, ""));
  return Object.fromEntries(
    ROLES.map((role, n) => [role, allowedTo(n).length === calls.length ? "all" : allowedTo(n).join(", ")]),
  );
}

it("applies the roles to each gRPC method", async () => {
  const paths = SERVICES.flatMap(({ typeName, methods }) => methods.map(({ name }) => `/${typeName}/${name}`));
  const allowed = await matrix(paths, async (role, path) => {
    // An empty request; that of a watch creates one.
    const frame = Uint8Array.of(0, 0, 0, 0, ...(path.endsWith("/Watch") ? [2, 10, 0] : [0]));
    const headers = {
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      te: "trailers",
      "grpc-timeout": "5S",
    };
    return (await send(role, headers, frame))["grpc-status"] !== PERMISSION_DENIED;
  });
  expect(allowed).toEqual({
    read: "Txn, MemberList, Alarm, Status",
    operate: "Txn, MemberList, Alarm, Status, Defragment, MoveLeader",
    admin: "all",
    worker: "Txn, LeaseGrant, LeaseRevoke, LeaseKeepAlive, LeaseTimeToLive, MemberList, Alarm, Status",
    server: "all",
    deploy: "",
  });
});

it("applies them to the gateway, to v2 and to metrics", async () => {
  const open = ["GET /metrics", "GET /health", "GET /version", "GET /v2/members", "POST /v3/maintenance/status"];
  const closed = [
    "POST /v3/kv/range",
    "POST /v3/kv/put",
    "POST /v3beta/kv/put",
    "POST /v3/cluster/member/add",
    "POST /v3/auth/user/list",
  ];
  const v2 = [
    "GET /v2/keys/a",
    "PUT /v2/keys/a",
    "POST /v2/members",
    "GET /v2/auth/users",
    "GET /debug/vars",
    "GET /metrics/../v2/keys",
  ];
  const allowed = await matrix([...open, ...closed, ...v2], async (role, call) => {
    const [method = "", path = ""] = call.split(" ");
    const answer = await send(role, { ":method": method, ":path": path }, method === "GET" ? undefined : "{}");
    return Number(answer[":status"]) !== 403;
  });
  expect(allowed).toEqual({
    read: open.join(", "),
    operate: open.join(", "),
    admin: "all",
    worker: open.join(", "),
    server: "all",
    deploy: "",
  });
});

it("lets a worker write about itself, and nothing else", async () => {
  await using worker = clientOf("worker");
  await using admin = clientOf("admin");
  for (const own of [`${FLEET}/machines/own/object`, `${FLEET}/states/web.service/own`]) await worker.put(own, "{}");
  const others = [
    `${FLEET}/machines/other/object`,
    `${FLEET}/states/web.service/other`,
    `${FLEET}/machines/own/metadata/a`,
    `${FLEET}/job/web.service/object`,
    `${FLEET}/unit/hash`,
    "/_keelson/trust/keys/new",
    "/_keelson/trust/seen/other",
    "secret",
  ];
  for (const other of others) await expect(worker.put(other, "{}")).rejects.toThrow("permission denied");
  await expect(worker.get("secret")).rejects.toThrow("permission denied");
  // The end of a lease would delete the key of another machine.
  const lease = await admin.lease.grant(60);
  await admin.put(`${FLEET}/machines/other/object`, "{}", { lease: lease.id });
  await expect(worker.lease.revoke(lease.id)).rejects.toThrow("permission denied");
  // With a key of this worker on it, the other machine could no longer renew its lease.
  const own = `${FLEET}/states/web.service/own`;
  await expect(worker.put(own, "{}", { lease: lease.id })).rejects.toThrow("permission denied");
  const store = new EtcdStore(worker);
  const attach = (id: bigint) => store.commit([], [{ type: "put", key: own, value: "{}", lease: id }]);
  await expect(attach(lease.id)).rejects.toMatchObject({ cause: { message: expect.stringMatching(/denied/) } });
  expect(await attach((await store.grant(60)).id)).toMatchObject({ isCommitted: true });
});
