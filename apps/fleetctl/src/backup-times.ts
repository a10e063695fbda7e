// What `fleetctl backup list` shows besides the backups: old copies, and the times that a log can restore.
import { formatAge } from "@keelson/cli";
import { formatTime } from "@keelson/cli/times";
import type { BackupEntity, OldCopyEntity, SpanEntity } from "@keelson/services/client";

export const OLD_COPY = "old-copy";
/** Each deploy leaves a short gap in the times of its project. */
const GAPS_MAX = 10;

/** `--id` chooses an old copy like a backup, so they share a table. */
export const presentAsBackup = ({
  id = "",
  volume = "",
  machine,
  atMs,
  hasUnsavedChanges,
}: OldCopyEntity): BackupEntity => ({
  id,
  volume,
  volumeId: "",
  snapshot: "",
  atMs,
  cause: OLD_COPY,
  sizeBytes: 0,
  server: machine,
  isOffSite: false,
  isConsistent: true,
  isTested: false,
  isProtected: hasUnsavedChanges,
});

export function describeProjectCopies(copies: readonly OldCopyEntity[]): string[] {
  return Array.from(
    Map.groupBy(copies, ({ id }) => id),
    ([id, parts]) => {
      const atMs = Math.max(...parts.map((part) => part.atMs));
      return `Old copy ${id} of ${parts.map(({ volume }) => volume).join(", ")}: the data until ${formatTime(atMs)}`;
    },
  );
}

export function describeSpans(spans: readonly SpanEntity[]): string[] {
  const lines: string[] = [];
  for (const [subject, own] of Map.groupBy(spans, (span) => span.subject)) {
    const gaps: string[] = [];
    for (const [i, { fromMs }] of own.entries()) {
      const lastMs = own[i - 1]?.untilMs;
      if (lastMs !== undefined)
        gaps.push(`  from ${formatTime(lastMs)} to ${formatTime(fromMs)} (${formatAge(fromMs - lastMs)})`);
    }
    const firstMs = Math.min(...own.map(({ fromMs }) => fromMs));
    const lastMs = Math.max(...own.map(({ untilMs }) => untilMs));
    const end = gaps.length === 0 ? "." : ", except for these gaps:";
    lines.push(`${subject} can return to any second from ${formatTime(firstMs)} to ${formatTime(lastMs)}${end}`);
    if (gaps.length > GAPS_MAX)
      lines.push(`  ${gaps.length - GAPS_MAX} earlier ones (to check a time: fleetctl backup restore --dry-run)`);
    lines.push(...gaps.slice(-GAPS_MAX));
  }
  return lines;
}
