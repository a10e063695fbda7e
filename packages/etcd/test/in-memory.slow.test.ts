import { Etcd, EtcdCluster } from "@keelson/etcd";
import { Channel } from "@keelson/grpc";
import { Maintenance } from "@keelson/proto";
import { freePort, runProcess } from "@keelson/testkit";
import { expect, it } from "vitest";
import { target } from "./support.ts";

it("listens on the port that is asked for", async () => {
  const port = await freePort();
  await using etcd = await Etcd.start({ inMemory: true, port });
  expect(etcd.clientUrls).toEqual([`http://127.0.0.1:${port}`]);
  expect(etcd.clientCa).toBeUndefined();
  await expect(Etcd.start({ inMemory: true, port, listenClientUrls: etcd.clientUrls })).rejects.toThrow(
    "port and listenClientUrls exclude each other",
  );
});

it("serves TLS with a certificate in memory, which clients can verify", async () => {
  await using cluster = await EtcdCluster.start(3, { clientTls: "auto", peerTls: "auto" });
  for (const { clientUrls, clientCa = "", peerUrls } of cluster.members) {
    const [url = ""] = clientUrls;
    expect([url, ...peerUrls].map((u) => new URL(u).protocol)).toEqual(["https:", "https:"]);
    using channel = new Channel(target(url), { tls: { ca: clientCa } });
    expect((await channel.unary(Maintenance.method.status, {}, { timeoutMs: 10_000 })).leader).not.toBe(0n);
  }
});

it("loads the native module of the store only for a data directory", async () => {
  const program = `
    import { Etcd } from "@keelson/etcd";
    await using etcd = await Etcd.start({ inMemory: true });
    process.report.excludeNetwork = true; // which would look up the names of all addresses
    const { sharedObjects } = process.report.getReport();
    console.log(sharedObjects.filter((path) => path.endsWith(".node")));`;
  const options = { cwd: import.meta.dirname };
  const { stdout, stderr } = await runProcess(process.execPath, ["--input-type=module", "-e", program], options);
  expect(stdout + stderr).toBe("[]\n");
});
