import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { Etcd } from "@keelson/etcd";
import { FleetClient } from "@keelson/fleet";
import {
  eventually,
  freePort,
  memoryDir,
  replaceCertificate,
  runProcess,
  startProcess,
  type TempDir,
  TestCa,
  type TestCertificate,
} from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { TestMachine } from "./harness.ts";

const MAIN = new URL("../src/main.ts", import.meta.url).pathname;
const IDS = ["1".repeat(32), "2".repeat(32)] as const;
const PATIENT = { timeoutMs: 60_000 };

let dir: TempDir;
let ca: TestCa;
let ann: TestCertificate;
let etcd: Etcd;
let machines: TestMachine[];
let ports: number[];
let crlFile: string;

beforeAll(async () => {
  dir = await memoryDir("fleetd-tls");
  ca = new TestCa(dir.path);
  ann = ca.issue("ann", { usage: "clientAuth" });
  crlFile = ca.writeRevocationList();
  etcd = await Etcd.start({ inMemory: true });
  ports = [await freePort(), await freePort()];
  machines = IDS.map((machineId, i) => {
    const { certFile, keyFile } = ca.issue(`m${i + 1}`, { hosts: ["127.0.0.1"] });
    const name = `m${i + 1}`;
    const [secure, plain] = [`https://127.0.0.1:${ports[i]}`, `http://127.0.0.1:${ports[i]}`];
    const listen = [`unix://${dir.join(`${name}.sock`)}`, secure, ...(i === 0 ? [] : [plain])];
    const files = [`--cert-file=${certFile}`, `--key-file=${keyFile}`, `--trusted-ca-file=${ca.caFile}`];
    const flags = [`--listen=${listen.join()}`, ...files, `--client-crl-file=${crlFile}`, "--agent-ttl=20s"];
    return new TestMachine({ name, machineId, etcdServers: etcd.clientUrls, dir, flags });
  });
  await Promise.all(machines.map((machine) => machine.start()));
  await eventually(async () => (await client(0).machines()).length === 2, PATIENT);
});
afterAll(async () => {
  await Promise.all(machines.map((machine) => machine[Symbol.asyncDispose]()));
  await etcd[Symbol.asyncDispose]();
  await dir[Symbol.asyncDispose]();
});

const client = (i: number) =>
  new FleetClient({ endpoint: `https://127.0.0.1:${ports[i]}`, tls: { caFile: ca.caFile, ...ann } });

const curl = (url: string, certificate?: TestCertificate, path = "/fleet/v1/machines") => {
  const own = certificate === undefined ? [] : ["--cert", certificate.certFile, "--key", certificate.keyFile];
  return runProcess("curl", ["--silent", "--show-error", "--cacert", ca.caFile, ...own, `${url}${path}`]);
};

it("curl needs a certificate on an https address", async () => {
  const url = `https://127.0.0.1:${ports[0]}`;
  expect((await curl(url, ann)).stdout).toContain(IDS[0]);
  for (const refused of [await curl(url), await curl(url.replace("https", "http"), ann)]) {
    expect(refused.code).toBeGreaterThan(0);
    expect(refused.stdout).toBe("");
  }
});

it("one port serves http and https", async () => {
  const url = `https://127.0.0.1:${ports[1]}`;
  expect((await curl(url, ann)).stdout).toContain(IDS[0]);
  expect((await curl(url.replace("https", "http"))).stdout).toContain(IDS[0]);
});

