import { publishedPorts } from "./container-commands.ts";
import { unfoldValue } from "./document.ts";
import { RequirementsError } from "./errors.ts";
import { globMatches, matchGlob } from "./glob.ts";
import type { UnitNameInfo } from "./name.ts";
import type { UnitOption } from "./options.ts";
import { parseReservation, parseSize, type Reservation, type Resources } from "./reserve.ts";
import { splitBlanks } from "./text.ts";
import { serviceVolumes } from "./volumes.ts";

/** Section with fleet's settings. */
export const FLEET_SECTION = "X-Fleet";
/** Section that marks a unit as a replica of a service. `fleetctl deploy` writes it. */
export const REPLICA_SECTION = "X-Service";

/** Scheduling requirements of a unit. Source: fleet job/job.go; Documentation/unit-files-and-scheduling.md. */
export interface Requirements {
  /** Machine id, complete or the first 8 digits. */
  readonly machineId?: string;
  /** Units that must all be scheduled on the same machine. */
  readonly machineOf: readonly string[];
  /** Accepted values by key. A machine must have one of the values for every key. In the order of the unit file. */
  readonly machineMetadata: ReadonlyMap<string, readonly string[]>;
  /** Globs for units that cannot run on the same machine. */
  readonly conflicts: readonly string[];
  /** Globs for units that are removed from the machine when this unit is scheduled there. */
  readonly replaces: readonly string[];
  /** Runs on every machine that meets the requirements. */
  readonly global: boolean;
  /** Instances of the template that a drain leaves active: a number, or a share of those that are started. */
  readonly minAvailable?: { readonly count: number } | { readonly percent: number };
  /** Directories of its machine in which the unit keeps data, and which pin it there. Absent without any, and in a global unit. */
  readonly volumes?: readonly string[];
  /** Directories on which the unit mounts other storage. They pin no unit. */
  readonly mountPoints?: readonly string[];
  /** False with `Pin=false`: the unit's data is shared or may be lost, so it has no `volumes`. */
  readonly isPinned?: false;
  /** Ports of its machine that the unit occupies, as `[IP:]PORT/PROTOCOL`. Absent without any. */
  readonly ports?: readonly string[];
  /** The service of which the unit is a replica. */
  readonly service?: string;
  /** Set if that service is a job, and the unit one of its runs. */
  readonly isRun?: true;
  /** What the unit needs of its machine's capacity: `Reserve=`, or for a replica its memory limit. Absent if that is nothing. */
  readonly reserve?: Resources;
  /** The key of the metadata over whose values the replicas of a service are spread. */
  readonly spread?: string;
}

/** Result of {@link parseRequirements}. */
export interface ParsedRequirements {
  /** What the unit asks of its machine. Entries that upstream ignores are left out. */
  readonly requirements: Requirements;
  /** One sentence for each entry that upstream silently ignores. */
  readonly warnings: readonly string[];
}

const KNOWN = new Set([
  "MachineID",
  "MachineOf",
  "MachineMetadata",
  "Conflicts",
  "Replaces",
  "Global",
  "MinAvailable",
  "Pin",
  "Reserve",
  // The scheduler ignores these four keys, which configure backups.
  "Backup",
  "BackupLive",
  "BackupCommand",
  "RestoreCheck",
  "X-ConditionMachineID",
  "X-ConditionMachineBootID",
  "X-ConditionMachineOf",
  "X-ConditionMachineMetadata",
  "X-Conflicts",
]);

/** Reports whether {@link parseRequirements} knows a key of [X-Fleet]. */
export function isRequirementKey(name: string): boolean {
  return KNOWN.has(name);
}

/**
 * Parses the [X-Fleet] settings of a unit. Expands the specifiers %n %N %p %i if the unit's name is given. Does not throw;
 * {@link checkRequirements} detects contradictions.
 */
