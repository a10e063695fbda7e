import { mkdir, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { SystemClock } from "@keelson/log";
import { generateKeys, openSysroot } from "@keelson/ostree";
import { eventually, memoryDir, type TempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { AgentClient } from "../src/client/index.ts";
import { describeEntry } from "../src/index.ts";
import { UpdateServer } from "../src/server/index.ts";
import { Publisher, TestMachine } from "../src/testing/index.ts";

// Everything is real but the kernel and systemd: an update server, signed commits in an archive repository, a sysroot, an
// ESP, a boot log. The boot loader is its own pure function.

let dir: TempDir;
let server: UpdateServer;
let publisher: Publisher;
let machine: TestMachine;

const startServer = async (port = 0) =>
  await UpdateServer.start({ root: publisher.root, port, clock: new SystemClock(), logger: silentLogger });
// Longer than three waits, so that the message of a wait is not lost.
vi.setConfig({ testTimeout: 400_000 });

const agent = () => machine.updater?.agent;
/** Waits for a condition. An update takes more than a hundred calls of fsync, for which a busy disk may need many seconds. */
async function until(what: string, check: () => boolean): Promise<void> {
  try {
    await eventually(check, { what, timeoutMs: 100_000 });
  } catch (cause) {
    throw new Error(`${what}: boots ${machine.boots.join()}, ${JSON.stringify(agent())}`, { cause });
  }
}
const note = () => {
  const phase = agent()?.phase;
  return phase !== undefined && "note" in phase ? (phase.note ?? "") : "";
};
const isIdleOn = (version: string) => machine.booted.version === version && agent()?.phase.state === "idle";

beforeEach(async () => {
  dir = await memoryDir("update-loop");
  publisher = new Publisher(dir.join("srv"));
  await mkdir(publisher.root);
  const commit = await publisher.publish("1.0.0");
  server = await startServer();
  machine = await TestMachine.install({
    root: dir.join("m1"),
    repo: join(publisher.root, "repo"),
    commit,
    version: "1.0.0",
    key: publisher.keys.publicKey,
    serverUrl: server.url,
  });
});
afterEach(async () => {
  await machine[Symbol.asyncDispose]();
  await server[Symbol.asyncDispose]();
  await dir[Symbol.asyncDispose]();
});

it("installs a good update: pulls, verifies, merges /etc, boots it on trial, marks it good", async () => {
  await writeFile(join(machine.path, "etc/own.conf"), "mine\n");
  const commit = await publisher.publish("2.0.0");
  await until("2.0.0 runs", () => isIdleOn("2.0.0"));
  expect(machine.boots).toEqual(["1.0.0", "2.0.0"]);
  expect(agent()?.boot.booted.commit).toBe(commit);
  expect(await readFile(join(machine.path, "etc/own.conf"), "utf8")).toBe("mine\n");
  expect(await readFile(join(machine.path, "etc/motd"), "utf8")).toBe("welcome to 2.0.0\n");
  expect(agent()?.memory.history.map(describeEntry)).toEqual(["updated from 1.0.0 to 2.0.0"]);
  // The version stays: the next boot is not a trial.
  await machine.stopAgent();
  await machine.powerOn();
  expect(agent()?.boot.isTrial).toBe(false);
});

it("keeps changes to /etc since the update over an operator's rollback and the next update", async () => {
  const etc = (name: string) => join(machine.path, "etc", name);
  await writeFile(etc("password"), "compromised");
  await writeFile(etc("gone"), "");
  await publisher.publish("2.0.0");
  await until("2.0.0 runs", () => isIdleOn("2.0.0"));
  await writeFile(etc("password"), "new");
  await writeFile(etc("added"), "added");
  await rm(etc("gone"));
  await rm(etc("own.conf"));
  const contents = async () => {
    const names = (await readdir(etc(""))).toSorted();
    return await Promise.all(names.map(async (name) => `${name}: ${await readFile(etc(name), "utf8")}`));
  };
  machine.updater?.command("rollback");
  await until("1.0.0 runs", () => isIdleOn("1.0.0"));
  expect(await contents()).toEqual(["added: added", "motd: welcome to 1.0.0\n", "password: new"]);
  await publisher.publish("3.0.0");
  await until("3.0.0 runs", () => isIdleOn("3.0.0"));
  expect(await contents()).toEqual(["added: added", "motd: welcome to 3.0.0\n", "password: new"]);
  expect(machine.boots).toEqual(["1.0.0", "2.0.0", "1.0.0", "3.0.0"]);
});

it("updates a machine that is unhealthy since its start, and does not blame the new version", async () => {
  for (const version of ["1.0.0", "2.0.0"]) machine.unwell.set(version, "no answer");
  await machine.stopAgent();
  await machine.powerOn();
  await publisher.publish("2.0.0");
  await until("2.0.0 runs", () => isIdleOn("2.0.0"));
  expect(agent()?.memory.denied).toEqual([]);
});

it("keeps the kernel arguments of the machine's configuration", async () => {
  const optionsOf = async () =>
    (await readFile(join(machine.root, "esp/loader/entries", `${machine.booted.entry}.conf`), "utf8")).match(
      /^options (.*?) ostree=/m,
    )?.[1];
  const cmdline = `ostree=/ostree/deploy/keelson/deploy/${machine.booted.deployment}`;
  await using sysroot = await openSysroot(machine.root, { cmdline });
  await sysroot.setArgumentRules({ shouldExist: ["nosmt"], shouldNotExist: ["quiet", "debug"] });
  await publisher.publish("2.0.0", { files: { "usr/lib/keelson/cmdline": "debug quiet new" } });
  await until("2.0.0 runs", () => isIdleOn("2.0.0"));
  expect(await optionsOf()).toBe("new nosmt");
  await publisher.publish("3.0.0", { files: { "usr/lib/keelson/cmdline": "quiet nosmt newer" } });
  await until("3.0.0 runs", () => isIdleOn("3.0.0"));
  expect(await optionsOf()).toBe("nosmt newer");
});

describe("rolls back from a bad version with its reason, and installs the next one", () => {
  it.each<[string, () => void, RegExp]>([
    [
      "a kernel panic",
      () => machine.panics.add("2.0.0"),
      /^rolled back from 2\.0\.0 to 1\.0\.0: no sign of life: the kernel panicked or hung before the initramfs started; 3 attempts$/,
    ],
    [
      "a service that never gets well",
      () => machine.unwell.set("2.0.0", "GET /livez: ECONNREFUSED"),
      /^rolled back from 2\.0\.0 to 1\.0\.0: health gate: fleetd: GET \/livez: ECONNREFUSED$/,
    ],
  ])("%s", async (_title, spoil, want) => {
    spoil();
    await publisher.publish("2.0.0");
    await until("1.0.0 runs again", () => isIdleOn("1.0.0") && machine.boots.length > 1);
    expect(agent()?.memory.history.map(describeEntry).at(-1)).toMatch(want);
    // The server still offers the bad version, and the machine does not install it.
    await until("it was looked at again", () => note().startsWith("2.0.0 is denied"));
    await publisher.publish("3.0.0");
    await until("3.0.0 runs", () => isIdleOn("3.0.0"));
    expect(machine.boots.filter((v) => v === "2.0.0").length).toBeLessThanOrEqual(3);
  });
});

it("carries out an operator's command when a running check has ended", async () => {
  const asked = Promise.withResolvers<ServerResponse>();
  const slow = createServer((_request, response) => asked.resolve(response));
  await new Promise<void>((resolve) => slow.listen(0, "127.0.0.1", resolve));
  await machine.stopAgent();
  machine.serverUrl = `http://127.0.0.1:${(slow.address() as AddressInfo).port}`;
  await machine.startAgent();
  const response = await asked.promise;
  const { api, socket } = await machine.serve();
  const client = new AgentClient(socket);
  const allowed = client.allow("9.0.0");
  expect((await client.status()).state).toBe("checking");
  response.writeHead(503).end();
  expect(await allowed).toEqual({ refused: "9.0.0 is not denied on this machine" });
  await api[Symbol.asyncDispose]();
  slow.close();
});

describe("faulty update servers", () => {
  it("reports an unreachable server, and updates when it is back", async () => {
    const { port } = new URL(server.url);
    await server[Symbol.asyncDispose]();
    await until("it is missed", () => note().startsWith("the update server cannot be used: GET"));
    await publisher.publish("2.0.0");
    server = await startServer(Number(port));
    await until("2.0.0 runs", () => isIdleOn("2.0.0"));
  });

  it("refuses a commit without a trusted signature", async () => {
    await publisher.publish("2.0.0", { key: generateKeys() });
    await until("it is given up", () => agent()?.phase.state === "abandoned");
    expect(note()).toMatch(/^the commit was not pulled: refused commit [0-9a-f]{64} of http/);
    expect(machine.boots).toEqual(["1.0.0"]);
    await publisher.publish("3.0.0");
    await until("3.0.0 runs", () => isIdleOn("3.0.0"));
  });

  it("refuses an old commit offered under a new version, although its signature is valid", async () => {
    await publisher.publish("1.1.0", { calledVersion: "9.0.0" });
    await until("it is given up", () => agent()?.phase.state === "abandoned");
    expect(note()).toMatch(/it is version 1\.1\.0, but the server calls it 9\.0\.0$/);
  });

  it("refuses an old release that is offered as the newest", async () => {
    await publisher.publish("0.9.0", { timestamp: 900 });
    await until("it is given up", () => agent()?.phase.state === "abandoned");
    expect(note()).toMatch(/it is of 1970-01-01T00:15:00\.000Z, older than 1970-01-01T00:16:40\.000Z/);
  });

  it("refuses another version with the time of the running one", async () => {
    await publisher.publish("0.9.0", { timestamp: 1_000 });
    await until("the refusal", () => /not newer than 1970-01-01T00:16:40/.test(note()));
    expect(machine.boots).toEqual(["1.0.0"]);
  });

  it("reports a commit that the server does not have", async () => {
    await machine.stopAgent();
    await publisher.publish("2.0.0");
    const text = await readFile(join(publisher.root, "releases/stable.json"), "utf8");
    await publisher.write(text.replaceAll(publisher.commits.get("2.0.0") ?? "", "f".repeat(64)));
    await machine.startAgent();
    await until("it is missed", () => agent()?.phase.state === "available");
    expect(note()).toMatch(/objects\/ff\/f+\.commit/);
    await publisher.write(text);
    await until("2.0.0 runs", () => isIdleOn("2.0.0"));
  });

  it("refuses a truncated object, and fetches it again when it is complete", async () => {
    await machine.stopAgent();
    const large = { "usr/lib/large": "x".repeat(200_000) };
    await publisher.publish("2.0.0", { files: large });
    const repo = join(publisher.root, "repo");
    const path = await findLargest(repo);
    const whole = await readFile(path);
    await truncate(path, whole.length - 10);
    await machine.startAgent();
    await until("it is noticed", () => agent()?.phase.state === "available");
    expect(machine.boots).toEqual(["1.0.0"]);
    await writeFile(path, whole);
    await until("2.0.0 runs", () => isIdleOn("2.0.0"));
  });
});

it("reports a full disk without damage, and continues when there is space", async () => {
  const config = join(machine.root, "ostree/repo/config");
  const before = await readFile(config, "utf8");
  await writeFile(config, before.replace("[core]\n", "[core]\nmin-free-space-size=9000TB\n"));
  await publisher.publish("2.0.0");
  await until("it is noticed", () => agent()?.phase.state === "available");
  expect(note()).toMatch(/no space below .* then try again/s);
  expect(machine.boots).toEqual(["1.0.0"]);
  await writeFile(config, before);
  await until("2.0.0 runs", () => isIdleOn("2.0.0"));
});

it("says in its status that it cannot save its state", async () => {
  const { api, socket } = await machine.serve();
  await mkdir(join(machine.root, "state.json.new")); // in the way of the file that replaces the state
  await publisher.publish("2.0.0");
  const client = new AgentClient(socket);
  const cannotSave = async () => (await client.status()).note?.includes("cannot write") === true;
  await eventually(cannotSave, { what: "the status has the reason", timeoutMs: 100_000 });
  expect(machine.boots).toEqual(["1.0.0"]);
  await api[Symbol.asyncDispose]();
});

async function findLargest(repo: string): Promise<string> {
  const { readdir, stat } = await import("node:fs/promises");
  const files = (await readdir(join(repo, "objects"), { recursive: true })).filter((name) => name.endsWith(".filez"));
  const sized = await Promise.all(
    files.map(async (name) => ({ name, size: (await stat(join(repo, "objects", name))).size })),
  );
  const largest = sized.toSorted((a, b) => b.size - a.size)[0];
  return join(repo, "objects", largest?.name ?? "");
}

it("installs an update although the commit object of the running version is damaged", async () => {
  const { deployment } = machine.booted;
  const object = `${deployment.slice(0, 2)}/${deployment.slice(2, 64)}.commit`;
  await truncate(join(machine.root, "ostree/repo/objects", object), 5);
  await publisher.publish("2.0.0");
  await until("2.0.0 runs", () => isIdleOn("2.0.0"));
});
