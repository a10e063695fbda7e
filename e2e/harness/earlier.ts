import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { run } from "@keelson/host/command";

import { ROOT } from "./tools.ts";

/** A folder with a clone of an earlier release, or its commit. */
export const EARLIER = process.env["KEELSON_EARLIER"];

/** Returns a clone of an earlier release with its packages and its image. For a commit, makes one in `out/earlier`. */
export async function earlierClone(release: string): Promise<string> {
  const isCommit = /^[0-9a-f]{7,40}$/.test(release);
  const clone = resolve(ROOT, isCommit ? join("out/earlier", release) : release);
  if (isCommit) {
    if (!existsSync(clone))
      await run(["git", "clone", "--quiet", "--no-checkout", ROOT, clone], { cwd: ROOT, timeoutMs: 300_000 });
    await run(["git", "checkout", "--quiet", "--detach", release], { cwd: clone, timeoutMs: 300_000 });
  }
  await run([join(clone, "bin/osctl"), "build"], { cwd: clone, timeoutMs: 1_200_000 });
  return clone;
}
