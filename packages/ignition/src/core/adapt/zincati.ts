import { CoreError } from "@keelson/types";
import { parse, TomlDate, type TomlTable } from "smol-toml";

/** Settings of Zincati have no counterpart in `updated`. */
export class ZincatiError extends CoreError<"ERR_IGNITION_ZINCATI"> {
  readonly code = "ERR_IGNITION_ZINCATI";
}

export interface ZincatiSettings {
  /** TOML for `updated`. */
  readonly text: string;
  /** What the person who wrote the settings should know. */
  readonly notes: readonly string[];
}

/** Tables that both programs have, with the same names. */
const SAME = ["identity", "agent"];
const STRATEGIES: Readonly<Record<string, string>> = {
  immediate: "reboot",
  periodic: "reboot",
  fleet_lock: "etcd-lock",
};

type Rule = readonly [expected: string, isValid: (value: unknown) => boolean];
const TEXT: Rule = ["a text in quotes", (value) => typeof value === "string"];
const BOOLEAN: Rule = ["true or false, without quotes", (value) => typeof value === "boolean"];
const COUNT: Rule = [
  "a positive whole number, without quotes",
  (value) => Number.isInteger(value) && Number(value) > 0,
];
const DAY = /^(?:mon|tue|wed|thu|fri|sat|sun|(?:mon|tues|wednes|thurs|fri|satur|sun)day)$/i;
const VALUES: Readonly<Record<string, Rule>> = {
  "identity.group": TEXT,
  "identity.node_uuid": TEXT,
  "identity.rollout_wariness": [
    "a number from 0 to 1",
    (value) => typeof value === "number" && value >= 0 && value <= 1,
  ],
  "agent.timing.steady_interval_secs": COUNT,
  "updates.enabled": BOOLEAN,
  "updates.allow_downgrade": BOOLEAN,
  "updates.periodic.time_zone": ["a time zone, such as Europe/Berlin", isTimeZone],
  "updates.periodic.window.length_minutes": COUNT,
  "updates.periodic.window.start_time": [
    'a time in quotes, such as "23:30"',
    (value) => /^"(?:[01]?\d|2[0-3]):[0-5]\d"$/.test(JSON.stringify(value)),
  ],
  "updates.periodic.window.days": [
    'a list of days, such as ["Sat", "Sun"]',
    (value) => Array.isArray(value) && value.every((day) => DAY.test(String(day))),
  ],
};

/**
 * Translates settings of Zincati, which updates Fedora CoreOS, to those of `updated`.
 *
 * @throws ZincatiError
 */
export function updatedSettings(text: string): ZincatiSettings {
  const settings = parse(text);
  checkTypes(settings, "");
  const notes: string[] = [];
  const lines: string[] = [];
  for (const name of SAME) for (const line of flatten(tableOf(settings, name), name)) lines.push(line);
  const updates = tableOf(settings, "updates");
  const { enabled, allow_downgrade: allowsDowngrade, strategy } = updates;
  if (enabled !== undefined) lines.push(`updates.enabled = ${JSON.stringify(enabled)}`);
  if (allowsDowngrade !== undefined) lines.push(`updates.allow_downgrade = ${JSON.stringify(allowsDowngrade)}`);
  if (strategy !== undefined) {
    const own = typeof strategy === "string" ? STRATEGIES[strategy] : undefined;
    if (own === undefined)
      throw new ZincatiError(
        `the strategy ${JSON.stringify(strategy)} is not known: use immediate, periodic or fleet_lock`,
      );
    lines.push(`updates.strategy = "${own}"`);
    if (strategy === "periodic") lines.push(...windowOf(tableOf(updates, "periodic")));
    if (strategy === "fleet_lock") notes.push("the lock for reboots is in etcd; no FleetLock server is asked");
  }
  if (settings["cincinnati"] !== undefined)
    notes.push("updates come from the server of Keelson's settings, not from cincinnati.base_url");
  return { text: `${lines.join("\n")}\n`, notes };
}

/** Checks the values as Zincati does, since `updated` would refuse their translation and not run at all. @throws ZincatiError */
function checkTypes(table: TomlTable, prefix: string): void {
  for (const [name, value] of Object.entries(table)) {
    const key = prefix + name;
    const [expected, isValid] = VALUES[key] ?? [];
    if (isValid?.(value) === false) throw new ZincatiError(`${key} = ${JSON.stringify(value)} is not ${expected}`);
    if (isValid !== undefined) continue;
    const tables = [value].flat().filter((one) => typeof one === "object" && !(one instanceof TomlDate));
    for (const one of tables) checkTypes(one as TomlTable, `${key}.`);
    if (tables.length === 0 && SAME.includes(key.split(".")[0] ?? ""))
      throw new ZincatiError(`${key} is no setting of Zincati: remove it`);
  }
}

function isTimeZone(name: unknown): boolean {
  try {
    return (
      name === "localtime" || (typeof name === "string" && Boolean(new Intl.DateTimeFormat("en", { timeZone: name })))
    );
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

function tableOf(table: TomlTable, name: string): TomlTable {
  const value = table[name];
  return typeof value === "object" && !Array.isArray(value) && !(value instanceof TomlDate) ? (value as TomlTable) : {};
}

function* flatten(table: TomlTable, prefix: string): Generator<string> {
  for (const [name, value] of Object.entries(table)) {
    if (typeof value === "object" && !Array.isArray(value)) yield* flatten(value as TomlTable, `${prefix}.${name}`);
    else yield `${prefix}.${name} = ${JSON.stringify(value)}`;
  }
}

/** Several windows become one if they differ in their days only. */
function windowOf(periodic: TomlTable): readonly string[] {
  const windows = (Array.isArray(periodic["window"]) ? periodic["window"] : []) as readonly TomlTable[];
  const [first] = windows;
  if (first === undefined) throw new ZincatiError("the strategy periodic has no [[updates.periodic.window]]");
  const { start_time: start, length_minutes: minutes } = first;
  if (start === undefined || minutes === undefined)
    throw new ZincatiError("a reboot window needs start_time and length_minutes");
  if (windows.some((one) => one["start_time"] !== start || one["length_minutes"] !== minutes))
    throw new ZincatiError("reboot windows with different times are not supported: keep one");
  const days = windows.flatMap((one) => (Array.isArray(one["days"]) ? one["days"].map(String) : []));
  const zone = periodic["time_zone"];
  return [
    `updates.window.start = ${JSON.stringify(start)}`,
    `updates.window.length = "${JSON.stringify(minutes)}m"`,
    `updates.window.days = ${JSON.stringify(days)}`,
    ...(typeof zone === "string" ? [`updates.window.time_zone = ${JSON.stringify(zone)}`] : []),
  ];
}
