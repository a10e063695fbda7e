import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { cp, mkdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { makeSpecs, ProcessProvider } from "@keelson/cluster";
import { EtcdClient } from "@keelson/etcd-client";
import { runProcess, startProcess, type TempDir, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { LoadProbe } from "../harness/load-probe.ts";
import { TestRegistry, webImage, whyNoRegistry } from "../harness/registry.ts";
import { formatEvent, Timeline } from "../harness/timeline.ts";
import { ROOT } from "../harness/tools.ts";
import { waitFor } from "../harness/wait.ts";
import { EtcdWriter } from "../harness/writer.ts";

// The checkers of the scenarios must detect failures.

const PATH = `${join(ROOT, "node_modules/.bin")}:${process.env["PATH"]}`;
const WAIT = { timeoutMs: 60_000 };

it("the load probe reports responses, failures and gaps", async () => {
  await using parts = new AsyncDisposableStack();
  const refusedAtMs: number[] = [];
  let requests = 0;
  const server = createServer((_, response) => {
    if (++requests > 20) return void response.end("up\n");
    refusedAtMs.push(Date.now());
    response.writeHead(503).end();
  });
  await once(parts.use(server).listen(0, "127.0.0.1"), "listening");
  const urls = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const probe = await LoadProbe.onHost(parts, new Timeline());
  const result = await probe.during({ urls, rate: 50 }, () => waitFor("30 requests", () => requests > 30, WAIT));
  expect(result.failures).toHaveLength(20);
  expect(result.answers).toEqual({ up: result.sent - 20 });
  expect(result.longestGapMs).toBeGreaterThanOrEqual(Math.max(...refusedAtMs) - Math.min(...refusedAtMs));
});

it("the writer finds every acknowledged write, and reports missing and older ones", async () => {
  await using provider = new ProcessProvider();
  const [machine] = await provider.start(makeSpecs("writer", 1));
  const endpoints = [machine?.etcdUrl ?? ""];
  const write = async (prefix: string, meanwhile: (client: EtcdClient) => Promise<unknown>) => {
    await using writer = new EtcdWriter({ endpoints, everyMs: 5, prefix });
    await waitFor("some writes", () => writer.acknowledged > 100, WAIT);
    await writer.stop();
    await using client = new EtcdClient({ endpoints });
    await meanwhile(client);
    return await writer.finish();
  };
  expect(await write("whole/", async () => {})).toMatchObject({ lost: [] });
  const tampered = await write("holes/", async (client) => {
    await client.delete("holes/7");
    await client.put("holes/8", "1");
  });
  expect(tampered.acknowledged).toBeGreaterThan(100);
  expect(tampered.lost.map((line) => line.split(":")[0])).toEqual(["holes/7", "holes/8"]);
});

it("the timeline prints an event a line, and finds events", () => {
  const lines: string[] = [];
  const timeline = new Timeline((line) => lines.push(line));
  timeline.add("m1", "reboots into v2");
  expect(lines[0]).toMatch(/^ +\d+\.\d s {2}m1 {7}reboots into v2$/);
  expect(timeline.find(/reboots/, "m1")).toHaveLength(1);
  expect(timeline.find(/reboots/, "m2")).toHaveLength(0);
  expect(formatEvent({ s: 75.06, who: "harness", what: "v2 is published" })).toBe(
    "   75.1 s  harness  v2 is published",
  );
});

it("npm test runs only the files that are named", async () => {
  const env = { ...process.env, KEELSON_DRY_RUN: "1" };
  const commandOf = async (...args: string[]) =>
    (await runProcess(process.execPath, [join(ROOT, "scripts/test.ts"), ...args], { env })).stdout
      .replaceAll(/\n.* skipped\n$|\n/g, " ")
      .trim();
  expect(await commandOf("packages/mvcc/src/store.test.ts", "-t", "compact")).toMatch(
    /^vitest run packages\/mvcc\/src\/store\.test\.ts -.* -t compact$/,
  );
  // A folder has its slow files but not its long ones, and a file can be named without its tier.
  expect(await commandOf("packages/cluster/test")).toMatch(/^(?!.*\.long\.).*\/container\.slow\.test\.ts /);
  expect(await commandOf("e2e/scenarios/soak.test.ts")).toMatch(/^vitest run e2e\/scenarios\/soak\.long\.test\.ts -/);
});

it("npm test ends with each failure and its reason, also of files and runs that were killed", async () => {
  await using dir = await tempDir("npm-test");
  const wait = "await new Promise(() => {});";
  const tests = {
    // Slow files run in a vitest of their own, after the quick ones.
    "test/run.slow.test.ts": `it("kills vitest", async () => { process.kill(process.ppid, "SIGKILL"); ${wait} });`,
    "test/bad.test.ts": `it("fails", () => { throw new Error("why\\nand more"); }); afterAll(async () => { ${wait} }, 1);`,
    "test/killed.test.ts": `it("is killed", async () => { process.kill(process.pid, "SIGKILL"); ${wait} });`,
    "test/later.test.ts": `it("rejects later", () => { void Promise.reject(new Error("nobody waits")); });`,
  };
  const test = await repositoryWith(dir, tests);
  const { code, stdout, stderr } = await test(["packages/x"]);
  const failures = [...stderr.matchAll(/^FAIL packages\/x\/(.*)\n +(.*)$/gm)].map(([, what, why]) => `${what}: ${why}`);
  expect(failures.toSorted()).toEqual([
    "test/bad.test.ts: fails: Error: why",
    "test/bad.test.ts: the file itself: HookTimeoutError: Hook timed out in 1ms.",
    expect.stringMatching(/^test\/killed\.test\.ts: the file itself: Worker exited unexpectedly with signal SIGKILL/),
    "test/later.test.ts: the file itself: Error: nobody waits",
    "test/run.slow.test.ts: the file itself: the run was killed while this file ran",
  ]);
  expect([code, stdout.trimEnd().split("\n").at(-1)]).toEqual([1, "1 passed, 5 failed, 0 skipped"]);
});

it("the slow tier repeats a failed file unless it tests durability, and in CI refuses skipped tests", async () => {
  await using dir = await tempDir("npm-test");
  const failsOnce = `import { mkdirSync } from "node:fs";
    it("fails once", () => { if (mkdirSync(import.meta.filename + ".ran", { recursive: true })) throw new Error("first"); });`;
  const test = await repositoryWith(dir, {
    "test/busy.slow.test.ts": failsOnce,
    "test/durability.slow.test.ts": failsOnce,
    "test/missing.slow.test.ts": `it.skipIf(true)("needs a program", () => {});`,
    "test/quick.test.ts": `it("is in another tier", () => { throw new Error("ran"); });`,
  });
  const { code, stdout, stderr } = await test(["slow"], { CI: "true" });
  expect(
    [...stderr.matchAll(/^(FLAKY|FAIL) packages\/x\/test\/(\w+)\S+: /gm)].map(([, what, name]) => `${what} ${name}`),
  ).toEqual(["FLAKY busy", "FAIL durability", "FAIL missing"]);
  expect([code, stdout.trimEnd().split("\n").at(-1)]).toEqual([1, "1 passed, 2 failed, 1 skipped"]);
});

const COMMIT = "git -c user.name=test -c user.email=test@example.com commit -qm change --allow-empty";

it("npm run verify records each part, counts a killed or skipping one as failed, and continues there", async () => {
  await using dir = await tempDir("verify");
  await using record = await tempDir("record");
  const mode = record.join("mode");
  await repositoryWith(dir, {
    "test/part.slow.test.ts": `import { readFileSync, writeFileSync } from "node:fs";
      const mode = readFileSync("${mode}", "utf8");
      writeFileSync(process.env.KEELSON_PAGES_READ, "docs/read.md\\n");
      it("runs", () => { if (process.env.KEELSON_DEPLOYS) throw new Error("inherited"); });
      it.skipIf(mode === "skip")("may hang", async () => {
        if (mode !== "hang") return;
        writeFileSync("${mode}", "hanging");
        await new Promise(() => {});
      });`,
  });
  // The real one would install the workspace and Debian's packages.
  await writeFile(
    dir.join("scripts/bootstrap.mjs"),
    `if (process.argv.splice(2, 1)[0] === "test") await import("./test.ts");`,
  );
  await writeFile(dir.join(".gitignore"), "*\n!changed\n");
  const git = async (script: string) =>
    expect(await runProcess("sh", ["-ec", script], { cwd: dir.path })).toMatchObject({ code: 0 });
  await git(`git init -q; ${COMMIT}`);
  const env = { ...process.env, PATH, KEELSON_RECORD: record.path, KEELSON_DEPLOYS: "1" };
  const script = dir.join("scripts/verify.ts");
  const verify = (...args: string[]) => runProcess(process.execPath, [script, ...args], { env, timeoutMs: 180_000 });
  const isDue = async () => (await verify("--dry-run")).stdout.includes("slow-packages");
  const runIn = async (how: string, ...args: string[]) => {
    await writeFile(mode, how);
    return await verify("slow-packages", ...args);
  };

  expect(await runIn("skip")).toMatchObject({ code: 1, stdout: expect.stringMatching(/^FAIL .*\n +skipped 1 tests/m) });
  expect(await isDue()).toBe(true);
  expect(await runIn("pass")).toMatchObject({ code: 0, stdout: expect.stringContaining("INCOMPLETE: 1 of") });
  expect(await isDue()).toBe(false);
  expect(await verify("--check")).toMatchObject({ code: 1 });

  await writeFile(mode, "hang");
  await using hanging = startProcess(process.execPath, [script, "slow-packages"], { env });
  await expect.poll(() => readFile(mode, "utf8")).toBe("hanging");
  // This is all that a power cut would leave.
  expect((await verify("--list")).stdout).toMatch(/^slow-packages .* failed at .*not finished$/m);
  process.kill(hanging.pid, "SIGTERM");
  expect(await hanging.waitForExit()).toMatchObject({ code: 1 });
  expect(await isDue()).toBe(true);
  expect(await runIn("hang", "--minutes=0.05")).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("the deadline"),
  });

  await writeFile(dir.join("changed"), "");
  expect(await runIn("pass")).toMatchObject({ code: 0, stdout: expect.stringContaining("with uncommitted changes") });
  await rm(dir.join("changed"));
  expect(await isDue()).toBe(true);

  // The part reads the READMEs of the packages and one page of the manual.
  const commitPage = async (page: string) => {
    await mkdir(dirname(dir.join(page)), { recursive: true });
    await writeFile(dir.join(page), randomUUID());
    await git(`git add --force ${page}; ${COMMIT}`);
  };
  for (const page of ["docs/read.md", "packages/x/README.md"]) {
    expect(await runIn("pass")).toMatchObject({ code: 0 });
    await commitPage("docs/unread.md");
    expect(await isDue()).toBe(false);
    await commitPage(page);
    expect(await isDue()).toBe(true);
  }
});

