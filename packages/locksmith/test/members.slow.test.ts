import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { EtcdClient } from "@keelson/etcd-client";
import { eventually, freePort, startUpstreamEtcd, TestCa, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { EtcdMembers, EtcdStore, RebootCoordinator, Semaphore } from "../src/index.ts";
import { upstreamMissing } from "./etcds.ts";

const connectTo = (endpoints: readonly string[]) => new EtcdClient({ endpoints });

/** Returns the names of the healthy members, as seen from a machine that uses one endpoint. */
async function healthyMembers(endpoint: string): Promise<string[]> {
  await using client = connectTo([endpoint]);
  const { members } = await new EtcdMembers({ client, connect: connectTo, selfEndpoint: endpoint }).look();
  return members.flatMap(({ name, isHealthy }) => (isHealthy ? [name] : [])).toSorted();
}

/** Forwards the connections to a port to the endpoints in turn, as `etcd gateway` does. */
async function startGateway(port: number, endpoints: readonly string[]): Promise<AsyncDisposable> {
  let count = 0;
  const server = createServer((socket) => {
    const target = endpoints[count++ % endpoints.length] ?? "";
    const upstream = connect(Number(new URL(target).port), "127.0.0.1");
    for (const [from, to] of [[socket, upstream] as const, [upstream, socket] as const])
      from.on("error", () => to.destroy()).pipe(to);
  }).listen(port, "127.0.0.1");
  await once(server, "listening");
  return server;
}

it.skipIf(upstreamMissing !== undefined)(
  "refuses the lock to a member of a cluster of three while another member is down",
  async () => {
    await using etcd = await startUpstreamEtcd({ version: "3.5", members: 3 });
    const connect = (endpoints: readonly string[]) => new EtcdClient({ endpoints });
    await using client = connect(etcd.endpoints);
    const quorum = new EtcdMembers({ client, connect, selfEndpoint: etcd.endpoints[0] });
    // A member that does not answer within a few seconds, as on a busy machine, is shown as unhealthy.
    const seen = await eventually(async () => {
      const { members, self } = await quorum.look();
      return self !== undefined && members.every(({ isHealthy }) => isHealthy) && { members, self };
    });
    const shown = seen.members.map(({ name, isHealthy, isVoter }) => `${name} ${isHealthy} ${isVoter}`);
    expect(shown.toSorted()).toEqual(["m1 true true", "m2 true true", "m3 true true"]);
    expect(seen.self).toBe(seen.members.find(({ name }) => name === "m1")?.id);
    expect((await new EtcdMembers({ client, connect, selfName: "m2" }).look()).self).toMatch(/^[0-9a-f]{16}$/);

    const semaphore = new Semaphore({ store: new EtcdStore(client) });
    await etcd.members[2]?.kill();
    const refusal = () => semaphore.lock("one", { quorum }).then(() => "locked", String);
    // If m3 was the leader, the others answer after an election.
    await expect
      .poll(refusal)
      .toContain("etcd would lose its quorum: of 3 members 1 would be sure to stay, 2 must (m3 is not healthy)");
    const reasons: string[] = [];
    const coordinator = new RebootCoordinator({
      strategy: "etcd-lock",
      id: "one",
      semaphore,
      quorum,
      onState: ({ reason }) => void reasons.push(reason),
    });
    const waiting = coordinator.acquire(new AbortController().signal, { version: "2.0" });
    await expect.poll(() => reasons.join("; ")).toContain("m3 is not healthy");
    await etcd.members[2]?.restart();
    const permit = await waiting;
    await expect.poll(() => permit.confirm().then(() => "confirmed", String)).toBe("confirmed");
    await coordinator.release();
  },
);

it.skipIf(upstreamMissing !== undefined)(
  "sees that a member is down although all members advertise an address of loopback",
  async () => {
    const port = await freePort();
    const flags = [`--advertise-client-urls=http://127.0.0.1:${port}`];
    await using etcd = await startUpstreamEtcd({ version: "3.5", members: 3, flags });
    const [first = ""] = etcd.endpoints;
    const healthy = () => healthyMembers(first);
    {
      // As on the machine of m1, the advertised URL leads to m1.
      await using _relay = await startGateway(port, [first]);
      await expect.poll(healthy).toEqual(["m1", "m2", "m3"]);
      await etcd.members[2]?.kill();
      await expect.poll(healthy).toEqual(["m1", "m2"]);
    }
    // As on a machine whose member listens on other addresses, nothing answers there.
    await expect.poll(healthy).toEqual(["m1", "m2"]);
  },
);

it.skipIf(upstreamMissing !== undefined)(
  "sees which members are up although it has no certificate for their client URLs",
  async () => {
    const port = await freePort();
    const flags = [`--advertise-client-urls=https://127.0.0.1:${port}`];
    await using etcd = await startUpstreamEtcd({ version: "3.5", members: 3, flags });
    await using dir = await tempDir("locksmith-members");
    const { certFile, keyFile } = new TestCa(dir.path).issue("etcd", { hosts: ["127.0.0.1"] });
    const files = { cert: await readFile(certFile), key: await readFile(keyFile) };
    await using server = createTlsServer(files).listen(port, "127.0.0.1");
    await once(server, "listening");
    // As on CoreOS, where locksmithd needs no TLS for the member on its machine.
    const healthy = () => healthyMembers(etcd.endpoints[0] ?? "");
    await expect.poll(healthy).toEqual(["m1", "m2", "m3"]);
    await etcd.members[2]?.kill();
    await expect.poll(healthy).toEqual(["m1", "m2"]);
  },
);

it.skipIf(upstreamMissing !== undefined)(
  "does not take a machine for a member that reaches the cluster through a gateway on localhost",
  async () => {
    await using etcd = await startUpstreamEtcd({ version: "3.5", members: 3 });
    const port = await freePort();
    await using _gateway = await startGateway(port, etcd.endpoints);
    const endpoints = [`http://127.0.0.1:${port}`];
    await using client = connectTo(etcd.endpoints);
    const quorum = new EtcdMembers({ client, connect: connectTo, endpoints });
    await expect.poll(async () => (await quorum.look()).self ?? "none").toBe("none");
  },
);
