import { isJsonObject, type MachineId, parseJsonObject, type Revision, type UnitName } from "@keelson/types";
import type { Requirements, Resources, UnitOption } from "@keelson/unit";
import type { DesiredState, Pin } from "../core/model.ts";

/** A unit with the contents of its keys. */
export interface UnitRecord {
  readonly name: UnitName;
  readonly hash: string;
  /** Revisions of the unit's `object` key, for conditions. `createRevision` is also the unit's age. */
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** Text of the unit file. */
  readonly raw: string;
  readonly options: readonly UnitOption[];
  readonly requirements: Requirements;
  readonly desired: DesiredState;
  readonly target?: MachineId;
  /** Mod revision of the unit's `target` key; 0 when there is none. */
  readonly targetRevision: Revision;
  /** The machines that lost this replica because they missed their heartbeats, or because it failed there. They keep their copies running while they are listed. */
  readonly displacedFrom?: readonly MachineId[];
  /** Reason why the unit waits, as the engine wrote it. */
  readonly why?: string;
  /** See {@link JobObject.replaceOrder}. */
  readonly replaceOrder?: readonly MachineId[];
}

/** Value of `job/<n>/object`. */
export interface JobObject {
  readonly name: UnitName;
  /** SHA-1 of the unit file in hex. */
  readonly hash: string;
  /** The order in which machines replace their running copies of a global unit. Without it, all do so at once. */
  readonly replaceOrder?: readonly MachineId[];
}

/** Value of `machines/<id>/object`: the machine's description of itself. */
export interface MachineRecord {
  readonly id: MachineId;
  readonly publicIp: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly version: string;
  /**
   * Distinguishes this fleetd, also after a restart, from another one with the same machine id. Empty when it has
   * left, so that any fleetd may take over.
   */
  readonly instance: string;
  /** Address at which other machines reach the API of this one; undefined when it does not listen for them. */
  readonly apiUrl?: string;
  /** Host name, for people. Missing in records of 0.1.0. */
  readonly name?: string;
  /** What units can reserve. Missing in records of earlier releases. */
  readonly capacity?: Resources;
  /** The time to live of its lease, while that is longer than configured because the machine is slow. */
  readonly extendedTtlMs?: number;
}

const HEALTHS = ["starting", "healthy", "unhealthy", "draining"] as const;
/** Result of a unit's health checks. A replica is ready, and receives traffic, while it is `healthy`. */
export type Health = (typeof HEALTHS)[number];

const ENDS = ["completed", "failed"] as const;

/** The part of a state that health checks add. */
export interface HealthReport {
  /** Undefined for a unit without checks. */
  readonly health?: Health;
  /** Why the last check failed, or what a replica waits for. */
  readonly healthReason?: string;
  /** How a replica exited last. Cleared once it has been ready for a while. */
  readonly lastExit?: string;
  /** Its status, as a shell reports it. Undefined for 0. */
  readonly exitCode?: number;
  /** Set if the container of a Compose service has ended by itself, and will not be restarted. One that has `completed` is also `healthy`. */
  readonly end?: (typeof ENDS)[number];
  /** Set if it has crashed several times without staying ready in between. */
  readonly isCrashLooping?: true;
  /** How a replica crashed last, while its crashes keep coming back. Unlike `lastExit`, it stays while the replica is ready between them. */
  readonly recurringExit?: string;
  /** Set while its checks get no answer, but it seems to be working, and none of its clients has given up. */
  readonly isBusy?: true;
  /** Set if it has stopped responding, and its agent asks for a fresh copy beside it. */
  readonly needsCopy?: true;
  /** The invocation of a replica that has stopped responding, and that its agent asks to restart. */
  readonly hungId?: string;
  /** Whether a replica that is not ready can take traffic if its service fails open. */
  readonly isFallback?: boolean;
  /** The port of a replica with `Port=auto`. */
  readonly autoPort?: number;
  /** The directories of a replica's volumes that only its image declares, without scratch space. */
  readonly unnamedVolumes?: readonly string[];
  /** The TCP ports on which a replica's container listens. Undefined if they are not known. */
  readonly openPorts?: readonly number[];
  /**
   * The most memory that a replica had used when the last deploy of its service began. It is only reported if that
   * deploy can have spares.
   */
  readonly memoryBytes?: number;
}

