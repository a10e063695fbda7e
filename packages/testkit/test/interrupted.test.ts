import { readFileSync } from "node:fs";
import { eventually, startProcess } from "@keelson/testkit";
import { expect, it } from "vitest";

const START = `
  import { startProcess } from ${JSON.stringify(new URL("../src/index.ts", import.meta.url).href)};
  await using child = startProcess("sleep", ["600"]);
  console.log("started", child.pid);
  await child.exited;`;

it.each(["SIGINT", "SIGKILL"] as const)("programs of a test end when %s ends the test", async (signal) => {
  await using test = startProcess(process.execPath, ["--input-type=module", "--eval", START]);
  const pid = Number((await test.waitForLine(/^started (\d+)/))[1]);
  test.kill(signal);
  try {
    await eventually(() => !isRunning(pid), { what: `the end of ${pid}` });
  } finally {
    if (isRunning(pid)) process.kill(pid, "SIGKILL");
  }
  expect(await test.waitForExit()).toEqual({ code: null, signal });
});

function isRunning(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, "utf8"));
  } catch {
    return false;
  }
}
