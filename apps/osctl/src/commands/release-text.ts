import { formatAge, formatAgo } from "@keelson/cli";
import { type ReleaseStatus, stopsOf } from "@keelson/release";
import { printTable } from "../admin/common.ts";
import type { Io } from "../io.ts";
import { formatTime } from "./update-text.ts";

/** Prints the output of `osctl release status`. */
export function printReleaseStatus(io: Io, status: ReleaseStatus): void {
  const { ranAt, lookedAt, step, expires, canaries, versions, batch } = status;
  const ago = (seconds: number | undefined) =>
    seconds === undefined ? "never" : formatAgo(Date.now() - 1_000 * seconds);
  printTable(io, [
    ["VERSION", "PUBLISHED", "STATE", "CLOSES", "NOTE"],
    ...versions.map(({ version, publishedAt, state, fixes, soakSeconds, reason = "-" }) => {
      const soak =
        soakSeconds === undefined ? "not on all canaries yet" : `healthy for ${formatAge(1_000 * soakSeconds)}`;
      return [version, ago(publishedAt), state, summarizeCves(fixes) || "-", state === "testing" ? soak : reason];
    }),
  ]);
  io.out("\n");
  printTable(io, [
    ["Last run:", ago(ranAt) + (step === undefined ? "" : `; it is at the step ${step}, or was killed there`)],
    ["Archives read:", ago(lookedAt)],
    ["Metadata expires:", expires === undefined ? "never" : formatTime(expires)],
    ["Canaries:", canaries.join(", ") || "none"],
    ...(batch === undefined
      ? []
      : [["Batched:", `${batch.updates.join(", ")} (no security fixes; due ${formatTime(batch.dueAt)})`]]),
    ...describeHolds(status).map((text) => ["Held:", text]),
    ...stopsOf(status).map(([name, reason]) => [`Stopped at ${name}:`, reason]),
    ...(status.notices ?? []).map((notice) => ["Notice:", notice]),
  ]);
}

function summarizeCves(ids: readonly string[]): string {
  return ids.length > 2 ? `${ids.length} CVE ids` : ids.join(" ");
}

function describeHolds({ holds, held }: ReleaseStatus): string[] {
  const described = held.map(({ name, version, newest, openCves }) =>
    [
      `${name} at ${version}${holds.includes(name) ? "" : " (same source as a held package)"}`,
      ...(newest === version ? [] : [`${newest} is available`]),
      ...(openCves.length === 0 ? [] : [`still open: ${summarizeCves(openCves)}`]),
    ].join("; "),
  );
  // A hold is saved even if its run could not read the archives.
  return holds.length === 0 ? [] : [...described, ...holds.filter((name) => !held.some((each) => each.name === name))];
}
