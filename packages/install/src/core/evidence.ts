// What the contents of a disk prove about it. The installer and the planner of `--ssh` share these rules.

/** The type that blkid reports for a member of an md array. */
export const RAID_MEMBER = "linux_raid_member";
/** The types whose members on several disks have one UUID. */
const POOL_MEMBERS = [RAID_MEMBER, "zfs_member", "btrfs", "bcachefs"];
/** The types of an EFI system partition, in a GPT and in an MBR. */
const ESP_TYPES = ["c12a7328-f81f-11d2-ba4b-00a0c93ec93b", "0xef"];
/** The type of the partition in which GRUB for BIOS keeps its code. */
export const BIOS_BOOT_TYPE = "21686148-6449-6e6f-744e-656564454649";

export const BOOT_CODE_BYTES = 440;
/** `int 0x18`, with which a BIOS goes on to its next device. */
export const NOT_BOOTABLE = Uint8Array.of(0xcd, 0x18);
/** The offsets of the four partition entries in an MBR, and that of its signature. */
const ENTRIES_AT = [446, 462, 478, 494];
const SIGNATURE_AT = 510;
const ACTIVE = 0x80;
const PROTECTS_GPT = 0xee;

/** A partition or a whole disk, as lsblk or blkid describes it. Unknown values are empty. */
export interface Content {
  /** Its file system, or its header as a member of an array or a pool. */
  readonly type: string;
  readonly uuid: string;
  /** Its type in the partition table. */
  readonly partitionType?: string;
  /** The ID that it shares with other devices, if that is not its UUID, such as that of its volume group. */
  readonly pool?: string | undefined;
}

/** What a disk reports about itself. Unknown values are empty. */
interface Identified {
  readonly bytes: number;
  readonly serial: string;
  /** Its World Wide Name. */
  readonly wwn?: string;
}

/**
 * Reports whether two devices are paths to one disk. Neither identifier is enough alone: a RAID controller may give all
 * its volumes one serial number, and cheap SSDs may all have one WWN.
 */
export function isSameDisk(a: Identified, b: Identified): boolean {
  const pairs = [
    [a.serial, b.serial],
    [a.wwn, b.wwn],
  ];
  const known = pairs.filter(([first, second]) => first && second);
  return a.bytes === b.bytes && known.length > 0 && known.every(([first, second]) => first === second);
}

/** Reports whether a disk is one of these, or another path to one. */
export const isAmong = (disks: readonly Identified[], disk: Identified): boolean =>
  disks.some((each) => each === disk || isSameDisk(each, disk));

/** Returns the IDs of the arrays and pools that these contents are members of. */
export function listPools(contents: readonly Content[]): string[] {
  return contents.map(identifyPool).filter((id) => id !== "");
}

/** Reports whether several devices can rightly have the UUID of this content. */
export const isPoolMember = ({ type }: Content): boolean => POOL_MEMBERS.includes(type);

function identifyPool(content: Content): string {
  const { type, uuid, pool = "" } = content;
  if (isPoolMember(content)) return uuid;
  // blkid reports no ID for the arrays of most firmware, such as `isw_raid_member`, so all of one kind count as one.
  return type.endsWith("_raid_member") ? type : pool;
}

/** Reports whether a partition is an EFI system partition. If its type is unknown, any FAT may be one. */
export function isEsp({ type, partitionType = "" }: Content): boolean {
  return partitionType === "" ? type === "vfat" : ESP_TYPES.includes(partitionType.toLowerCase());
}

/** Reports whether a partition is meant for a boot loader. */
export const isForLoader = (content: Content): boolean =>
  isEsp(content) || content.partitionType?.toLowerCase() === BIOS_BOOT_TYPE;

/** Reports whether a first sector lists partitions, other than the one that protects a GPT. */
export const hasMbrEntries = (sector: Uint8Array): boolean =>
  isMbr(sector) && ENTRIES_AT.some((at) => sector[at + 4] !== 0 && sector[at + 4] !== PROTECTS_GPT);

const isMbr = (sector: Uint8Array): boolean => sector[SIGNATURE_AT] === 0x55 && sector[SIGNATURE_AT + 1] === 0xaa;

/** Reports whether a BIOS would start a system from a disk with this first sector. */
export function hasBootCode(sector: Uint8Array): boolean {
  if (!isMbr(sector)) return false;
  const code = sector.subarray(0, BOOT_CODE_BYTES);
  if (code.subarray(NOT_BOOTABLE.length).every((byte) => byte === 0)) return false;
  if (String.fromCharCode(...code).includes("GRUB")) return true;
  // parted and Windows also write code to data disks. It starts nothing unless a partition is marked for it.
  return ENTRIES_AT.some((at) => sector[at] === ACTIVE || sector[at + 4] === PROTECTS_GPT);
}
