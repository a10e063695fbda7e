import { OWN_PARTITIONS, PARTITION_NAMES } from "@keelson/boot/core";
import { InstallError } from "./errors.ts";
import { type Content, isSameDisk } from "./evidence.ts";

/** A disk of the machine. */
export interface Disk {
  readonly path: string;
  readonly bytes: number;
  readonly model: string;
  readonly serial: string;
  /** Its World Wide Name. */
  readonly wwn?: string;
  /** Such as `sata`, `nvme` or `usb`. */
  readonly transport: string;
  /** Its partitions, or the file system that covers it. */
  readonly contents: readonly (Content & { readonly name: string })[];
  /** Why nothing can be installed on it. */
  readonly obstacle?: string | undefined;
  /** Whether it is in use or read-only, so that it cannot be erased either. */
  readonly isLocked?: boolean;
}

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

/**
 * Returns the usable disks that fit a choice. If it also fits an unusable disk, the operator may have meant that one,
 * so the others must be empty.
 * @throws {InstallError}
 */
function findUsable(disks: readonly Disk[], choice: string): Disk[] {
  const fitting = disks.filter(parseChoice(choice));
  const usable = fitting.filter(({ obstacle }) => obstacle === undefined);
  if (usable.length < fitting.length && usable.some(({ contents }) => contents.length > 0))
    throw explainSeveral(fitting, choice);
  return usable;
}

function explainSeveral(fitting: readonly Disk[], choice: string): InstallError {
  const lines = fitting.map((disk) => `\n  ${describeDisk(disk)}: ${disk.obstacle ?? describeContents(disk.contents)}`);
  return new InstallError(`${fitting.length} disks fit ${choice}; choose by serial= or by path:${lines.join("")}`);
}

/** Returns the only disk that fits a choice. @throws {InstallError} */
export function chooseDisk(disks: readonly Disk[], choice: string): Disk {
  const usable = findUsable(disks, choice);
  if (usable.length > 1) throw explainSeveral(usable, choice);
  if (usable[0] !== undefined) return usable[0];
  const obstacles = disks.filter(parseChoice(choice)).map(({ path, obstacle }) => `${path} ${obstacle}`);
  throw new InstallError(obstacles.join("; ") || `no whole disk fits ${choice}; osctl install lists them`);
}

/** Returns the disks of an installation: one, or two for a mirror. One choice may fit both disks of a mirror. @throws {InstallError} */
export function chooseDisks(disks: readonly Disk[], choices: readonly string[], needsMirror: boolean): Disk[] {
  const [only, ...more] = choices;
  if (choices.length > 2) throw new InstallError("name one disk, or two for a mirror");
  const namesBoth = needsMirror && only !== undefined && more.length === 0;
  const chosen = namesBoth ? findUsable(disks, only) : choices.map((choice) => chooseDisk(disks, choice));
  if (namesBoth && chosen.length !== 2)
    throw new InstallError(
      `the configuration asks for a mirror, but ${only} does not fit exactly two disks: name both`,
    );
  checkDistinct(chosen);
  return chosen;
}

/** @throws {InstallError} if the operator has named one disk twice, by one path or by two */
export function checkDistinct(named: readonly Disk[]): void {
  for (const [i, disk] of named.entries())
    for (const earlier of named.slice(0, i)) {
      if (earlier.path === disk.path) throw new InstallError(`${describeDisk(disk)} is named twice`);
      if (isSameDisk(earlier, disk))
        throw new InstallError(
          `${describeDisk(earlier)} and ${describeDisk(disk)} report the same identity, so they are two paths to one disk: name only one of them`,
        );
    }
}

export function describeDisk({ path, bytes, model, serial }: Disk): string {
  return `${path} (${[formatSize(bytes), model, serial && `serial ${serial}`].filter(Boolean).join(", ")})`;
}

/** Names what is on a disk, briefly enough for a screen of 80 columns. */
export function describeContents(contents: Disk["contents"]): string {
  const names = contents.map(({ name, type }) => name || type || "unknown");
  const shown = names.includes(PARTITION_NAMES.bootlog)
    ? ["Keelson OS", ...names.filter((name) => !OWN_PARTITIONS.includes(name))]
    : names;
  return shown.join(", ") || "empty";
}

/** Formats a size in the decimal units of {@link parseChoice}. */
export function formatSize(bytes: number): string {
  return bytes < 1e9 ? `${Math.ceil(bytes / 1e6)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;
}
