import { readFile, stat, writeFile } from "node:fs/promises";
import { run } from "@keelson/host/command";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const LIBRARY = new URL("../scripts/rt-lib", import.meta.url).pathname;

it("adds a profile and variables to the configuration of a container with a very long command", async () => {
  await using dir = await tempDir("config");
  const args = ["sh", "-c", 'echo * "env":[ \\ %s é\n'.repeat(25_000)];
  const config = { process: { args, env: ["PATH=/bin"] }, hooks: { env: [] } };
  await writeFile(dir.join("config.json"), `${JSON.stringify(config)}\n`);
  const script = `. "$0"; RKT_PROFILE=own; complete_config '"A=* 1",' complete.json`;
  await run(["sh", "-euc", script, LIBRARY], { cwd: dir.path, timeoutMs: 60_000 });
  expect(JSON.parse(await readFile(dir.join("complete.json"), "utf8"))).toEqual({
    ...config,
    process: { args, apparmorProfile: "own", env: ["A=* 1", "PATH=/bin"] },
  });
  expect((await stat(dir.join("complete.json"))).mode & 0o777).toBe(0o600);
});