/** Returns the revision of the last change of a unit's file or machine. */
export const lastChangeOf = (unit: UnitRecord): Revision => Math.max(unit.modRevision, unit.targetRevision);

/** Value of `states/<n>/<machine>`: state of a unit in the unit manager of a machine. */
export interface StateRecord extends HealthReport {
  readonly loadState: string;
  readonly activeState: string;
  readonly subState: string;
  readonly machineId: MachineId;
  readonly hash: string;
  /** Whether the agent has started the unit. Replaces upstream's heartbeat in `job/<n>/job-state`. */
  readonly isLaunched: boolean;
  /** Why the unit manager refuses to load or start the unit. */
  readonly problem?: string;
  /** Set if `problem` is about another unit file than `hash`, which therefore has not been replaced. */
  readonly refusedHash?: string;
  /** The {@link lastChangeOf} a replica that its agent has carried out, like `observedGeneration` in Kubernetes. */
  readonly observedRevision?: Revision;
}

/** End of a `job/<n>/why` of a unit that takes the engine long to place. Engines and APIs of all versions write and read it. */
const SLOW_PLACING = "; looking for a machine takes the engine long";

/** Formats `job/<n>/why` for a unit that takes the engine long to place. */
export function formatSlowWhy(reason: string): string {
  return reason + SLOW_PLACING;
}

/** Reports whether a `job/<n>/why` is of a unit that takes the engine long to place. */
export function isSlowWhy(why: string): boolean {
  return why.endsWith(SLOW_PLACING);
}

/** Formats the record as upstream's JSON, with the hash as 20 numbers. */
export function formatJobObject({ name, hash, replaceOrder }: JobObject): string {
  return JSON.stringify({ Name: name, UnitHash: [...Buffer.from(hash, "hex")], ReplaceOrder: replaceOrder });
}

/**
 * Parses the record. Returns undefined for anything else, as all parsers here do: foreign keys must not stop a
 * cluster.
 */
export function parseJobObject(text: string): JobObject | undefined {
  const json = parseJsonObject(text);
  const name = json?.["Name"];
  const bytes = json?.["UnitHash"];
  if (typeof name !== "string" || !Array.isArray(bytes) || bytes.length !== 20) return undefined;
  if (!bytes.every((byte) => Number.isInteger(byte) && byte >= 0 && byte < 256)) return undefined;
  const order = json?.["ReplaceOrder"];
  return {
    name,
    hash: Buffer.from(bytes).toString("hex"),
    ...(Array.isArray(order) ? { replaceOrder: order.map(textOf) } : {}),
  };
}

/** Formats a unit file as upstream's JSON. */
export function formatUnitBlob(raw: string): string {
  return JSON.stringify({ Raw: raw });
}

export function parseUnitBlob(text: string): string | undefined {
  const raw = parseJsonObject(text)?.["Raw"];
  return typeof raw === "string" ? raw : undefined;
}

export function formatMachine(machine: MachineRecord): string {
  return JSON.stringify({
    ID: machine.id,
    PublicIP: machine.publicIp,
    Metadata: machine.metadata,
    Version: machine.version,
    Instance: machine.instance,
    ...(machine.apiUrl === undefined ? {} : { ApiUrl: machine.apiUrl }),
    ...(machine.name === undefined ? {} : { Name: machine.name }),
    Capacity: machine.capacity,
    ExtendedTtlMs: machine.extendedTtlMs,
  });
}

