import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { Etcd } from "@keelson/etcd";
import { EtcdClient } from "@keelson/etcd-client";
import { allow, EtcdMembers, EtcdStore, RebootCoordinator, Semaphore } from "@keelson/locksmith";
import { SystemClock } from "@keelson/log";
import { eventually, freePort, memoryDir, TestCa } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it, vi } from "vitest";
import { AgentClient } from "../src/client/index.ts";
import { describeEntry, etcdCheck, etcdProbe, LocksmithLock, locksmithBoard } from "../src/index.ts";
import { UpdateServer } from "../src/server/index.ts";
import { Publisher, type Shared, TestMachine } from "../src/testing/index.ts";

// Two machines with one reboot lock in a real etcd. A slow disk needs up to a minute for an update.
vi.setConfig({ testTimeout: 600_000 });

it("denies v2 on all machines after it failed on one, until it is allowed, and installs v3 on both sequentially", async () => {
  await using dir = await memoryDir("update-fleet");
  await using etcd = await Etcd.start({ inMemory: true });
  await etcd.ready;
  const endpoint = etcd.clientUrls[0] as string;
  const connect = (endpoints: readonly string[]) => new EtcdClient({ endpoints });
  await using client = connect([endpoint]);
  const store = new EtcdStore(client);
  const semaphore = new Semaphore({ store });
  const quorum = new EtcdMembers({ client, connect, selfEndpoint: endpoint });
  /** Number of lock holders at each reboot. */
  const holders: string[][] = [];
  const shared = (id: string) => async (): Promise<Shared> => ({
    lock: new LocksmithLock(
      (onState) => new RebootCoordinator({ strategy: "etcd-lock", id, machine: id, semaphore, quorum, onState }),
    ),
    board: locksmithBoard(async () => store),
  });
  const publisher = new Publisher(dir.join("srv"));
  await mkdir(publisher.root);
  const commit = await publisher.publish("1.0.0");
  await using server = await UpdateServer.start({
    root: publisher.root,
    port: 0,
    clock: new SystemClock(),
    logger: silentLogger,
  });
  const install = async (id: string) =>
    await TestMachine.install({
      root: dir.join(id),
      repo: join(publisher.root, "repo"),
      commit,
      version: "1.0.0",
      key: publisher.keys.publicKey,
      serverUrl: server.url,
      shared: shared(id),
      policy: { machine: id, needsLock: true },
    });
  await using a = await install("a");
  await using b = await install("b");
  for (const machine of [a, b]) {
    machine.unwell.set("2.0.0", "GET /livez: ECONNREFUSED");
    machine.onReboot = async () => {
      holders.push((await semaphore.status()).holders.map((h) => h.id));
    };
  }
  const both = (version: string) =>
    [a, b].every((m) => m.booted.version === version && m.updater?.agent.phase.state === "idle");
  const wait = { timeoutMs: 100_000 };
  await publisher.publish("2.0.0");
  const canary = await eventually(() => [a, b].find((m) => (m.updater?.agent.memory.history.length ?? 0) > 0), wait);
  await eventually(() => both("1.0.0"), { ...wait, what: "both are on 1.0.0" });
  const other = canary === a ? b : a;
  expect(canary.updater?.agent.memory.history.map(describeEntry)).toEqual([
    "rolled back from 2.0.0 to 1.0.0: health gate: fleetd: GET /livez: ECONNREFUSED",
  ]);
  expect(other.boots).toEqual(["1.0.0"]);
  for (const machine of [a, b]) machine.unwell.clear();
  await allow(store, "2.0.0");
  await eventually(() => other.booted.version === "2.0.0" && other.updater?.agent.phase.state === "idle", wait);
  expect(canary.booted.version).toBe("1.0.0");
  const { socket, api } = await canary.serve();
  await using _api = api;
  const agent = new AgentClient(socket);
  expect(await agent.allow("9.0.0")).toEqual({ refused: "9.0.0 is not denied on this machine" });
  await expect(agent.allow("")).rejects.toThrow("the parameter version is missing");
  expect(await agent.allow("2.0.0")).toEqual({});
  await eventually(() => both("2.0.0"), { ...wait, what: "both are on 2.0.0" });
  await publisher.publish("3.0.0");
  await eventually(() => both("3.0.0"), { ...wait, what: "both are on 3.0.0" });
  // Each machine rebooted with the lock, never two at once, and in the end the lock is free.
  for (const ids of holders) expect(ids).toHaveLength(1);
  expect(holders.length).toBeGreaterThanOrEqual(4);
  expect((await semaphore.status()).available).toBe(1);
  expect(other.boots).toEqual(["1.0.0", "2.0.0", "3.0.0"]);
});

it("passes the health check of a running etcd member, and fails that of an unreachable one", async () => {
  await using etcd = await Etcd.start({ inMemory: true });
  await etcd.ready;
  const look = async (endpoint: string) => await etcdCheck(etcdProbe(endpoint)).look(new AbortController().signal);
  await expect.poll(() => look(etcd.clientUrls[0] as string)).toEqual({ outcome: "passed", detail: "" });
  await expect(look(`http://127.0.0.1:${await freePort()}`)).rejects.toThrow(
    "no etcd member answers at http://127.0.0.1:",
  );
});

it("checks an etcd member that requires client certificates", async () => {
  await using dir = await memoryDir("update-tls");
  const ca = new TestCa(dir.path);
  const server = ca.issue("server", { hosts: ["127.0.0.1"] });
  const client = ca.issue("client", { usage: "clientAuth" });
  const clientTls = { ...server, trustedCaFile: ca.caFile, clientCertAuth: true };
  await using etcd = await Etcd.start({ inMemory: true, listenClientUrls: ["https://127.0.0.1:0"], clientTls });
  await etcd.ready;
  const probe = etcdProbe(etcd.clientUrls[0] as string, {
    ca: await readFile(ca.caFile),
    cert: await readFile(client.certFile),
    key: await readFile(client.keyFile),
  });
  const look = async () => await etcdCheck(probe).look(new AbortController().signal);
  await expect.poll(look).toEqual({ outcome: "passed", detail: "" });
});
