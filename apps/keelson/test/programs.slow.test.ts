import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import { text } from "node:stream/consumers";
import { freePort, type ProcessHandle, runProcess, startProcess, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readCommands, readReleased } from "./commands.ts";
import { ACCEPTED, PROGRAMS, type Program } from "./programs.ts";

const names = Object.keys(PROGRAMS);
const programOf = (name: string) => PROGRAMS[name] as Program;
let dir: TempDir;

beforeAll(async () => {
  dir = await tempDir("programs");
});
afterAll(() => dir[Symbol.asyncDispose]());

/** Every default address is replaced by a socket in the directory of the test; on `none.sock` nothing listens. */
function environment(etcd = "none.sock", agent = "none.sock"): Record<string, string> {
  const endpoint = `unix://${dir.join(etcd)}`;
  return {
    PATH: process.env["PATH"] ?? "",
    HOME: dir.path,
    TMPDIR: dir.path,
    NODE_COMPILE_CACHE: dir.join("compile-cache"),
    ETCDCTL_ENDPOINTS: endpoint,
    LOCKSMITHCTL_ENDPOINT: endpoint,
    LOCKSMITHD_ENDPOINT: endpoint,
    FLEETCTL_ENDPOINT: `unix://${dir.join(agent)}`,
    UPDATED_SOCKET: dir.join(agent),
  };
}

async function run(name: string, args: readonly string[], env = environment()) {
  const words = args.map((arg) => arg.replace("{dir}", dir.path));
  const { code, stdout, stderr } = await runProcess(process.execPath, [programOf(name).main, ...words], { env });
  return { code, stdout, stderr };
}

describe.each(names)("%s", (name) => {
  const { usageExit, typo, offline } = programOf(name);

  it.concurrent("prints its usage with --help", async () => {
    const { code, stdout, stderr } = await run(name, ["--help"]);
    expect([code, stderr]).toEqual([0, ""]);
    expect(stdout).toMatch(/usage/i);
    expect(stdout).toContain(name);
  });

  it.concurrent("ends quietly when nobody reads its output", async () => {
    const child = spawn(process.execPath, [programOf(name).main, "--help"], { env: environment() });
    child.stdout.destroy();
    const [stderr, [code]] = await Promise.all([text(child.stderr), once(child, "exit")]);
    expect([code, stderr]).toEqual([0, ""]);
  });

  it.concurrent("prints the same with --version and version", async () => {
    const [flag, command] = await Promise.all([run(name, ["--version"]), run(name, ["version"])]);
    expect(flag).toEqual({ code: 0, stdout: expect.stringMatching(/\b\d+\.\d+\.\d+\b/), stderr: "" });
    expect(flag.stdout).toContain(name);
    expect(command).toEqual(flag);
  });

  it.concurrent("rejects an unknown flag", async () => {
    const { code, stderr } = await run(name, ["--nosuch"]);
    expect(code).toBe(usageExit);
    expect(stderr).toMatch(/(unknown|not defined).*-nosuch/);
  });

  it.concurrent(`suggests a command for ${typo[0]}`, async () => {
    const { code, stderr } = await run(name, [typo[0]]);
    expect(code).toBe(name === "etcd" ? 1 : usageExit); // upstream's etcd reports an argument as an invalid flag
    expect(stderr).toMatch(new RegExp(`Did you mean (this\\?\\s+)?${typo[1]}\\b`));
  });

  it.concurrent("reports that no server answers", async ({ skip }) => {
    if ("none" in offline) return skip(offline.none);
    const { code, stdout, stderr } = await run(name, offline.args);
    expect([code, stdout]).toEqual([offline.exit, ""]);
    expect(stderr).toMatch(offline.error);
  });
});

describe("compatibility with earlier releases", () => {
  const released = readReleased();

  it.concurrent.each(Object.keys(released))("%s has all commands and flags that were released", async (name) => {
    const now = await readCommands((args) => run(name, args));
    const missing = Object.entries(released[name] ?? {}).flatMap(([path, words]) =>
      words.filter((word) => now.get(path)?.has(word) !== true).map((word) => `${path} ${word}`.trim()),
    );
    // A hidden alias is in no completion, but the parser asks for its value.
    for (const line of missing) expect((await run(name, line.split(" "))).stderr).toContain("argument missing");
  });

  it.concurrent.each(ACCEPTED)("accepts `%s`", async (line) => {
    const [name = "", ...args] = line.split(" ");
    const { code, stderr } = await run(name, [...args, "--help"]);
    expect([code, stderr]).toEqual([0, ""]);
  });
});

/** Sources the script in `$0` and prints what completes `version` of the program `$1`. */
const SHELLS = {
  bash: [
    "--norc",
    "-c",
    'source "$0"; f=$(complete -p "$1"); f=${f#*-F }; COMP_WORDS=("$1" ver); COMP_CWORD=1; ${f%% *}; echo "${COMPREPLY[@]}"',
  ],
  zsh: ["-f", "-c", 'source "$0"; [[ -n ${_comps[$1]} ]] && print version'],
  fish: ["--no-config", "-c", 'source $argv[1]; complete -C "$argv[2] ver"'],
} as const;

describe.each(Object.entries(SHELLS))("the completion for %s", (shell, args) => {
  const isMissing = spawnSync(shell, ["--version"]).status !== 0;
  if (isMissing) process.stdout.write(`skipped: ${shell} is not installed, so its completion scripts are not loaded\n`);

  it.skipIf(isMissing).concurrent.each(names)("of %s is loaded by the shell", async (name) => {
    const { code, stdout } = await run(name, ["completion", shell]);
    expect(code).toBe(0);
    const file = dir.join(`${name}.${shell}`);
    await writeFile(file, stdout);
    expect(await runProcess(shell, [...args, file, name], { env: environment() })).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^version\b/),
      stderr: "",
    });
  });
});

describe("JSON", () => {
  let etcd: ProcessHandle;
  let agent: Server;
  const env = () => environment("etcd.sock", "agent.sock");

  beforeAll(async () => {
    const peer = `http://127.0.0.1:${await freePort()}`;
    const client = `unix://${dir.join("etcd.sock")}`;
    const flags = [
      `--data-dir=${dir.join("etcd")}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
    ];
    etcd = startProcess(process.execPath, [programOf("etcd").main, ...flags], { name: "etcd", env: env() });
    // Answers as fleetd and updated do when there is nothing to report.
    agent = createServer((_request, response) => {
      response.setHeader("Content-Type", "application/json").end('{"machines":[],"history":[]}');
    }).listen(dir.join("agent.sock"));
    await etcd.waitForLine(/ready to serve client requests/, 60_000);
    const saved = await run("etcdctl", ["snapshot", "save", "{dir}/backup.db"], env());
    expect(saved).toMatchObject({ code: 0 });
  });
  afterAll(async () => {
    agent.close();
    await etcd[Symbol.asyncDispose]();
  });

  const printing = names.filter((name) => "args" in programOf(name).json);
  it.concurrent.each(printing)("%s prints it with -x json, -xjson and -x=json", async (name) => {
    const { json } = programOf(name);
    if ("none" in json) return;
    const spellings = [[json.flag, "json"], [`${json.flag}json`], [`${json.flag}=json`]];
    const results = await Promise.all(spellings.map((words) => run(name, [...json.args, ...words], env())));
    for (const { code, stdout, stderr } of results) {
      expect([code, stderr]).toEqual([0, ""]);
      expect(JSON.parse(stdout)).toBeTypeOf("object");
    }
  });
});
