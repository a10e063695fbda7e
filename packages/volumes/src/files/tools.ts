import { run } from "@keelson/host/command";

/** Runs a program whose duration depends on the amount of data, so it has no timeout. Returns its output. */
export async function runTool(argv: readonly [string, ...string[]], signal?: AbortSignal): Promise<string> {
  return (await run(argv, { timeoutMs: Number.POSITIVE_INFINITY, signal })).stdout;
}

/** Deletes a file or a directory. Unlike Node's `rm`, it stops at other file systems and cannot be misled by a link that appears meanwhile. */
export async function removeTree(path: string, signal?: AbortSignal): Promise<void> {
  await runTool(["rm", "-rf", "--one-file-system", "--", path], signal);
}

/** Writes all changes in the file systems of some paths to the disk. */
export async function syncFileSystems(paths: readonly string[], signal?: AbortSignal): Promise<void> {
  await runTool(["sync", "--file-system", "--", ...paths], signal);
}
