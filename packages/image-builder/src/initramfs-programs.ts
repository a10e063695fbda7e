import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { pathExists } from "@keelson/host/optional";
import type { CpioEntry } from "./cpio.ts";
import { parseReadelf } from "./elf.ts";
import { ImageDefinitionError } from "./errors.ts";
import { runTool } from "./run-tool.ts";

const LIBRARY_DIRECTORIES = ["/usr/lib/x86_64-linux-gnu", "/usr/lib/x86_64-linux-gnu/systemd"];

/** Returns programs of a root file system for an initramfs, with the libraries that they link to and with their directories. */
export async function collectPrograms(rootfs: string, paths: readonly string[]): Promise<CpioEntry[]> {
  const files = new Set(paths);
  // The loop also visits the libraries that it adds.
  for (const path of files) {
    if (!(await pathExists(rootfs + path)))
      throw new ImageDefinitionError(`initramfs/programs.txt: the image has no ${path}`);
    const [elf] = parseReadelf(`File: ${path}\n${await runTool(["readelf", "-d", rootfs + path])}`);
    for (const name of elf?.needs ?? []) files.add(await findLibrary(rootfs, name));
  }
  const directories = new Set([...files].flatMap(listParents));
  return [
    ...[...directories].sort().map((path) => ({ path: path.slice(1), mode: 0o040755 })),
    ...(await Array.fromAsync(files, async (path) => ({
      path: path.slice(1),
      mode: 0o100755,
      data: await readFile(rootfs + path),
    }))),
  ];
}

async function findLibrary(rootfs: string, name: string): Promise<string> {
  for (const directory of LIBRARY_DIRECTORIES)
    if (await pathExists(join(rootfs, directory, name))) return join(directory, name);
  throw new ImageDefinitionError(`initramfs/programs.txt: the image has no library ${name}`);
}

const listParents = (path: string): string[] =>
  dirname(path) === "/" ? [] : [dirname(path), ...listParents(dirname(path))];
