import { applySteps, readEsp } from "../src/apply.ts";
import { decideBoot } from "../src/core/decide.ts";
import { formatGrubEntry } from "../src/core/entry-file.ts";
import { ESP_PATHS, grubEntryPath, kernelPaths } from "../src/core/layout.ts";
import type { MirrorStamp } from "../src/core/mirror.ts";
import { planTransition } from "../src/core/plan.ts";
import { readBootState } from "../src/core/read-state.ts";
import type { BootEntry, Firmware } from "../src/core/state.ts";
import { bootChecksum } from "../src/deployment.ts";
import { makeDirectories, writeDurably } from "../src/esp-fs.ts";
import { listKernelFiles } from "../src/kernels.ts";
import type { BootableDeployment } from "../src/port.ts";
import { SimEsp } from "../src/testing/index.ts";

export const hex = (n: number) => n.toString(16).repeat(64).slice(0, 64);

/** Returns deployment n, which has its own kernel. */
export const deployment = (n: number): BootableDeployment => ({
  id: `${hex(n)}.0`,
  path: String(n),
  version: `${n}.0.0`,
});
const kernelOf = (n: number) => new Uint8Array(2500).fill(n);
const initramfsOf = (n: number) => new Uint8Array(1200).fill(n + 100);
export const bootFiles = async (d: BootableDeployment) => {
  const n = Number(d.path);
  const [kernel, initramfs] = [kernelOf(n), initramfsOf(n)];
  return { kernel, initramfs, bootcsum: bootChecksum(kernel, initramfs), imageArguments: ["quiet", "panic=-1"] };
};

/** Returns an ESP whose only entry boots deployment 1. */
export async function espWithOne(options: { capacityBytes?: number; stamp?: MirrorStamp } = {}): Promise<SimEsp> {
  const esp = new SimEsp(options);
  await makeDirectories(esp, ESP_PATHS.entries);
  const files = await bootFiles(deployment(1));
  const { bootcsum } = files;
  for (const [path, content] of listKernelFiles(files)) await writeDurably(esp, path, content);
  const entry: BootEntry = {
    id: "keelson-1",
    number: 1,
    version: "1.0.0",
    deployment: deployment(1).id,
    bootcsum,
    options: `quiet ostree=/ostree/deploy/keelson/deploy/${deployment(1).id} keelson.entry=keelson-1`,
  };
  const target = { entries: [entry], view: { default: entry.id }, stamp: options.stamp };
  await applySteps(esp, planTransition(await readEsp(esp), target, { own: "bios", first: "own" }));
  return esp;
}

/** Returns the major version that a firmware would boot from this disk. Throws if its files are damaged. */
export async function whatBoots(esp: SimEsp, firmware: Firmware): Promise<number> {
  const { entry } = decideBoot(readBootState(await readEsp(esp)), firmware);
  const { kernel, initramfs } = kernelPaths(entry.bootcsum);
  const files = [await esp.read(kernel), await esp.read(initramfs)];
  if (bootChecksum(files[0] ?? new Uint8Array(), files[1] ?? new Uint8Array()) !== entry.bootcsum) {
    throw new Error(`${firmware} boots ${entry.id}, whose kernel is damaged`);
  }
  const grub = await esp.read(grubEntryPath(entry.id));
  if (firmware !== "uefi" && Buffer.from(grub ?? []).toString() !== formatGrubEntry(entry)) {
    throw new Error(`${firmware} boots ${entry.id}, whose file for GRUB is damaged`);
  }
  return Number(entry.version?.split(".")[0]);
}
