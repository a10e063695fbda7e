import { startOurs } from "@keelson/etcd-client/testing/ours";
import { clientSuite } from "@keelson/etcd-client/testing/suite";
import { EtcdProxy } from "../src/index.ts";

// The client's own suite, through a proxy: clients must not notice it.
clientSuite("keelson behind a proxy", async (size) => {
  const cluster = await startOurs(size);
  const proxy = await EtcdProxy.start({ cluster: { endpoints: cluster.endpoints } });
  return {
    ...cluster,
    endpoints: [proxy.url],
    async [Symbol.asyncDispose]() {
      await proxy[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
    },
  };
});
