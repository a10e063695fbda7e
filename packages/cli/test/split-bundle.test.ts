import { mkdir, readdir, readFile, stat, truncate, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { runProcess, startProcess, type TempDir, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const BUNDLE = join(import.meta.dirname, "../../../scripts/bundle.ts");

/** Bundles the program `late`, whose first module is `late.ts`, and returns its path. */
async function bundle(app: TempDir, bundleSplit: true | "archive", files: Record<string, string>): Promise<string> {
  const manifest = JSON.stringify({ type: "module", bundleSplit, bin: { late: "late.ts" } });
  for (const [name, text] of Object.entries({ ...files, "package.json": manifest })) {
    await mkdir(dirname(app.join(name)), { recursive: true });
    await writeFile(app.join(name), text);
  }
  expect(await runProcess(process.execPath, [BUNDLE, app.path])).toMatchObject({ code: 0 });
  return app.join("dist/late.mjs");
}

it("a split bundle has the exports of a module of Node that it imports late, in files with its own name", async () => {
  await using app = await tempDir("app");
  const program = await bundle(app, true, {
    "late.ts": 'const https = await import("node:https"); console.log(new https.Agent().protocol);',
  });

  expect(await runProcess(process.execPath, [program])).toMatchObject({ stdout: "https:\n" });
  const owners = (await readdir(app.join("dist/chunks"))).map((name) => name.split("-")[0]);
  expect(new Set(owners)).toEqual(new Set(["late"]));
});

it("a split bundle has the named exports of a CommonJS package that it imports late", async () => {
  await using app = await tempDir("app");
  const program = await bundle(app, "archive", {
    "late.ts": 'const { answer } = await import("old"); console.log(answer);',
    "node_modules/old/package.json": '{ "name": "old", "version": "1.0.0" }',
    "node_modules/old/index.js": 'exports.answer = "named";',
  });

  expect(await runProcess(process.execPath, [program])).toMatchObject({ stdout: "named\n" });
  expect(await readFile(app.join("dist/chunks/late.chunks"), "utf8")).not.toContain(app.path);
});

it("a daemon loads the chunks of its own version after an upgrade has replaced its files", async () => {
  await using app = await tempDir("an app");
  const install = (version: string) =>
    bundle(app, "archive", {
      "late.ts": `
        const alive = setInterval(() => {}, 1_000);
        process.on("SIGHUP", async () => {
          console.log((await import("./part.ts")).version);
          clearInterval(alive);
        });
        console.log("ready");`,
      "part.ts": `export const version = "${version}";`,
    });
  await using daemon = startProcess(process.execPath, [await install("first")]);
  await daemon.waitForLine(/^ready$/);
  await install("second");
  daemon.kill("SIGHUP");

  expect((await daemon.waitForExit()).code).toBe(0);
  expect(daemon.output("stdout")).toContain("first");
});

it("an archived chunk finds files next to its program", async () => {
  await using app = await tempDir("app");
  const program = await bundle(app, "archive", {
    "late.ts": 'await import("./part.ts");',
    "part.ts": "console.log(import.meta.dirname);",
  });

  expect(await runProcess(process.execPath, [program])).toMatchObject({ stdout: `${dirname(program)}\n` });
});

it("a daemon names the remedy when its archive is incomplete", async () => {
  await using app = await tempDir("app");
  const program = await bundle(app, "archive", { "late.ts": 'console.log("started");' });
  const archive = app.join("dist/chunks/late.chunks");
  await truncate(archive, (await stat(archive)).size - 1);

  const { code, stderr } = await runProcess(process.execPath, [program]);
  expect(code).toBe(1);
  expect(stderr).toContain("Error: chunks/late.chunks is incomplete: install late again");
});
