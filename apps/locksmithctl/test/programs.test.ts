import { symlink } from "node:fs/promises";
import { join } from "node:path";
import { runProcess, tempDir } from "@keelson/testkit";
import { VERSION } from "@keelson/types";
import { expect, it } from "vitest";

const MAIN = join(import.meta.dirname, "../src/main.ts");

it("runs as locksmithd when it is called by that name", async () => {
  await using dir = await tempDir("locksmith-names");
  const ctl = await runProcess(process.execPath, [MAIN, "-version"]);
  expect(ctl).toMatchObject({ code: 0, stdout: `locksmithctl version ${VERSION}\n`, stderr: "" });
  await symlink(MAIN, dir.join("locksmithd"));
  const daemon = await runProcess(process.execPath, [dir.join("locksmithd"), "-version"]);
  expect(daemon).toMatchObject({ code: 0, stdout: `locksmithd version ${VERSION}\n`, stderr: "" });
});

it("help does not load the etcd client", async () => {
  const code = `
    import { registerHooks } from "node:module";
    const loaded = [];
    registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) });
    process.argv = [process.argv[0], ${JSON.stringify(MAIN)}, "help"];
    process.on("exit", () => process.stderr.write(loaded.filter((url) => /grpc|etcd-client|packages\\/locksmith/.test(url)).join("\\n")));
    await import(${JSON.stringify(MAIN)});
  `;
  const { code: exitCode, stdout, stderr } = await runProcess(process.execPath, ["--input-type=module", "-e", code]);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: "" });
  expect(stdout).toMatch(/^NAME:\n\tlocksmithctl/);
});
