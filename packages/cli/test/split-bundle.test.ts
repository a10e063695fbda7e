import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const BUNDLE = join(import.meta.dirname, "../../../scripts/bundle.ts");

it("a split bundle has the exports of a module of Node that it imports late, in files with its own name", async () => {
  await using app = await tempDir("app");
  const manifest = { type: "module", bundleSplit: true, bin: { late: "late.ts" } };
  await writeFile(app.join("package.json"), JSON.stringify(manifest));
  const program = 'const https = await import("node:https"); console.log(new https.Agent().protocol);';
  await writeFile(app.join("late.ts"), program);
  expect(await runProcess(process.execPath, [BUNDLE, app.path])).toMatchObject({ code: 0 });

  expect(await runProcess(process.execPath, [app.join("dist/late.mjs")])).toMatchObject({ stdout: "https:\n" });
  const owners = (await readdir(app.join("dist/chunks"))).map((name) => name.split("-")[0]);
  expect(new Set(owners)).toEqual(new Set(["late"]));
});
