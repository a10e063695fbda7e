import { chown, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { runTool } from "../src/run-tool.ts";
import { sourceVersion } from "../src/source.ts";

it("names the commit of a clone that belongs to another user than root", async ({ skip }) => {
  skip(process.getuid?.() !== 0, "only root can change the owner of a directory");
  await using dir = await tempDir("source");
  const git = (...args: string[]) => runTool(["git", "-C", dir.path, ...args], { env: { SUDO_UID: "" } });
  await writeFile(dir.join("package.json"), '{"version":"1.2.3"}');
  await git("init", "--quiet");
  await git("-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--quiet", "--allow-empty", "-m", "first");
  const commit = (await git("log", "-1", "--format=%h")).trim();
  for (const path of [dir.path, dir.join(".git")]) await chown(path, 1_000, 1_000);
  expect(await sourceVersion(dir.path)).toBe(`1.2.3+${commit}`);
});
