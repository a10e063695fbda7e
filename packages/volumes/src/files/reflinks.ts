import { constants, copyFile, mkdir, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { escapePattern } from "../core/paths.ts";
import { listFiles } from "./listing.ts";
import { copyAttributes, requireRest } from "./rsync.ts";
import { runTool } from "./tools.ts";
import type { View } from "./view.ts";

/** Reports whether a copy in `directory` can share the blocks of a volume, as on XFS and btrfs. */
export async function canClone(view: View, directory: string): Promise<boolean> {
  if (view.mounts.length > 1 || (await stat(view.path)).dev !== (await stat(directory)).dev) return false;
  const probe = join(directory, "probe");
  await writeFile(probe, "x");
  const [outcome] = await Promise.allSettled([copyFile(probe, `${probe}.clone`, constants.COPYFILE_FICLONE_FORCE)]);
  return outcome.status === "fulfilled";
}

/** Copies a volume that is at rest with reflinks. @throws DisturbedError */
export async function cloneFiles(view: View, target: string, signal: AbortSignal): Promise<void> {
  // `auto`, because btrfs cannot clone a file that has copy-on-write turned off.
  const copy = ["cp", "--archive", "--reflink=auto"] as const;
  await requireRest(view, await listFiles(view, signal), signal, async () => {
    if (view.excluded.length === 0) {
      await runTool([...copy, "-T", view.path, target], signal);
      return;
    }
    // cp cannot exclude anything, so find descends towards the excluded directories, and hands it everything beside that way.
    const match = (path: string) => ["-path", `./${escapePattern(path)}`];
    const tests = view.excluded.flatMap((path) => [...match(path), "-prune", "-o"]);
    for (const path of view.excluded)
      for (let at = dirname(path); at !== "."; at = dirname(at)) tests.push(...match(at), "-o");
    await mkdir(target);
    const action = ["-prune", "-exec", ...copy, "--parents", "-t", target, "{}", "+"];
    await runTool(["env", "--chdir", view.path, "find", ".", "-mindepth", "1", ...tests, ...action], signal);
    await copyAttributes(view, { path: target }, signal);
  });
}
