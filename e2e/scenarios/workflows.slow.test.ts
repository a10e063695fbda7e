import { join } from "node:path";
import { condaProgram, runProcess } from "@keelson/testkit";
import { expect, it } from "vitest";
import { ROOT } from "../harness/tools.ts";

const actionlint = await condaProgram("actionlint");
if (!actionlint.ok) process.stdout.write(`skipped: the workflows of GitHub Actions: ${actionlint.reason}\n`);

it.skipIf(!actionlint.ok)("actionlint accepts the workflows", async () => {
  const program = join(actionlint.ok ? actionlint.bin : "", "actionlint");
  expect(await runProcess(program, [], { cwd: ROOT })).toMatchObject({ code: 0, stdout: "" });
});

it("lists the parts and the other groups as JSON for the workflows", async () => {
  const { stdout } = await runProcess(process.execPath, ["scripts/verify.ts", "--json"], { cwd: ROOT });
  expect(JSON.parse(stdout)).toEqual({
    parts: expect.arrayContaining(["quick", "tutorial"]),
    outside: expect.arrayContaining(["soak"]),
  });
});
