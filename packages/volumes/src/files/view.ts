// Root reads volumes while containers change them. A container could swap a directory for a link to /etc between two system calls of
// rsync or restic, so they work on bind mounts on which the kernel follows no links.
import { lstat, mkdir, mkdtemp, open, readlink, realpath, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { ignoreMissing } from "@keelson/host/optional";
import { readMountTable } from "@keelson/host/proc";
import type { VolumeRef } from "../core/index.ts";
import { isBelow } from "../core/paths.ts";
import { resolvePath } from "./resolve.ts";

const O_PATH = 0o10000000;

/** A read-only mount of a volume. */
export interface View {
  readonly path: string;
  readonly isFile: boolean;
  /** `path`, and the mount points below it. */
  readonly mounts: readonly string[];
  /** Relative paths of directories whose contents are left out of listings and copies. */
  readonly excluded: readonly string[];
  /** Set if the path is on another computer. */
  readonly remote?: Remote | undefined;
}

/** Another computer that is reached over SSH. */
export interface Remote {
  /** Returns the command line that runs a command there. */
  wrap(argv: readonly string[]): [string, ...string[]];
  /** The flags with which rsync reaches it under the name `remote`. */
  readonly rsyncFlags: readonly string[];
  /** Returns the time of its clock, or a slightly earlier one. */
  nowMs(): number;
}

/** Returns the mount points inside a directory, parents first. */
export function listMountsBelow(path: string): string[] {
  return [...new Set(readMountTable().flatMap(({ mount }) => (isBelow(mount, path) ? mount : [])))].sort();
}

/** Mounts `source`, a path without links, at `target` until the stack is disposed. */
export async function bindMount(
  stack: AsyncDisposableStack,
  source: string,
  target: string,
  mode: "ro" | "rw",
): Promise<void> {
  for (const path of [source, ...listMountsBelow(source)]) {
    await using handle = await open(path, O_PATH);
    const pinned = `/proc/${process.pid}/fd/${handle.fd}`;
    if ((await readlink(pinned)) !== path) throw new Error(`${path} was replaced while it was opened`);
    const options = `bind,private,nosymfollow,nodev,nosuid,${mode}`;
    await run(["mount", "--no-canonicalize", "--no-mtab", "-o", options, pinned, target + path.slice(source.length)]);
    if (path === source)
      stack.defer(async () => {
        await run(["umount", "--no-canonicalize", "--no-mtab", "--lazy", target]);
      });
  }
}

/** Mounts a volume below `directory` until the stack is disposed. @throws Error if the volume does not exist */
export async function openView(
  stack: AsyncDisposableStack,
  volume: VolumeRef,
  directory: string,
  name = "data",
): Promise<View> {
  const source = resolvePath(volume.path);
  const found = await lstat(source).catch(ignoreMissing);
  if (found === undefined) throw new Error(`the volume ${volume.path} does not exist`);
  const isFile = found.isFile();
  if (!isFile && !found.isDirectory()) throw new Error(`the volume ${volume.path} is neither a directory nor a file`);
  const path = join(await mkdtemp(join(await realpath(directory), "view-")), name);
  await (isFile ? writeFile(path, "") : mkdir(path));
  await bindMount(stack, source, path, "ro");
  return { path, isFile, mounts: [path, ...listMountsBelow(path)], excluded: [] };
}
