// Names such as /dev/sdb, which the kernel hands out in the order in which disks answer. The next boot may differ.
import { describeContents } from "./choice.ts";
import { contentOf, isContent, type KnownDisk } from "./contents.ts";
import type { Erasure } from "./erasures.ts";
import { InstallError } from "./errors.ts";
import type { Layout } from "./layout.ts";

const LETTERED_NAME = /^(?<disk>\/dev\/(?<series>sd|vd)[a-z]+)(?<number>\d+)?$/;
const NUMBERED_NAME = /^(?<disk>\/dev\/(?<series>nvme|mmcblk)\d+(?:n\d+)?)(?:p(?<number>\d+))?$/;
/** The kernel names virtio disks in the order of their slots. */
const ORDERED_SERIES = "vd";

interface KernelName {
  /** The disks of one series can exchange their names. */
  readonly series: string;
  readonly disk: string;
  /** The number of the partition, unless it is the whole disk. */
  readonly number: number | undefined;
}

/** The medium of a live system. */
export interface Medium {
  /** Its device, which may be a partition. */
  readonly path: string;
  /** Whether it is still attached at the first boot, as after an unattended installation. */
  readonly stays: boolean;
}

/** The disks that compete for names at the first boot. */
export interface Competitors {
  readonly medium: Medium | undefined;
  /** The disks without the system, with what the installation leaves on them. */
  readonly dataDisks: readonly KnownDisk[];
  /** The disks that get the system, as they are before. */
  readonly targets: readonly (KnownDisk & { readonly layout?: Layout })[];
  /** A link that always leads to the same disk, by the path of that disk. */
  readonly links: ReadonlyMap<string, string>;
}

function parseKernelName(path: string | undefined): KernelName | undefined {
  if (path === undefined) return undefined;
  const { series, disk, number } = (LETTERED_NAME.exec(path) ?? NUMBERED_NAME.exec(path))?.groups ?? {};
  if (series === undefined || disk === undefined) return undefined;
  return { series, disk, number: number === undefined ? undefined : Number(number) };
}

export const partitionPath = (disk: string, number: number): string => `${disk}${/\d$/.test(disk) ? "p" : ""}${number}`;

const pathOn = (disk: string, number: number | undefined) =>
  number === undefined ? disk : partitionPath(disk, number);

/**
 * Returns the present path of the device that is expected to have a name at the first boot. The disks after a removed
 * medium move up by one letter.
 */
export function presentPathOf(path: string, medium: Medium | undefined): string {
  const name = parseKernelName(path);
  const freed = medium?.stays === false ? parseKernelName(medium.path) : undefined;
  if (name === undefined || name.series !== freed?.series || !LETTERED_NAME.test(path)) return path;
  // The kernel's order has sdz before sdaa.
  const order = name.disk.length - freed.disk.length || name.disk.localeCompare(freed.disk, "en");
  if (order < 0) return path;
  const prefix = `/dev/${name.series}`;
  return pathOn(prefix + nextLetters(name.disk.slice(prefix.length)), name.number);
}

/** Counts as the kernel does: `aa` follows `z`. */
function nextLetters(letters: string): string {
  if (letters === "") return "a";
  const head = letters.slice(0, -1);
  return letters.endsWith("z")
    ? `${nextLetters(head)}a`
    : head + String.fromCharCode(letters.charCodeAt(head.length) + 1);
}

/**
 * Refuses a kernel name that no system disk or data disk will have at the first boot, if the operator may have meant
 * the installer's drive, a disk whose name changes, or a disk that the installation erases.
 * @throws {InstallError}
 */
export function checkNameIsTaken(path: string, competitors: Competitors): void {
  const { medium, dataDisks, targets } = competitors;
  const name = parseKernelName(presentPathOf(path, medium));
  if (name === undefined) return;
  const disks = inSeries(name.series, [...targets, ...dataDisks]);
  if (disks.some((disk) => pathOf(disk) === name.disk)) return;
  const refuse = (problem: string) =>
    new InstallError(`the configuration uses ${path}, ${problem}. ${adviseLinks(disks, competitors)}`);
  const mediumName = parseKernelName(medium?.path);
  if (name.disk === mediumName?.disk) throw refuse("which is the installer's own drive");
  if (disks.some((disk) => pathOf(disk) === parseKernelName(path)?.disk))
    throw refuse("but that disk gets another name when you remove the installer's drive");
  const doubtful = inSeries(name.series, targets).find(hasData);
  if (doubtful !== undefined)
    throw refuse(
      `which no disk is called. If a disk is missing, that name may mean ${pathOf(doubtful)}, which the installation would erase`,
    );
}

/**
 * Checks that no data depends on which disk gets which name.
 *
 * @param erasures all that the configuration erases, with present paths
 * @throws {InstallError}
 */
export function checkErasures(erasures: readonly Erasure[], competitors: Competitors): void {
  const { medium, dataDisks, targets } = competitors;
  for (const erasure of erasures) {
    const name = parseKernelName(erasure.name);
    if (name === undefined) continue;
    if (name.series === ORDERED_SERIES && parseKernelName(medium?.path)?.series !== ORDERED_SERIES) continue;
    // It makes no difference if two devices exchange their names that have the same fate.
    const alike = erasures
      .filter(({ kind, group }) => kind === "wipe" || group === erasure.group)
      .map(({ path }) => path);
    const disks = inSeries(name.series, dataDisks);
    const isMeant = (disk: KnownDisk) =>
      alike.includes(pathOf(disk)) || alike.includes(pathOn(pathOf(disk), name.number));
    // The first boot refuses the system disk, except for the partitions that are kept on it.
    const kept = inSeries(name.series, targets).flatMap(({ layout }) => layout?.kept ?? []);
    const fitsKept = disks.length > 0 && kept.some(({ newNumber }) => newNumber === name.number);
    const mayHitOtherDisk = disks.some(hasData) && !disks.every(isMeant);
    if (fitsKept || mayHitOtherDisk)
      throw new InstallError(
        `the configuration can erase ${erasure.name}, but disks can exchange such names at any boot, so the wrong one could lose its data. ${adviseLinks(disks, competitors)}`,
      );
  }
}

function pathOf({ regions: [whole] }: KnownDisk): string {
  if (whole === undefined) throw new Error("a disk has no regions");
  return whole.path;
}

const inSeries = <Disk extends KnownDisk>(series: string, disks: readonly Disk[]): Disk[] =>
  disks.filter((disk) => parseKernelName(pathOf(disk))?.series === series);

const hasData = ({ regions, keptBy, isErased }: KnownDisk): boolean =>
  keptBy === "--leave" || (isErased !== true && regions.some(isContent));

function adviseLinks(disks: readonly KnownDisk[], { links }: Competitors): string {
  const lines = disks.map((disk) => {
    const contents = describeContents(disk.regions.filter(isContent).map(contentOf));
    return `\n  ${pathOf(disk)} (${contents}): ${links.get(pathOf(disk)) ?? "no link was found"}`;
  });
  return `Name the disk by its link in /dev/disk instead, and add -part1 for its first partition:${lines.join("")}`;
}
