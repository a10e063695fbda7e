import { readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { runProcess } from "@keelson/testkit";
import { expect, it } from "vitest";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

it("the commands of docs/migrate/coreos.md succeed, and the last one prints what the page shows", async () => {
  const page = readFileSync(join(ROOT, "docs/migrate/coreos.md"), "utf8");
  const [, commands = "", shown = ""] = /```sh\n(.*?)```.*?```\n(.*?)```/s.exec(page) ?? [];
  const env = { ...process.env, PATH: [join(ROOT, "bin"), process.env["PATH"]].join(delimiter) };
  let printed = "";
  for (const command of commands.trim().split("\n")) {
    const { code, stdout, stderr } = await runProcess("sh", ["-c", command], { cwd: ROOT, env });
    expect(code, `${command}\n${stderr}`).toBe(0);
    printed = stdout + stderr;
  }
  expect(printed).toBe(shown);
});
