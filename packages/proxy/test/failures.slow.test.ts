// What three HAProxies do about partial failures by themselves, without a new table.
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { debianTree, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { type LabMachine, openNetwork } from "./lab.ts";
import { ADDRESS, answers, applyService, ask, type Replica, send, startReplica } from "./traffic.ts";

const POST = { method: "POST" };
const FAIL_OPEN = { failsOpen: true, healthCheck: { intervalMs: 200, timeoutMs: 5_000, retries: 1 } };

/** Makes the health checks of replicas fail, and waits until their proxies have seen that. */
async function failChecks(...replicas: Replica[]): Promise<void> {
  for (const { state } of replicas) Object.assign(state, { healthStatus: 503, checks: 0 });
  await expect.poll(() => replicas.every(({ state }) => state.checks > 1)).toBe(true);
}

/** Opens a TCP connection to `web` on which the replica echoes what it receives. */
async function openSession(from: LabMachine, { port }: Replica) {
  const socket = (await from.connect(port, ADDRESS)).on("error", () => {});
  onTestFinished(() => void socket.destroy());
  const exchange = async (data: string) => socket.write(data) && String(await once(socket, "data"));
  await exchange("GET / HTTP/1.1\r\nHost: web\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n");
  return { socket, exchange };
}

/** Drops the packets that a machine receives from the others. */
async function cutOff({ nft }: LabMachine): Promise<AsyncDisposable> {
  await nft?.('table ip cut { chain input { type filter hook input priority 0; iifname "eth0" drop; }; }');
  return {
    [Symbol.asyncDispose]: async () => {
      await nft?.("delete table ip cut");
    },
  };
}

/** Stops the current worker of a proxy. */
async function freeze({ options }: LabMachine): Promise<Disposable> {
  const list = await text(connect(`${options?.directory}/master.sock`).end("show proc\n"));
  const pid = Number(/^(\d+) +worker/m.exec(list)?.[1]);
  process.kill(pid, "SIGSTOP");
  return { [Symbol.dispose]: () => void process.kill(pid, "SIGCONT") };
}

/** Waits for a new line in the log of a proxy. */
async function awaitLog({ readLog }: LabMachine, line: string): Promise<void> {
  const start = readLog?.().length;
  await expect.poll(() => readLog?.().slice(start), { timeout: scaled(60_000) }).toContain(line);
}

for (const suite of ["bookworm", "trixie"] as const) {
  const tree =
    process.getuid?.() === 0
      ? await debianTree(["base-files", "dnsmasq-base", "haproxy", "nftables"], suite)
      : ({ ok: false, reason: "network namespaces need root" } as const);
  if (!tree.ok) process.stdout.write(`skipped: partial failures with HAProxy of ${suite}: ${tree.reason}\n`);

  describe.skipIf(!tree.ok)(`HAProxy of ${suite}`, () => {
    const parts = new AsyncDisposableStack();
    let machines: [LabMachine, LabMachine, LabMachine];
    beforeAll(async () => {
      const add = await openNetwork(parts, tree.ok ? tree.dir : "");
      machines = await Promise.all([add(1), add(2), add(3)]);
      await applyService(machines, [], FAIL_OPEN);
    });
    afterAll(() => parts.disposeAsync());

    async function deploy() {
      const [m1, m2, m3] = machines;
      const [a, b, c] = await Promise.all([startReplica(m1, "a"), startReplica(m2, "b"), startReplica(m3, "c")]);
      for (const replicas of [[], [a, b, c]]) await applyService(machines, replicas, FAIL_OPEN);
      await expect.poll(() => answers(m1)).toEqual(["a", "b", "c"]);
      return { m1, m3, a, b, c };
    }

    it("prefers the last healthy replica, and then fails open without losing a request", async () => {
      const { m1, a, b, c } = await deploy();
      await failChecks(a, b);
      for (const machine of machines) expect(await answers(machine, POST)).toEqual(["c"]);
      Object.assign(c.state, { healthStatus: 503, checks: 0 });
      while (c.state.checks < 3) expect([await ask(m1), await ask(m1, POST)].join()).toMatch(/^[abc],[abc]$/);
      for (const replica of [a, b]) replica.stop();
      await expect.poll(() => answers(m1, POST)).toEqual(["c"]);
      expect(await send(m1.connect(c.port, ADDRESS))).toBe("c");
    });

    it("checks a healthy replica only once per interval, and logs nothing about it or about the other proxies", async () => {
      const { a } = await deploy();
      const readLogs = () => machines.map(({ readLog }) => readLog?.());
      await expect.poll(() => a.state.checks).toBeGreaterThan(10);
      const [logs, before] = [readLogs(), { ...a.state }];
      // In this time, each proxy checks the other ones twice.
      await expect.poll(() => a.state.checks).toBeGreaterThan(before.checks + 20);
      expect(a.state.connections - before.connections).toBeLessThanOrEqual(a.state.checks - before.checks + 1);
      expect(readLogs()).toEqual(logs);
    });

    it("announces a failed check to its subscriber, however long it has been quiet, and ends the subscription at a reload", async () => {
      const { m1, a, b, c } = await deploy();
      const { checks } = m1.proxy;
      let alerts = 0;
      const watching = checks?.watch(() => alerts++, new AbortController().signal);
      await expect.poll(() => alerts).toBeGreaterThan(0);
      // HAProxy closes other idle connections to its command line after ten seconds.
      await expect.poll(() => a.state.checks).toBeGreaterThan(60);
      expect(await checks?.readFailed()).toEqual(new Map());
      alerts = 0;
      a.state.healthStatus = 503;
      await expect.poll(() => alerts).toBeGreaterThan(0);
      expect(await checks?.readFailed()).toEqual(new Map([["web", new Map([[1, "error"]])]]));
      a.stop();
      await expect.poll(async () => (await checks?.readFailed())?.get("web")?.get(1)).toBe("refused");
      await applyService(machines, [a, b, c], { ...FAIL_OPEN, maxConnections: 5 });
      await watching;
    });

    it("fails open with a single replica, unless the service opts out", async () => {
      const { m1, c } = await deploy();
      await applyService(machines, [c], FAIL_OPEN);
      await failChecks(c);
      expect(await answers(m1, POST)).toEqual(["c"]);
      await applyService(machines, [c], { ...FAIL_OPEN, failsOpen: false });
      expect(await ask(m1, POST)).toBe("503");
    });

    it("routes around a hung proxy, but keeps its connections and waits for an only replica", async () => {
      const { m1, m3, a, b, c } = await deploy();
      await applyService([m1], [c], FAIL_OPEN);
      const session = await openSession(m1, c);
      await applyService([m1], [c, a, b], FAIL_OPEN);
      let waiting: Promise<string>;
      {
        using _ = await freeze(m3);
        await awaitLog(m1, "10.9.0.3:49154 does not answer");
        // The log line comes just before the weights change.
        for (const options of [{}, POST])
          await expect.poll(() => answers(m1, { ...options, signal: AbortSignal.timeout(10_000) })).toEqual(["a", "b"]);
        await applyService([m1], [c], FAIL_OPEN);
        waiting = ask(m1, POST);
        await ask(m1, { path: "/.fleet/ready" });
      }
      expect([await waiting, await session.exchange("ping")]).toEqual(["c", "ping"]);
      await applyService([m1], [c, a, b], FAIL_OPEN);
      await expect.poll(() => answers(m1)).toEqual(["a", "b", "c"]);
    });

    it("closes the connections to a machine that is cut off, when its replica is replaced or after a while", async () => {
      const { m1, m3, a, c } = await deploy();
      await applyService([m1], [c, c], FAIL_OPEN);
      const sessions = [await openSession(m1, c), await openSession(m1, c)];
      const countClosed = () => sessions.filter(({ socket }) => socket.closed).length;
      await using _ = await cutOff(m3);
      await awaitLog(m1, "10.9.0.3:49154 does not answer");
      await applyService([m1], [c, a], FAIL_OPEN);
      await expect.poll(countClosed).toBeGreaterThan(0);
      await expect.poll(() => answers(m1, POST)).toEqual(["a"]);
      await expect.poll(countClosed, { timeout: scaled(60_000) }).toBe(2);
      expect(m1.readLog?.()).not.toContain("runtime error");
    });
  });
}
