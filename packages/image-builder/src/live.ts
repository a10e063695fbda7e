import { mkdir, readFile, stat, writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { ignoreMissing, readOptional } from "@keelson/host/optional";
import type { BaseLayer } from "./base.ts";
import { type CpioEntry, encodeCpio } from "./cpio.ts";
import { type ImageDefinition, parseList } from "./definition.ts";
import { entriesBelow } from "./entries.ts";
import { compressInitrd, readModule } from "./initramfs.ts";
import { moduleClosure, moduleName, parseModulesDep } from "./modules.ts";

/** Directory in the image, without the first slash. As a part of the commit, it lets every published version become a live system. */
export const LIVE_PARTS_DIRECTORY = "usr/lib/keelson/live";

const DIRECTORY = 0o040755;
const EXECUTABLE = 0o100755;
const FILE = 0o100644;

/** What turns an image into a live system. */
export interface LiveParts {
  /** To be appended to the initramfs: `image/live`, and the modules that the initramfs lacks. */
  readonly initrd: Uint8Array;
  /** The names of the modules for hardware: all of them, and those with which the initramfs can find the system's disk. */
  readonly drivers: { readonly all: readonly string[]; readonly disks: readonly string[] };
}

/** Adds the {@link LiveParts} to a root file system. The sources up to 0.5.0 have none. */
export async function installLiveParts(rootfs: string, base: BaseLayer, definition: ImageDefinition): Promise<void> {
  const source = join(definition.directory, "live");
  const wanted = await readOptional(join(source, "modules.txt"));
  if (wanted === undefined || definition.settings.architecture !== "amd64") return;
  const modulesDir = join(base.rootfs, "usr/lib/modules", base.kernelVersion);
  const builtin = (await readFile(join(modulesDir, "modules.builtin"), "utf8")).split("\n");
  const dependencies = parseModulesDep(await readFile(join(modulesDir, "modules.dep"), "utf8"));
  const closure = (names: readonly string[]) => moduleClosure(names, dependencies, new Set(builtin.map(moduleName)));
  const present = closure([...definition.initramfsModules, ...definition.initramfsDisks]);
  const needed = closure(parseList(wanted));
  const entries: CpioEntry[] = [
    { path: "live.sh", mode: FILE, data: await readFile(join(source, "live.sh")) },
    { path: "modules/live", mode: FILE, data: Buffer.from(needed.map((file) => `${moduleName(file)}.ko\n`).join("")) },
    ...(await readTree(join(source, "files"), "live")),
  ];
  for (const file of needed.filter((each) => !present.includes(each)))
    entries.push({
      path: `modules/${moduleName(file)}.ko`,
      mode: FILE,
      data: await readModule(join(modulesDir, file)),
    });
  const driversIn = (files: Iterable<string>) =>
    [...files, ...builtin]
      .filter((file) => file.startsWith("kernel/drivers/"))
      .map(moduleName)
      .toSorted();
  const drivers: LiveParts["drivers"] = { all: driversIn(dependencies.keys()), disks: driversIn(present) };
  const target = join(rootfs, LIVE_PARTS_DIRECTORY);
  await mkdir(target, { recursive: true, mode: 0o755 });
  await writeFile(join(target, "initrd.img"), compressInitrd(encodeCpio(entries)), { mode: 0o644 });
  await writeFile(join(target, "drivers.json"), JSON.stringify(drivers), { mode: 0o644 });
}

/** Returns the parts in a root file system, or undefined if it has none. */
export async function readLiveParts(rootfs: string): Promise<LiveParts | undefined> {
  const initrd = await readFile(join(rootfs, LIVE_PARTS_DIRECTORY, "initrd.img")).catch(ignoreMissing);
  const drivers = await readLiveDrivers(rootfs);
  return initrd === undefined || drivers === undefined ? undefined : { initrd, drivers };
}

/** Returns the drivers that a root file system lists, or undefined if it has no {@link LiveParts}. */
export async function readLiveDrivers(rootfs: string): Promise<LiveParts["drivers"] | undefined> {
  const text = await readOptional(join(rootfs, LIVE_PARTS_DIRECTORY, "drivers.json"));
  return text === undefined ? undefined : JSON.parse(text);
}

/** Returns the entries of a directory, each after its parent, which the kernel does not create by itself. */
async function readTree(source: string, target: string): Promise<CpioEntry[]> {
  const entries: CpioEntry[] = [{ path: target, mode: DIRECTORY }];
  for (const entry of await entriesBelow(source)) {
    const file = join(entry.parentPath, entry.name);
    const path = join(target, relative(source, file));
    if (entry.isDirectory()) entries.push({ path, mode: DIRECTORY });
    else entries.push({ path, mode: (await stat(file)).mode & 0o100 ? EXECUTABLE : FILE, data: await readFile(file) });
  }
  return entries.toSorted((a, b) => (a.path < b.path ? -1 : 1));
}
