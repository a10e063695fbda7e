import { Cluster } from "@keelson/proto";
import { eventually, freePort } from "@keelson/testkit";
import { expect, it } from "vitest";
import { TestCluster } from "./support.ts";

it("a member that was down while the others got new peer URLs finds them", async () => {
  await using cluster = await TestCluster.start(3);
  await cluster.stopMember(2);
  for (const i of [0, 1]) {
    const url = `http://127.0.0.1:${await freePort()}`;
    const ID = cluster.members[i]?.server.id ?? 0n;
    // Repeated, because a change that is sent to a leader which has just stopped is lost, as with upstream.
    await eventually(() => cluster.client(i).channel.unary(Cluster.method.memberUpdate, { ID, peerURLs: [url] }));
    await cluster.stopMember(i);
    await (await cluster.startMember(i, { listenPeerUrls: [url] })).ready;
  }
  await cluster.client(0).put("a", "1");

  await (await cluster.startMember(2)).ready;
  expect(await cluster.client(2).value("a")).toBe("1");
});

it("members find each other in --initial-cluster after all of them got new addresses while they were down", async () => {
  await using cluster = await TestCluster.start(3);
  await cluster.client(0).put("a", "1");
  for (const i of [0, 1, 2]) await cluster.stopMember(i);
  const urls = await Promise.all([0, 1, 2].map(async () => `http://127.0.0.1:${await freePort()}`));
  const initialCluster = Object.fromEntries(urls.map((url, i) => [`m${i + 1}`, url]));
  const start = (url: string, i: number) => cluster.startMember(i, { listenPeerUrls: [url], initialCluster });
  const moved = await Promise.all(urls.map(start));
  await Promise.all(moved.map((member) => member.ready));
  expect(await cluster.client(2).value("a")).toBe("1");

  // The new addresses can be stored now.
  const call = cluster.client(0).channel;
  for (const [i, { server }] of moved.entries()) {
    await call.unary(Cluster.method.memberUpdate, { ID: server.id, peerURLs: [urls[i] as string] });
  }
  const { members } = await call.unary(Cluster.method.memberList, {});
  expect(members.flatMap((m) => m.peerURLs).toSorted()).toEqual(urls.toSorted());
});
