import { existsSync, lstatSync, realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { makeDirectories } from "@keelson/host/files";
import { DiskConflict } from "../../core/disks/partitions.ts";
import { planOf } from "../../core/plan.ts";
import type { Config, Filesystem } from "../../core/schema.ts";
import { type DiskContext, runProgram } from "./program.ts";
import { readMounts, sysOf } from "./sysfs.ts";

export interface MountOptions extends DiskContext {
  /** The root directory of the machine. */
  readonly root: string;
}

/**
 * Mounts the file systems of a configuration below a root directory, so that `applyFiles` writes to them. The result unmounts them, in reverse
 * order. What is mounted already stays.
 */
export async function mountFilesystems(config: Config, options: MountOptions): Promise<AsyncDisposable> {
  await using mounted = new AsyncDisposableStack();
  mounted.defer(() => unmountFilesystems(config, options));
  for (const filesystem of mountedBy(config)) {
    const path = pathOf(filesystem, options);
    if (isMounted(filesystem, path)) continue;
    const { device, format = "", mountOptions } = filesystem;
    await makeDirectories(path, 0o755);
    options.log(`mounting ${device} at ${path}`);
    const flags = mountOptions.length === 0 ? [] : ["-o", mountOptions.join(",")];
    await runProgram(["mount", "-t", format, ...flags, device, path], options);
  }
  return mounted.move();
}

/** Unmounts the file systems of a configuration, inner ones first. */
export async function unmountFilesystems(config: Config, options: MountOptions): Promise<void> {
  for (const filesystem of mountedBy(config).toReversed()) {
    const path = join(realpathSync(options.root), filesystem.path ?? "");
    if (isMounted(filesystem, path)) await runProgram(["umount", path], {});
  }
}

const mountedBy = (config: Config): readonly Filesystem[] =>
  planOf(config).flatMap((step) => (step.does === "mount" ? [step.filesystem] : []));

/** Reports whether the device of a file system is mounted at a path, where something else may be mounted, too. */
const isMounted = ({ device }: Filesystem, path: string): boolean =>
  existsSync(device) && readMounts().findLast((mount) => mount.path === path)?.sys === sysOf(statSync(device).rdev);

/** Returns where a file system belongs. systemd does not mount at a path with links, so they are refused here already. */
function pathOf({ path = "" }: Filesystem, { root }: MountOptions): string {
  for (let at = path; at !== "/"; at = dirname(at)) {
    const found = lstatSync(join(root, at), { throwIfNoEntry: false });
    if (found !== undefined && !found.isDirectory())
      throw new DiskConflict(`nothing can be mounted at ${path}: ${at} is not a directory`);
  }
  return join(realpathSync(root), path);
}
