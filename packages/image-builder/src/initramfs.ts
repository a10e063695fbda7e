import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { constants, zstdCompressSync } from "node:zlib";
import type { BaseLayer } from "./base.ts";
import { type CpioEntry, encodeCpio, readCpioFile } from "./cpio.ts";
import type { ImageDefinition } from "./definition.ts";
import { ImageBuildError } from "./errors.ts";
import { collectPrograms } from "./initramfs-programs.ts";
import { imagePaths } from "./manifest.ts";
import { type ModuleDependencies, moduleClosure, moduleName, parseModulesDep } from "./modules.ts";

const DIRECTORY = 0o040755;
const EXECUTABLE = 0o100755;
const FILE = 0o100644;
const SYMLINK = 0o120777;
const CHARACTER_DEVICE = 0o020600;

/** Applets of busybox that /init uses. */
const APPLETS = ["sh", "mount", "umount", "insmod", "usleep", "mkfifo", "mkdir", "ln", "crc32", "dd", "switch_root"];

/**
 * Builds the initramfs: a static busybox, `image/initramfs/init`, and a few modules with their dependencies. It is not compressed, since reading 2 MB
 * takes less time than unpacking, particularly under emulation. That for hardware has many more drivers, and is compressed.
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
  if (definition.initramfsHooks === undefined) return encodeCpio(entries);
  entries.push(
    { path: "hooks", mode: FILE, data: Buffer.from(definition.initramfsHooks) },
    ...(await forModprobe(modulesDir, [...modules, ...disks], dependencies)),
  );
  if (definition.initramfsSystemDisk !== undefined) {
    const { script, programs } = definition.initramfsSystemDisk;
    entries.push(
      { path: "system-disk.sh", mode: FILE, data: Buffer.from(script) },
      ...(await collectPrograms(base.rootfs, programs)),
    );
  }
  return Buffer.concat([await readFile(base.microcode), compressInitrd(encodeCpio(entries))]);
}

/** Compresses a part of an initramfs, with a checksum. The padding lets another part follow. */
export function compressInitrd(archive: Uint8Array): Uint8Array {
  const packed = zstdCompressSync(archive, {
    params: { [constants.ZSTD_c_compressionLevel]: 12, [constants.ZSTD_c_checksumFlag]: 1 },
  });
  return Buffer.concat([packed], Math.ceil(packed.length / 4) * 4);
}

/** Returns the files with which busybox's modprobe finds the drivers in /modules for a device. */
async function forModprobe(
  modulesDir: string,
  files: readonly string[],
  dependencies: ModuleDependencies,
): Promise<CpioEntry[]> {
  const names = new Set(files.map(moduleName));
  const nameOf = (file: string) => `${moduleName(file)}.ko`;
  const aliases = (await readFile(join(modulesDir, "modules.alias"), "utf8"))
    .split("\n")
    .filter((line) => names.has(line.split(" ")[2] ?? ""));
  const needs = files.map((file) => [`${nameOf(file)}:`, ...(dependencies.get(file) ?? []).map(nameOf)].join(" "));
  return [
    ...["lib", "lib/modules"].map((path) => ({ path, mode: DIRECTORY })),
    { path: `lib/modules/${basename(modulesDir)}`, mode: SYMLINK, data: Buffer.from("/modules") },
    { path: "modules/modules.alias", mode: FILE, data: Buffer.from(`${aliases.join("\n")}\n`) },
    { path: "modules/modules.dep", mode: FILE, data: Buffer.from(`${needs.join("\n")}\n`) },
  ];
}

/** Returns a module decompressed. Its signature is at the end of that content. */
export async function readModule(path: string): Promise<Uint8Array> {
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
