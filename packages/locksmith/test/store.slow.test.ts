import { EtcdClient } from "@keelson/etcd-client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { EtcdStore, Semaphore } from "../src/index.ts";
import { ETCDS, type TestEtcd } from "./etcds.ts";

for (const { name, start, missing } of ETCDS) {
  describe.skipIf(missing !== undefined)(name, () => {
    let etcd: TestEtcd;
    let client: EtcdClient;
    beforeAll(async () => {
      etcd = await start();
      client = new EtcdClient({ endpoints: etcd.endpoints });
    });
    afterAll(async () => {
      client.close();
      await etcd[Symbol.asyncDispose]();
    });

    it("ten machines take the lock three times each, one at a time", async () => {
      await client.delete({ prefix: "" });
      let inside = 0;
      const order: string[] = [];
      const machine = async (id: string) => {
        await using own = new EtcdClient({ endpoints: etcd.endpoints });
        const semaphore = new Semaphore({ store: new EtcdStore(own), holdTtlMs: 30_000 });
        for (let round = 0; round < 3; round++) {
          const hold = await semaphore.lock(id, { wait: true });
          expect(++inside).toBe(1);
          order.push(id);
          expect(await hold.confirm()).toBe(true);
          inside--;
          await hold.release();
        }
      };
      await Promise.all(Array.from({ length: 10 }, (_, i) => machine(`m${i}`)));
      expect(order).toHaveLength(30);
      const left = async () => {
        const { kvs } = await client.range({ prefix: "" });
        return { keys: kvs.map(({ keyText, text }) => [keyText, text]), leases: await client.lease.list() };
      };
      // A lease that a busy machine does not revoke in time expires.
      await expect.poll(left).toEqual({
        keys: [["coreos.com/updateengine/rebootlock/semaphore", '{"semaphore":1,"max":1,"holders":null}']],
        leases: [],
      });
    });

    it("reassigns the slot of a dead holder when its lease expires", async () => {
      await client.delete({ prefix: "" });
      const gone = new EtcdClient({ endpoints: etcd.endpoints });
      await new Semaphore({ store: new EtcdStore(gone), holdTtlMs: 2_000 }).lock("dead");
      gone.close();
      const hold = await new Semaphore({ store: new EtcdStore(client) }).lock("m1", { wait: true });
      expect(hold.isHeld).toBe(true);
      await hold.release();
    });
  });
}
