import { OWN_PARTITIONS, PARTITION_NAMES } from "@keelson/boot/core";
import { InstallError } from "./errors.ts";

/** A disk of the machine. */
export interface Disk {
  readonly path: string;
  readonly bytes: number;
  readonly model: string;
  readonly serial: string;
  /** Such as `sata`, `nvme` or `usb`. */
  readonly transport: string;
  /** Its partitions, or the file system that covers it. */
  readonly contents: readonly { readonly name: string; readonly type: string; readonly uuid: string }[];
  /** Why nothing can be installed on it. */
  readonly obstacle?: string | undefined;
}

/** The type that blkid reports for a member of an md array. */
export const RAID_MEMBER = "linux_raid_member";

const EXAMPLE = "/dev/sda, any, or conditions such as 'size>100G,model=Samsung*,serial=S4X1,transport=nvme'";

/** Parses conditions with commas between them. Sizes are decimal, as on the label of a disk, unless they have an `i`. @throws {InstallError} */
export function parseChoice(text: string): (disk: Disk) => boolean {
  if (text.startsWith("/")) return ({ path }) => path === text;
  const tests = text.split(",").map((condition) => parseCondition(condition.trim()));
  return (disk) => tests.every((test) => test(disk));
}

function parseCondition(text: string): (disk: Disk) => boolean {
  if (text === "any") return () => true;
  const [, relation, number, unit = "", binary] = /^size *([<>]=?) *(\d+(?:\.\d+)?) *([MGT])(i)?B?$/i.exec(text) ?? [];
  if (relation !== undefined) {
    const limit = Number(number) * (binary ? 1_024 : 1_000) ** (2 + "MGT".indexOf(unit.toUpperCase()));
    return ({ bytes }) => relation.includes(bytes < limit ? "<" : bytes > limit ? ">" : "=");
  }
  const [, key, value = ""] = /^(model|serial|transport) *= *(.+)$/.exec(text) ?? [];
  if (key === undefined) throw new InstallError(`${JSON.stringify(text)} names no disk: use ${EXAMPLE}`);
  // udev writes the spaces of a model as underscores.
  const plain = (name: string) => name.replaceAll("_", " ");
  const pattern = new RegExp(
    `^${plain(value)
      .split("*")
      .map((part) => RegExp.escape(part))
      .join(".*")}$`,
    "i",
  );
  return (disk) => pattern.test(plain(disk[key as "model" | "serial" | "transport"]));
}

/** Returns the only disk that fits a choice. @throws {InstallError} */
export function chooseDisk(disks: readonly Disk[], choice: string): Disk {
  const fitting = disks.filter(parseChoice(choice));
  const [disk, ...others] = fitting.filter(({ obstacle }) => obstacle === undefined);
  if (disk === undefined)
    throw new InstallError(
      fitting.map(({ path, obstacle }) => `${path} ${obstacle}`).join("; ") ||
        `no whole disk fits ${choice}; osctl install lists them`,
    );
  if (others.length === 0) return disk;
  throw new InstallError(
    `${others.length + 1} disks fit ${choice}; choose one by serial=:\n${[disk, ...others].map((each) => `  ${describeDisk(each)}`).join("\n")}`,
  );
}

/** Returns the disks of an installation: one, or two for a mirror. One choice may fit both disks of a mirror. @throws {InstallError} */
export function chooseDisks(disks: readonly Disk[], choices: readonly string[], needsMirror: boolean): Disk[] {
  const [only, ...more] = choices;
  if (choices.length > 2) throw new InstallError("name one disk, or two for a mirror");
  if (needsMirror && only !== undefined && more.length === 0) {
    const fitting = disks.filter(parseChoice(only)).filter(({ obstacle }) => obstacle === undefined);
    if (fitting.length === 2) return fitting;
    throw new InstallError(
      `the configuration asks for a mirror, but ${only} does not fit exactly two disks: name both`,
    );
  }
  const chosen = choices.map((choice) => chooseDisk(disks, choice));
  if (new Set(chosen).size < chosen.length) throw new InstallError(`${choices.join(" and ")} are the same disk`);
  return chosen;
}

/**
 * Checks that no other disk could start instead of the new system: one with Keelson OS, or the other half of an array.
 *
 * @param arrays the UUIDs of the arrays from which the installation deletes a member
 * @throws {InstallError}
 */
export function checkOtherDisks(others: readonly Disk[], arrays: readonly string[], left: readonly Disk[]): void {
  for (const disk of others) {
    const { path, contents, obstacle } = disk;
    if (obstacle === undefined && contents.some(({ name }) => name === PARTITION_NAMES.bootlog))
      throw new InstallError(
        `${describeDisk(disk)} has Keelson OS, too, and a boot could mix them up: remove it, or erase it with --erase ${path}`,
      );
    if (!left.includes(disk) && contents.some(({ type, uuid }) => type === RAID_MEMBER && arrays.includes(uuid)))
      throw new InstallError(
        `${describeDisk(disk)} has the other half of the old system's RAID, so the firmware may go on starting the old system from it. ` +
          `Name it as a second disk to get a mirror, erase it with --erase ${path}, or keep it as it is with --leave ${path}`,
      );
  }
}

export function describeDisk({ path, bytes, model, serial }: Disk): string {
  return `${path} (${[formatSize(bytes), model, serial && `serial ${serial}`].filter(Boolean).join(", ")})`;
}

/** Names what is on a disk, briefly enough for a screen of 80 columns. */
export function describeContents(contents: Disk["contents"]): string {
  const names = contents.map(({ name, type }) => name || type || "?");
  const shown = names.includes(PARTITION_NAMES.bootlog)
    ? ["Keelson OS", ...names.filter((name) => !OWN_PARTITIONS.includes(name))]
    : names;
  return shown.join(", ") || "empty";
}

/** Formats a size in the decimal units of {@link parseChoice}. */
export function formatSize(bytes: number): string {
  return bytes < 1e9 ? `${Math.ceil(bytes / 1e6)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;
}
