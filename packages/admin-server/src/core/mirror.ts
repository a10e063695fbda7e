// Judges a mirrored system disk.
import { type MirrorStatus, nameDisk } from "@keelson/boot/core";
import type { MachineFinding } from "@keelson/fleet/internal";
import { parseJsonObject } from "@keelson/types";

/** The ESPs are checked and mounted after the boot, which takes a while. */
const ESP_MS = 60_000;

/** What the cluster remembers about the mirror of a machine. */
export interface MirrorRecord {
  readonly uuid: string;
  readonly epoch: number;
  /** The ids of the disks that have all data. */
  readonly current: readonly string[];
}

export const recordOf = ({ uuid, epoch, halves }: MirrorStatus): MirrorRecord => ({
  uuid,
  epoch,
  current: halves.filter(({ state }) => state === "current").map(({ id }) => id),
});

export function parseMirrorRecord(text: string | undefined): MirrorRecord | undefined {
  const { uuid, epoch, current } = parseJsonObject(text ?? "") ?? {};
  return typeof uuid === "string" && typeof epoch === "number" && Array.isArray(current)
    ? { uuid, epoch, current: current.map(String) }
    : undefined;
}

/** Reports whether the machine runs on one disk, while another one is known to have newer data. */
export function isOutdated(mirror: MirrorStatus, known: MirrorRecord | undefined): boolean {
  if (mirror.epoch === 0) return true;
  const { current } = recordOf(mirror);
  // A new installation can have the machine id of the one before it.
  return known?.uuid === mirror.uuid && current.length === 1 && !current.some((id) => known.current.includes(id));
}

/** Says that the machine runs on an outdated disk, and what to do. */
export function describeOutdated({ halves, leftOut }: MirrorStatus): string {
  const name = (isCurrent: boolean) =>
    halves
      .filter(({ state }) => (state === "current") === isCurrent)
      .map(nameDisk)
      .join();
  const remedy = leftOut.length === 0 ? "attach that disk and reboot" : "reboot to continue with that disk";
  return `it has booted from ${name(true)}, whose data is older than that of ${name(false)}; ${remedy}, or accept the loss with osctl disks keep`;
}

/** Returns the conditions of a mirror. */
export function assessMirror(mirror: MirrorStatus): MachineFinding[] {
  const finding = { type: "RaidDegraded", detail: "system disk" };
  return mirror.halves.flatMap((half): MachineFinding | [] => {
    const disk = nameDisk(half);
    if (half.state === "missing")
      return { ...finding, severity: "problem", message: `${disk} ${explainAbsence(mirror)}` };
    if (half.state === "copying")
      return {
        ...finding,
        severity: "notice",
        message: `the system is being copied to ${disk}; leave both disks in place until that has finished`,
      };
    if (half.espProblem === undefined) return [];
    return {
      type: "BootPartitionFailing",
      detail: String(half.slot),
      severity: "problem",
      afterMs: ESP_MS,
      message: `the boot partition on ${disk} misses updates (${half.espProblem}); write it again by naming that disk in osctl disks replace`,
    };
  });
}

function explainAbsence({ leftOut, unconfirmed }: MirrorStatus): string {
  if (leftOut.length > 0)
    return `is not part of the mirror, and ${leftOut.join(" and ")} is left out because its data has a different history; erase it with osctl disks replace, or continue with its data with osctl disks keep`;
  const risk =
    unconfirmed === "first"
      ? ". If the machine has ever run on the missing disk alone, it has now started with older data"
      : "";
  return `has failed or is missing, so the system disk is not mirrored; have it replaced, and then run osctl disks replace${risk}`;
}
