import { readFile, rm, writeFile } from "node:fs/promises";
import { EtcdClient } from "@keelson/etcd-client";
import { EtcdStore, Semaphore } from "@keelson/locksmith";
import { startOurs, type TestEtcd } from "@keelson/locksmith/testing/etcds";
import { eventually, freePort, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { FakeMachine } from "./fake-machine.ts";

let etcd: TestEtcd;
let client: EtcdClient;
let dir: TempDir;
let count = 0;
let machines: FakeMachine[];

beforeAll(async () => {
  etcd = await startOurs();
  client = new EtcdClient({ endpoints: etcd.endpoints });
  dir = await tempDir("locksmithd");
});
afterAll(async () => {
  client.close();
  await etcd[Symbol.asyncDispose]();
  await dir[Symbol.asyncDispose]();
});
beforeEach(async () => {
  machines = [];
  await client.delete({ prefix: "" });
});
afterEach(async () => {
  for (const machine of machines) await machine[Symbol.asyncDispose]();
});

async function machine(id: string, env: Record<string, string> = {}): Promise<FakeMachine> {
  const endpoint = etcd.endpoints[0] ?? "";
  const made = await FakeMachine.make(id, dir.join(String(count++)), {
    REBOOT_STRATEGY: "etcd-lock",
    LOCKSMITHD_ENDPOINT: endpoint,
    ...env,
  });
  machines.push(made);
  return made;
}

const semaphore = () => new Semaphore({ store: new EtcdStore(client) });
const holders = async () => (await semaphore().status()).holders.map(({ id }) => id);

describe("locksmithd", () => {
  it("cl.locksmith.cluster: three machines that need a reboot at once reboot sequentially, each of them once", async () => {
    const three = await Promise.all(["m1", "m2", "m3"].map((id) => machine(id)));
    let down = 0;
    const order: string[] = [];
    for (const one of three) {
      one.start();
      await one.daemon.waitForLine(/locksmithd is running/);
    }
    const live = async (one: FakeMachine) => {
      await one.needReboot("VERSION=2.0\n");
      await one.untilRebooting();
      expect(++down).toBe(1);
      order.push(one.id);
      expect(await one.coordinatorState()).toMatch(/^(reboot-planned|rebooting)$/);
      await one.powerOff();
      expect(await holders()).toEqual([one.id]);
      // After the reboot it keeps the lock until it is healthy.
      await one.setState("starting");
      one.start();
      await one.daemon.waitForLine(/keeping the reboot lock until the system is running/);
      expect(await holders()).toEqual([one.id]);
      down--;
      await one.setState("running");
      await one.daemon.waitForLine(/Unlocked existing lock for this machine/);
    };
    await Promise.all(three.map(live));
    expect(order.toSorted()).toEqual(["m1", "m2", "m3"]);
    expect(await holders()).toEqual([]);
    expect((await client.range({ prefix: "coreos.com/updateengine/rollout/" })).kvs).toEqual([]);
  });

  it("coreos.locksmith.reboot: the strategy reboot works without etcd", async () => {
    const endpoint = `http://127.0.0.1:${await freePort()}`;
    const one = await machine("m1", { REBOOT_STRATEGY: "reboot", LOCKSMITHD_ENDPOINT: endpoint });
    one.start();
    await one.needReboot();
    await one.untilRebooting();
    expect(await one.calls()).toEqual(["reboot --check-inhibitors=yes"]);
    await eventually(async () => (await one.coordinatorState()) === "rebooting");
    expect(await readFile(one.path("coordinator.conf"), "utf8")).toBe(
      "NAME=locksmithd\nSTATE=rebooting\nSTRATEGY=reboot\n",
    );
  });

  it("after SIGKILL it releases the lock at the next start, and takes it again for the next reboot", async () => {
    const one = await machine("m1");
    await writeFile(one.path("inhibited"), ""); // holds the lock and does not get to reboot
    one.start({ LOCKSMITHD_INHIBIT_MAX: "1h" });
    await one.needReboot();
    await one.daemon.waitForLine(/Operation inhibited by a test.*reboot delayed/);
    expect(await holders()).toEqual(["m1"]);
    one.daemon.killTree("SIGKILL");
    await one.daemon.waitForExit();
    await rm(one.path("inhibited"));
    one.start();
    await one.daemon.waitForLine(/Unlocked existing lock/); // although a reboot is due already (Flatcar#408)
    await one.untilRebooting();
    expect(await holders()).toEqual(["m1"]);
  });

  it("ignores inhibitor locks after LOCKSMITHD_INHIBIT_MAX", async () => {
    const one = await machine("m1");
    await writeFile(one.path("inhibited"), "");
    one.start({ LOCKSMITHD_INHIBIT_MAX: "1s" });
    await one.needReboot();
    await one.untilRebooting();
    const reboots = (await one.calls()).filter((call) => call.startsWith("reboot"));
    // It may ask several times before.
    expect([...new Set(reboots)]).toEqual(["reboot --check-inhibitors=yes", "reboot -i"]);
    expect(reboots.at(-1)).toBe("reboot -i");
  });

  it("SIGTERM during the wait for the lock removes it from the queue, with exit code 0", async () => {
    await semaphore().lock("other", { kind: "manual" });
    const one = await machine("m1");
    one.start();
    await one.needReboot();
    await one.daemon.waitForLine(/semaphore is at 0.*waiting for the reboot lock/);
    await eventually(async () => (await semaphore().status()).waiters.length === 1);
    one.daemon.kill("SIGTERM");
    expect((await one.daemon.waitForExit()).code).toBe(0);
    expect((await semaphore().status()).waiters).toEqual([]);
    expect(await holders()).toEqual(["other"]);
  });

  it("the strategy off releases an old lock, writes the state disabled, and exits with 0 (coreos/bugs#1219)", async () => {
    const hold = await semaphore().lock("m1");
    hold.letGo();
    const one = await machine("m1", { REBOOT_STRATEGY: "off" });
    await one.setState("starting");
    one.start();
    await one.daemon.waitForLine(/keeping the reboot lock until the system is running/);
    expect(await one.coordinatorState()).toBe("disabled");
    expect(await holders()).toEqual(["m1"]);
    await one.setState("running");
    expect((await one.daemon.waitForExit()).code).toBe(0);
    expect(await holders()).toEqual([]);
  });

  it("the strategy reboot releases the lock that an update took with etcd-lock", async () => {
    (await semaphore().lock("m1", { version: "2.0" })).letGo();
    const one = await machine("m1", { REBOOT_STRATEGY: "reboot" });
    one.start();
    await one.daemon.waitForLine(/Unlocked existing lock for this machine/);
    expect(await holders()).toEqual([]);
  });

  it("keeps the lock while units fail that did not fail before the reboot", async () => {
    const one = await machine("m1");
    const reboot = async () => {
      await one.needReboot();
      await one.untilRebooting();
      await one.powerOff();
      await one.setState("degraded");
      one.start();
    };
    one.start();
    await reboot();
    await one.daemon.waitForLine(/systemctl --failed.*keeping the reboot lock until the system is running/);
    expect(await holders()).toEqual(["m1"]);
    await semaphore().unlock("m1");
    await one.powerOff();
    one.start();
    await reboot();
    await one.daemon.waitForLine(/Unlocked existing lock for this machine/);
    expect(await holders()).toEqual([]);
  });

  it.each([
    [{ REBOOT_STRATEGY: "sometimes" }, "locksmithd: unknown strategy: sometimes"],
    [{ LOCKSMITHD_REBOOT_WINDOW_START: "04:00" }, "locksmithd: Either both or neither"],
    [{ LOCKSMITHD_ETCD_CAFILE: "/none" }, "client: -etcd-cafile: cannot read /none\n"],
    [{ LOCKSMITHD_NEED_REBOOT_FILE: "/dev/null/x", LOCKSMITHD_ENDPOINT: "http://127.0.0.1:1" }, "mkdir '/dev/null'"],
  ])("%j: prints the reason and exits with 1", async (env, text) => {
    const one = await machine("m1");
    one.start(env as Record<string, string>);
    expect((await one.daemon.waitForExit()).code).toBe(1);
    expect(one.daemon.output("stderr")).toContain(text);
  });
});