export function parseMachine(text: string): MachineRecord | undefined {
  const json = parseJsonObject(text);
  if (json === undefined || typeof json["ID"] !== "string") return undefined;
  const metadata = isJsonObject(json["Metadata"]) ? json["Metadata"] : {};
  const { ApiUrl: apiUrl, Name: name, ExtendedTtlMs: extendedTtlMs } = json;
  const { memoryBytes, cpuMillis } = isJsonObject(json["Capacity"]) ? json["Capacity"] : {};
  return {
    id: json["ID"],
    publicIp: textOf(json["PublicIP"]),
    metadata: Object.fromEntries(Object.entries(metadata).map(([key, value]) => [key, textOf(value)])),
    version: textOf(json["Version"]),
    instance: textOf(json["Instance"]),
    ...(typeof apiUrl === "string" ? { apiUrl } : {}),
    ...(typeof name === "string" ? { name } : {}),
    ...(typeof extendedTtlMs === "number" ? { extendedTtlMs } : {}),
    ...(typeof memoryBytes === "number" && typeof cpuMillis === "number"
      ? { capacity: { memoryBytes, cpuMillis } }
      : {}),
  };
}

export function formatState(state: StateRecord): string {
  return JSON.stringify({
    loadState: state.loadState,
    activeState: state.activeState,
    subState: state.subState,
    machineState: { ID: state.machineId },
    unitHash: state.hash,
    launched: state.isLaunched,
    problem: state.problem,
    refusedHash: state.refusedHash,
    health: state.health,
    healthReason: state.healthReason,
    lastExit: state.lastExit,
    exitCode: state.exitCode,
    end: state.end,
    crashLooping: state.isCrashLooping,
    recurringExit: state.recurringExit,
    busy: state.isBusy,
    needsCopy: state.needsCopy,
    hungId: state.hungId,
    isFallback: state.isFallback,
    autoPort: state.autoPort,
    unnamedVolumes: state.unnamedVolumes,
    openPorts: state.openPorts,
    memoryBytes: state.memoryBytes,
    observedRevision: state.observedRevision,
  });
}

export function parseState(text: string): StateRecord | undefined {
  const json = parseJsonObject(text);
  const machine = json?.["machineState"];
  if (json === undefined || !isJsonObject(machine) || typeof machine["ID"] !== "string") return undefined;
  return {
    loadState: textOf(json["loadState"]),
    activeState: textOf(json["activeState"]),
    subState: textOf(json["subState"]),
    machineId: machine["ID"],
    hash: textOf(json["unitHash"]),
    isLaunched: json["launched"] === true,
    problem: textOf(json["problem"]) || undefined,
    refusedHash: textOf(json["refusedHash"]) || undefined,
    health: HEALTHS.find((health) => health === json["health"]),
    healthReason: textOf(json["healthReason"]) || undefined,
    lastExit: textOf(json["lastExit"]) || undefined,
    exitCode: Number(json["exitCode"]) || undefined,
    end: ENDS.find((end) => end === json["end"]),
    isCrashLooping: json["crashLooping"] === true || undefined,
    isFallback: json["isFallback"] === true || undefined,
    recurringExit: textOf(json["recurringExit"]).slice(0, 200) || undefined,
    isBusy: json["busy"] === true || undefined,
    needsCopy: json["needsCopy"] === true || undefined,
    hungId: textOf(json["hungId"]).slice(0, 64) || undefined,
    autoPort: Number(json["autoPort"]) || undefined,
    unnamedVolumes: Array.isArray(json["unnamedVolumes"]) ? json["unnamedVolumes"].map(textOf) : undefined,
    openPorts: Array.isArray(json["openPorts"]) ? json["openPorts"].filter(Number.isInteger) : undefined,
    memoryBytes: Number(json["memoryBytes"]) || undefined,
    observedRevision: Number(json["observedRevision"]) || undefined,
  };
}

export function formatPin({ machineId, volumes, created }: Pin): string {
  return JSON.stringify({ MachineID: machineId, Volumes: volumes, Created: created });
}

export function parsePin(text: string): Pin | undefined {
  const { MachineID: machineId, Volumes, Created } = parseJsonObject(text) ?? {};
  const list = (value: unknown) => (Array.isArray(value) ? value.map(textOf) : []);
  return typeof machineId === "string" ? { machineId, volumes: list(Volumes), created: list(Created) } : undefined;
}

export function parseDesired(text: string): DesiredState | undefined {
  return text === "inactive" || text === "loaded" || text === "launched" ? text : undefined;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}
