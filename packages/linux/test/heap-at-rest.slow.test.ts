import { fileURLToPath } from "node:url";
import { startProcess } from "@keelson/testkit";
import { expect, it } from "vitest";

it("returns unused heap memory when the process is idle", { timeout: 120_000 }, async () => {
  const program = fileURLToPath(new URL("heap-program.ts", import.meta.url));
  await using process_ = startProcess(process.execPath, [program], { name: "heap" });
  await process_.waitForLine(/^small$/, 90_000);
  expect((await process_.waitForExit()).code).toBe(0);
});
