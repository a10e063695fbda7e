import { spawn } from "node:child_process";
import { PassThrough } from "node:stream";
import { linesOf } from "@keelson/host/lines";

/** Starts a program with which the caller exchanges lines. `ended` resolves with the end of its error output. */
export function startChild([file, ...args]: readonly [string, ...string[]]) {
  const child = spawn(file, args);
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    errors = (errors + text).slice(-1_000);
  });
  child.on("error", (error) => {
    errors = error.message;
  });
  // A write fails if the program has ended, which the caller learns from the end of its output.
  child.stdin.on("error", () => {});
  // The buffer lets the program close even if nobody reads its last lines.
  const lines = linesOf(child.stdout.pipe(new PassThrough()));
  return {
    input: child.stdin,
    readLine: async () => (await lines.next()).value ?? undefined,
    ended: new Promise<string>((resolve) => child.once("close", () => resolve(errors.trim()))),
  };
}
