import { readFileSync, writeFileSync } from "node:fs";
import { EtcdClient } from "@keelson/etcd-client";
import {
  eventually,
  replaceCertificate,
  runEtcdctl,
  runProcess,
  TestCa,
  tempDir,
  upstreamEtcdctl,
} from "@keelson/testkit";
import { expect, it } from "vitest";
import { ProcessCluster } from "./support.ts";

const WAIT = { timeoutMs: 60_000 };
const secure = (url: string) => url.replace("http:", "https:");

it("a cluster without mTLS changes over to TLS on its ports", async ({ skip }) => {
  const found = await upstreamEtcdctl("3.5");
  if (!found.ok) return skip(found.reason);
  await using dir = await tempDir("tls-optional");
  const ca = new TestCa(dir.path);
  const own = ca.issue("client");
  const [certFile, keyFile, caFile] = [dir.join("late.crt"), dir.join("late.key"), dir.join("late-ca.crt")];
  const files = ["", "peer-"].flatMap((kind) => [
    `--${kind}cert-file=${certFile}`,
    `--${kind}key-file=${keyFile}`,
    `--${kind}trusted-ca-file=${caFile}`,
    `--${kind}client-cert-auth`,
  ]);
  // The files do not exist yet.
  await using cluster = await ProcessCluster.start(3, ["--enable-v2", ...files, "--tls-optional"]);
  const { endpoints } = cluster;
  const etcdctl = async (urls: readonly string[], ...args: string[]) => {
    const certificates = [`--cacert=${ca.caFile}`, `--cert=${own.certFile}`, `--key=${own.keyFile}`];
    const tls = urls[0]?.startsWith("https:") === true ? certificates : [];
    const { code, stdout, stderr } = await runEtcdctl("3.5", urls, [...tls, "--command-timeout=20s", ...args]);
    expect({ args, code, stderr }).toMatchObject({ code: 0 });
    return stdout;
  };
  await using plain = new EtcdClient({ endpoints });
  await plain.put("k", "plain");

  writeFileSync(caFile, readFileSync(ca.caFile));
  replaceCertificate({ certFile, keyFile }, ca.issue("server", { hosts: ["127.0.0.1"] }));
  const tls = { caFile: ca.caFile, ...own };
  await using encrypted = new EtcdClient({ endpoints: endpoints.map(secure), tls });
  await eventually(async () => (await encrypted.get("k"))?.text === "plain", WAIT);
  for (const url of [endpoints[0] ?? "", secure(endpoints[0] ?? "")]) {
    expect(await etcdctl([url], "get", "k", "--print-value-only")).toBe("plain\n");
    const curl = async (...args: string[]) => {
      const certificate = ["--cacert", ca.caFile, "--cert", own.certFile, "--key", own.keyFile];
      return (await runProcess("curl", ["--silent", ...certificate, ...args])).stdout;
    };
    expect(await curl(`${url}/version`)).toContain("etcdserver");
    expect(await curl(`${url}/v3/kv/range`, "--data", '{"key":"aw=="}')).toContain('"count":"1"');
    expect(await curl(`${url}/v2/keys/a`, "--request", "PUT", "--data", "value=1")).toContain('"value":"1"');
  }

  const members = (await etcdctl(endpoints, "member", "list")).trim().split("\n");
  for (const [id = "", , , peerUrl = ""] of members.map((line) => line.split(", "))) {
    await etcdctl(endpoints, "member", "update", id, `--peer-urls=${secure(peerUrl)}`);
  }
  // From here on, each member that restarts accepts only TLS.
  for (const [i, { clientUrl, peerUrl }] of cluster.addresses.entries()) {
    await cluster.kill(i);
    const urls = [`--listen-client-urls=${secure(clientUrl)}`, `--advertise-client-urls=${secure(clientUrl)}`];
    await cluster.startMember(i, [...urls, `--listen-peer-urls=${secure(peerUrl)}`, "--tls-optional=false"]);
    await etcdctl([secure(clientUrl)], "put", "k", `closed ${i}`);
  }
  expect((await encrypted.get("k"))?.text).toBe("closed 2");
  await expect(plain.get("k", { timeoutMs: 2_000 })).rejects.toMatchObject({ code: "ERR_UNAVAILABLE" });
});
