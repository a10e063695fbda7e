import { CONFIG_LABEL, OWN_PARTITIONS, PARTITION_NAMES, SECTOR_BYTES } from "@keelson/boot/core";
import type { PartitionEntry } from "@keelson/ignition/table";
import { formatSize } from "./choice.ts";
import { InstallError } from "./errors.ts";

/** Sectors in 1 MiB, to which partitions are aligned. The first and the last MiB of a disk are for its tables. */
export const ALIGNMENT = 2_048;

const LINUX_DATA = "0FC63DAF-8483-4772-8E79-3D69D8477DE4";

/** The partitions of a disk after an installation. */
export interface Layout {
  /** Those of the system. The first three are where the image has them, since GRUB for BIOS knows their places. */
  readonly own: readonly PartitionEntry[];
  /** Each with its number afterwards, which differs if the system needs its present one. */
  readonly kept: readonly (PartitionEntry & { readonly newNumber: number })[];
  readonly deleted: readonly PartitionEntry[];
}

export interface LayoutInput {
  readonly image: readonly PartitionEntry[];
  readonly present: readonly PartitionEntry[];
  readonly diskBytes: number;
  /** Names, numbers or GUIDs of partitions. */
  readonly keep: readonly string[];
  /** 0 without a configuration. */
  readonly configBytes: number;
}

/** Places the system at the start of a disk. Its root gets all space up to the first partition that is kept. @throws {InstallError} */
export function planLayout({ image, present, diskBytes, keep, configBytes }: LayoutInput): Layout {
  const root = image.find(({ name }) => name === PARTITION_NAMES.root);
  if (root === undefined || image.map(({ name }) => name).join() !== Object.values(PARTITION_NAMES).join())
    throw new InstallError("the image is no disk.img of osctl build");
  const kept = chooseKept(present, keep);
  const configSize = configBytes === 0 ? 0 : (4 + Math.ceil((2 * configBytes) / SECTOR_BYTES / ALIGNMENT)) * ALIGNMENT;
  const start = root.start + configSize;
  const needed = formatSize((start + root.size + ALIGNMENT) * SECTOR_BYTES);
  const blocker = kept.find((entry) => entry.start < start + root.size);
  if (blocker !== undefined)
    throw new InstallError(`cannot keep partition ${blocker.number}: the system needs the first ${needed} of the disk`);
  const end =
    Math.floor(Math.min(diskBytes / SECTOR_BYTES - ALIGNMENT, ...kept.map((entry) => entry.start)) / ALIGNMENT) *
    ALIGNMENT;
  if (end < start + root.size)
    throw new InstallError(`the disk is too small: it has ${formatSize(diskBytes)}, and the system needs ${needed}`);

  const config = { ...root, number: root.number + 1, name: CONFIG_LABEL, type: LINUX_DATA, size: configSize };
  const own = [...image.slice(0, -1), { ...root, start, size: end - start }, ...(configSize === 0 ? [] : [config])];
  let free = Math.max(config.number, ...kept.map(({ number }) => number));
  return {
    own: own.map((entry) => ({ ...entry, guid: undefined })),
    kept: kept.map((entry) => ({ ...entry, newNumber: entry.number > config.number ? entry.number : ++free })),
    deleted: present.filter((entry) => !kept.includes(entry)),
  };
}

/** Places the system on both disks of a mirror, with roots of one size. A name in `keep` need only exist on one of them. @throws {InstallError} */
export function planMirrorLayouts(inputs: readonly LayoutInput[]): Layout[] {
  const hasName = ({ present }: LayoutInput, word: string) => present.some((entry) => isNamed(entry, word));
  const layouts = inputs.map((input) => {
    const keep = input.keep.filter((word) => hasName(input, word) || !inputs.some((other) => hasName(other, word)));
    return planLayout({ ...input, keep });
  });
  // Disks of one nominal size differ a little, and a replacement may be the smaller one.
  const end =
    Math.floor((Math.min(...inputs.map(({ diskBytes }) => diskBytes)) * 0.99) / SECTOR_BYTES / ALIGNMENT) * ALIGNMENT;
  const size = Math.min(...layouts.map(rootOf).map((root) => Math.min(root.size, end - root.start)));
  return layouts.map((layout) => ({
    ...layout,
    own: layout.own.map((entry) => (entry === rootOf(layout) ? { ...entry, size } : entry)),
  }));
}

/** Places the partitions of a mirror's remaining disk on its new partner. @throws {InstallError} */
export function planReplacement(
  model: readonly PartitionEntry[],
  present: readonly PartitionEntry[],
  diskBytes: number,
): Layout {
  const own = model.filter(({ name }) => OWN_PARTITIONS.includes(name)).map((entry) => ({ ...entry, guid: undefined }));
  const { start, size } = rootOf({ own });
  const needed = (start + size + ALIGNMENT) * SECTOR_BYTES;
  if (diskBytes < needed)
    throw new InstallError(`the disk is too small: it has ${diskBytes} bytes, and the mirror needs ${needed}`);
  return { own, kept: [], deleted: present };
}

export function rootOf({ own }: Pick<Layout, "own">): PartitionEntry {
  const root = own.find(({ name }) => name === PARTITION_NAMES.root);
  if (root === undefined) throw new InstallError("the disk has no root partition");
  return root;
}

const isNamed = ({ name, number, guid }: PartitionEntry, word: string): boolean =>
  [name, String(number)].includes(word) || guid === word.toUpperCase();

function chooseKept(present: readonly PartitionEntry[], keep: readonly string[]): PartitionEntry[] {
  const unknown = keep.find((word) => !present.some((entry) => isNamed(entry, word)));
  // A misspelled name would cost the data.
  if (unknown !== undefined) {
    const names = present.map(({ number, name }) => `${number} ${name}`.trim()).join(", ");
    throw new InstallError(`there is no partition ${unknown} to keep; the disk has ${names || "no GPT partitions"}`);
  }
  const kept = present.filter((entry) => keep.some((word) => isNamed(entry, word)));
  const clash = kept.find(({ name }) => OWN_PARTITIONS.includes(name));
  if (clash !== undefined)
    throw new InstallError(
      `cannot keep partition ${clash.number}: the system has its own ${clash.name}; rename it with sfdisk --part-label`,
    );
  return kept;
}

/** Describes a layout, with a line for each partition. */
export function describeLayout({ own, kept, deleted }: Layout): string[] {
  const line = (verb: string, { number, name, size }: PartitionEntry) =>
    `  ${verb.padEnd(7)}${number} ${name.padEnd(16)}${formatSize(size * SECTOR_BYTES).padStart(9)}`;
  return [
    ...deleted.map((entry) => line("DELETE", entry)),
    ...kept.map(
      (entry) => line("keep", entry) + (entry.newNumber === entry.number ? "" : `, as number ${entry.newNumber}`),
    ),
    ...own.map((entry) => line("create", entry)),
  ];
}
