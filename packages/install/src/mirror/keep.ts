// Decides which disk a mirror continues with, after its disks have gone separate ways.
import { rm } from "node:fs/promises";
import { lockMirror, MountedEsp, nameDisk, writeEpoch } from "@keelson/boot";
import { MIRROR_PATHS, type MirrorStatus } from "@keelson/boot/mirror";
import { chooseDisk, describeDisk } from "../core/choice.ts";
import { InstallError } from "../core/errors.ts";
import { listDisks, resolveChoice } from "../disks.ts";
import { mount } from "../layers/devices.ts";
import { chooseKeptEpoch } from "./core/choices.ts";
import { type ExaminedDisk, examineDisks } from "./members.ts";
import { findDiskOf, mountEsps, requireMirror, requireUnchanged, setOwnEpoch } from "./running.ts";

export interface KeepPlan {
  readonly mirror: MirrorStatus;
  readonly kept: ExaminedDisk;
  readonly epoch: number;
  /** Whether the machine already runs on the kept disk. */
  readonly isRunning: boolean;
  readonly description: readonly string[];
}

/** Marks the only running disk as outdated, so that the other one wins whenever it is back. */
export async function yieldToOtherDisk(): Promise<void> {
  await mountEsps();
  using _lock = await lockMirror();
  const mirror = requireMirror();
  if (mirror.halves.every(({ state }) => state !== "missing"))
    throw new InstallError("both disks of the mirror are in use");
  await setOwnEpoch(mirror, 0);
}

/**
 * Checks that the machine can continue with a disk, and says what that gives up. It changes nothing.
 *
 * @param knownEpoch the highest epoch that the cluster has seen, which an absent disk may have
 * @throws {InstallError}
 */
export async function planKeep(given: string, knownEpoch: number): Promise<KeepPlan> {
  await mountEsps();
  using _lock = await lockMirror();
  const mirror = requireMirror();
  const choice = await resolveChoice(given);
  const disks = (await listDisks(choice)).map((each) => ({ ...each, obstacle: undefined }));
  const disk = chooseDisk(disks, choice);
  const running = await Promise.all(mirror.halves.map(findDiskOf));
  if (!running.includes(undefined))
    throw new InstallError("both disks of the mirror are in use, so there is nothing to choose");
  const members = await examineDisks(disks, mirror.uuid);
  const kept = members.find((member) => member.disk === disk);
  if (kept === undefined) throw new InstallError(`${describeDisk(disk)} has no readable copy of this mirror`);
  const epoch = chooseKeptEpoch(members, kept, Math.max(mirror.epoch, knownEpoch), Date.now());
  const isRunning = running.includes(disk.path);
  return { mirror, kept, epoch, isRunning, description: describeKeep(mirror, kept, isRunning) };
}

function describeKeep({ halves }: MirrorStatus, kept: ExaminedDisk, isRunning: boolean): string[] {
  const [givenUp] = halves.filter(({ state }) => (state === "missing") === isRunning).map(nameDisk);
  const lines = [
    `Continue with the data on ${describeDisk(kept.disk)}, ${isRunning ? "which the machine is running on" : `which was last written on ${kept.updated}`}.`,
    isRunning
      ? `All changes that are only on ${givenUp} will be given up.`
      : `All changes that are only on ${givenUp}, which the machine is running on, will be given up.`,
  ];
  if (kept.hasBadBlocks) lines.push("The kept disk has bad sectors, so some of its files may be unreadable.");
  return lines;
}

/**
 * Makes one disk the authoritative half of the mirror, and returns what the operator has to do next.
 * @throws {InstallError}
 */
export async function keepDisk({ mirror, kept, epoch, isRunning }: KeepPlan): Promise<string> {
  using _lock = await lockMirror();
  requireUnchanged(mirror);
  if (isRunning) {
    await setOwnEpoch(mirror, epoch);
    await rm(MIRROR_PATHS.unconfirmed, { force: true });
    return `The machine continues with the data on ${describeDisk(kept.disk)}. To mirror it again, run osctl disks replace.`;
  }
  try {
    await using mounted = await mount(kept.esp);
    await writeEpoch(new MountedEsp(mounted.path), epoch);
  } catch (cause) {
    const problem = `the boot partition of ${describeDisk(kept.disk)} is damaged, so the choice cannot be stored on it`;
    throw new InstallError(problem, {}, { cause });
  }
  await setOwnEpoch(mirror, 0);
  return `Reboot the machine. It then continues with the data on ${describeDisk(kept.disk)}, and leaves the other disk untouched.`;
}
