import { describe, expect, it } from "vitest";
import { run } from "../src/command.ts";

describe("run", () => {
  it("collects output and feeds input", async () => {
    const result = await run(["sh", "-c", "cat; exec 2>&1; echo err; exit 3"], { input: "hé", check: false });
    expect(result).toEqual({
      exitCode: 3,
      signal: undefined,
      stdout: "héerr\n",
      stderr: "",
      lastOutput: "héerr\n",
      truncated: false,
    });
  });

  it("reports the command, its exit status and its last output in the error", async () => {
    await expect(run(["sh", "-c", "echo why >&2; exit 3"])).rejects.toThrow(
      /^sh -c echo why >&2; exit 3 exited with status 3 after \d+ ms: why$/,
    );
    await expect(run(["/nonexistent"])).rejects.toMatchObject({
      code: "ERR_COMMAND",
      problem: "start",
      message: "failed to run /nonexistent",
    });
  });

  it("rejects with the same error when Node throws instead of reporting an event", async () => {
    const failure = { code: "ERR_COMMAND", problem: "start", message: "failed to run echo" };
    await expect(run(["echo", "x".repeat(200_000)])).rejects.toMatchObject(failure);
  });

  it("returns 128 plus the number of the signal that ended the command", async () => {
    expect(await run(["sh", "-c", "kill -SEGV $$"], { check: false })).toMatchObject({
      exitCode: 139,
      signal: "SIGSEGV",
    });
  });

  it("allows a timeout that is longer than Node's timers", async () => {
    expect((await run(["sh", "-c", "sleep 0.1; echo done"], { timeoutMs: 3_600_000_000 })).stdout).toBe("done\n");
  });

  it("stops waiting at the timeout, also for a child that holds the pipes open", async () => {
    await expect(run(["sh", "-c", "sleep 600 & sleep 600"], { timeoutMs: 100, ownGroup: true })).rejects.toThrow(
      "did not end within 100 ms",
    );
  });

  it("rejects with the signal's reason when aborted, before the start and after it", async () => {
    const signal = AbortSignal.timeout(50);
    await expect(run(["sleep", "600"], { signal, timeoutMs: Infinity })).rejects.toMatchObject({
      name: "TimeoutError",
    });
    await expect(run(["sleep", "600"], { signal: AbortSignal.abort(new Error("no")) })).rejects.toThrow("no");
  });

  it("keeps the start of long output, and the end of both streams", async () => {
    const result = await run(["sh", "-c", "yes | head -c 100000; echo end"], { maxOutputBytes: 10 });
    expect(result).toMatchObject({ stdout: "y\ny\ny\ny\ny\n", truncated: true });
    expect(result.lastOutput).toHaveLength(16 * 1024);
    expect(result.lastOutput).toMatch(/y\nend\n$/);
  });

  it("reports each line of standard error, the last one without a line feed too", async () => {
    const lines: string[] = [];
    await run(["sh", "-c", "printf 'one\\ntwo\\nthree' >&2"], { onStderrLine: (line) => lines.push(line) });
    expect(lines).toEqual(["one", "two", "three"]);
  });
});
