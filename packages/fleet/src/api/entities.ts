import type { MachineId } from "@keelson/types";
import type { UnitOption } from "@keelson/unit";
import type { Leaver } from "../core/drain.ts";
import type { DesiredState } from "../core/model.ts";
import { SERVICES_METADATA } from "../core/model.ts";
import type { Cordons, MachineEntry } from "../registry/machine-table.ts";
import type { HealthReport, MachineRecord, StateRecord, UnitRecord } from "../registry/records.ts";
import type { RegistryView } from "../registry/view.ts";

/** A unit in the API. Source: fleet schema/v1.json. */
export interface UnitEntity {
  readonly currentState?: DesiredState;
  readonly desiredState: DesiredState;
  readonly machineID?: string;
  readonly name: string;
  readonly options: readonly UnitOption[];
  /** Set if the client may not read the unit file: its hash. `options` has only those of [X-Fleet] then. */
  readonly hiddenHash?: string;
}

export interface UnitStateEntity extends HealthReport {
  readonly hash: string;
  readonly machineID: string;
  readonly name: string;
  readonly systemdActiveState: string;
  readonly systemdLoadState: string;
  readonly systemdSubState: string;
  /** Why the unit manager refuses to load or start the unit. */
  readonly problem?: string;
  /** Set if `problem` is about a unit file that was to replace the loaded one. */
  readonly refusedHash?: string;
}

export interface MachineEntity {
  readonly id: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly primaryIP: string;
  /** Host name of the machine. Upstream's API has none. */
  readonly name?: string;
  /** Set if the machine is cordoned. */
  readonly cordon?: Cordons;
}

/** Response of `GET /units/<n>/volumes`. */
export interface VolumesEntity {
  /** The machine that has the volumes; undefined if the unit can run anywhere. */
  readonly machineID?: string;
  /** Local volumes of the unit, and of those that are tied to it by `MachineOf=`. */
  readonly volumes: readonly string[];
  /** Other units on that machine that use one of them. */
  readonly sharers: readonly string[];
  /** The volumes that the machine in `?machineID=` is not known to have. */
  readonly missing: readonly string[];
}

/** Response of `GET /machines/<id>/cordon`. */
export interface CordonEntity {
  readonly machineID: string;
  readonly by: Cordons;
  /** Units that are scheduled to the machine or have not stopped there yet, without global ones. */
  readonly units: readonly Leaver[];
}

/** Response of `GET /units/<n>/why`. */
export interface WhyEntity {
  readonly name: string;
  readonly desiredState: DesiredState;
  readonly currentState?: DesiredState;
  readonly machineID?: string;
  /** The engine's last reason why the unit is not scheduled. */
  readonly reason?: string;
  /** Whether the unit takes the engine long to place. */
  readonly isSlow?: boolean;
  readonly machines: readonly {
    readonly id: string;
    readonly isHere: boolean;
    /** State of the unit on this machine; undefined unless `isHere`. */
    readonly currentState?: DesiredState;
    readonly refusal?: string;
    /** Whether only the place of volumes excludes the machine. */
    readonly lacksVolumes?: true;
    /** Why the machine's unit manager refuses to load or start the unit. */
    readonly problem?: string;
  }[];
}

/** Returns the current state of a unit on its machine. Undefined for global units, as in fleet. */
export function currentState(unit: UnitRecord, view: RegistryView): DesiredState | undefined {
  if (unit.requirements.global) return undefined;
  return unit.target === undefined ? "inactive" : stateOn(unit.target, unit, view);
}

/** Returns the current state of a unit on one machine. */
export function stateOn(machineId: MachineId, unit: UnitRecord, view: RegistryView): DesiredState {
  const state = view.states(unit.name).get(machineId);
  // The state belongs to an earlier version of the unit file.
  if (state === undefined || state.hash !== unit.hash || state.loadState === "not-found") return "inactive";
  return state.isLaunched ? "launched" : "loaded";
}

export function unitEntity(unit: UnitRecord, view: RegistryView): UnitEntity {
  const current = currentState(unit, view);
  return {
    currentState: current,
    desiredState: unit.desired,
    machineID: unit.target,
    name: unit.name,
    options: unit.options.map(({ name, section, value }) => ({ name, section, value })),
  };
}

export function stateEntity(name: string, state: StateRecord): UnitStateEntity {
  return {
    hash: state.hash,
    machineID: state.machineId,
    name,
    systemdActiveState: state.activeState,
    systemdLoadState: state.loadState,
    systemdSubState: state.subState,
    problem: state.problem,
    refusedHash: state.refusedHash,
    health: state.health,
    healthReason: state.healthReason,
    lastExit: state.lastExit,
  };
}

/** Returns the metadata of a machine that its operator has set. */
export function shownMetadata(
  { id, metadata }: Pick<MachineRecord, "id" | "metadata">,
  view: RegistryView,
): Record<string, string> {
  const { [SERVICES_METADATA]: _, ...shown } = view.metadata(id, metadata);
  return shown;
}

export function machineEntity({ record }: MachineEntry, view: RegistryView): MachineEntity {
  const cordon = view.cordonsOf(record.id);
  return {
    id: record.id,
    metadata: shownMetadata(record, view),
    primaryIP: record.publicIp,
    name: record.name,
    ...(Object.keys(cordon).length === 0 ? {} : { cordon }),
  };
}

/** A line of the request to `/units/<n>/exec`. The first has `argv`, and the end of the request is that of the input. */
export interface ExecInput {
  readonly argv?: readonly string[];
  readonly user?: string;
  /** For `attach`: the secret of the client that has started the command. */
  readonly token?: string;
  /** For `files`. The archive that is written may only contain `name`, if that is set. With `isForUser`, the container's user owns the files. */
  readonly files?: {
    readonly direction: "read" | "write";
    readonly path: string;
    readonly name?: string;
    readonly followsLink?: boolean;
    readonly isForUser?: boolean;
  };
  /** For `tunnel`: the ports that the client says it will connect to. Only the audit log uses them. */
  readonly ports?: readonly number[];
  /** `$TERM`. With it the command gets a terminal. */
  readonly term?: string;
  readonly size?: readonly [rows: number, columns: number];
  /** In base64, as the output. */
  readonly stdin?: string;
}

/** A line of its response. The last has `exitCode`. */
export interface ExecOutput {
  readonly stdout?: string;
  readonly stderr?: string;
  readonly exitCode?: number;
}
