import { formatAge, formatAgo } from "@keelson/cli";
import { type ReleaseStatus, stopsOf } from "@keelson/release";
import { printTable } from "../admin/common.ts";
import type { Io } from "../io.ts";
import { formatTime } from "./update-text.ts";

/** Prints the output of `osctl release status`. */
export function printReleaseStatus(io: Io, status: ReleaseStatus): void {
  const { ranAt, lookedAt, step, expires, canaries, versions } = status;
  const ago = (seconds: number | undefined) =>
    seconds === undefined ? "never" : formatAgo(Date.now() - 1_000 * seconds);
  printTable(io, [
    ["VERSION", "PUBLISHED", "STATE", "CLOSES", "NOTE"],
    ...versions.map(({ version, publishedAt, state, fixes, soakSeconds, reason = "-" }) => {
      const soak =
        soakSeconds === undefined ? "not on all canaries yet" : `healthy for ${formatAge(1_000 * soakSeconds)}`;
      return [
        version,
        ago(publishedAt),
        state,
        fixes.length > 2 ? `${fixes.length} CVE ids` : fixes.join(" ") || "-",
        state === "testing" ? soak : reason,
      ];
    }),
  ]);
  io.out("\n");
  printTable(io, [
    ["Last run:", ago(ranAt) + (step === undefined ? "" : `; it is at the step ${step}, or was killed there`)],
    ["Archives read:", ago(lookedAt)],
    ["Metadata expires:", expires === undefined ? "never" : formatTime(expires)],
    ["Canaries:", canaries.join(", ") || "none"],
    ...stopsOf(status).map(([name, reason]) => [`Stopped at ${name}:`, reason]),
    ...(status.notices ?? []).map((notice) => ["Notice:", notice]),
  ]);
}
