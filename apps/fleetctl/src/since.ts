import { parseTimeSpan, UnitValueError } from "@keelson/unit";
import { CommandError } from "./io.ts";

export const SINCE_HELP =
  "show only newer entries; give a duration such as 2h, or a local time such as 03:00 or '2026-12-28 03:00'";

/** Parses `--since` as journalctl and Docker take it. @throws CommandError */
export function parseSince(text: string, now = new Date(), flag = "--since"): number {
  const midnight = (daysAgo: number) => new Date(now.getFullYear(), now.getMonth(), now.getDate() - daysAgo);
  if (text === "today" || text === "yesterday") return midnight(text === "today" ? 0 : 1).getTime();
  let ms = Number.NaN;
  if (/^\d\d?:\d\d(?::\d\d)?$/.test(text))
    ms =
      [0, 1].map((days) => Date.parse(`${midnight(days).toDateString()} ${text}`)).find((at) => at <= now.getTime()) ??
      ms;
  else if (/^\d{4}-\d\d-\d\d/.test(text)) ms = Date.parse(text.length === 10 ? `${text}T00:00` : text);
  else {
    try {
      ms = now.getTime() - parseTimeSpan(text.replace(/^-| ago$/, ""));
    } catch (error) {
      if (!(error instanceof UnitValueError)) throw error;
    }
  }
  if (Number.isFinite(ms)) return ms;
  throw new CommandError(`${flag} ${text} is neither a duration such as 2h nor a time such as 2026-12-28 03:00`);
}

/** Formats a time in the zone of this process, as `--since` takes it. */
export const formatTime = (ms: number): string =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 19).replace("T", " ");

/** Parses `--at`. A day, minute or second stands for its end, so that a time from `backup list` selects that backup. @throws CommandError */
export function parseAt(text: string, now = new Date()): number {
  const day = /^\d{4}-\d\d-\d\d/.exec(text)?.[0];
  // JavaScript would read February 30 as a day in March, and systemd would read 20261228 as seconds.
  if (/^\d*$/.test(text) || (day !== undefined && new Date(day).getUTCDate() !== Number(day.slice(8))))
    throw new CommandError(`--at ${text} is not a valid date such as 2026-12-28`);
  const ms = parseSince(text, now, "--at");
  if (text === day || text === "today" || text === "yesterday") return new Date(ms).setHours(23, 59, 59, 999);
  const clock = /\d:\d\d(:\d\d)?(\.\d)?/.exec(text);
  if (clock === null || clock[2] !== undefined) return ms;
  return ms + (clock[1] === undefined ? 59_999 : 999);
}
