import { DAY_S } from "./streams.ts";

/** Age of the source, and time before the end of Node's support, from which the operator is reminded. */
const REMINDER_S = 180 * DAY_S;

/** Returns reminders to upgrade Keelson itself, which no automatic release can do. Times are in seconds since 1970. */
export function listAgeNotices(
  source: { readonly version: string; readonly epoch: number },
  node: string,
  nowS: number,
): string[] {
  const notices: string[] = [];
  // A source without git has no time.
  if (source.epoch > 0 && nowS - source.epoch > REMINDER_S)
    notices.push(
      `Keelson ${source.version} is ${Math.floor((nowS - source.epoch) / DAY_S)} days old; check for a newer release, and upgrade keelson-builder`,
    );
  // Node 26 is supported until April 2029, and one major version follows each year.
  const major = Number.parseInt(node.slice(1), 10);
  const year = 2003 + major;
  const endS = ((year - 1970) * 365.25 + 120) * DAY_S;
  if (nowS > endS - REMINDER_S)
    notices.push(
      `Node ${major} gets no security fixes after April ${year}; upgrade keelson-builder for a newer major version`,
    );
  return notices;
}