export function parseRequirements(options: readonly UnitOption[], unit?: UnitNameInfo): ParsedRequirements {
  const values = new Map<string, string[]>();
  const warnings: string[] = [];
  for (const option of options) {
    if (option.section !== FLEET_SECTION) continue;
    if (!isRequirementKey(option.name)) warnings.push(unknownKey(option.name));
    const list = values.get(option.name) ?? [];
    for (const value of splitQuoted(unfoldValue(option.value))) list.push(expandFleetSpecifiers(value, unit));
    values.set(option.name, list);
  }
  const all = (...names: string[]) => names.flatMap((name) => values.get(name) ?? []);
  const words = (...names: string[]) => all(...names).flatMap((value) => splitBlanks(value));
  const machineId = all("MachineID", "X-ConditionMachineID", "X-ConditionMachineBootID")[0];
  const conflicts = words("X-Conflicts", "Conflicts");
  const replaces = words("Replaces");
  for (const glob of [...conflicts, ...replaces]) {
    if (matchGlob(glob, "") === "bad-pattern")
      warnings.push(`the pattern ${JSON.stringify(glob)} is malformed and matches nothing`);
  }
  const global = isTruthy(values.get("Global")?.at(-1));
  const minAvailable = parseMinAvailable(values.get("MinAvailable")?.at(-1) ?? "", global, warnings);
  const isPinned = parsePin(values.get("Pin")?.at(-1) ?? "", warnings);
  const { volumes: directories, mountPoints } = serviceVolumes(options, unit);
  const reservation = readReservation(all("Reserve"), global, warnings);
  const ofReplica = (key: string) =>
    options.filter(({ section, name }) => section === REPLICA_SECTION && name === key).map(({ value }) => value);
  // With AtMostOnce= a directory is shared storage, unless it is where named volumes and state directories are.
  const volumes = directories.filter((path) => ofReplica("FenceMSec").length === 0 || !/^\/(?!var\/lib\/)/.test(path));
  const ports = [...publishedPorts(options), ...ofReplica("HostPort"), ...reservation.ports]
    .map((port) => expandFleetSpecifiers(port, unit))
    .filter((port) => /^(?:[^%$]+:)?[1-9]\d*\/\w+$/.test(port));
  const isReplica = unit !== undefined && ofReplica("FleetRevision").length > 0;
  const { memoryBytes = isReplica ? memoryLimit(options) : 0, cpuMillis = 0 } = reservation;
  const [spread] = ofReplica("Spread");
  return {
    requirements: {
      ...(machineId !== undefined && machineId !== "" ? { machineId } : {}),
      machineOf: words("X-ConditionMachineOf", "MachineOf"),
      machineMetadata: parseMetadata(all("X-ConditionMachineMetadata", "MachineMetadata"), warnings),
      conflicts,
      replaces,
      global,
      ...(minAvailable === undefined ? {} : { minAvailable }),
      ...(volumes.length > 0 && isPinned && !global ? { volumes } : {}),
      ...(mountPoints.length > 0 ? { mountPoints } : {}),
      ...(isPinned ? {} : { isPinned }),
      ...(ports.length > 0 ? { ports } : {}),
      ...(isReplica ? { service: unit.prefix } : {}),
      ...(isReplica && ofReplica("Job").length > 0 ? { isRun: true } : {}),
      ...(memoryBytes + cpuMillis > 0 ? { reserve: { memoryBytes, cpuMillis } } : {}),
      ...(spread === undefined ? {} : { spread }),
    },
    warnings,
  };
}

/** Checks that requirements do not exclude each other, in upstream's order and with its messages. @throws RequirementsError */
export function checkRequirements(requirements: Requirements): void {
  const { machineId, machineOf, conflicts, replaces, global } = requirements;
  for (const peer of machineOf) {
    for (const conflict of conflicts) {
      if (globMatches(conflict, peer)) throw unresolvable(peer, "conflict", conflict);
    }
    for (const replace of replaces) {
      if (globMatches(replace, peer)) throw unresolvable(peer, "replace", replace);
    }
  }
  const present: readonly (readonly [string, boolean, string, boolean])[] = [
    ["MachineID", machineId !== undefined, "Peers", machineOf.length > 0],
    ["MachineID", machineId !== undefined, "Conflicts", conflicts.length > 0],
    ["MachineID", machineId !== undefined, "Global", global],
    ["MachineID", machineId !== undefined, "Replaces", replaces.length > 0],
    ["Global", global, "Peers", machineOf.length > 0],
    ["Global", global, "Replaces", replaces.length > 0],
    ["Conflicts", conflicts.length > 0, "Replaces", replaces.length > 0],
  ];
  for (const [one, hasOne, other, hasOther] of present) {
    if (hasOne && hasOther) throw new RequirementsError(`${one} cannot be used with ${other}`, { one, other });
  }
}

/** Reports whether a machine's metadata meets the requirements. */
export function metadataMatches(
  required: Requirements["machineMetadata"],
  metadata: Readonly<Record<string, string>>,
): boolean {
  for (const [key, accepted] of required) {
    if (Object.hasOwn(metadata, key) && accepted.includes(metadata[key] ?? "")) continue;
    if (!accepted.some((value) => Object.hasOwn(metadata, nameInheritedLabel(key, value)))) return false;
  }
  return true;
}

/**
 * Returns the key of metadata with which a machine stands in for a lost one. It can do so for several values of one
 * key.
 */
export const nameInheritedLabel = (key: string, value: string): string =>
  `inherited:${encodeURIComponent(key)}:${encodeURIComponent(value)}`;

