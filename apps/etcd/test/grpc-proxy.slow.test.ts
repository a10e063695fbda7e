import { rm } from "node:fs/promises";
import { hostname } from "node:os";
import {
  freePort,
  runEtcdctl,
  runProcess,
  TestCa,
  tempDir,
  upstreamEtcdctl,
  upstreamEtcdServer,
} from "@keelson/testkit";
import { expect, it } from "vitest";
import { MAIN, startEtcd } from "./support.ts";

const READY = /ready to serve client requests/;
const found = await upstreamEtcdctl("3.5");
if (!found.ok) process.stderr.write(`skipped: Debian's etcdctl through our proxy: ${found.reason}\n`);

it.skipIf(!found.ok)("serves Debian's etcdctl, which has no certificate for the members", async () => {
  await using dir = await tempDir("grpc-proxy");
  const ca = new TestCa(dir.path);
  const server = ca.issue("server", { hosts: ["127.0.0.1"] });
  const proxys = ca.issue("", { usage: "clientAuth" }, "proxy");
  const [member, peer, port] = [await freePort(), await freePort(), await freePort()];
  await using etcd = startEtcd([
    `--data-dir=${dir.join("data")}`,
    `--listen-client-urls=https://127.0.0.1:${member}`,
    `--advertise-client-urls=https://127.0.0.1:${member}`,
    `--listen-peer-urls=http://127.0.0.1:${peer}`,
    `--initial-advertise-peer-urls=http://127.0.0.1:${peer}`,
    `--initial-cluster=default=http://127.0.0.1:${peer}`,
    `--cert-file=${server.certFile}`,
    `--key-file=${server.keyFile}`,
    `--trusted-ca-file=${ca.caFile}`,
    "--client-cert-auth",
  ]);
  await etcd.waitForLine(READY, 60_000);
  await using proxy = startEtcd([
    "grpc-proxy",
    "start",
    `--listen-addr=127.0.0.1:${port}`,
    `--advertise-client-url=127.0.0.1:${port}`,
    `--endpoints=127.0.0.1:${member}`,
    `--cert=${proxys.certFile}`,
    `--key=${proxys.keyFile}`,
    `--cacert=${ca.caFile}`,
  ]);
  await proxy.waitForLine(READY, 60_000);
  const ctl = async (...args: string[]) => (await runEtcdctl("3.5", [`127.0.0.1:${port}`], args)).stdout;
  expect(await ctl("put", "a", "1")).toBe("OK\n");
  expect(await ctl("get", "a")).toBe("a\n1\n");
  expect(await ctl("get", "a", "--consistency=s")).toBe("a\n1\n");
  expect(await ctl("del", "a")).toBe("1\n");
  expect(await ctl("member", "list")).toContain(`${hostname()}, , 127.0.0.1:${port}`);
  expect(await ctl("endpoint", "health")).toContain("is healthy");
  expect(await ctl("endpoint", "status")).toContain("3.7.1");
  expect(await ctl("lock", "l", "echo", "held")).toBe("held\n");
  const lease = /lease (\w+) granted/.exec(await ctl("lease", "grant", "60"))?.[1] ?? "";
  expect(await ctl("lease", "keep-alive", "--once", lease)).toContain(`lease ${lease} keepalived with TTL(60)`);
  expect(await ctl("role", "add", "reader")).toBe("Role reader created\n");
  const backup = dir.join("backup.db");
  await ctl("snapshot", "save", backup);
  expect(await ctl("snapshot", "status", backup)).toMatch(/^[0-9a-f]+, \d+, \d+, /);
  await rm(backup);
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  expect(metrics).toContain("etcd_server_has_leader 1");

  // With authentication the proxy has no rights of its own: clients log in through it.
  await ctl("put", "app/state", "1");
  await ctl("user", "add", "root", "--new-user-password=secret");
  await ctl("user", "grant-role", "root", "root");
  await ctl("user", "add", "app", "--new-user-password=app-secret");
  await ctl("role", "grant-permission", "reader", "read", "app/", "--prefix");
  await ctl("user", "grant-role", "app", "reader");
  expect(await ctl("auth", "enable")).toBe("Authentication Enabled\n");
  const refusal = async (...args: string[]) => (await runEtcdctl("3.5", [`127.0.0.1:${port}`], args)).stderr;
  expect(await refusal("get", "app/state")).toContain("etcdserver: user name is empty");
  expect(await refusal("user", "list")).toContain("etcdserver: user name");
  expect(await ctl("--user=app:app-secret", "get", "app/state")).toBe("app/state\n1\n");
  expect(await refusal("--user=app:app-secret", "put", "app/state", "2")).toContain("etcdserver: permission denied");
  expect(await ctl("--user=root:secret", "user", "list")).toBe("app\nroot\n");
});

it("rejects a client certificate with a common name, with upstream's text", async () => {
  await using dir = await tempDir("grpc-proxy");
  const { certFile, keyFile } = new TestCa(dir.path).issue("root", { usage: "clientAuth" });
  const [listen, dead] = [await freePort(), await freePort()];
  const args = ["grpc-proxy", "start", `--listen-addr=127.0.0.1:${listen}`, `--endpoints=127.0.0.1:${dead}`];
  const cases = [[`--cert=${certFile}`, `--key=${keyFile}`], [`--cert=${certFile}`], [`--key=${keyFile}`]];
  const run = async (command: string, rest: readonly string[]) => {
    const { code, stderr } = await runProcess(command, rest);
    return { code, said: stderr.split("\n").filter((line) => line !== "" && !line.startsWith("{")) };
  };
  const ours = [];
  for (const given of cases) ours.push(await run(process.execPath, [MAIN, ...args, ...given]));
  expect(ours[0]).toEqual({ code: 1, said: [`cert has non empty Common Name (root): ${certFile}`] });
  const upstream = await upstreamEtcdServer("3.5");
  if (!upstream.ok) return;
  for (const [i, given] of cases.entries()) {
    expect(ours[i]).toEqual(await run(upstream.binary("etcd"), [...args, ...given]));
  }
});
