// The kinds of service keys: single values, ranges and lists.
import { type Entry, formatPosition } from "@keelson/quadlet/internal";
import { LIST_MAX } from "@keelson/services/definition";
import { UnitValueError } from "@keelson/unit";
import { type Parser, parseDuration, parseInteger } from "./key-values.ts";
import type { ServiceSpec } from "./spec.ts";

/** Turns the entries of one key into the value of a field, and reports invalid entries to the specification. */
export type Reader<T> = (spec: ServiceSpec, entries: readonly Entry[]) => T;

interface Range {
  readonly min: number;
  readonly max: number;
}

function parseEntry<T>(spec: ServiceSpec, entry: Entry, expected: string, parser: Parser<T>): T | undefined {
  try {
    const value = parser(entry.value);
    if (value !== undefined) return value;
  } catch (error) {
    if (!(error instanceof UnitValueError)) throw error;
  }
  const hint = /(?:^|\s)#/.test(entry.value) ? "; a comment needs a line of its own" : "";
  return spec.refuse(entry, `is not ${expected}${hint}`);
}

/** Reads a key whose last entry applies. `expected` completes the message "KEY=VALUE is not …". */
export function readOne<T>(expected: string, parser: Parser<T>): Reader<T | undefined> {
  return (spec, entries) => {
    const entry = entries.at(-1);
    if (entry === undefined) return undefined;
    spec.places[`${entry.key}=${entry.value}`] = formatPosition(entry);
    return parseEntry(spec, entry, expected, parser);
  };
}

/** Gives a key a value for when it is not set. */
export function defaultTo<T>(fallback: T, read: Reader<T | undefined>): Reader<T> {
  return (spec, entries) => read(spec, entries) ?? fallback;
}

/** Leaves a field unset if its list is empty. */
export function unlessEmpty<T>(read: Reader<T[]>): Reader<T[] | undefined> {
  return (spec, entries) => {
    const items = read(spec, entries);
    return items.length === 0 ? undefined : items;
  };
}

export function readNumber({ min, max }: Range): Reader<number | undefined> {
  return readOne(`a number from ${min} to ${max}`, (text) => parseInteger(text, min, max));
}

/** Reads a time span. The range and the result are in milliseconds. */
export function readDuration({ min, max }: Range): Reader<number | undefined> {
  return readOne(`a duration from ${min / 1_000}s to ${max / 1_000}s`, (text) => {
    const ms = parseDuration(text);
    return ms >= min && ms <= max ? ms : undefined;
  });
}

/** Reads a key that can be repeated, and can have several items on a line. `identify` returns what two different items must not share. */
export function readList<T>(
  expected: string,
  parser: Parser<T>,
  identify: (item: T) => string | number = String,
  max = LIST_MAX,
): Reader<T[]> {
  return (spec, entries) => {
    const items = new Map<string | number, T>();
    const words = entries.flatMap((entry) =>
      (entry.value.match(/#.*|[^\s,]+/g) ?? []).map((word) => ({ ...entry, value: word.replace(/^"(.*)"$/, "$1") })),
    );
    for (const word of words) {
      const item = parseEntry(spec, word, expected, parser);
      if (item === undefined) continue;
      const id = identify(item);
      const first = items.get(id) ?? item;
      items.set(id, first);
      if (JSON.stringify(first) !== JSON.stringify(item)) spec.refuse(word, `contradicts an earlier ${word.key}=`);
      if (first === item && items.size === max + 1) spec.refuse(word, `is one too many: a service has at most ${max}`);
      spec.places[`${word.key}=${id}`] = formatPosition(word);
    }
    return [...items.values()];
  };
}
