const UNIT_NS: Readonly<Record<string, bigint>> = {
  ns: 1n,
  us: 1_000n,
  µs: 1_000n, // U+00B5, micro sign
  μs: 1_000n, // U+03BC, Greek letter mu
  ms: 1_000_000n,
  s: 1_000_000_000n,
  m: 60_000_000_000n,
  h: 3_600_000_000_000n,
};
const LIMIT = 2n ** 63n;

/** A parsed duration, or the text of Go's error. */
export type ParsedDuration =
  { readonly ms: number; readonly error?: undefined } | { readonly ms?: undefined; readonly error: string };

/**
 * Parses a duration as Go's `time.ParseDuration` does: `300ms`, `.5s`, `1h30m`, `-2m`, `0`. Milliseconds have a fraction when
 * the text has units below one; negative durations are valid, so callers check the range that they accept.
 */
export function parseGoDuration(text: string): ParsedDuration {
  const invalid = { error: `time: invalid duration ${quoteDuration(text)}` };
  const isNegative = text.startsWith("-");
  let rest = text.replace(/^[-+]/, "");
  if (rest === "0") return { ms: 0 };
  if (rest === "") return invalid;
  let total = 0n;
  while (rest !== "") {
    const [part = "", whole = "", fraction = "", unit = ""] = /^(\d*)(?:\.(\d*))?([^.\d]*)/.exec(rest) ?? [];
    if (whole === "" && fraction === "") return invalid;
    const count = BigInt(`0${whole}`);
    if (count > LIMIT) return invalid;
    if (unit === "") return { error: `time: missing unit in duration ${quoteDuration(text)}` };
    const unitNs = Object.hasOwn(UNIT_NS, unit) ? UNIT_NS[unit] : undefined;
    if (unitNs === undefined) {
      return { error: `time: unknown unit ${quoteDuration(unit)} in duration ${quoteDuration(text)}` };
    }
    total += count * unitNs + fractionNs(fraction, unitNs);
    if (total > LIMIT) return invalid;
    rest = rest.slice(part.length);
  }
  if (!isNegative && total === LIMIT) return invalid;
  const ms = Number(total) / 1e6;
  return { ms: isNegative && ms !== 0 ? -ms : ms };
}

/** Converts the digits after the decimal point to nanoseconds, rounded down. Go ignores digits beyond its integer range. */
function fractionNs(digits: string, unitNs: bigint): bigint {
  const kept = digits.slice(0, 18);
  return (BigInt(`0${kept}`) * unitNs) / 10n ** BigInt(kept.length);
}

/** Quotes a text as Go's `time` package does, which escapes every byte that is not printable ASCII. */
function quoteDuration(text: string): string {
  const escape = (byte: number) => {
    if (byte < 0x20 || byte >= 0x80) return `\\x${byte.toString(16).padStart(2, "0")}`;
    const char = String.fromCharCode(byte);
    return char === '"' || char === "\\" ? `\\${char}` : char;
  };
  return `"${Array.from(new TextEncoder().encode(text), escape).join("")}"`;
}

/** Formats milliseconds as Go's `time.Duration` does: `2.5ms`, `1.2s`, `1m3s`. */
export function formatDuration(ms: number): string {
  const ns = Math.round(ms * 1e6);
  if (ns === 0) return "0s";
  if (ns < 1_000) return `${ns}ns`;
  if (ns < 1_000_000) return `${decimal(ns / 1_000, 3)}µs`;
  if (ns < 1_000_000_000) return `${decimal(ns / 1_000_000, 6)}ms`;
  const seconds = ns / 1e9;
  const minutes = Math.floor(seconds / 60);
  if (minutes === 0) return `${decimal(seconds, 9)}s`;
  const rest = `${decimal(seconds - minutes * 60, 9)}s`;
  return minutes < 60 ? `${minutes}m${rest}` : `${Math.floor(minutes / 60)}h${minutes % 60}m${rest}`;
}

function decimal(value: number, digits: number): string {
  return value.toFixed(digits).replace(/\.?0+$/, "");
}