/** Expands %n, %N, %p and %i in a value of [X-Fleet], sequentially in this order as upstream does. */
export function expandFleetSpecifiers(value: string, unit: UnitNameInfo | undefined): string {
  if (unit === undefined || !value.includes("%")) return value;
  return value
    .replaceAll("%n", () => unit.fullName)
    .replaceAll("%N", () => unit.name)
    .replaceAll("%p", () => unit.prefix)
    .replaceAll("%i", () => unit.instance ?? "");
}

/** Splits quoted values such as `"a=b" "c=d"`. A line that does not start and end with a quote is one value. Source: fleet unit/unit.go. */
function splitQuoted(line: string): string[] {
  if (line.length < 2 || !line.startsWith('"') || !line.endsWith('"')) return [line];
  const values: string[] = [];
  let current = "";
  let quoted = false;
  for (const char of line) {
    if (char === '"') quoted = !quoted;
    else if (!quoted && (char === " " || char === "\t")) {
      if (current !== "") values.push(current);
      current = "";
    } else current += char;
  }
  values.push(current);
  return values;
}

function parseMetadata(entries: readonly string[], warnings: string[]): Map<string, readonly string[]> {
  const metadata = new Map<string, string[]>();
  for (const entry of entries) {
    const [key = "", value = "", ...more] = entry.split("=");
    if (key === "" || value === "" || more.length > 0) {
      warnings.push(`MachineMetadata=${entry} has no effect: expected key=value with exactly one "="`);
      continue;
    }
    const accepted = metadata.get(key) ?? [];
    if (!accepted.includes(value)) accepted.push(value);
    metadata.set(key, accepted);
  }
  return metadata;
}

function parseMinAvailable(text: string, isGlobal: boolean, warnings: string[]): Requirements["minAvailable"] {
  if (text === "") return undefined;
  const [, digits, percent] = /^(\d{1,9})\s*(%%?)?$/.exec(text) ?? [];
  const value = Number(digits);
  if (isGlobal) warnings.push(`MinAvailable=${text} has no effect: a drain leaves global units running`);
  else if (digits !== undefined && percent === undefined) return { count: value };
  else if (value <= 100) return { percent: value };
  else warnings.push(`MinAvailable=${text} has no effect: expected a number such as 2, or a share such as 50%`);
  return undefined;
}

function readReservation(values: readonly string[], isGlobal: boolean, warnings: string[]): Reservation {
  const text = values.slice(values.lastIndexOf("") + 1).join(" ");
  if (isGlobal && text !== "") warnings.push(`Reserve=${text} has no effect on a global unit: use fleetctl deploy`);
  const reservation = parseReservation(isGlobal ? "" : text);
  for (const word of reservation.invalid)
    warnings.push(`Reserve=${word} has no effect: expected words such as memory=512M cpu=0.5 port=53/udp`);
  return reservation;
}

function memoryLimit(options: readonly UnitOption[]): number {
  return (
    parseSize(options.findLast(({ section, name }) => section === "Service" && name === "MemoryMax")?.value ?? "") ?? 0
  );
}

function parsePin(text: string, warnings: string[]): boolean {
  if (["false", "no", "0", "off", "f"].includes(text.toLowerCase())) return false;
  if (text !== "" && !isTruthy(text)) warnings.push(`Pin=${text} has no effect: expected true or false`);
  return true;
}

function isTruthy(value: string | undefined): boolean {
  return value !== undefined && ["true", "yes", "1", "on", "t"].includes(value.toLowerCase());
}

function unresolvable(peer: string, kind: "conflict" | "replace", glob: string): RequirementsError {
  return new RequirementsError(
    `unresolvable requirements: peer ${JSON.stringify(peer)} matches ${kind} ${JSON.stringify(glob)}`,
    { peer, [kind]: glob },
  );
}

function unknownKey(name: string): string {
  const wanted = name.replace(/^X-(Condition)?/, "").toLowerCase();
  const close = [...KNOWN].find(
    (known) => known.toLowerCase() === wanted || isOneEditApart(known.toLowerCase(), wanted),
  );
  const hint = close === undefined ? "" : `; did you mean ${close}?`;
  return `unrecognized requirement in [X-Fleet] section: ${JSON.stringify(name)}${hint}`;
}

function isOneEditApart(a: string, b: string): boolean {
  if (Math.abs(a.length - b.length) > 1) return false;
  let i = 0;
  while (i < a.length && a[i] === b[i]) i++;
  return a.slice(i + 1) === b.slice(i + 1) || a.slice(i) === b.slice(i + 1) || a.slice(i + 1) === b.slice(i);
}
