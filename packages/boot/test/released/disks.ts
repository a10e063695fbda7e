import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { readEsp } from "../../src/apply.ts";
import { Bootlog, SectorFile } from "../../src/bootlog.ts";
import { decideBoot } from "../../src/core/decide.ts";
import { ESP_PATHS } from "../../src/core/layout.ts";
import { compareEsps } from "../../src/core/mirror.ts";
import { readBootState } from "../../src/core/read-state.ts";
import { MountedEsp } from "../../src/esp-fs.ts";
import { MirroredBootControl } from "../../src/mirror/control.ts";
import { MirroredSectors } from "../../src/mirror/sectors.ts";
import { bootFiles } from "../fixtures.ts";

export const MIRROR_UUID = "5d1c8a52-7b0e-4c3f-9a61-2f84e0b7c9d3";

/** Opens some disks of a mirror, on a machine that has booted `entry`. A disk is the files `esp-N` and `bootlog-N`. */
export function openDisks(directory: string, slots: readonly number[], entry: string): MirroredBootControl {
  const report = async (error: unknown) => {
    if (error !== undefined) throw error;
  };
  return new MirroredBootControl({
    mirror: MIRROR_UUID,
    cmdline: `keelson.entry=${entry} keelson.loader=grub`,
    bootlog: new Bootlog(new MirroredSectors(slots.map((slot) => new SectorFile(join(directory, `bootlog-${slot}`))))),
    readBootFiles: bootFiles,
    readImageArguments: async () => [],
    listEsps: async () => slots.map((slot) => ({ esp: new MountedEsp(join(directory, `esp-${slot}`)), report })),
  });
}

/** Returns the version that GRUB boots if these disks are present, and the firmware starts the first of them. */
export async function findBootVersion(directory: string, slots: readonly number[]): Promise<string | undefined> {
  const paths = slots.map((slot) => join(directory, `esp-${slot}`));
  const esps = await Promise.all(paths.map(async (path) => ({ path, env: await readFile(path + ESP_PATHS.grubenv) })));
  const [best] = esps.toSorted((a, b) => compareEsps(a.env, b.env));
  if (best === undefined) return undefined;
  return decideBoot(readBootState(await readEsp(new MountedEsp(best.path))), "bios").entry.version;
}
