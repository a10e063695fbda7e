import { readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { listOptional } from "@keelson/host/optional";
import { fsyncPath, syncFiles } from "../repo/durable.ts";
import { copyTree } from "./copy-tree.ts";
import { type SysrootPaths, TEMPORARY } from "./layout.ts";

/**
 * Initializes the shared `/var` from a deployment's if it is empty. Later deployments do not change it. A crash leaves it empty
 * or complete. Reports whether it was initialized.
 */
export async function initVar(paths: SysrootPaths, deploymentPath: string): Promise<boolean> {
  const source = join(deploymentPath, "var");
  if ((await readdir(paths.var)).length > 0 || !(await hasEntries(source))) return false;
  const temporary = join(paths.state, `${TEMPORARY.var}new`);
  await rm(temporary, { recursive: true, force: true });
  const made = await copyTree(source, temporary);
  await syncFiles(temporary, made);
  // Replaces an empty directory atomically. Fails if another process has added files in the meantime.
  await rename(temporary, paths.var);
  await fsyncPath(paths.state);
  return true;
}

async function hasEntries(path: string): Promise<boolean> {
  return (await listOptional(path)).length > 0;
}