it("machines forward journals to each other over TLS, until the client's certificate is revoked", async () => {
  const option = (section: string, name: string, value: string) => ({ section, name, value });
  const talk = [
    option("Service", "ExecStart", "/bin/sh -c 'while sleep 0.2; do echo hello; done'"),
    option("X-Fleet", "MachineID", IDS[1]),
  ];
  await client(0).createUnit("talk.service", talk, "launched");
  await eventually(async () => (await client(0).status("talk.service")).activeState === "active", PATIENT);
  const bob = ca.issue("bob", { usage: "clientAuth" });
  const args = ["--silent", "--no-buffer", "--cacert", ca.caFile, "--cert", bob.certFile, "--key", bob.keyFile];
  const path = "fleet/v1/units/talk.service/journal?lines=1&follow=1";
  await using follower = startProcess("curl", [...args, `https://127.0.0.1:${ports[0]}/${path}`]);
  await follower.waitForLine(/hello/);
  ca.revoke(bob);
  const next = dir.join("next.crl");
  ca.writeRevocationList(next);
  writeFileSync(crlFile, readFileSync(next));
  // curl's code for a connection that breaks.
  expect((await follower.waitForExit()).code).toBeGreaterThan(0);
});

it("with --tls-optional, a port serves TLS as soon as there are certificates", async () => {
  const [url, late] = [`http://127.0.0.1:${await freePort()}`, dir.join("late")];
  const others = ["--machine-id=m8", "--unit-manager=embedded", `--units-directory=${dir.join("m8", "units")}`];
  const files = [`--cert-file=${late}.crt`, `--key-file=${late}.key`, `--trusted-ca-file=${ca.caFile}`];
  const args = [MAIN, `--listen=${url}`, `--etcd-servers=${etcd.clientUrls.join()}`, ...others, ...files];
  await using fleetd = startProcess(process.execPath, [...args, "--tls-optional"]);
  await fleetd.waitForLine(/"fleetd ready"/);
  const healthy = async (address: string) => (await curl(address, ann, "/livez")).stdout.includes("true");
  const secure = url.replace("http", "https");
  expect([await healthy(url), await healthy(secure)]).toEqual([true, false]);
  replaceCertificate({ certFile: `${late}.crt`, keyFile: `${late}.key` }, ca.issue("m8", { hosts: ["127.0.0.1"] }));
  expect([await healthy(url), await healthy(secure)]).toEqual([true, true]);
  expect(fleetd.output()).toContain("connected without TLS to the client endpoint");
});

const activate = "/usr/bin/systemd-socket-activate";
const canActivate = existsSync(activate);
if (!canActivate) process.stdout.write(`skipped: a socket that systemd passes: needs ${activate}\n`);

it.skipIf(!canActivate)("serves TLS on a TCP socket that systemd passes", async () => {
  const port = await freePort();
  const { certFile, keyFile } = ca.issue("passed", { hosts: ["127.0.0.1"] });
  const files = [`--cert-file=${certFile}`, `--key-file=${keyFile}`, `--trusted-ca-file=${ca.caFile}`];
  const others = ["--machine-id=m9", "--unit-manager=embedded", `--units-directory=${dir.join("m9", "units")}`];
  const args = [`--listen=127.0.0.1:${port}`, process.execPath, MAIN, ...others, ...files];
  await using fleetd = startProcess(activate, [...args, `--etcd-servers=${etcd.clientUrls.join()}`]);
  await fleetd.waitForLine(/Listening on/);
  const url = `https://127.0.0.1:${port}`;
  // fleetd starts with the first connection.
  expect((await curl(url, ann, "/livez")).stdout).toContain('"health":"true"');
  expect((await curl(url)).code).toBeGreaterThan(0);
});

it.each([
  [["--listen=https://127.0.0.1:0"], "https://127.0.0.1:0 needs a certificate and a key"],
  [["--cert-file=/dev/null"], "--cert-file and --key-file go together"],
  [["--cert-file=/dev/null", "--key-file=/dev/null"], "tls: failed to find any PEM data in certificate input"],
  [["--trusted-ca-file=/dev/null"], "need --cert-file and --key-file"],
  [["--tls-optional"], "need --cert-file and --key-file"],
  [["--cert-file=/nowhere", "--key-file=/nowhere"], "no such file or directory, open '/nowhere'"],
])("refuses %j", async (flags, reason) => {
  const { code, stderr } = await runProcess(process.execPath, [
    MAIN,
    "--machine-id=m9",
    "--unit-manager=embedded",
    ...flags,
  ]);
  expect([code, stderr]).toEqual([2, expect.stringContaining(reason)]);
});
