// Judges a machine by the texts that its kernel provides.
import type { MachineFinding } from "@keelson/fleet/internal";

/** A twentieth of a large machine's memory is still plenty, so this much is always enough. */
const ENOUGH_BYTES = 2 ** 30;
/** Percentage of time in which all tasks wait for memory, from which a machine is thrashing. */
const STALLED_PERCENT = 20;

interface Memory {
  readonly totalBytes: number;
  readonly availableBytes: number;
}

/** `pressure` is the text of /proc/pressure/memory. Stalls alone prove nothing, because a container at its own limit causes them, too. */
export function assessMemory({ totalBytes, availableBytes }: Memory, pressure: string): MachineFinding[] {
  const isThrashing = Number(/^full avg10=(\S+)/m.exec(pressure)?.[1]) >= STALLED_PERCENT;
  const isShort = availableBytes < Math.min(totalBytes / (isThrashing ? 10 : 20), ENOUGH_BYTES);
  const message = "it is running out of memory; find the cause with osctl top, and then limit or move that service";
  return isShort ? [{ type: "MemoryPressure", severity: "problem", message, afterMs: 15_000, lingerMs: 10_000 }] : [];
}

/** Returns the degraded arrays in /proc/mdstat. */
export function assessRaid(mdstat: string): MachineFinding[] {
  return mdstat.split(/^(?=md\S+ :)/m).flatMap((block): MachineFinding | [] => {
    const [, name, state] = /^(md\S+) : (\w+)/.exec(block) ?? [];
    const [, wanted, working] = /\[(\d+)\/(\d+)\] \[[U_]+\]/.exec(block) ?? [];
    const failed = block.match(/\S+(?=\[\d+\](?:\(\w\))*\(F\))/g) ?? [];
    const isDegraded = Number(working) < Number(wanted) || state === "broken";
    if (name === undefined || (!isDegraded && failed.length === 0)) return [];
    const finding = { type: "RaidDegraded", detail: name };
    // A new RAID 5 array starts in this state, too.
    if (failed.length === 0 && /\brecovery ?=/.test(block))
      return {
        ...finding,
        severity: "notice",
        message: `the RAID array ${name} is being rebuilt; leave its disks in place until that has finished`,
      };
    const cause = failed.length === 0 ? "a disk is missing" : `${failed.join(" and ")} failed`;
    return {
      ...finding,
      severity: "problem",
      message: `the RAID array ${name} is degraded, because ${cause}; replace the disk, and add the new one with mdadm`,
    };
  });
}

/** How far this machine's clock is ahead of another machine's. */
export interface ClockOffset {
  readonly name: string;
  readonly aheadMs: number;
}

export const isSkewed = ({ aheadMs }: ClockOffset): boolean => Math.abs(aheadMs) >= 10_000;

/** Blames this machine if it disagrees with all machines that have answered, and if there are at least `witnesses` of them. */
export function assessClock(offsets: readonly ClockOffset[], witnesses: number): MachineFinding[] {
  const [first] = offsets;
  if (first === undefined || offsets.length < witnesses || !offsets.every(isSkewed)) return [];
  const seconds = 10 * Math.round(Math.abs(first.aheadMs) / 10_000);
  const message = `its clock is about ${seconds} seconds ${first.aheadMs > 0 ? "ahead of" : "behind"} the clock of ${first.name}; make sure that both reach a time server (see: osctl clock)`;
  return [{ type: "ClockSkew", severity: "problem", message, afterMs: 5_000 }];
}
