import { runProcess, scaled } from "@keelson/testkit";
import { expect, it } from "vitest";
import { ROOT } from "../harness/tools.ts";

const TIMEOUT_MS = 600_000;

it("the command references match the help of the programs", { timeout: scaled(TIMEOUT_MS) }, async () => {
  const args = ["scripts/command-reference.ts", "--check"];
  const { code, stderr } = await runProcess(process.execPath, args, { cwd: ROOT, timeoutMs: TIMEOUT_MS });
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
});
