// Records the boot partitions of a mirror in ../testdata/VERSION. Run it at the commit of a release:
//
//   node packages/boot/test/released/record-mirror.ts
//
// Both disks have version 1, and version 2 as the last good one. The first disk has missed the trial of version 3.
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { VERSION } from "@keelson/types";
import { SECTOR_BYTES } from "../../src/core/grubenv.ts";
import type { EspFs } from "../../src/esp-fs.ts";
import { formatRecord, MIRROR_PATHS } from "../../src/mirror/status.ts";
import { deployment, espWithOne } from "../fixtures.ts";
import { MIRROR_UUID, openDisks } from "./disks.ts";

const OUTPUT = join(import.meta.dirname, "../testdata", VERSION);

async function copyOut(esp: EspFs, directory: string, target: string): Promise<void> {
  await mkdir(target + directory, { recursive: true });
  for (const { name, isDirectory } of await esp.list(directory)) {
    const path = join(directory, name);
    if (isDirectory) await copyOut(esp, path, target);
    else await writeFile(target + path, (await esp.read(path)) as Uint8Array);
  }
}

for (const slot of [0, 1]) {
  const esp = await espWithOne({ stamp: { mirror: MIRROR_UUID, epoch: 2, generation: 1 } });
  await copyOut(esp, "/", join(OUTPUT, `esp-${slot}`));
  await writeFile(join(OUTPUT, `bootlog-${slot}`), new Uint8Array(8 * SECTOR_BYTES));
}
const second = await openDisks(OUTPUT, [0, 1], "keelson-1").writeTrial(deployment(2));
await openDisks(OUTPUT, [0, 1], second.id).markGood();
await openDisks(OUTPUT, [1], second.id).writeTrial(deployment(3));

const record = join(OUTPUT, "var", MIRROR_PATHS.recordInVar);
await mkdir(dirname(record), { recursive: true });
const disks = [0, 1].map((slot) => ({ id: `disk-${slot}`, serial: `S4X${slot + 1}`, model: "Samsung PM9A1" }));
await writeFile(record, formatRecord(disks));
