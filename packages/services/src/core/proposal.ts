// What a command asks a service to become.
import { replicaOptions } from "@keelson/service-records/core";
import {
  type ContainerFacts,
  type Definition,
  type ImageConfig,
  type Runtime,
  replicaUnit,
  ServiceError,
  type ServiceRecord,
  type Settings,
  type Spec,
} from "@keelson/service-records/schemas";
import { parseRequirements, parseUnitName, type UnitOption } from "@keelson/unit";

/** What a service is to become. */
export interface Proposal {
  readonly name: string;
  readonly options: readonly UnitOption[];
  readonly container?: ContainerFacts;
  readonly runtime: Runtime;
  readonly settings: Settings;
  readonly image: string | undefined;
  readonly imageConfig?: ImageConfig;
  /** See `Definition.isImageConfined`. */
  readonly isImageConfined?: boolean;
  /** See `Definition.entrypointWords`. */
  readonly entrypointWords?: number;
  /** See `Definition.dataDirectory`. */
  readonly dataDirectory?: string;
  /** For the history. Default: what has changed. */
  readonly cause?: string;
  /** The rollouts that it waits for. Default: those of the services that it needs. */
  readonly after?: readonly string[];
  /** See `Definition.dependsOn`. Default: as before. */
  readonly dependsOn?: readonly string[];
  readonly afterStart?: readonly string[];
  /** Default: whether it comes from a Compose file. */
  readonly reliesOnRestarts?: boolean;
  readonly isOneOff?: boolean;
  /** Whether a restart discards the files of the containers. */
  readonly isRecreating?: boolean;
  /** See `Definition.home`. */
  readonly home?: string;
  /** See `Definition.adopted`. */
  readonly adopted?: Definition["adopted"];
  /** See `Definition.advice`. */
  readonly advice?: Definition["advice"];
  /** See `Definition.places`. */
  readonly places?: Readonly<Record<string, string>>;
  /** See `HistoryEntry.code`. Set if it is a stored revision. */
  readonly code?: string;
  /** See `Spec.amendments`. Set if it has the settings that the service has now. */
  readonly amendments?: Spec["amendments"];
}

/** A proposal, and the record that its service gets. */
export interface Proposed {
  readonly proposal: Proposal;
  readonly record: ServiceRecord;
}

/** What a command does to one service. */
export interface Change {
  readonly proposal: Proposal;
  /** `underway`: an earlier command has asked for the same. `settings`: no replica is replaced. */
  readonly kind: "unchanged" | "underway" | "settings" | "revision";
  readonly cause: string;
  /** Whether the file and the settings stay as they are. The service may still be started again. */
  readonly isSame: boolean;
  /** The advice that a deploy gives for the first time. */
  readonly newAdvice?: readonly string[];
}

/** Returns an error that begins with the place of a setting, such as `Host=shop.example`, or without one with the file. */
export function refusal(
  { name, places = {} }: Pick<Proposal, "name" | "places">,
  setting: string,
  text: string,
): ServiceError {
  return new ServiceError(`${places[setting] ?? places[""] ?? name}: ${setting === "" ? "" : `${setting} `}${text}`);
}

/** Returns the requirements of a replica. */
export function requirementsOf({ name, options, runtime }: Pick<Proposal, "name" | "options" | "runtime">, index = 1) {
  return parseRequirements(
    replicaOptions({ options: [...options], runtime }, 0),
    parseUnitName(replicaUnit(name, index)),
  ).requirements;
}

/** Returns the labels that a service requires of its machines, in the form that is stored. */
export function readMachineMetadata(proposal: Proposal): Spec["machineMetadata"] {
  const { machineMetadata } = requirementsOf(proposal);
  return Object.fromEntries(Array.from(machineMetadata, ([key, values]) => [key, [...values]]));
}
