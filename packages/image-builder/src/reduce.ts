import { chmod, lstat, mkdir, readdir, readFile, rename, rm, symlink, writeFile } from "node:fs/promises";
import { basename, dirname, join, relative } from "node:path";
import { ignoreMissing, listOptional } from "@keelson/host/optional";
import type { ImageDefinition } from "./definition.ts";
import { missingLibraries, parseReadelf } from "./elf.ts";
import { entriesBelow } from "./entries.ts";
import { ImageBuildError } from "./errors.ts";
import { reduceFirmware } from "./firmware.ts";
import { isExcluded } from "./glob.ts";
import { moduleClosure, moduleName, parseModulesDep } from "./modules.ts";
import { runTool } from "./run-tool.ts";

/**
 * Removes what a node does not need from a root file system, and moves the needed modules of an unpacked kernel there. Files are only removed or replaced, never
 * modified, since they are hard links. Returns the kernel's version.
 */
export async function reduceRootfs(rootfs: string, kernelTree: string, definition: ImageDefinition): Promise<string> {
  await dropPackages(rootfs, definition.drop);
  await removeExcluded(rootfs, definition.excludes);
  await finishTree(rootfs);
  await linkAdminPrograms(rootfs);
  await checkLibraries(rootfs);
  const version = await installModules(kernelTree, rootfs, keptModules(definition));
  await reduceFirmware(rootfs, version);
  return version;
}

/** Returns the modules of the image, and those of its initramfs. */
export function keptModules({ modules, initramfsModules, initramfsDisks }: ImageDefinition): string[] {
  return [...modules, ...initramfsModules, ...initramfsDisks];
}

/** Moves the allowed modules and their dependencies to the tree, unchanged, so that their signatures stay valid. Returns the kernel's version. */
async function installModules(kernelTree: string, rootfs: string, allowed: readonly string[]): Promise<string> {
  const source = await findModules(kernelTree);
  const version = basename(source);
  const target = join(rootfs, "usr/lib/modules", version);
  await mkdir(dirname(target), { recursive: true });
  await rename(source, target);
  // kubeadm checks the options of the kernel.
  await rename(join(kernelTree, `boot/config-${version}`), join(target, "config"));
  await runTool(["chroot", rootfs, "depmod", version]);
  const builtin = new Set((await readFile(join(target, "modules.builtin"), "utf8")).split("\n").map(moduleName));
  const files = moduleClosure(allowed, parseModulesDep(await readFile(join(target, "modules.dep"), "utf8")), builtin);
  const keep = new Set(files);
  for (const entry of await entriesBelow(join(target, "kernel"))) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile() && !keep.has(relative(target, path))) await rm(path);
  }
  await runTool(["find", join(target, "kernel"), "-type", "d", "-empty", "-delete"]);
  await runTool(["chroot", rootfs, "depmod", version]);
  // modprobe reads only the .bin files. An initramfs needs modules.alias.
  for (const name of ["modules.symbols", "modules.builtin.modinfo"]) await rm(join(target, name), { force: true });
  return version;
}

async function findModules(kernelTree: string): Promise<string> {
  for (const dir of ["usr/lib/modules", "lib/modules"]) {
    const versions = await listOptional(join(kernelTree, dir));
    if (versions[0] !== undefined) return join(kernelTree, dir, versions[0]);
  }
  throw new ImageBuildError("the kernel package has no lib/modules folder");
}

/** Removes the files of packages. Empty directories stay, since other packages may need them. */
async function dropPackages(rootfs: string, names: readonly string[]): Promise<void> {
  const info = join(rootfs, "var/lib/dpkg/info");
  const lists = await readdir(info);
  for (const name of names) {
    const list = lists.find(
      (file) => file === `${name}.list` || (file.startsWith(`${name}:`) && file.endsWith(".list")),
    );
    if (list === undefined) continue; // Not a dependency in the versions of this mirror.
    for (const path of (await readFile(join(info, list), "utf8")).split("\n").filter(Boolean)) {
      const stat = await lstat(join(rootfs, path)).catch(ignoreMissing);
      if (stat !== undefined && !stat.isDirectory()) await rm(join(rootfs, path));
    }
  }
}

async function removeExcluded(rootfs: string, globs: readonly string[]): Promise<void> {
  for (const entry of await entriesBelow(rootfs)) {
    const path = join(entry.parentPath, entry.name);
    if (isExcluded(`/${relative(rootfs, path)}`, globs)) await rm(path, { recursive: true, force: true });
  }
}

/** The only program that a node needs with a setuid bit. */
const SUDO = "usr/bin/sudo";

/** Removes the other setuid bits, empties /dev, and creates the directories that OSTree needs. */
async function finishTree(rootfs: string): Promise<void> {
  const setuid = await runTool(["find", rootfs, "-xdev", "-type", "f", "-perm", "/6000", "-print0"]);
  for (const file of setuid.split("\0").filter((path) => path !== "" && path !== join(rootfs, SUDO)))
    await chmod(file, (await lstat(file)).mode & 0o0777);
  await runTool(["find", join(rootfs, "dev"), join(rootfs, "run"), join(rootfs, "tmp"), "-mindepth", "1", "-delete"]);
  await rm(join(rootfs, "etc/machine-id"), { force: true });
  await writeFile(join(rootfs, "etc/machine-id"), "");
  await symlink("../proc/self/mounts", join(rootfs, "etc/mtab")).catch(() => {});
}

/** Links the programs of /usr/sbin into /usr/bin. Units written for Fedora CoreOS and Flatcar call them there, such as /usr/bin/sysctl. */
async function linkAdminPrograms(rootfs: string): Promise<void> {
  const present = new Set(await readdir(join(rootfs, "usr/bin")));
  for (const name of await readdir(join(rootfs, "usr/sbin"))) {
    if (!present.has(name)) await symlink(`../sbin/${name}`, join(rootfs, "usr/bin", name));
  }
}

/** Checks that no required library was removed. */
async function checkLibraries(rootfs: string): Promise<void> {
  const files: string[] = [];
  const present = new Set<string>();
  for (const entry of await entriesBelow(join(rootfs, "usr"))) {
    present.add(entry.name);
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile() && (/\.so(\.|$)/.test(entry.name) || ((await lstat(path)).mode & 0o111) !== 0)) files.push(path);
  }
  // readelf exits with 1 because of scripts, but still prints the other files.
  const text = await runTool(["readelf", "-d", ...files], { okCodes: [0, 1] });
  const missing = missingLibraries(parseReadelf(text), present).map((line) => line.replace(rootfs, ""));
  if (missing.length > 0) {
    throw new ImageBuildError(
      `image/drop.txt or excludes.txt removes libraries that are needed: ${missing.slice(0, 20).join("; ")}`,
    );
  }
}
