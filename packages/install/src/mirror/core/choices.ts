// What `osctl disks keep` and `osctl install --recover` conclude from the rule that chooses between the halves of a
// mirror.
import { chooseHalves, findHighestEpoch, type MirrorMember } from "@keelson/boot/core";
import { InstallError } from "../../core/errors.ts";

/** Epochs count the seconds since the start of 2026, and GRUB compares them as numbers of 32 bits. */
const EPOCHS_BEGIN_MS = 1_767_225_600_000;
const CLOCK_EPOCH_MAX = 2_000_000_000;

/**
 * Returns the epoch for a decision of the operator. An absent disk may have a higher one than any that is known, from
 * an earlier decision. So the epoch also follows the clock, which lets the last decision win.
 */
export function nextEpoch(highest: number, nowMs: number): number {
  const seconds = Math.floor((nowMs - EPOCHS_BEGIN_MS) / 1_000);
  return Math.max(highest + 1, seconds < CLOCK_EPOCH_MAX ? seconds : 0);
}

/**
 * Returns the epoch with which a disk wins at the next boot.
 *
 * @param knownEpoch the highest epoch that a disk may have which is not among the members
 * @throws {InstallError} if the disk would lose with any epoch, or could not run the machine
 */
export function chooseKeptEpoch(
  members: readonly MirrorMember[],
  kept: MirrorMember,
  knownEpoch: number,
  nowMs: number,
): number {
  if (!kept.isComplete)
    throw new InstallError(
      `${kept.name} has only a part of the data, because the copy to it never finished. Copy it again with osctl disks replace`,
    );
  if (!kept.isWritable)
    throw new InstallError(`${kept.name} is write-protected, so the machine cannot run on it. Have it replaced`);
  if (kept.epoch === undefined)
    throw new InstallError(`the boot partition of ${kept.name} is damaged, so the choice cannot be stored on it`);
  const epoch = nextEpoch(Math.max(knownEpoch, findHighestEpoch(members) ?? 0), nowMs);
  const afterwards = members.map((member) => (member === kept ? { ...kept, epoch } : member));
  const winner = chooseHalves(afterwards)?.best.name;
  if (winner !== kept.name)
    throw new InstallError(
      `${winner} would still be chosen, because its boot partition is damaged and it has seen more writes. Have that disk taken out first`,
    );
  return epoch;
}

/** The disks that the next boot uses. */
export interface RecoveredDisks<Member> {
  /** The disks that have the current data, and so get the new key. */
  readonly current: readonly Member[];
  /** The disks that the firmware should start. */
  readonly bootable: readonly Member[];
}

/** Chooses the disks of a mirror that are bound to a new TPM. @throws {InstallError} */
export function chooseRecoveredDisks<Member extends MirrorMember>(members: readonly Member[]): RecoveredDisks<Member> {
  const choice = chooseHalves(members);
  if (choice === undefined)
    throw new InstallError("no disk has a complete copy of the mirror: attach its other disk, and try again");
  const { best, partner, role } = choice;
  if (!best.isWritable)
    throw new InstallError(
      `${best.name} has the current data, but is write-protected. Copy the whole disk to a new one, and try again with that`,
    );
  if (partner === undefined || role === "protected") return { current: [best], bootable: [best] };
  // A partner that is behind gets the key when it catches up.
  return { current: role === "twin" ? [best, partner] : [best], bootable: [best, partner] };
}
