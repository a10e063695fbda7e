import { readFileSync, writeFileSync } from "node:fs";
import { Etcd } from "@keelson/etcd";
import { EtcdClient } from "@keelson/etcd-client";
import { eventually, replaceCertificate, TestCa, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

it("a client shows its renewed certificate when it connects again", async () => {
  await using dir = await tempDir("renewal");
  const ca = new TestCa(dir.path);
  const crlFile = ca.writeRevocationList();
  const server = ca.issue("server", { hosts: ["127.0.0.1"] });
  const own = ca.issue("fleetd");
  const clientTls = { ...server, trustedCaFile: ca.caFile, clientCertAuth: true, crlFile };
  let etcd = await Etcd.start({ dataDir: dir.join("data"), clientTls });
  const listenClientUrls = etcd.clientUrls;
  await using client = new EtcdClient({ endpoints: listenClientUrls, tls: { caFile: ca.caFile, ...own } });
  await client.put("k", "before");
  const old = { certFile: dir.join("old.crt"), keyFile: dir.join("old.key") };
  for (const file of ["certFile", "keyFile"] as const) writeFileSync(old[file], readFileSync(own[file]));
  replaceCertificate(own, ca.issue("fleetd", {}, "renewed"));
  // Like its expiry, which the test would have to wait for.
  ca.revoke(old);
  ca.writeRevocationList();
  await etcd[Symbol.asyncDispose]();
  etcd = await Etcd.start({ dataDir: dir.join("data"), clientTls, listenClientUrls });
  try {
    const value = async () => (await client.get("k").catch(() => undefined))?.text;
    expect(await eventually(value, { timeoutMs: 30_000 })).toBe("before");
    await using late = new EtcdClient({ endpoints: listenClientUrls, tls: { caFile: ca.caFile, ...old } });
    await expect(late.get("k")).rejects.toMatchObject({ code: "ERR_UNAVAILABLE" });
  } finally {
    await etcd[Symbol.asyncDispose]();
  }
});
