// Notices that files have vanished from a log volume. They are counted by their mtime, which a rename keeps.
import type { NeededFiles } from "../core/index.ts";

const roundDown = (ms: number) => 1_000 * Math.floor(ms / 1_000);

/** Describes the files that were last written at or after `sinceMs`. `writtenMs` has one time for each file. */
export function describeNeeded(writtenMs: readonly number[], sinceMs: number): NeededFiles {
  const fromMs = roundDown(sinceMs);
  const times = writtenMs.map(roundDown).filter((ms) => ms >= fromMs);
  const untilMs = times.reduce((latest, ms) => Math.max(latest, ms), fromMs);
  return { files: times.length, fromMs, untilMs };
}

/** Returns how many of the needed files are gone. */
export function countMissing(writtenMs: readonly number[], { files, fromMs, untilMs }: NeededFiles): number {
  const present = writtenMs.map(roundDown).filter((ms) => ms >= roundDown(fromMs) && ms <= untilMs);
  return Math.max(0, files - present.length);
}
