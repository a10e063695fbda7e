import { copyFile, lstat, mkdir, rename, rm, symlink, writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { IMAGE_ARGUMENTS_PATH } from "@keelson/boot";
import { ignoreMissing } from "@keelson/host/optional";
import { commitImage, imageRef } from "./build-repo.ts";
import { entriesBelow } from "./entries.ts";
import { makeInitramfs } from "./initramfs.ts";
import type { Parts } from "./prepare.ts";
import { removeTree } from "./programs.ts";
import { runTool } from "./run-tool.ts";

/** A commit in the build repository, and the initramfs in it. */
export interface MadeCommit {
  readonly checksum: string;
  readonly initramfs: Uint8Array;
}

/** Commits a root file system in the layout of a deployment. `work` is on the same file system, so that hard links are possible. */
export async function makeCommit(parts: Parts, rootfs: string, work: string): Promise<MadeCommit> {
  const { base, definition, progress, cacheDir, version, epoch, signal } = parts;
  const [left, ...more] = await machineFiles(rootfs);
  if (left !== undefined) {
    const files = more.length === 0 ? left : `${left} and ${more.length} more files`;
    progress.warn(
      `${files} will be missing on machines, where such directories are links into /var: install below /usr`,
    );
  }
  const initramfs = await makeInitramfs(base, definition);
  progress.step("commit the tree");
  const tree = join(work, "tree");
  const { kernelVersion, kernel } = base;
  const { kernelArguments } = definition;
  await makeTree({ rootfs, target: tree, kernelVersion, kernel, initramfs, kernelArguments });
  const ref = imageRef(definition.settings.name, "build");
  const { checksum, bytesWritten } = await commitImage({ cacheDir, tree, ref, version, epoch, signal });
  progress.detail(`commit ${checksum}: ${Math.round(bytesWritten / 1000)} kB are new`);
  await removeTree(tree);
  return { checksum, initramfs };
}

/** Top-level entries of a deployment: mount points, and links to /var for data of the machine. */
const FOLDERS = ["boot", "dev", "efi", "proc", "run", "sys", "sysroot", "tmp", "var"];
const LINKS: Readonly<Record<string, string>> = {
  home: "var/home",
  media: "run/media",
  mnt: "var/mnt",
  opt: "var/opt",
  ostree: "sysroot/ostree",
  root: "var/roothome",
  srv: "var/srv",
  "usr/local": "../var/usrlocal",
};

interface TreeOptions {
  /** Root file system for containers. */
  readonly rootfs: string;
  readonly target: string;
  readonly kernelVersion: string;
  readonly kernel: string;
  readonly initramfs: Uint8Array;
  readonly kernelArguments: string;
}

/**
 * Creates the tree to commit, from hard links: the defaults of /etc in /usr/etc, an empty /var, links to it for data of the machine, and kernel and
 * initramfs beside the modules.
 */
async function makeTree(options: TreeOptions): Promise<void> {
  const { rootfs, target } = options;
  await runTool(["cp", "-al", rootfs, target]);
  await rename(join(target, "etc"), join(target, "usr/etc"));
  for (const name of [...FOLDERS, ...Object.keys(LINKS)]) {
    await rm(join(target, name), { recursive: true, force: true });
  }
  for (const name of FOLDERS) await mkdir(join(target, name), { mode: 0o755 });
  for (const [name, to] of Object.entries(LINKS)) await symlink(to, join(target, name));
  await writeFile(join(target, IMAGE_ARGUMENTS_PATH), `${options.kernelArguments}\n`, { mode: 0o644 });
  const modules = join(target, "usr/lib/modules", options.kernelVersion);
  await copyFile(options.kernel, join(modules, "vmlinuz"));
  await writeFile(join(modules, "initramfs.img"), options.initramfs, {
    mode: 0o644,
  });
}

/** Returns the files that {@link makeTree} leaves out, because their directories belong to the machine. */
export async function machineFiles(rootfs: string): Promise<string[]> {
  const files: string[] = [];
  for (const name of Object.keys(LINKS)) {
    const directory = join(rootfs, name);
    if ((await lstat(directory).catch(ignoreMissing))?.isDirectory() !== true) continue;
    for (const entry of await entriesBelow(directory)) {
      if (entry.isFile()) files.push(`/${relative(rootfs, join(entry.parentPath, entry.name))}`);
    }
  }
  return files;
}
