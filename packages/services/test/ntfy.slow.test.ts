import { join } from "node:path";
import { condaProgram, eventually, freePort, runProcess, startProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { startServer } from "./receiver-harness.ts";

const ntfy = await condaProgram("ntfy");
if (!ntfy.ok) process.stdout.write(`skipped: notifications through ntfy: ${ntfy.reason}\n`);

it.skipIf(!ntfy.ok)("publishes to a protected topic of a real ntfy", async () => {
  await using directory = await tempDir("ntfy");
  const [program, host] = [join(ntfy.ok ? ntfy.bin : "", "ntfy"), `127.0.0.1:${await freePort()}`];
  const env = {
    NTFY_AUTH_FILE: directory.join("users.db"),
    NTFY_AUTH_DEFAULT_ACCESS: "read-only",
    NTFY_PASSWORD: "p@ss",
  };
  await using _ = startProcess(program, ["serve", "--listen-http", host], { env });
  await eventually(
    () =>
      fetch(`http://${host}/v1/health`).then(
        ({ ok }) => ok,
        () => false,
      ),
    { timeoutMs: 60_000 },
  );
  await runProcess(program, ["user", "add", "--role=admin", "ops"], { env });
  const { stdout, stderr } = await runProcess(program, ["token", "add", "ops"], { env });
  const [server, receiver] = [
    await startServer(),
    { type: "ntfy", url: `http://${host}/ops`, label: "Büro 東京" } as const,
  ];
  const item = {
    problem: { kind: "service", name: "web", type: "ServiceDown", message: "語".repeat(500) },
    startedMs: 0,
  };

  await server.add(receiver);
  expect(await server.call()).toEqual({ error: "it answers with status 403" });
  await server.add({ ...receiver, token: /tk_\w+/.exec(stdout + stderr)?.[0] });
  expect(await server.call(item, item, item, item)).toBeUndefined();
  await server.add({ ...receiver, url: `http://ops:p%40ss@${host}/ops` });
  expect(await server.call({ ...item, endedMs: 1 })).toBeUndefined();

  const lines = (await (await fetch(`${receiver.url}/json?poll=1`)).text()).trim().split("\n");
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    {
      title: "Büro 東京: 4 problems found",
      priority: 4,
      tags: ["warning"],
      message: expect.stringContaining("3 more"),
    },
    { title: "Büro 東京: 1 problem resolved", message: `RESOLVED service web: ${item.problem.message}` },
  ]);
});
