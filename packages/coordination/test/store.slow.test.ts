import { EtcdClient } from "@keelson/etcd-client";
import { afterAll, beforeAll, describe } from "vitest";
import { describeCoordinationStore } from "../src/contract.ts";
import { EtcdStore } from "../src/etcd-store.ts";
import { ETCDS, type TestEtcd } from "./etcds.ts";

for (const { name, start, missing } of ETCDS) {
  describe.skipIf(missing !== undefined)(name, () => {
    let etcd: TestEtcd;
    let admin: EtcdClient;
    beforeAll(async () => {
      etcd = await start();
      admin = new EtcdClient({ endpoints: etcd.endpoints });
    });
    afterAll(async () => {
      admin.close();
      await etcd[Symbol.asyncDispose]();
    });

    describeCoordinationStore(`EtcdStore on ${name}`, 5, async () => {
      await admin.delete({ prefix: "" });
      const clients = new DisposableStack();
      return {
        client: () =>
          new EtcdStore(clients.adopt(new EtcdClient({ endpoints: etcd.endpoints }), (client) => client.close())),
        async compact() {
          const { revision } = await admin.range("t/");
          await admin.compact(revision);
        },
        async [Symbol.asyncDispose]() {
          clients.dispose();
        },
      };
    });
  });
}
