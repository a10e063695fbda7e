// The syntax of the values of service keys.
import { domainToASCII } from "node:url";
import { type Definition, FENCE_MS_MAX, FENCE_MS_MIN, SYNTAX } from "@keelson/services/definition";
import { parseBoolean, parseSize, parseTimeSpan } from "@keelson/unit";

export const DAY_MS = 86_400_000;

/** Returns undefined, or throws a UnitValueError, for an invalid text. */
export type Parser<T> = (text: string) => T | undefined;

export const acceptPattern =
  (pattern: RegExp): Parser<string> =>
  (text) =>
    pattern.test(text) ? text : undefined;

export function parseInteger(text: string, min: number, max: number): number | undefined {
  return /^\d+$/.test(text) && Number(text) >= min && Number(text) <= max ? Number(text) : undefined;
}

/** Returns Infinity for `infinity`. */
export const parseDuration = (text: string): number => Math.round(parseTimeSpan(text));

/** The records of services allow at most a day. Released versions have accepted longer times, and shortened them. */
export const parseUpToDay = (text: string): number => Math.min(parseDuration(text), DAY_MS);

/** For systemd, 0 and `infinity` mean no timeout. A deploy needs one, and then waits for a day. */
export function parseTimeout(text: string): number | undefined {
  const ms = parseDuration(text);
  if (ms === 0 || ms === Infinity) return DAY_MS;
  return Number.isSafeInteger(ms) ? ms : undefined;
}

/** Returns 0 for `false`. */
export function parseFence(text: string): number | undefined {
  if (/^(?:[a-z]+|[01])$/i.test(text)) return parseBoolean(text) ? 15_000 : 0;
  const ms = Math.round(parseTimeSpan(text));
  return ms >= FENCE_MS_MIN && ms <= FENCE_MS_MAX ? ms : undefined;
}

export function parsePort(text: string): Definition["runtime"]["ports"][number] | undefined {
  const [, number = "", protocol] = /^(\w+)(?:\/(http|tcp))?$/.exec(text.toLowerCase()) ?? [];
  const port = number === "auto" ? 0 : parseInteger(number, 1, 65_535);
  return port === undefined ? undefined : { port, isHttp: protocol === "http" };
}

export function parseHost(text: string): Definition["settings"]["hosts"][number] | undefined {
  const [, name = "", prefix = ""] = /^([^/#?\\]+?)\.?((?:\/.*?)??)\/?$/.exec(text) ?? [];
  const host = domainToASCII(name);
  return SYNTAX.host.test(host) && SYNTAX.prefix.test(prefix) ? { host, prefix } : undefined;
}

export function parseListener(text: string): Definition["settings"]["listeners"][number] | undefined {
  const [, first = "", second = first] = /^(\d+)(?::(\d+))?(?:\/tcp)?$/i.exec(text) ?? [];
  const [port, target] = [parseInteger(first, 1, 65_535), parseInteger(second, 1, 65_535)];
  return port === undefined || target === undefined ? undefined : { port, target };
}

/** Returns 0 for `infinity`. A size below 1 MiB is refused, because its unit has probably been forgotten. */
export function parseSizeLimit(text: string): number | undefined {
  if (text === "infinity") return 0;
  const bytes = parseSize(text) ?? 0;
  return bytes >= 2 ** 20 && Number.isSafeInteger(bytes) ? bytes : undefined;
}
