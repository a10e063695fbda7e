// Which disks get the system if the operator names none. Only empty disks qualify, and those that are known to contain
// nothing but the system that is being replaced.
import { BIOS_BOOT_TYPE, isAmong, isEsp } from "../../core/evidence.ts";
import type { Block } from "./blocks.ts";
import { contentOf, type ServerDisk, sharePool } from "./server-disks.ts";

/** Smaller disks, such as a cloud's configuration drive, are never proposed. */
const DISK_BYTES_MIN = 3e9;
/** Two disks of one nominal size differ by less. */
const EQUAL_SHARE = 0.99;
/** A file system that is mounted elsewhere, including /home and /var, counts as data. */
const SYSTEM_MOUNTS = ["/", "/usr", "/boot", "/boot/efi", "/efi"];
/** The partition types for GRUB's code and for the container of an MBR's logical partitions. */
const BOOKKEEPING_TYPES = [BIOS_BOOT_TYPE, "0x5", "0xf", "0x85"];
/** The labels under which a provider supplies settings to cloud-init. */
const CONFIG_LABELS = ["config-2", "cidata"];

/** The disks for the system, or the reason why the operator has to name them. */
export type Proposal = { readonly disks: readonly ServerDisk[] } | { readonly doubt: string };

/** @param excluded the disks that the operator has named with `--erase` or `--leave` */
export function proposeDisks(disks: readonly ServerDisk[], excluded: readonly ServerDisk[]): Proposal {
  const old = findOldSystem(disks);
  const free = disks.filter((disk) => !isAmong(excluded, disk));
  const others = disks.filter((disk) => !isAmong(old, disk));
  const replaced = free.filter((disk) => old.includes(disk));
  const doubt = replaced.length === 0 ? undefined : findDoubt(old, others);
  if (doubt !== undefined) return { doubt };

  const usable = withoutSecondPaths(free.filter(isUsable));
  const empty = usable.filter((disk) => others.includes(disk) && hasNoVolume(disk, disks));
  const own = withoutSecondPaths(replaced);
  const all = [...own, ...empty];
  // An empty disk becomes the second half of a mirror only if there is no further disk to choose from.
  const takesAll = own.length === 0 || (all.length === usable.length && isOneOrPair(all));
  const chosen = takesAll ? all : own;
  if (chosen.length === 0) return { doubt: "no usable disk is empty or is known to contain only the old system" };
  if (!isOneOrPair(chosen)) return { doubt: `${pathsOf(chosen)} are neither one disk nor two of the same size` };
  const rescueDoubt = findRescueDoubt(chosen, disks);
  return rescueDoubt === undefined ? { disks: chosen } : { doubt: rescueDoubt };
}

/**
 * Returns the disks of the running system. In a rescue system that runs from memory, those of the first bootable one.
 */
function findOldSystem(disks: readonly ServerDisk[]): ServerDisk[] {
  const running = disks.filter(({ hasRoot }) => hasRoot);
  const found = running.length > 0 ? running : disks.filter(({ isBootable }) => isBootable).slice(0, 1);
  // The loop also visits the disks that it adds.
  for (const disk of found) found.push(...disks.filter((other) => !found.includes(other) && sharePool(disk, other)));
  return disks.filter((disk) => found.includes(disk));
}

/** Returns why the disks of the old system cannot be erased without their names. */
function findDoubt(old: readonly ServerDisk[], others: readonly ServerDisk[]): string | undefined {
  const rivals = others.filter(({ isBootable }) => isBootable);
  if (rivals.length > 0) return `there is one system on ${pathsOf(old)}, and another one on ${pathsOf(rivals)}`;
  const unfit = old.find((disk) => !isUsable(disk));
  if (unfit !== undefined) return `the old system is on ${unfit.path}, which ${unfit.obstacle ?? "is too small"}`;
  const isRunning = old.some(({ hasRoot }) => hasRoot);
  // A boot loader can start a root on another disk, so only a running system proves which root is its own.
  const candidates = isRunning ? [] : others.filter(({ volumes }) => volumes.some(couldBeRoot));
  if (candidates.length > 0) return `the old system is not running, and could also be on ${pathsOf(candidates)}`;

  // If the system runs, a file system that it has not mounted is not a part of it.
  const placeOf = ({ mountpoint, lastMount }: Block) => (isRunning ? mountpoint : (mountpoint ?? lastMount));
  const isOfSystem = (volume: Block) => SYSTEM_MOUNTS.some((path) => path === placeOf(volume));
  const volumes = withoutSecondPaths(old).flatMap((disk) => disk.volumes);
  const data = volumes.find((volume) => !isOfSystem(volume) && !holdsNoData(volume));
  if (data !== undefined) return `${data.name} may contain data that is not a part of the old system`;
  const roots = new Set(volumes.filter((volume) => placeOf(volume) === "/").map(({ kname }) => kname));
  return roots.size === 1 ? undefined : `it is not clear which system is on ${pathsOf(old)}`;
}

/**
 * Nothing on a disk shows whether it is the temporary one of a rescue system. The server's own disk need not be
 * bootable or larger, so the only sign is that the running system leaves it unused.
 */
function findRescueDoubt(chosen: readonly ServerDisk[], disks: readonly ServerDisk[]): string | undefined {
  const running = chosen.filter(({ hasRoot }) => hasRoot);
  const mounted = disks.filter(({ volumes }) => volumes.some(({ mountpoint }) => mountpoint));
  const unused = disks.filter((disk) => disk.bytes >= DISK_BYTES_MIN && !isAmong([...chosen, ...mounted], disk));
  // No rescue system runs from an array.
  if (running.length !== 1 || unused.length === 0) return undefined;
  return `${pathsOf(running)} may be the temporary disk of a rescue system, since the running system does not use ${pathsOf(unused)}`;
}

function holdsNoData(volume: Block): boolean {
  const { fstype, label, parttype, mountpoint } = volume;
  if (mountpoint?.startsWith("/")) return false;
  if (!fstype) return BOOKKEEPING_TYPES.includes(parttype?.toLowerCase() ?? "");
  if (fstype === "swap") return true;
  if (fstype === "iso9660") return CONFIG_LABELS.includes(label?.toLowerCase() ?? "");
  return fstype === "vfat" && Boolean(parttype) && isEsp(contentOf(volume));
}

const couldBeRoot = (volume: Block): boolean =>
  !holdsNoData(volume) && volume.fstype !== "vfat" && volume.fstype !== "iso9660";

/** The kernel may show the partitions of a disk under only one of its paths. */
const hasNoVolume = (disk: ServerDisk, disks: readonly ServerDisk[]): boolean =>
  disks.filter((path) => isAmong([disk], path)).every(({ volumes }) => volumes.length === 0);

const isUsable = ({ obstacle, bytes }: ServerDisk): boolean => obstacle === undefined && bytes >= DISK_BYTES_MIN;

const withoutSecondPaths = (disks: readonly ServerDisk[]): ServerDisk[] =>
  disks.filter((disk, i) => !isAmong(disks.slice(0, i), disk));

function isOneOrPair(disks: readonly ServerDisk[]): boolean {
  const sizes = disks.map(({ bytes }) => bytes);
  return [1, 2].includes(disks.length) && Math.min(...sizes) >= EQUAL_SHARE * Math.max(...sizes);
}

const pathsOf = (disks: readonly ServerDisk[]): string => disks.map(({ path }) => path).join(" and ");
