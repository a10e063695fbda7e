import { readFileSync } from "node:fs";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { Etcd } from "@keelson/etcd";
import {
  eventually,
  freePort,
  runEtcdctl,
  startProcess,
  type TempDir,
  TestCa,
  type TestCertificate,
  tempDir,
  upstreamEtcdServer,
} from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

// Whether a certificate's common name is a login depends on --client-cert-auth alone. Debian's etcd is asked the same.

const SETUP = ["user add root:pw", "user add u:pw", "role add r", "role grant-permission r readwrite k", "auth enable"];
const EMPTY = "etcdserver: user name is empty";
const DENIED = "etcdserver: permission denied";

let dir: TempDir;
let ca: TestCa;
let server: TestCertificate;
let clients: Record<"root" | "u" | "stranger", TestCertificate>;

beforeAll(async () => {
  dir = await tempDir("login");
  ca = new TestCa(dir.path);
  server = ca.issue("server", { hosts: ["127.0.0.1"] });
  // A name for a host is none for a user.
  const stranger = ca.issue("stranger", { usage: "clientAuth", hosts: ["root"] });
  clients = { root: ca.issue("root"), u: ca.issue("u"), stranger };
});
afterAll(() => dir[Symbol.asyncDispose]());

/** One member with an address for TLS and one without. */
interface Subject extends AsyncDisposable {
  readonly secure: string;
  readonly plain: string;
}

async function ours(clientCertAuth: boolean): Promise<Subject> {
  const etcd = await Etcd.start({
    inMemory: true,
    bcryptCost: 4,
    enableV2: true,
    listenClientUrls: ["https://127.0.0.1:0", "http://127.0.0.1:0"],
    clientTls: { ...server, trustedCaFile: ca.caFile, clientCertAuth },
  });
  const [secure, plain] = etcd.clientUrls as [string, string];
  return { secure, plain, [Symbol.asyncDispose]: () => etcd.close() };
}

async function theirs(clientCertAuth: boolean): Promise<Subject> {
  const upstream = await upstreamEtcdServer("3.5");
  if (!upstream.ok) throw new Error(upstream.reason);
  const ports = await Promise.all([freePort(), freePort(), freePort()]);
  const [secure, plain, peer] = [
    `https://127.0.0.1:${ports[0]}`,
    `http://127.0.0.1:${ports[1]}`,
    `http://127.0.0.1:${ports[2]}`,
  ];
  const flags = {
    "data-dir": dir.join(`upstream-${clientCertAuth}`),
    "listen-client-urls": `${secure},${plain}`,
    "advertise-client-urls": secure,
    "listen-peer-urls": peer,
    "initial-advertise-peer-urls": peer,
    "initial-cluster": `default=${peer}`,
    "cert-file": server.certFile,
    "key-file": server.keyFile,
    "trusted-ca-file": ca.caFile,
    "client-cert-auth": String(clientCertAuth),
    "bcrypt-cost": "4",
  };
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const running = startProcess(upstream.binary("etcd"), args, { env: upstream.env });
  await eventually(async () => (await fetch(`${plain}/health`)).ok, { timeoutMs: 60_000 });
  return { secure, plain, [Symbol.asyncDispose]: () => running[Symbol.asyncDispose]() };
}

async function ctl(url: string, line: string, as?: TestCertificate): Promise<string> {
  const files = as === undefined ? [] : [`--cacert=${ca.caFile}`, `--cert=${as.certFile}`, `--key=${as.keyFile}`];
  const { stdout, stderr } = await runEtcdctl("3.5", [url], [...files, ...line.split(" ")]);
  return stdout.trim() || (/^Error: (.*)$/m.exec(stderr)?.[1] ?? stderr);
}

/** Status and body of a plain HTTP request with a client's certificate. */
function http(
  url: string,
  as: TestCertificate,
  method: string,
  body: string,
): Promise<{ status: number; body: string }> {
  const options = { ca: readFileSync(ca.caFile), cert: readFileSync(as.certFile), key: readFileSync(as.keyFile) };
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  return new Promise((resolve, reject) => {
    const sent = request(url, { ...options, method, headers, agent: false }, (response) => {
      const status = response.statusCode ?? 0;
      text(response).then((answer) => resolve({ status, body: answer }), reject);
    });
    sent.on("error", reject).end(body);
  });
}

async function logins(subject: Subject): Promise<string[]> {
  for (const line of SETUP) await ctl(subject.plain, line);
  await ctl(subject.plain, "--user=root:pw user grant-role u r");
  const answers: string[] = [];
  for (const [name, certificate] of Object.entries(clients)) {
    for (const line of ["put k v", "put other v", "user list", "--user=u:pw put k v", "lock k true"]) {
      answers.push(`${name}: ${line}: ${await ctl(subject.secure, line, certificate)}`);
    }
  }
  return answers;
}

describe.each([false, true])("with clientCertAuth %s", (clientCertAuth) => {
  it("uses a common name as the user in the same cases as Debian's etcd", async ({ skip }) => {
    const upstream = await upstreamEtcdServer("3.5");
    if (!upstream.ok) return skip(upstream.reason);
    await using a = await theirs(clientCertAuth);
    await using b = await ours(clientCertAuth);
    const wanted = await logins(a);
    expect(await logins(b)).toEqual(wanted);
    expect(wanted[0]).toBe(`root: put k v: ${clientCertAuth ? "OK" : EMPTY}`);
    expect(wanted).toContain(`stranger: put k v: ${clientCertAuth ? DENIED : EMPTY}`);
  });

  it("the JSON gateway ignores the name in a certificate, and the v2 API uses it only if it is a login", async () => {
    await using subject = await ours(clientCertAuth);
    await logins(subject);
    for (const path of ["kv/range", "lock/lock", "auth/user/list"]) {
      const answer = await http(`${subject.secure}/v3/${path}`, clients.root, "POST", '{"key":"aw==","name":"aw=="}');
      expect(answer.body).toContain(EMPTY);
    }
    const put = (as: TestCertificate) => http(`${subject.secure}/v2/keys/a`, as, "PUT", "value=1");
    expect((await put(clients.root)).status).toBe(clientCertAuth ? 201 : 401);
    expect((await put(clients.u)).status).toBe(401);
  });
});
