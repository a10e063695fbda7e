import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { UnitManager, UnitStatus } from "@keelson/unit";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { killLeftovers } from "../src/embedded/leftovers.ts";
import { EmbeddedUnitManager } from "../src/embedded/manager.ts";
import { isProcessAlive } from "../src/proc.ts";
import { connectUnitManager } from "../src/socket/connect.ts";
import { serveUnitManager } from "../src/socket/serve.ts";

const SLEEPER = {
  name: "sleeper.service",
  // Without a timeout, no SIGKILL hides a process that SIGTERM has missed.
  content:
    "[Service]\nExecStart=/bin/sh -c 'setsid sleep 1000 & sleep 1000'\nExecStop=/bin/echo stopping\nTimeoutStopSec=infinity\n",
};

let directory: string;
let socketPath: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "keelson-life-"));
  socketPath = join(directory, "m.sock");
});
afterEach(async () => {
  await killLeftovers(directory);
  rmSync(directory, { recursive: true, force: true });
});

if (process.platform !== "linux") process.stdout.write("skipped: the unit manager's own process needs Linux\n");
describe.skipIf(process.platform !== "linux")("a unit manager in its own process", () => {
  let child: ChildProcess;
  /** The process needs long to start on a busy machine. */
  const connect = () => connectUnitManager(socketPath, { connectTimeoutMs: 60_000 });
  const boot = () => {
    const script = `
      const { runUnitManager } = await import(${JSON.stringify(join(import.meta.dirname, "../src/index.ts"))});
      await runUnitManager(${JSON.stringify({ directory, socketPath })});`;
    child = spawn(process.execPath, ["--input-type=module", "-e", script], { stdio: ["ignore", "ignore", "inherit"] });
  };
  const started = async (manager: UnitManager) => {
    await manager.load([SLEEPER]);
    expect(await manager.start(SLEEPER.name)).toBe("done");
    return (await manager.status(SLEEPER.name)).mainPid ?? 0;
  };
  beforeEach(boot);
  afterEach(async () => {
    child.kill("SIGKILL");
    if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
  });

  it("keeps its units when clients disconnect, and stops them on SIGTERM", async () => {
    const first = connect();
    const pid = await started(first);
    await first[Symbol.asyncDispose]();
    await using second = connect();
    expect((await second.status(SLEEPER.name)).mainPid).toBe(pid);
    child.kill("SIGTERM");
    const [code] = (await once(child, "exit")) as [number | null];
    expect(code).toBe(0);
    expect(isProcessAlive(pid)).toBe(false);
    expect(existsSync(socketPath)).toBe(false);
  });

  it("leaves processes when killed, which the next manager or killLeftovers kills", async () => {
    await using client = connect();
    const pid = await started(client);
    await expect.poll(() => readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g)).toHaveLength(2);
    child.kill("SIGKILL");
    await once(child, "exit");
    expect(isProcessAlive(pid)).toBe(true);
    expect(await killLeftovers(directory)).toBe(3); // the shell, its child, and the one in a session of its own
    expect(isProcessAlive(pid)).toBe(false);
    expect(await killLeftovers(directory)).toBe(0);
    boot();
    expect(await client.status(SLEEPER.name)).toMatchObject({ loadState: "loaded", activeState: "inactive" });
  });
});

