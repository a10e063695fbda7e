import { applySteps, readEsp, removeDurably } from "../apply.ts";
import { parseEntryName } from "../core/entry-name.ts";
import { BootStateError } from "../core/errors.ts";
import { ESP_PATHS, grubEntryPath, kernelPaths } from "../core/layout.ts";
import type { MirrorStamp } from "../core/mirror.ts";
import { type BootTarget, planTransition } from "../core/plan.ts";
import { readBootState } from "../core/read-state.ts";
import type { BootEntry } from "../core/state.ts";
import type { EspFs } from "../esp-fs.ts";
import { writeVerifiedKernel } from "../kernels.ts";

/** Reads the entries that count on an ESP. A power cut can leave further ones, to which nothing refers. */
export async function readTarget(esp: EspFs): Promise<BootTarget> {
  const { entries, grub } = readBootState(await readEsp(esp));
  const good = entries.find(({ id }) => id === grub.default);
  if (good === undefined) return { entries: [], view: { default: undefined } };
  const trial = entries.find(({ id, number }) => id === grub.trial?.id && number > good.number);
  return {
    entries: entries.filter((entry) => entry.number <= good.number || entry === trial),
    view: trial === undefined ? { default: good.id } : grub,
  };
}

/**
 * Gives an ESP the entries of another one, and a stamp. Until the sector of its grubenv changes, it keeps its own
 * last good entry and its old stamp, so it can boot alone at every moment, and never wins too early.
 */
export async function catchUp(esp: EspFs, source: EspFs, stamp: MirrorStamp): Promise<void> {
  const target = await readTarget(source);
  if (target.entries.length === 0) throw new BootStateError("no entry on the ESP is known to be good");
  await removeNamesakes(esp, target.entries);
  const own = await readTarget(esp);
  const present = new Set(readBootState(await readEsp(esp)).entries.map(({ bootcsum }) => bootcsum));
  if (target.entries.some(({ bootcsum }) => !present.has(bootcsum))) {
    // Both sets of kernels would not fit.
    const needed = [own.view.default, own.view.trial?.id, ...target.entries.map(({ id }) => id)];
    const kept = { ...own, entries: own.entries.filter(({ id }) => needed.includes(id)) };
    await moveTo(esp, kept);
    for (const bootcsum of new Set(target.entries.map((entry) => entry.bootcsum)))
      if (!kept.entries.some((entry) => entry.bootcsum === bootcsum)) await copyKernel(esp, source, bootcsum);
  }
  await moveTo(esp, { ...target, stamp });
}

async function moveTo(esp: EspFs, target: BootTarget): Promise<void> {
  await applySteps(esp, planTransition(await readEsp(esp), target, { own: "bios", first: "own" }));
}

/** Removes the entries whose number the other ESP has given to another entry while this one was away. */
async function removeNamesakes(esp: EspFs, wanted: readonly BootEntry[]): Promise<void> {
  const listing = await readEsp(esp);
  for (const { id, number, options, bootcsum } of readBootState(listing).entries) {
    const namesake = wanted.find((entry) => entry.id === id);
    if (namesake === undefined || (namesake.options === options && namesake.bootcsum === bootcsum)) continue;
    await removeDurably(esp, grubEntryPath(id));
    for (const name of listing.entryFiles.keys())
      if (parseEntryName(name)?.number === number) await removeDurably(esp, `${ESP_PATHS.entries}/${name}`);
  }
}

async function copyKernel(esp: EspFs, source: EspFs, bootcsum: string): Promise<void> {
  const paths = kernelPaths(bootcsum);
  const [kernel, initramfs] = [await source.read(paths.kernel), await source.read(paths.initramfs)];
  if (kernel === undefined || initramfs === undefined)
    throw new BootStateError(`the other ESP has lost the kernel in ${paths.directory}`);
  await writeVerifiedKernel(esp, { kernel, initramfs, bootcsum });
}
