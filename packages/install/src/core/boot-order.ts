// The boot entries of UEFI firmware, and the place of Keelson OS among them.

export const BOOT_LABEL = "Keelson OS";

/**
 * The device paths of PXE and HTTP boot. Some firmware hides them behind a path of its vendor, and has only the label.
 */
const NETWORK_PATH = /\b(?:MAC|IPv[46]|Uri)\(|\bBBS\((?:Network|0x0*6|6),/i;
const NETWORK_LABEL = /\b(?:i?PXE|HTTP|IPv?[46]|Network|NIC)(?:v[46])?\b/i;
const REMOVABLE_LABEL = /\b(?:USB|CD|DVD|CDROM|Optical|Floppy|Removable)\b/i;
const REMOVABLE_PATH = /\b(?:USB\w*|CDROM)\(|\bBBS\((?:USB|CDROM|Floppy),/i;
/** A program inside the firmware, such as its setup. AMI's firmware gives its shell a path of the vendor. */
const APPLICATION_PATH = /\bFvFile\(|^VenMedia\([^)]*\)[^/]*$/;

export interface BootEntry {
  /** Four hexadecimal digits. */
  readonly id: string;
  readonly isActive: boolean;
  readonly label: string;
  readonly devicePath: string;
}

export interface BootMenu {
  readonly entries: readonly BootEntry[];
  /** The entries in the firmware's boot order. */
  readonly order: readonly BootEntry[];
}

/** Parses the output of `efibootmgr --verbose`. */
export function parseBootMenu(output: string): BootMenu {
  const entries = Array.from(
    output.matchAll(/^Boot([\dA-F]{4})(\*?) +([^\t\n]*)\t?(.*)/gm),
    ([, id = "", star, label = "", devicePath = ""]) => ({
      id,
      isActive: star === "*",
      label: label.trim(),
      devicePath,
    }),
  );
  const ids = /^BootOrder: (\S+)/m.exec(output)?.[1]?.split(",") ?? [];
  // The order may name entries that no longer exist, which efibootmgr would refuse to write back.
  return { entries, order: [...new Set(ids)].flatMap((id) => entries.filter((entry) => entry.id === id)) };
}

function isNetwork({ label, devicePath }: BootEntry): boolean {
  if (/\bHD\(/.test(devicePath)) return false;
  return NETWORK_PATH.test(devicePath) || NETWORK_LABEL.test(label);
}

/** The firmware skips an inactive entry and its own programs, and usually finds no medium in a removable drive. */
const isPassedOver = ({ isActive, label, devicePath }: BootEntry): boolean =>
  !isActive || APPLICATION_PATH.test(devicePath) || REMOVABLE_LABEL.test(label) || REMOVABLE_PATH.test(devicePath);

/**
 * Returns the boot order with new entries for Keelson OS, and without its earlier ones. Network entries that the
 * firmware tries before any disk stay first, because providers start their rescue systems through them.
 */
export function placeEntries(order: readonly BootEntry[], added: readonly BootEntry[]): BootEntry[] {
  const firstDisk = order.findIndex((entry) => !isNetwork(entry) && !isPassedOver(entry));
  const network = (firstDisk < 0 ? order : order.slice(0, firstDisk)).filter(isNetwork);
  const rest = order.filter((entry) => !network.includes(entry) && entry.label !== BOOT_LABEL);
  return [...network, ...added, ...rest];
}
