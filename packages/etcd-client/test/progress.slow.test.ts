import { Etcd } from "@keelson/etcd";
import { startUpstreamEtcd, type UpstreamEtcd, upstreamEtcdServer } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { EtcdClient, mirror } from "../src/index.ts";
import { Proxy } from "./proxy.ts";

const EVENTS = 3_000;

for (const version of ["3.4", "3.5"] as const) {
  const found = await upstreamEtcdServer(version);
  if (!found.ok) process.stdout.write(`skipped: progress requests to etcd ${version}: ${found.reason}\n`);

  // Debian's 3.4 may answer a progress request before earlier events. Its 3.5 does not.
  describe.skipIf(!found.ok)(`progress requests to Debian's etcd ${version}`, () => {
    let etcd: UpstreamEtcd;
    let client: EtcdClient;
    beforeAll(async () => {
      etcd = await startUpstreamEtcd({ version, members: 1 });
      client = new EtcdClient({ endpoints: etcd.endpoints });
      for (let i = 0; i < EVENTS; i += 100) {
        await Promise.all(Array.from({ length: 100 }, (_, n) => client.put(`k${i + n}`, "")));
      }
    });
    afterAll(async () => {
      client.close();
      await etcd[Symbol.asyncDispose]();
    });

    it.each([undefined, true, "requested"] as const)("lose no event (progressNotify: %s)", async (progressNotify) => {
      const watch = client.watch({ prefix: "k", startRevision: 2, progressNotify });
      const revisions: number[] = [];
      await client.requestProgress();
      await watch.created;
      await client.requestProgress();
      for await (const { events, revision } of watch) {
        for (const { kv } of events) revisions.push(kv.modRevision);
        // Everything up to `revision` has been delivered, as the type promises.
        expect(revisions.length).toBe(revision - 1);
        if (revisions.length === EVENTS) break;
        await client.requestProgress();
      }
      expect(revisions).toEqual(Array.from({ length: EVENTS }, (_, i) => i + 2));
    });

    it("lose no event of a mirror on the same connection", async () => {
      let seen = 0;
      for await (const step of mirror(client, { prefix: "k", after: 1 })) {
        if (seen++ % 500 === 0) await client.requestProgress();
        expect(step.revision).toBe(seen + 1);
        if (seen === EVENTS) break;
      }
      expect(seen).toBe(EVENTS);
    });

    it("are answered with a revision, for a watch that has nothing to deliver", async () => {
      const watch = client.watch({ key: "quiet", progressNotify: "requested" });
      const first = await watch.created;
      await client.requestProgress();
      const { value } = await watch.next();
      expect(value).toMatchObject({ revision: first - 1, events: [], header: { revision: BigInt(first - 1) } });
      watch.cancel();
    });
  });
}

it("continues a watch without events after its connection was lost and other keys' history was compacted", async () => {
  await using etcd = await Etcd.start({ inMemory: true, watchProgressNotifyMs: 50 });
  await using proxy = await Proxy.to(etcd.clientUrls[0] ?? "");
  await using writer = new EtcdClient({ endpoints: etcd.clientUrls });
  await using client = new EtcdClient({ endpoints: proxy.url });
  const quiet = client.watch({ key: "config" });
  const notified = client.watch({ key: "config", progressNotify: true });
  await Promise.all([quiet.created, notified.created]);
  await writer.put("other", "1");
  const { revision } = await writer.put("other", "2");
  // The server notifies `quiet` first, because it is older.
  for await (const batch of notified) if (batch.revision >= revision) break;
  await writer.compact(revision);
  proxy.cut();
  await writer.put("config", "new");
  expect((await quiet.next()).value?.events[0]?.kv.text).toBe("new");
});
