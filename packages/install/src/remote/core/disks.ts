import { quoteShellWord } from "@keelson/types";
import { checkDistinct, describeDisk, parseChoice } from "../../core/choice.ts";
import { InstallError } from "../../core/errors.ts";
import { isAmong } from "../../core/evidence.ts";
import { proposeDisks } from "./proposal.ts";
import { disksOf, formatDiskList, type Hardware, type ServerDisk, sharePool } from "./server-disks.ts";

export interface DiskRequest {
  /** Paths of the running system, or conditions. Without any, the disks are proposed. */
  readonly disks: readonly string[];
  readonly erase: readonly string[];
  /** Disks that may keep a system, or their part of an array. */
  readonly leave: readonly string[];
}

export interface DiskPlan {
  /** One disk, or the two of a mirror. */
  readonly system: readonly ServerDisk[];
  readonly erased: readonly ServerDisk[];
  readonly left: readonly ServerDisk[];
  /** All disks that are not written, including those that are left by name. */
  readonly untouched: readonly ServerDisk[];
}

/** Chooses the disks. @throws {InstallError} unless it is clear which ones the operator wants erased */
export function planDisks(hardware: Hardware, request: DiskRequest): DiskPlan {
  const disks = disksOf(hardware);
  if (disks.length === 0) throw new InstallError("the server has no disk for Keelson OS");
  if (request.disks.length > 2) throw new InstallError("name one disk, or two for a mirror");
  const find = (choice: string) => {
    const [disk, ...others] = disks.filter(parseChoice(hardware.aliases.get(choice) ?? choice));
    if (disk !== undefined && others.length === 0) return disk;
    throw new InstallError(
      `${disk === undefined ? "no disk fits" : "several disks fit"} ${choice}. The server has:${formatDiskList(disks)}`,
    );
  };
  const erased = request.erase.map(find);
  const left = request.leave.map(find);
  const system = request.disks.length > 0 ? request.disks.map(find) : propose(disks, [...erased, ...left]);
  const written = [...system, ...erased];
  checkDistinct([...written, ...left]);
  const unfit = system.find(({ obstacle }) => obstacle !== undefined);
  if (unfit !== undefined) throw new InstallError(`${describeDisk(unfit)} ${unfit.obstacle}`);
  const unnamed = disks.filter((disk) => !isAmong([...written, ...left], disk));
  checkUnnamed(unnamed, written, disks);
  return { system, erased, left, untouched: [...left, ...unnamed] };
}

/** Reports whether the system that a plan replaces is running, although no disk of the server could have started it. */
export function isBootedFromOutside({ system, erased, untouched }: DiskPlan): boolean {
  const written = [...system, ...erased];
  return written.some(({ hasRoot }) => hasRoot) && ![...written, ...untouched].some(({ isBootable }) => isBootable);
}

function propose(disks: readonly ServerDisk[], excluded: readonly ServerDisk[]): readonly ServerDisk[] {
  const proposal = proposeDisks(disks, excluded);
  if ("disks" in proposal) return proposal.disks;
  throw new InstallError(
    `${proposal.doubt}. The server has:${formatDiskList(disks)}\nAdd the disk for Keelson OS to the command, or two disks for a mirror. Name each by its path or as serial=NUMBER`,
  );
}

/**
 * @throws {InstallError} if one of these disks could start instead of the new system, or would lose a part of its array
 */
function checkUnnamed(
  unnamed: readonly ServerDisk[],
  written: readonly ServerDisk[],
  all: readonly ServerDisk[],
): void {
  const affected = unnamed.filter(
    (disk) => disk.hasRoot || disk.isBootable || written.some((each) => sharePool(each, disk)),
  );
  if (affected.length === 0) return;
  const distinct = affected.filter((disk, i) => !isAmong(affected.slice(0, i), disk));
  const flags = (flag: string) => distinct.map((disk) => `${flag} ${choiceOf(disk, all)}`).join(" ");
  throw new InstallError(
    `these disks have a system that the server might start instead of Keelson OS, or a part of an array that the installation would break:${formatDiskList(affected)}\nTo leave them as they are, add: ${flags("--leave")}\nTo erase them, add: ${flags("--erase")}`,
  );
}

/** Returns how to name a disk on the command line. */
function choiceOf({ serial, path }: ServerDisk, all: readonly ServerDisk[]): string {
  const isUnique = /^[\w.-]+$/.test(serial) && all.filter((each) => each.serial === serial).length === 1;
  return quoteShellWord(isUnique ? `serial=${serial}` : path);
}
