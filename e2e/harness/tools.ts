import { fileURLToPath } from "node:url";
import { type RunOptions, type RunResult, run } from "@keelson/host/command";
import { scaled } from "@keelson/testkit";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** Runs one of the repository's programs from its sources. */
export async function runProgram(
  app: "etcdctl" | "fleetctl",
  args: readonly string[],
  options: Pick<RunOptions, "check"> = {},
): Promise<RunResult> {
  const argv = [process.execPath, `${ROOT}apps/${app}/src/main.ts`, ...args] as const;
  return await run(argv, { timeoutMs: scaled(60_000), maxOutputBytes: 16 << 20, cwd: ROOT, ...options });
}
