import { type RunOptions, run } from "@keelson/host/command";

/** Runs a program for disks, also from sbin, and returns its output. `variables` are added to its environment. */
export async function tool(
  argv: readonly [string, ...string[]],
  { variables, ...options }: RunOptions & { readonly variables?: Readonly<Record<string, string>> } = {},
): Promise<string> {
  const env = { ...process.env, ...variables, LC_ALL: "C", PATH: `${process.env["PATH"]}:/usr/sbin:/sbin` };
  return (await run(argv, { env, timeoutMs: Infinity, maxOutputBytes: 64 << 20, ...options })).stdout;
}
