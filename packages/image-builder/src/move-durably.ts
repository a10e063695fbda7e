import { mkdir, mkdtempDisposable, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { syncPath } from "@keelson/host/files";
import { pathExists } from "@keelson/host/optional";
import { runTool } from "./run-tool.ts";

/** Gives a file or directory its final name when its content is durable. Later builds use it without another check, also after a power cut. */
export async function moveDurably(work: string, target: string): Promise<void> {
  // One call for the whole file system: a root file system has ten thousands of files.
  await runTool(["sync", "--file-system", work]);
  await rename(work, target);
  await syncPath(dirname(target));
}

/**
 * Fills a temporary directory, gives it the path that `fill` returns, and returns that path. An error or interruption leaves nothing there.
 * An older directory at that path is replaced. One that a concurrent call has made stays, since it may be in use.
 * @param prefix begins the path of the temporary directory
 */
export async function makeDurably(prefix: string, fill: (work: string) => Promise<string>): Promise<string> {
  await mkdir(dirname(prefix), { recursive: true });
  await using work = await mkdtempDisposable(`${prefix}.work-`);
  const startedMs = (await stat(work.path)).ctimeMs;
  const target = await fill(work.path);
  if ((await pathExists(target)) && (await stat(target)).ctimeMs < startedMs)
    await rm(target, { recursive: true, force: true });
  try {
    await moveDurably(work.path, target);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOTEMPTY") throw error;
  }
  return target;
}
