// The disks of a server: what is on them, how to describe them, and how to find them under another kernel.
import { SECTOR_BYTES } from "@keelson/boot/core";
import { type Disk, describeDisk, formatSize } from "../../core/choice.ts";
import { InstallError } from "../../core/errors.ts";
import { type Content, isForLoader, isSameDisk, listPools } from "../../core/evidence.ts";
import { type Block, withChildren } from "./blocks.ts";
import type { Survey } from "./survey.ts";

/** What identifies a disk under another kernel, which may name it differently. */
export interface DiskIdentity {
  readonly description: string;
  readonly bytes: number;
  /** Its serial number, its links in /dev/disk, and the ID of its partition table; the most reliable comes first. */
  readonly marks: readonly string[];
}

/** A disk of a server. */
export interface ServerDisk extends Disk {
  readonly identity: DiskIdentity;
  /** Its file systems, and the devices on it whose content is not visible. An empty disk has none. */
  readonly volumes: readonly Block[];
  /** The IDs of the arrays, pools and volume groups that it has a part of, whether or not they are assembled. */
  readonly pools: readonly string[];
  /** Whether the root of the running system is on it. */
  readonly hasRoot: boolean;
  /** Whether the firmware could start an installed system from it. */
  readonly isBootable: boolean;
}

export type Hardware = Pick<Survey, "blocks" | "aliases">;

export function disksOf({ blocks, aliases }: Hardware): ServerDisk[] {
  const disks = blocks.filter(
    ({ type, size, kname }) => type === "disk" && size > 0 && !/^(?:z?ram|nbd|zd|fd)\d|boot\d$/.test(kname),
  );
  return disks.map((block) => {
    const links = [...aliases.keys()].filter((link) => aliases.get(link) === `/dev/${block.kname}`);
    const hasOwnSerial = !disks.some((other) => other !== block && other.serial && other.serial === block.serial);
    // udev makes these links from the serial number, and gives them to any disk that has it.
    const isReliable = (link: string) => hasOwnSerial || !/\/by-id\/(?!wwn-|nvme-eui)/.test(link);
    return diskOf(block, links.filter(isReliable));
  });
}

function diskOf(block: Block, links: readonly string[]): ServerDisk {
  const all = withChildren(block);
  const disk = {
    path: `/dev/${block.kname}`,
    bytes: block.size,
    model: block.model?.trim() ?? "",
    serial: block.serial?.trim() ?? "",
    wwn: block.wwn ?? "",
    transport: block.tran ?? "",
    contents: [],
  };
  const marks = [disk.serial && `serial ${disk.serial}`, ...links, block.ptuuid ? `table ${block.ptuuid}` : ""];
  const partitions = all.filter(({ type }) => type === "part");
  const hasLoader = block.hasBootCode === true || partitions.map(contentOf).some(isForLoader);
  return {
    ...disk,
    obstacle: describeObstacle(block),
    identity: { description: describeDisk(disk), bytes: disk.bytes, marks: marks.filter(Boolean) },
    volumes: isEmpty(block) ? [] : all.filter(isVolume),
    pools: all.flatMap(poolsOf),
    hasRoot: all.some(({ mountpoint }) => mountpoint === "/"),
    // The image of a disc, on a USB drive or as virtual media, is an installer.
    isBootable: hasLoader && block.fstype !== "iso9660",
  };
}

/** Returns why the system cannot be installed on a disk, or undefined if it can. */
function describeObstacle({ ro, "log-sec": sectorBytes }: Block): string | undefined {
  if (ro) return "is read-only";
  return sectorBytes === SECTOR_BYTES ? undefined : `has sectors of ${sectorBytes} bytes, not ${SECTOR_BYTES}`;
}

export const contentOf = ({ fstype, uuid, parttype, pool }: Block): Content => ({
  type: fstype ?? "",
  uuid: uuid ?? "",
  partitionType: parttype ?? "",
  pool,
});

function isEmpty(disk: Block): boolean {
  if (disk.hasBytes === true || disk.hasEntries === true) return false;
  return withChildren(disk).every(({ type, fstype, mountpoint }) => {
    // The device of multipathd shows the same bytes as its paths, so it is not content.
    const isWholeDisk = type === "disk" || type === "mpath";
    const hasSignature = Boolean(fstype) && fstype !== "mpath_member";
    return isWholeDisk && !hasSignature && !mountpoint;
  });
}

const isVolume = ({ children = [], hasInactiveVolumes }: Block): boolean =>
  children.length === 0 || hasInactiveVolumes === true;

function poolsOf(block: Block): string[] {
  const pools = listPools([contentOf(block)]);
  if (block.volumeGroup !== undefined) pools.push(block.volumeGroup);
  // lsblk lists an assembled device under each disk that it is built on.
  if (!["disk", "part"].includes(block.type)) pools.push(block.kname);
  return pools;
}

/** Reports whether two disks have parts of one array, pool or volume group. */
export const sharePool = (a: ServerDisk, b: ServerDisk): boolean => a.pools.some((id) => b.pools.includes(id));

/** Returns an indented line for each disk, with what is on it. Each line begins with a line break. */
export function formatDiskList(disks: readonly ServerDisk[]): string {
  const lines = disks.map((disk, i) => {
    const twin = disks.slice(0, i).find((earlier) => isSameDisk(earlier, disk));
    const remarks = [twin && `is another path to ${twin.path}`, disk.obstacle, disk.isBootable && "is bootable"];
    const head = [describeDisk(disk), remarks.filter(Boolean).join(" and ")].join(" ").trim();
    return `\n  ${head}: ${describeContents([disk]).join("; ") || "empty"}`;
  });
  return lines.join("");
}

/** Describes the file systems and other contents of disks, with the disks that each is on. */
export function describeContents(disks: readonly ServerDisk[], showsDisks = false): string[] {
  const found = new Map<string, { block: Block; on: Set<string> }>();
  for (const disk of disks)
    for (const block of disk.volumes)
      found.getOrInsert(block.kname, { block, on: new Set() }).on.add(disk.serial || disk.path);
  return Array.from(
    found.values(),
    ({ block, on }) => `${describeVolume(block)}${showsDisks ? ` on ${[...on].join(" and ")}` : ""}`,
  );
}

function describeVolume({ name, fstype, label, mountpoint, lastMount, size, fsused, hasInactiveVolumes }: Block) {
  const facts = [
    hasInactiveVolumes ? "inactive logical volumes" : (fstype ?? "unknown content"),
    label && `"${label}"`,
    mountpoint?.startsWith("/") && `at ${mountpoint}`,
    !mountpoint && lastMount && `last at ${lastMount}`,
    fsused ? `${formatSize(fsused)} used` : formatSize(size),
  ];
  return `${name} (${facts.filter(Boolean).join(", ")})`;
}

/**
 * Returns the path that a disk has in another system on the same server.
 * @throws {InstallError} unless exactly one disk fits
 */
export function findAgain({ description, bytes, marks }: DiskIdentity, hardware: Hardware): string {
  const disks = disksOf(hardware);
  const alike = disks.filter((disk) => disk.bytes === bytes);
  for (const mark of marks) {
    const [disk, ...others] = alike.filter(({ identity }) => identity.marks.includes(mark));
    if (disk !== undefined && others.length === 0) return disk.path;
  }
  throw new InstallError(`the live system does not find ${description}. It has:${formatDiskList(disks) || " no disk"}`);
}
