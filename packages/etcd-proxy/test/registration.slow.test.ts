import { Etcd } from "@keelson/etcd";
import { EtcdClient, type Lease } from "@keelson/etcd-client";
import { SystemClock } from "@keelson/log/system";
import { eventually } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { it } from "vitest";
import { Registrar } from "../src/cluster.ts";
import { EtcdProxy } from "../src/index.ts";

it("keeps no lease of a registration that failed", async () => {
  await using etcd = await Etcd.start({ inMemory: true });
  await using direct = new EtcdClient({ endpoints: etcd.clientUrls });
  let failures = 0;
  const warn = (message: string) => {
    if (message.startsWith("failed to register")) failures++;
  };
  await using _proxy = await EtcdProxy.start({
    // Enough for a lease, but not for the key. Upstream's etcd with authentication accepts the lease and refuses the key, too.
    cluster: { endpoints: etcd.clientUrls, maxRequestBytes: 40 },
    advertiseClientUrl: "http://10.0.0.1:23790",
    resolverPrefix: "proxies",
    logger: { ...silentLogger, warn },
  });
  await eventually(() => failures >= 2, { what: "two attempts to register fail" });
  await eventually(async () => (await direct.lease.list()).length === 0, { what: "their leases are revoked" });
});

it("registers again when the lease expired while the registration was being answered", async () => {
  await using etcd = await Etcd.start({ inMemory: true });
  await using client = new EtcdClient({ endpoints: etcd.clientUrls });
  let leases = 0;
  const late = {
    lease: {
      grant: async (ttlS: number) => {
        leases++;
        return await client.lease.grant(ttlS);
      },
    },
    put: async (key: string, value: string, options: { lease: Lease }) => {
      const result = await client.put(key, value, options);
      if (leases === 1) await options.lease.revoke();
      return result;
    },
  };
  await using registrar = new Registrar(late as unknown as EtcdClient, new SystemClock(), silentLogger);
  void registrar.run("proxies", "http://10.0.0.1:23790", 60);
  await eventually(() => leases === 2, { what: "a second lease" });
  await eventually(async () => (await client.get("proxies/http://10.0.0.1:23790")) !== undefined, { what: "the key" });
});
