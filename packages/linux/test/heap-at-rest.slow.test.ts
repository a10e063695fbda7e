import { fileURLToPath } from "node:url";
import { scaled, startProcess } from "@keelson/testkit";
import { expect, it } from "vitest";

it("returns unused heap memory when the process is idle", { timeout: scaled(120_000) }, async () => {
  const program = fileURLToPath(new URL("heap-program.ts", import.meta.url));
  await using process_ = startProcess(process.execPath, [program], { name: "heap" });
  await process_.waitForLine(/^small$/, 90_000);
  expect((await process_.waitForExit()).code).toBe(0);
});

it.each([
  ["compacts an idle heap by default", "default", true],
  ["leaves an idle heap alone after shrinkHeapAtRest", "shrink", false],
])("V8's memory reducer %s", { timeout: scaled(60_000) }, async (_title, argument, want) => {
  const program = fileURLToPath(new URL("idle-heap-program.ts", import.meta.url));
  // With these flags the reducer starts within a second, instead of after two minutes.
  const delays = ["--memory-reducer-delay-ms=100", "--gc-memory-reducer-start-delay-ms=100"];
  const flags = ["--expose-gc", "--memory-saver-mode", "--trace-memory-reducer", ...delays];
  await using process_ = startProcess(process.execPath, [...flags, program, argument], { name: "heap" });
  expect((await process_.waitForExit()).code).toBe(0);
  expect(process_.output("stdout").includes("Memory reducer: started GC")).toBe(want);
});

it.each([
  ["compiles a function after 40 calls by default", "default", "compiled"],
  ["still interprets a function after 40 calls after compileOnlyHotCode", "delay", "interpreted"],
])("V8 %s", { timeout: scaled(60_000) }, async (_title, argument, want) => {
  const program = fileURLToPath(new URL("hot-code-program.ts", import.meta.url));
  const flags = ["--allow-natives-syntax", "--no-baseline-batch-compilation", "--no-concurrent-sparkplug"];
  await using process_ = startProcess(process.execPath, [...flags, program, argument], { name: "heap" });
  expect((await process_.waitForExit()).code).toBe(0);
  expect(process_.output("stdout").trim()).toBe(want);
});
