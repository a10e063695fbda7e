import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { BaseLayer } from "./base.ts";
import { type CpioEntry, encodeCpio, readCpioFile } from "./cpio.ts";
import type { ImageDefinition } from "./definition.ts";
import { ImageBuildError } from "./errors.ts";
import { imagePaths } from "./manifest.ts";
import { moduleClosure, moduleName, parseModulesDep } from "./modules.ts";

const DIRECTORY = 0o040755;
const EXECUTABLE = 0o100755;
const FILE = 0o100644;
const SYMLINK = 0o120777;
const CHARACTER_DEVICE = 0o020600;

/** Applets of busybox that /init uses. */
const APPLETS = ["sh", "mount", "umount", "insmod", "usleep", "mkfifo", "mkdir", "ln", "crc32", "dd", "switch_root"];

/**
 * Builds the initramfs: a static busybox, `image/initramfs/init`, and a few modules with their dependencies. It is not compressed, since reading 2 MB
 * takes less time than unpacking, particularly under emulation.
 */
export async function makeInitramfs(base: BaseLayer, definition: ImageDefinition): Promise<Uint8Array> {
  const modulesDir = join(base.rootfs, "usr/lib/modules", base.kernelVersion);
  const builtin = new Set((await readFile(join(modulesDir, "modules.builtin"), "utf8")).split("\n").map(moduleName));
  const dependencies = parseModulesDep(await readFile(join(modulesDir, "modules.dep"), "utf8"));
  const modules = moduleClosure(definition.initramfsModules, dependencies, builtin);
  const optional = moduleClosure(definition.initramfsOptional, dependencies, builtin);
  const disks = moduleClosure(definition.initramfsDisks, dependencies, builtin).filter(
    (file) => !modules.includes(file),
  );
  const order = (files: readonly string[]) => Buffer.from(files.map((file) => `${moduleName(file)}.ko\n`).join(""));
  const entries: CpioEntry[] = [
    ...["bin", "dev", "proc", "sys", "run", "sysroot", "newroot", "modules", "modules/optional"].map((path) => ({
      path,
      mode: DIRECTORY,
    })),
    { path: "dev/console", mode: CHARACTER_DEVICE, rdev: { major: 5, minor: 1 } },
    // The shell opens /dev/null as the input of background jobs, before /dev is mounted.
    { path: "dev/null", mode: CHARACTER_DEVICE, rdev: { major: 1, minor: 3 } },
    { path: "bin/busybox", mode: EXECUTABLE, data: await readFile(base.busybox) },
    ...APPLETS.map((name) => ({ path: `bin/${name}`, mode: SYMLINK, data: Buffer.from("busybox") })),
    { path: "init", mode: EXECUTABLE, data: await readFile(definition.initramfsInit) },
    { path: "modules/order", mode: FILE, data: order(modules) },
    { path: "modules/disks", mode: FILE, data: order(disks) },
  ];
  const files = [
    ...[...modules, ...disks].map((file) => ["modules", file]),
    ...optional.map((file) => ["modules/optional", file]),
  ];
  for (const [directory, file = ""] of files) {
    const path = `${directory}/${moduleName(file)}.ko`;
    entries.push({ path, mode: FILE, data: await readModule(join(modulesDir, file)) });
  }
  return encodeCpio(entries);
}

/** Returns a module decompressed. Its signature is at the end of that content. */
async function readModule(path: string): Promise<Uint8Array> {
  if (!path.endsWith(".xz")) return await readFile(path);
  const { stdout } = await promisify(execFile)("xz", ["-dc", path], { encoding: "buffer", maxBuffer: 64 << 20 });
  return stdout;
}

/**
 * Returns the static busybox from the initramfs of a built image, for containers that must not depend on the host.
 * @throws {ImageBuildError} when the image has none
 */
export async function imageBusybox(imageDirectory: string): Promise<Uint8Array> {
  const { initramfs } = imagePaths(imageDirectory);
  const found = readCpioFile(await readFile(initramfs), "bin/busybox");
  if (found !== undefined) return found;
  throw new ImageBuildError(`${initramfs} has no bin/busybox: run osctl build again`);
}
