import { type RunOptions, run } from "@keelson/host/command";

/** Runs a program for disks, also from sbin, and returns its output. */
export async function tool(argv: readonly [string, ...string[]], options: RunOptions = {}): Promise<string> {
  const env = { ...process.env, LC_ALL: "C", PATH: `${process.env["PATH"]}:/usr/sbin:/sbin` };
  return (await run(argv, { env, timeoutMs: Infinity, maxOutputBytes: 64 << 20, ...options })).stdout;
}
