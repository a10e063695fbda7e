import { join } from "node:path";
import { Etcd } from "@keelson/etcd";
import { type CallOptions, Metadata } from "@keelson/grpc";
import { AlarmRequest_AlarmAction, AlarmType, Auth, Cluster, KV, Lease, Maintenance } from "@keelson/proto";
import { runProcess, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { bytes, TestClient, text } from "./support.ts";

const NAMES = ["m1", "m2", "m3"];
const REVISION = 22n;
/** What the members of each release answered: to HashKV at that revision, for a learner that was added and removed, and for a v2 key with a TTL. */
const RELEASES = [
  { commit: "6d6799f", hashKv: 584251387, learner: 0xb819db47de8003c2n, expiration: "2122-01-14T08:50:18.134Z" },
  { commit: "7635437b", hashKv: 507936137, learner: 0x618b9c22ce87bd4en, expiration: "2122-01-20T15:53:41.59Z" },
];

/** Members know each other by the addresses in their data. */
const addressOf = (name: string) => `http://127.66.79.${name.slice(1)}:2380`;

// Other systems give the loopback interface one address.
const isLinux = process.platform === "linux";
if (!isLinux)
  process.stderr.write("skipped: data of earlier releases: its members have the addresses 127.66.79.1 to .3\n");
describe.skipIf(!isLinux).each(RELEASES)(
  "data written by commit $commit",
  ({ commit, hashKv, learner, expiration }) => {
    let dir: TempDir;
    const members: Etcd[] = [];
    const clients: TestClient[] = [];
    let root: CallOptions;
    const first = () => (clients[0] as TestClient).channel;

    const login = async (name: string, password: string, channel = first()): Promise<CallOptions> => {
      const { token } = await channel.unary(Auth.method.authenticate, { name, password }, { timeoutMs: 10_000 });
      return { metadata: Metadata.of({ token }), timeoutMs: 10_000 };
    };

    beforeAll(async () => {
      dir = await tempDir("earlier");
      const archive = join(import.meta.dirname, "testdata/earlier", `${commit}.tar.gz`);
      expect(await runProcess("tar", ["-xzf", archive, "-C", dir.path])).toMatchObject({ code: 0 });
      const start = (name: string) =>
        Etcd.start({ name, dataDir: dir.join(name), listenPeerUrls: [addressOf(name)], enableV2: true, bcryptCost: 4 });
      members.push(...(await Promise.all(NAMES.map(start))));
      await Promise.all(members.map((member) => member.ready));
      clients.push(...members.map((member) => new TestClient(member.clientUrls[0] as string)));
      root = await login("root", "top");
    });

    afterAll(async () => {
      for (const client of clients) client[Symbol.dispose]();
      await Promise.all(members.map((member) => member.close({ transfer: false })));
      await dir[Symbol.asyncDispose]();
    });

    it("has the same keys and history on every member", async () => {
      for (const { channel } of clients) {
        const { hash, compactRevision } = await channel.unary(Maintenance.method.hashKV, { revision: REVISION }, root);
        expect([hash, compactRevision]).toEqual([hashKv, 10n]);
        const get = (key: Uint8Array, revision = 0n) => channel.unary(KV.method.range, { key, revision }, root);
        expect(text((await get(bytes("counter"))).kvs[0]?.value)).toBe("12");
        expect(text((await get(bytes("counter"), 10n)).kvs[0]?.value)).toBe("9");
        expect((await get(bytes("gone"))).kvs).toEqual([]);
        const latin1 = (await get(Buffer.from("caf\xe9", "latin1"))).kvs[0];
        expect(Buffer.from(latin1?.value ?? []).toString("latin1")).toBe("\xff\0value");
        await expect(get(bytes("counter"), 9n)).rejects.toThrow("required revision has been compacted");
      }
    });

    it("has its lease with the keys", async () => {
      const { leases } = await first().unary(Lease.method.leaseLeases, {}, root);
      expect(leases).toHaveLength(1);
      const ID = leases[0]?.ID as bigint;
      const { grantedTTL, TTL, keys } = await first().unary(Lease.method.leaseTimeToLive, { ID, keys: true }, root);
      expect(grantedTTL).toBe(900_000_000n);
      expect(TTL).toBeGreaterThan(899_000_000n);
      expect(keys.map(text).toSorted()).toEqual(["leased/a", "leased/b"]);
    });

    it("has its members with their attributes, and knows who was removed", async () => {
      const { members: listed } = await first().unary(Cluster.method.memberList, {}, root);
      const described = listed.map((m) => `${m.name} ${m.peerURLs.join()}`).toSorted();
      expect(described).toEqual(NAMES.map((name) => `${name} ${addressOf(name)}`));
      const removed = members.map((m) => m.server.member.state.members.isRemoved(learner));
      expect(removed).toEqual([true, true, true]);
      expect(members.map((m) => m.server.member.state.clusterVersion)).toEqual(["3.7.0", "3.7.0", "3.7.0"]);
    });

    it("has its users, passwords, roles and permissions", async () => {
      const { users } = await first().unary(Auth.method.userList, {}, root);
      expect(users.toSorted()).toEqual(["ann", "certificate", "root"]);
      const ann = await login("ann", "secret");
      const leased = { key: bytes("leased/"), rangeEnd: bytes("leased0") };
      expect((await first().unary(KV.method.range, leased, ann)).kvs).toHaveLength(2);
      await expect(first().unary(KV.method.range, { key: bytes("kept") }, ann)).rejects.toThrow("permission denied");
      await expect(login("ann", "wrong")).rejects.toThrow("authentication failed");
      await expect(login("certificate", "")).rejects.toThrow();
    });

    it("has the keys of the v2 API, one with its TTL", async () => {
      const headers = { authorization: `Basic ${Buffer.from("root:top").toString("base64")}` };
      for (const { clientUrls } of members) {
        const answer = await fetch(`${clientUrls[0]}/v2/keys/fleet?recursive=true&sorted=true`, { headers });
        expect(await answer.json()).toMatchObject({
          node: { nodes: [{ value: "v2-ttl", expiration }, { value: "v2-value" }] },
        });
      }
    });

    it("has its alarm; writes go on once that is disarmed, on all members and over a restart", async () => {
      const key = bytes("counter");
      const alarm = { memberID: 2748n, alarm: AlarmType.NOSPACE };
      const put = () => first().unary(KV.method.put, { key, value: bytes("13") }, root);
      const listed = await first().unary(Maintenance.method.alarm, { action: AlarmRequest_AlarmAction.GET }, root);
      expect(listed.alarms).toMatchObject([alarm]);
      await expect(put()).rejects.toThrow("database space exceeded");
      await first().unary(Maintenance.method.alarm, { action: AlarmRequest_AlarmAction.DEACTIVATE, ...alarm }, root);
      expect((await put()).header?.revision).toBe(REVISION + 1n);
      await members[2]?.close();
      const again = await Etcd.start({ name: "m3", dataDir: dir.join("m3"), listenPeerUrls: [addressOf("m3")] });
      members[2] = again;
      await again.ready;
      using client = new TestClient(again.clientUrls[0] as string);
      const options = await login("root", "top", client.channel);
      expect(text((await client.channel.unary(KV.method.range, { key }, options)).kvs[0]?.value)).toBe("13");
    });
  },
);
