import { FlagError } from "@keelson/cli";

export const DEFAULT_WINDOW = "02:00-05:00";

const DAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const DAY_MINUTES = 1_440;
const TIME = /(?:[01]?\d|2[0-3]):[0-5]\d/.source;
const WINDOW = new RegExp(`^(?:([a-z,-]+) )?(${TIME})-(${TIME}|24:00)(?: (\\S+))?$`, "i");

/** Returns `[DAYS ]START-END[ ZONE]` with its time zone, so that it means the same on every computer, or undefined for `none`. @throws FlagError */
export function normalizeWindow(text: string): string | undefined {
  const window = parseWindow(text);
  return window && `${window.days.join()} ${window.start}-${window.end} ${window.zone}`.trim();
}

/** Returns the lines of the update agent's settings for a window, or undefined for `none`. @throws FlagError */
export function formatWindowSettings(text: string): string[] | undefined {
  const window = parseWindow(text);
  if (window === undefined) return undefined;
  const { days, start, minutes, zone } = window;
  return [
    "[updates]",
    `window.start = "${start}"`,
    `window.length = "${minutes % 60 === 0 ? `${minutes / 60}h` : `${minutes}m`}"`,
    ...(days.length === 0 ? [] : [`window.days = ${JSON.stringify(days)}`]),
    `window.time_zone = "${zone}"`,
  ];
}

/** Tells the creator of a cluster when its machines reboot. */
export function describeWindow(text = "none"): string {
  const window = parseWindow(text);
  if (window === undefined) return "There is no maintenance window, so the machines reboot for OS updates at any time.";
  const { days, start, end, zone } = window;
  return `The maintenance window is ${start}-${end} (${zone}) every ${days.join(", ") || "day"}. The machines reboot for OS updates only then.
To change the window, edit the .bu files and run osctl cluster render. To update outside the window, run osctl update now.`;
}

function parseWindow(text: string) {
  const plain = text
    .trim()
    .replace(/\s+/g, " ")
    .replace(/ ?\p{Pd} ?/gu, "-")
    .replace(/ ?, ?/g, ",");
  if (plain.toLowerCase() === "none") return undefined;
  const [, days, start, end, zone] = WINDOW.exec(plain) ?? [];
  if (start === undefined || end === undefined)
    throw new FlagError(
      `${JSON.stringify(text)} is not a maintenance window such as 02:00-05:00, "Sat,Sun 23:00-01:00 Europe/Berlin" or none`,
    );
  const minutes = (countMinutes(end) - countMinutes(start) + DAY_MINUTES) % DAY_MINUTES;
  if (minutes === 0)
    throw new FlagError(
      `the maintenance window ${plain} starts and ends at the same time. For a whole day, use 00:00-23:59.`,
    );
  return { days: [...new Set(days?.split(",").flatMap(parseDays))], start, end, minutes, zone: resolveZone(zone) };
}

function countMinutes(time: string): number {
  return time.split(":").reduce((sum, part) => sum * 60 + Number(part), 0);
}

/** Parses a day, or a range such as `Mon-Fri`. */
function parseDays(text: string): string[] {
  const [first = -1, last = first, ...more] = text
    .toLowerCase()
    .split("-")
    .map((name) => DAYS.findIndex((day) => name.length >= 3 && day.toLowerCase().startsWith(name)));
  if (first < 0 || last < 0 || more.length > 0)
    throw new FlagError(
      `${JSON.stringify(text)} in the maintenance window is not a day such as Sat, or a range such as Mon-Fri`,
    );
  return [...DAYS, ...DAYS].slice(first, last + (last < first ? 8 : 1)).map((day) => day.slice(0, 3));
}

/** Defaults to this computer's time zone, or to UTC if that has no valid name. */
function resolveZone(given: string | undefined): string {
  const timeZone = given ?? new Intl.DateTimeFormat().resolvedOptions().timeZone ?? "UTC";
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone }).resolvedOptions().timeZone;
  } catch {
    if (given === undefined) return "UTC";
    throw new FlagError(
      `${JSON.stringify(given)} in the maintenance window is not a time zone such as Europe/Berlin or UTC`,
    );
  }
}
