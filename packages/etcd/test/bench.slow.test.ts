import { readFileSync } from "node:fs";
import { eventually, type ProcessHandle, startProcess } from "@keelson/testkit";
import { expect, it } from "vitest";

const SUBJECT = new URL("../bench/subject.ts", import.meta.url).href;
const BENCH = `
  import { startOurs } from ${JSON.stringify(SUBJECT)};
  await using etcd = await startOurs(1);
  console.log("measuring", process.pid);
  await new Promise((resolve) => setTimeout(resolve, 600_000));`;
const ARGS = ["--input-type=module", "--eval"];

it("an interrupted bench ends its members", async () => {
  await using bench = startProcess(process.execPath, [...ARGS, BENCH]);
  const { members } = await measuring(bench);
  bench.kill("SIGINT");
  await expectEnd(members);
  expect((await bench.waitForExit()).code).toBe(130);
});

it("a bench ends with its members when `npm run bench` ends", async () => {
  const start = `
    import { spawn } from "node:child_process";
    spawn(process.execPath, ${JSON.stringify([...ARGS, BENCH])}, { stdio: "inherit" });`;
  await using script = startProcess(process.execPath, [...ARGS, start, "scripts/bench.ts"]);
  const { pid, members } = await measuring(script);
  script.kill("SIGTERM");
  await expectEnd([pid, ...members]);
});

async function measuring(program: ProcessHandle): Promise<{ pid: number; members: number[] }> {
  const pid = Number((await program.waitForLine(/^measuring (\d+)/))[1]);
  const members = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ").map(Number);
  return { pid, members };
}

async function expectEnd(pids: readonly number[]): Promise<void> {
  try {
    await eventually(() => !pids.some(isRunning), { what: `the end of ${pids.join(", ")}` });
  } finally {
    for (const pid of pids.filter(isRunning)) process.kill(pid, "SIGKILL");
  }
}

function isRunning(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, "utf8"));
  } catch {
    return false;
  }
}
