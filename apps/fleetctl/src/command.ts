import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { withCluster } from "@keelson/admin-client/variables";
import { decodeText } from "@keelson/cli";
import { COMPLETE_COMMAND } from "./name-list.ts";
import { runProgram } from "./program.ts";

const COMPLETION_MS = 2_000;

const interrupted = new AbortController();
process.once("SIGINT", () => interrupted.abort());
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // The reader may close the pipe early: `fleetctl list-units | head -1`.
  if (["EPIPE", "ECONNRESET", "EOF"].includes(error.code ?? "")) process.exit();
  process.stderr.write(`cannot write to standard output: ${error.message}\n`);
  process.exit(1);
});

const argv = process.argv.slice(2);
// The shell waits for the names, so a cluster that does not answer must not hold it up.
if (argv[0] === COMPLETE_COMMAND) setTimeout(() => process.exit(), COMPLETION_MS).unref();
process.exitCode = await runProgram(argv, await withCluster("fleetctl", process.env, argv), {
  out: (text) => void process.stdout.write(text),
  err: (line) => void process.stderr.write(`${line}\n`),
  isWatched: process.stderr.isTTY === true,
  async readFile(path) {
    try {
      return decodeText(await readFile(path), path);
    } catch (error) {
      if (error instanceof Error && "code" in error && error.code === "ENOENT") return undefined;
      throw error;
    }
  },
  async quadletFiles(directory) {
    const { readQuadletFiles } = await import("@keelson/quadlet");
    return await readQuadletFiles([directory], {
      isRecursive: false,
      onError: (message) => void process.stderr.write(`WARNING: ${message}\n`),
    });
  },
  input: () => (process.stdin.isTTY ? undefined : process.stdin),
  streams: process,
  sleep: (ms) => sleep(ms, undefined, { signal: interrupted.signal }).catch(() => {}),
  nowMs: () => performance.now(),
  signal: interrupted.signal,
});
