// Times as people type them, in the zone of this process.
import { spawnSync } from "node:child_process";
import { parseTimeSpan, UnitValueError } from "@keelson/unit";
import { FlagError } from "./core/errors.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** The words in a date and time that mean the same everywhere. */
const UNAMBIGUOUS_WORD = /^(?:T|Z|UTC|GMT|AM|PM)$/i;

/** Returns the abbreviation of the local zone at an instant, as PostgreSQL prints it. `Intl` lacks most of them. */
function readZoneAbbreviation(ms: number): string | undefined {
  const seconds = Math.floor(ms / 1_000);
  const instant = process.platform === "linux" ? ["-d", `@${seconds}`] : ["-r", String(seconds)];
  const { status, stdout } = spawnSync("date", [...instant, "+%Z"], { encoding: "utf8" });
  return status === 0 ? stdout.trim() : undefined;
}

/** Returns the instant at which local clocks show a time with an abbreviation. `clockMs` is that time, read as UTC. */
function findLocalInstant(clockMs: number, abbreviation: string): number | undefined {
  const readOffsetMs = (ms: number) => new Date(ms).getTimezoneOffset() * MINUTE_MS;
  // When daylight saving time ends, an hour occurs twice, and only the abbreviation tells the two apart.
  const offsets = new Set([readOffsetMs(clockMs - DAY_MS), readOffsetMs(clockMs + DAY_MS)]);
  for (const offsetMs of offsets) {
    const ms = clockMs + offsetMs;
    if (readOffsetMs(ms) !== offsetMs) continue;
    if (readZoneAbbreviation(ms)?.toUpperCase() === abbreviation.toUpperCase()) return ms;
  }
  return undefined;
}

/** Parses a date with an optional time and zone. Returns NaN if it is malformed. @throws FlagError */
function parseDate(text: string, flag: string): number {
  if (text.length === 10) return Date.parse(`${text}T00:00`);
  // After a T, JavaScript accepts neither UTC nor an offset such as +08.
  const spaced = text.trim().replace(/(?<=^.{10})T/i, " ");
  // JavaScript would read CST as the time in Chicago, even in Shanghai.
  const abbreviation = spaced.match(/[a-z]+/gi)?.find((word) => !UNAMBIGUOUS_WORD.test(word));
  if (abbreviation === undefined) return Date.parse(spaced);
  const clock = /^(\S+ +[\d:.]+) *[a-z]+$/i.exec(spaced)?.[1];
  if (clock === undefined) return Number.NaN;
  const clockMs = Date.parse(`${clock} UTC`);
  if (Number.isNaN(clockMs)) return Number.NaN;
  const ms = findLocalInstant(clockMs, abbreviation);
  if (ms !== undefined) return ms;
  throw new FlagError(
    `${flag} ${text}: ${abbreviation} is not this computer's time zone at that time, and an abbreviation can stand for several zones. Replace it with its offset from UTC, such as +08:00 or -06:00`,
  );
}

/** Parses `--since` as journalctl and Docker take it. @throws FlagError */
export function parseSince(text: string, now = new Date(), flag = "--since"): number {
  const midnight = (daysAgo: number) => new Date(now.getFullYear(), now.getMonth(), now.getDate() - daysAgo);
  if (text === "today" || text === "yesterday") return midnight(text === "today" ? 0 : 1).getTime();
  let ms = Number.NaN;
  if (/^\d\d?:\d\d(?::\d\d)?$/.test(text))
    ms =
      [0, 1].map((days) => Date.parse(`${midnight(days).toDateString()} ${text}`)).find((at) => at <= now.getTime()) ??
      ms;
  else if (/^\d{4}-\d\d-\d\d/.test(text)) ms = parseDate(text, flag);
  else {
    try {
      ms = now.getTime() - parseTimeSpan(text.replace(/^-| ago$/, ""));
    } catch (error) {
      if (!(error instanceof UnitValueError)) throw error;
    }
  }
  if (Number.isFinite(ms)) return ms;
  throw new FlagError(`${flag} ${text} is neither a duration such as 2h nor a time such as 2026-12-28 03:00`);
}

/** Formats a time in the zone of this process, as `--since` takes it. */
export const formatTime = (ms: number): string =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 19).replace("T", " ");

/** The time of `--at`. */
export interface WantedTime {
  /** A day, minute or second stands for its end, so that a time from `backup list` selects that backup. */
  readonly atMs: number;
  /** The instant up to which a log is replayed. Only a day stands for its end here. */
  readonly exactMs: number;
}

/** @throws FlagError */
export function parseAt(text: string, now = new Date()): WantedTime {
  const day = /^\d{4}-\d\d-\d\d/.exec(text)?.[0];
  // JavaScript would read February 30 as a day in March, and systemd would read 20261228 as seconds.
  if (/^\d*$/.test(text) || (day !== undefined && new Date(day).getUTCDate() !== Number(day.slice(8))))
    throw new FlagError(`--at ${text} is not a valid date such as 2026-12-28`);
  const startMs = parseSince(text, now, "--at");
  const isDay = text === day || text === "today" || text === "yesterday";
  const exactMs = isDay ? new Date(startMs).setHours(23, 59, 59, 999) : startMs;
  const clock = /\d:\d\d(:\d\d)?(\.\d)?/.exec(text);
  if (clock === null || clock[2] !== undefined) return { atMs: exactMs, exactMs };
  return { atMs: exactMs + (clock[1] === undefined ? 59_999 : 999), exactMs };
}