describe("serveUnitManager", () => {
  let embedded: EmbeddedUnitManager;
  beforeEach(async () => {
    embedded = await EmbeddedUnitManager.open({ directory });
  });
  afterEach(async () => {
    await embedded[Symbol.asyncDispose]();
  });

  it("creates a socket for its user only, and rejects a second server on the path", async () => {
    await using _server = await serveUnitManager(embedded, socketPath);
    expect(statSync(socketPath).mode & 0o777).toBe(0o600);
    await expect(serveUnitManager(embedded, socketPath)).rejects.toThrow("another process serves on");
  });

  it("disconnects only the client that sends an invalid request", async () => {
    await using _server = await serveUnitManager(embedded, socketPath);
    await using client = connectUnitManager(socketPath);
    expect(await client.list()).toEqual([]);
    for (const nonsense of [
      "hello\n",
      "[]\n",
      '{"id":1,"method":"rm"}\n',
      '{"id":1,"method":"load","units":[1]}\n',
      '{"id":"1","method":"list"}\n',
    ]) {
      const stranger = createConnection(socketPath);
      stranger.write(nonsense);
      stranger.resume();
      await once(stranger, "close");
    }
    expect(await client.list()).toEqual([]);
  });

  it("notifies subscribers of missed changes after a restart", async () => {
    let server = await serveUnitManager(embedded, socketPath);
    await using client = connectUnitManager(socketPath);
    const seen: UnitStatus[] = [];
    using _subscription = client.subscribe((status) => seen.push(status));
    await client.load([SLEEPER]);
    const late = { name: "late.service", content: "[Service]\nType=oneshot\nExecStart=/bin/sleep 1000\n" };
    await client.load([late]);
    const pending = client.start(late.name);
    await expect.poll(() => seen.some((s) => s.activeState === "activating")).toBe(true);
    await server[Symbol.asyncDispose]();
    await expect(pending).rejects.toMatchObject({ code: "ERR_UNIT_MANAGER_UNAVAILABLE" });
    expect(await embedded.start(SLEEPER.name)).toBe("done");
    server = await serveUnitManager(embedded, socketPath);
    await expect.poll(() => seen.findLast((s) => s.name === SLEEPER.name)?.activeState).toBe("active");
    expect(await client.stop(SLEEPER.name)).toBe("done");
    await server[Symbol.asyncDispose]();
  });

  it("starts no unit if the signal aborts while the client connects", async () => {
    await using _server = await serveUnitManager(embedded, socketPath);
    await embedded.load([SLEEPER]);
    await using client = connectUnitManager(socketPath);
    const abort = new AbortController();
    const started = client.start(SLEEPER.name, { signal: abort.signal });
    abort.abort();
    await expect(started).rejects.toThrow("This operation was aborted");
    expect((await client.status(SLEEPER.name)).activeState).toBe("inactive");
  });

  it("causes UnitManagerUnavailableError when it is not running", async () => {
    await using client = connectUnitManager(socketPath, { connectTimeoutMs: 50 });
    await expect(client.list()).rejects.toThrow(`cannot reach the unit manager at ${socketPath}`);
  });
});

describe("EmbeddedUnitManager", () => {
  it("locks its directory", async () => {
    await using manager = await EmbeddedUnitManager.open({ directory });
    await expect(EmbeddedUnitManager.open({ directory })).rejects.toMatchObject({ code: "ERR_DIRECTORY_LOCKED" });
    expect(await manager.list()).toEqual([]);
  });

  const hasMachineId = process.platform === "linux" && existsSync("/etc/machine-id");
  if (!hasMachineId) process.stdout.write("skipped: specifiers of the machine: needs Linux and /etc/machine-id\n");

  it.skipIf(!hasMachineId)("expands the specifiers of the machine", async () => {
    await using manager = await EmbeddedUnitManager.open({ directory });
    const same = `[ "%m %b %v %U" = "$$(cat /etc/machine-id) $$(tr -d - </proc/sys/kernel/random/boot_id) $$(uname -r) $$(id -u)" ]`;
    await manager.load([{ name: "a.service", content: `[Service]\nType=oneshot\nExecStart=/bin/sh -c '${same}'\n` }]);
    expect(await manager.start("a.service")).toBe("done");
  });

  it("rejects units other than services", async () => {
    await using manager = await EmbeddedUnitManager.open({ directory });
    await expect(manager.load([{ name: "a.timer", content: "[Timer]\nOnCalendar=daily\n" }])).rejects.toThrow(
      "runs services only, not .timer units",
    );
    await manager.load([{ name: "a.service", content: "[Service]\nType=forking\nExecStart=/bin/true\nUser=www\n" }]);
    const status = await manager.status("a.service");
    expect(status).toMatchObject({ loadState: "bad-setting" });
    expect(status.warnings?.[0]).toContain("Type=forking is not supported by the embedded unit manager");
  });

  it("loads the units and journals of its directory without starting them", async () => {
    const unit = { name: "echo.service", content: "[Service]\nType=oneshot\nExecStart=/bin/echo said\n" };
    for (let i = 1; i <= 2; i++) {
      await using manager = await EmbeddedUnitManager.open({ directory, hostname: "m1" });
      if (i === 1) await manager.load([unit]);
      expect(await manager.start(unit.name)).toBe("done");
      const said: string[] = [];
      for await (const line of manager.journal(unit.name, { lines: 100 })) if (line.endsWith(": said")) said.push(line);
      expect(said).toHaveLength(i);
      expect(said[0]).toMatch(/^[A-Z][a-z]{2} \d\d \d\d:\d\d:\d\d m1 echo\[\d+\]: said$/);
    }
  });
});
