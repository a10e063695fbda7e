import { chmod, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { EtcdClient } from "@keelson/etcd-client";
import { FleetClient } from "@keelson/fleet/client";
import { FakeUnitManager, Fleetd, MemoryAgentMemory, MemoryEtcd, MemoryStore } from "@keelson/fleet/testing";
import { EtcdStore, Semaphore } from "@keelson/locksmith";
import { startOurs, type TestEtcd } from "@keelson/locksmith/testing/etcds";
import { SystemClock } from "@keelson/log";
import { eventually, runProcess, startProcess, type TempDir, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { AgentClient } from "@keelson/update/client";
import { UpdateServer } from "@keelson/update/server";
import { bootNext, cmdlineOf, installMachine, Publisher } from "@keelson/update/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { machineFacts } from "../src/config.ts";

// The program itself, on a machine in a directory. `systemctl` is a script of the test's that writes down what it is asked.

const MAIN = join(import.meta.dirname, "../src/main.ts");
let dir: TempDir;
let server: UpdateServer;
let etcd: TestEtcd;
let publisher: Publisher;
let env: Record<string, string>;

beforeAll(async () => {
  dir = await tempDir("updated");
  etcd = await startOurs();
  publisher = new Publisher(dir.join("srv"));
  await mkdir(publisher.root);
  const commit = await publisher.publish("1.0.0");
  server = await UpdateServer.start({ root: publisher.root, port: 0, clock: new SystemClock(), logger: silentLogger });
  const root = dir.join("m");
  await mkdir(root);
  await installMachine({
    root,
    commit,
    version: "1.0.0",
    repo: join(publisher.root, "repo"),
    key: publisher.keys.publicKey,
  });
  await mkdir(dir.join("bin"));
  await writeFile(
    dir.join("bin/systemctl"),
    `#!/bin/sh\ncase $1 in is-system-running) echo running ;; *) echo "$*" >>${dir.join("asked")} ;; esac\n`,
  );
  await chmod(dir.join("bin/systemctl"), 0o755);
  await mkdir(dir.join("none"));
  env = {
    PATH: `${dir.join("bin")}:${process.env["PATH"] ?? ""}`,
    UPDATED_CINCINNATI_BASE_URL: server.url.replace("//", "//machine:secret@"),
    UPDATED_UPDATES_STRATEGY: "reboot",
    UPDATED_LOCK_ETCD_ENDPOINTS: etcd.endpoints.join(","),
    UPDATED_HEALTH_BUILTIN: "systemd",
    UPDATED_HEALTH_CHECK_DIRECTORIES: dir.join("checks"),
    UPDATED_HEALTH_FLEET_SOCKET: dir.join("fleet.sock"),
    UPDATED_KEYS_DIRECTORIES: dir.join("none"),
    UPDATED_KEYS_TRUSTED: publisher.keys.publicKey,
    UPDATED_PATHS_SYSROOT: root,
    UPDATED_PATHS_ESP: join(root, "esp"),
    UPDATED_PATHS_BOOTLOG: join(root, "bootlog"),
    UPDATED_PATHS_CMDLINE: dir.join("cmdline"),
    UPDATED_PATHS_STATE: join(root, "state.json"),
    UPDATED_PATHS_SOCKET: dir.join("updated.sock"),
    UPDATED_PATHS_STATUS: dir.join("status.json"),
  };
});
afterAll(async () => {
  await server[Symbol.asyncDispose]();
  await etcd[Symbol.asyncDispose]();
  await dir[Symbol.asyncDispose]();
});

async function boot() {
  const booted = await bootNext(dir.join("m"));
  await writeFile(dir.join("cmdline"), cmdlineOf(booted));
  const child = startProcess(process.execPath, [MAIN, "--config-dir", dir.join("none")], { env, name: "updated" });
  return { booted, child };
}

it("pulls an update, writes the boot entry, requests a reboot, and marks the version good after the boot", async () => {
  const client = new AgentClient(dir.join("updated.sock"));
  const status = async () => await client.status().catch(() => undefined);
  {
    const { booted, child } = await boot();
    await using _ = child;
    expect(booted.version).toBe("1.0.0");
    await eventually(async () => (await status())?.state === "idle");
    await publisher.publish("2.0.0");
    expect(await client.command("check")).toEqual({});
    const asked = async () => (await readFile(dir.join("asked"), "utf8")) || undefined;
    expect(await eventually(asked)).toBe("start --no-block --job-mode=replace-irreversibly reboot.target\n");
    expect(await status()).toMatchObject({ state: "rebooting", target: { version: "2.0.0" } });
    expect(JSON.parse(await readFile(dir.join("status.json"), "utf8"))).toEqual({
      ...(await status()),
      progress: null,
    });
    expect(await client.command("check")).toMatchObject({ refused: expect.stringContaining("rebooting") });
  }
  {
    const { booted, child } = await boot();
    await using _ = child;
    expect(booted.version).toBe("2.0.0");
    await eventually(async () => (await status())?.state === "idle");
    expect(await status()).toMatchObject({
      booted: { version: "2.0.0", onTrial: false },
      previous: { version: "1.0.0" },
      last: { text: "updated from 1.0.0 to 2.0.0" },
      health: {
        green: true,
        checks: [
          { name: "systemd", outcome: "passed" },
          { name: "mounts", outcome: "passed" },
        ],
      },
    });
    expect((await client.history()).map((h) => h.text)).toEqual(["updated from 1.0.0 to 2.0.0"]);
    // Other users can read the status and the origin of the deployment, so they have no password.
    expect((await status())?.server.url).toBe(server.url);
    const origin = join(dir.join("m"), `ostree/deploy/keelson/deploy/${booted.deployment}.origin`);
    expect(await readFile(origin, "utf8")).toContain(`url=${server.url}/repo\n`);
    child.kill("SIGTERM");
    expect(await child.exited).toMatchObject({ code: 0 });
  }
});

it("releases the lock that it took before the strategy was changed from etcd-lock to reboot", async () => {
  await using client = new EtcdClient({ endpoints: etcd.endpoints });
  const semaphore = new Semaphore({ store: new EtcdStore(client) });
  const holders = async () => (await semaphore.status()).holders.map(({ id }) => id);
  (await semaphore.lock(machineFacts().machineId, { version: "2.0.0" })).letGo();
  await using _ = (await boot()).child;
  await eventually(async () => (await holders()).length === 0);
});

it("waits for a budget of fleet, drains the machine before its reboot, and brings the unit back after it", async () => {
  const clock = new SystemClock();
  const manager = new FakeUnitManager(clock);
  const endpoint = `unix://${dir.join("fleet.sock")}`;
  const store = new MemoryStore(new MemoryEtcd(clock));
  const memory = new MemoryAgentMemory("m");
  const fleetd = await Fleetd.start({
    store,
    manager,
    memory,
    clock,
    logger: silentLogger,
    machine: { id: "m" },
    listen: [endpoint],
  });
  await using _fleetd = { [Symbol.asyncDispose]: () => fleetd.stop({ drain: true }) };
  const fleet = new FleetClient({ endpoint });
  const startWith = async (value: string) => {
    const service = { section: "Service", name: "ExecStart", value: "/bin/web" };
    await fleet.createUnit("web.service", [service, { section: "X-Fleet", name: "MinAvailable", value }], "launched");
    await eventually(async () => (await fleet.cordonOf("m")).units[0]?.isUp);
  };
  await eventually(() => startWith("1").then(() => true));
  const client = new AgentClient(dir.join("updated.sock"));
  const status = async () => await client.status().catch(() => undefined);
  await publisher.publish("3.0.0");
  {
    await using _ = (await boot()).child;
    await expect.poll(status).toMatchObject({
      state: "waiting-for-lock",
      note: "the machine cannot be drained: web.service cannot leave: MinAvailable= of web.service needs 1 active and has 1",
    });
    expect((await fleet.cordonOf("m")).by).toEqual({});
    await startWith("0");
    await client.command("now");
    await expect.poll(status).toMatchObject({ state: "rebooting" });
    expect([manager.loaded(), (await fleet.cordonOf("m")).by]).toEqual([[], { update: "drain" }]);
  }
  await using _ = (await boot()).child;
  await expect.poll(status).toMatchObject({ state: "idle", booted: { version: "3.0.0" } });
  expect([manager.running(), (await fleet.cordonOf("m")).by]).toEqual([["web.service"], {}]);
});

describe("the command line", () => {
  it.each([
    [["--bogus"], {}, 2, /unknown option '--bogus'/],
    [["--check-config"], { UPDATED_BOGUS: "1" }, 2, /updated: unknown environment variable UPDATED_BOGUS/],
    [[], { UPDATED_PATHS_ESP: "/nowhere" }, 1, /\/nowhere is no ESP with boot entries: is it mounted\?/],
  ])("exits with a reason after %j %j", async (args, more, code, want) => {
    const result = await runProcess(process.execPath, [MAIN, "--config-dir", dir.join("none"), ...args], {
      env: { ...env, ...more },
    });
    expect([result.code, result.stdout]).toEqual([code, ""]);
    expect(result.stderr).toMatch(want);
  });

  it("confirms valid settings", async () => {
    const result = await runProcess(process.execPath, [MAIN, "--check-config", "--config-dir", dir.join("none")], {
      // Unit files and compose files often have variables without a value.
      env: { ...env, UPDATED_UPDATES_ENABLED: "", UPDATED_LOCK_ETCD_ENDPOINTS: "", UPDATED_LOG_LEVEL: "" },
    });
    expect([result.code, result.stdout]).toEqual([0, "the settings are valid\n"]);
  });
});