/** Makes a repository with the scripts of this one and a package `x` with some tests. Returns a function that runs `npm test` there. */
async function repositoryWith(dir: TempDir, tests: Readonly<Record<string, string>>) {
  for (const path of ["scripts", "vitest.config.ts", "package.json"])
    await cp(join(ROOT, path), dir.join(path), { recursive: true });
  await symlink(join(ROOT, "e2e/node_modules"), dir.join("node_modules"));
  await mkdir(dir.join("packages"));
  for (const name of ["host", "testkit", "types"])
    await symlink(join(ROOT, "packages", name), dir.join("packages", name));
  for (const [path, text] of Object.entries(tests)) {
    await mkdir(dirname(dir.join("packages/x", path)), { recursive: true });
    await writeFile(dir.join("packages/x", path), `import { afterAll, it } from "vitest";\nvoid afterAll;\n${text}\n`);
  }
  const env = { ...process.env, PATH };
  return (args: readonly string[], more: Record<string, string> = {}) =>
    runProcess(process.execPath, [dir.join("scripts/test.ts"), ...args], {
      env: { ...env, ...more },
      timeoutMs: 180_000,
    });
}

const noRegistry = whyNoRegistry();
if (noRegistry !== undefined) process.stdout.write(`skipped: the registry of the scenarios: ${noRegistry}\n`);
it.skipIf(noRegistry !== undefined)("the registry keeps pushed images when it is killed", async () => {
  await using registry = await TestRegistry.start();
  await registry.push("web:1", { ...webImage("hello"), ballastBytes: 1_000_000 });
  await registry.restart();
  const { code, stdout, stderr } = await runProcess("skopeo", [
    "inspect",
    "--tls-verify=false",
    "--config",
    `docker://${registry.host}/web:1`,
  ]);
  expect(stderr).toBe("");
  expect(code).toBe(0);
  expect(JSON.parse(stdout).config).toMatchObject({
    Cmd: ["/bin/busybox", "httpd", "-f", "-v", "-p", "8080", "-h", "/www"],
    ExposedPorts: { "8080/tcp": {} },
  });
});
