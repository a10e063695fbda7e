import { mkdir, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { formatStatus } from "../src/commands/update-text.ts";
import { IDLE, ROLLED_BACK } from "../src/testing/status-views.ts";

const MAIN = join(import.meta.dirname, "../src/main.ts");

async function agent(answers: Record<string, [number, unknown]>) {
  const dir = await tempDir("osctl");
  const asked: string[] = [];
  const server = createServer((request, response) => {
    const what = `${request.method} ${request.url}`;
    asked.push(what);
    const [status, body] = answers[what] ?? [404, { kind: "not_found", value: `there is no ${request.url}` }];
    response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
  });
  const socket = dir.join("updated.sock");
  await new Promise<void>((resolve) => void server.listen(socket, resolve));
  return {
    asked,
    osctl: async (...args: string[]) => {
      const env = { ...process.env, UPDATED_SOCKET: socket };
      const { code, stdout, stderr } = await runProcess(process.execPath, [MAIN, "update", ...args], { env });
      return { code, stdout, stderr };
    },
    async [Symbol.asyncDispose]() {
      await new Promise((resolve) => server.close(resolve));
      await dir[Symbol.asyncDispose]();
    },
  };
}

it("prints the status as text and as JSON", async () => {
  await using a = await agent({ "GET /v1/status": [200, IDLE] });
  expect(await a.osctl("status")).toEqual({ code: 0, stdout: formatStatus(IDLE), stderr: "" });
  const json = await a.osctl("status", "-o", "json");
  expect(JSON.parse(json.stdout)).toEqual(IDLE);
});

it("waits for the result of check, but not of now and rollback", async () => {
  await using a = await agent({
    "POST /v1/check": [202, {}],
    "POST /v1/now": [202, {}],
    "POST /v1/rollback": [409, { kind: "refused", value: "there is no older deployment to go back to" }],
    "GET /v1/status": [200, IDLE],
    "GET /v1/history": [200, { history: [ROLLED_BACK.last] }],
  });
  expect(await a.osctl("check")).toEqual({ code: 0, stdout: "1.0.0 is up to date\n", stderr: "" });
  expect((await a.osctl("now")).stdout).toBe("checking for an update; follow it with: osctl update status\n");
  expect(await a.osctl("rollback")).toEqual({
    code: 3,
    stdout: "",
    stderr: "osctl: rollback is refused: there is no older deployment to go back to\n",
  });
  expect((await a.osctl("history")).stdout).toMatch(/^2026-11-25 17:00:00 UTC {2}rolled back from 2\.0\.0/);
  expect(a.asked).toEqual(["POST /v1/check", "GET /v1/status", "POST /v1/now", "POST /v1/rollback", "GET /v1/history"]);
});

it("allows a denied version, and mentions a denial of the cluster", async () => {
  const denied = ROLLED_BACK.denied.map((d) => ({ ...d, scope: "cluster" }));
  await using a = await agent({
    "POST /v1/allow?version=2.0.0%2Bb": [409, { kind: "refused", value: "2.0.0+b is not denied on this machine" }],
    "POST /v1/allow?version=2.0.0": [202, {}],
    "GET /v1/status": [200, { ...ROLLED_BACK, denied }],
  });
  expect(await a.osctl("allow", "2.0.0+b")).toEqual({
    code: 3,
    stdout: "",
    stderr: "osctl: allow is refused: 2.0.0+b is not denied on this machine\n",
  });
  expect(await a.osctl("allow", "2.0.0")).toEqual({
    code: 0,
    stdout: "2.0.0 is allowed on this machine; follow it with: osctl update status\n",
    stderr: "osctl: the cluster still denies 2.0.0; to allow it there: locksmithctl allow 2.0.0\n",
  });
  expect(await a.osctl("allow")).toMatchObject({ code: 2, stdout: "" });
});

it("exits with 1 when updated does not run, and with 2 for an invalid command line", async () => {
  const run = async (...args: string[]) => await runProcess(process.execPath, [MAIN, "update", ...args]);
  const dead = await run("status", "--socket", "/nowhere/updated.sock");
  expect([dead.code, dead.stdout]).toEqual([1, ""]);
  expect(dead.stderr).toMatch(/^osctl: updated does not answer on \/nowhere\/updated\.sock; is it running/);
  const wrong = await run("status", "-o", "yaml");
  expect([wrong.code, wrong.stdout]).toEqual([2, ""]);
  expect(wrong.stderr).toContain("Allowed choices are text, json.");
  const help = await run("--help");
  expect([help.code, help.stderr]).toEqual([0, ""]);
  expect(help.stdout).toContain(
    "Exit codes: 0 success, 1 updated does not answer, 2 invalid command line, 3 updated refused",
  );
});

it("loads neither the image builder nor the agent", async () => {
  await using dir = await tempDir("osctl");
  await mkdir(dir.join("x"));
  const hook = dir.join("hook.mjs");
  await writeFile(
    hook,
    `import { registerHooks } from "node:module";
registerHooks({ load(url, context, next) { process.stderr.write(url + "\\n"); return next(url, context); } });`,
  );
  const args = ["--import", hook, MAIN, "update", "status", "--socket", "/nowhere"];
  const { stderr } = await runProcess(process.execPath, args);
  const loaded = stderr.split("\n").filter((line) => line.startsWith("file:"));
  expect(loaded.length).toBeGreaterThan(3);
  const heavy =
    /image-builder|packages\/(cluster|ostree|boot|locksmith|etcd-client|grpc|log)\/|commands\/index|driver\.ts/;
  expect(loaded.filter((line) => heavy.test(line))).toEqual([]);
});
