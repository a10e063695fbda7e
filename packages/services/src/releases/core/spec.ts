// Turns a proposal into the spec that the record of its service stores.
import { replicaOptions } from "@keelson/service-records/core";
import type { Runtime, Spec } from "@keelson/service-records/schemas";
import { FLEET_SECTION, hashOptions } from "@keelson/unit";
import { type Proposal, readMachineMetadata, requirementsOf } from "../../core/proposal.ts";
import { listPublished } from "../../core/published-ports.ts";
import { findDatabase, findSharedDatabase } from "../../data/core/databases.ts";
import { isData, listUnnamedTargets } from "../../data/core/volumes.ts";
import { listLocalWrites, listWrites } from "../../data/core/writers.ts";

type UnitFile = Pick<Proposal, "options"> & { readonly runtime?: Runtime };

/** See `HistoryEntry.hash`. */
export const hashUnitFile = ({ options, runtime }: UnitFile): string =>
  hashOptions(replicaOptions({ options: [...options], runtime: runtime && { ...runtime, compose: undefined } }, 0));

/** Returns a hash of a unit file that leaves out the values of its secrets. */
export function hashWithoutSecrets({ options, runtime }: UnitFile): string {
  const blank = runtime && { ...runtime, secrets: runtime.secrets.map(({ name }) => ({ name, content: "" })) };
  return hashOptions(replicaOptions({ options: [...options], runtime: blank }, 0));
}

export function specOf(proposal: Proposal, revision: number): Spec {
  const { runtime, settings } = proposal;
  const { volumes, reserve, ports, isPinned, machineId } = requirementsOf(proposal);
  const isChecked = proposal.container?.hasHealthCheck === true || runtime.healthPath !== undefined;
  const writes = listLocalWrites(proposal);
  const joinsNetwork = proposal.options.some(({ name }) => name === "JoinsNamespaceOf");
  return {
    revision,
    runtime,
    settings,
    hasVolumes: volumes !== undefined,
    isOnlyPinned: (volumes?.some(isData) === false && listUnnamedTargets(proposal).length === 0) || undefined,
    writes: writes.length === 0 ? undefined : writes,
    unpinned: isPinned === false ? listWrites(proposal) : undefined,
    joinsNetwork: runtime.network === "none" ? joinsNetwork : undefined,
    database: runtime.isJob || volumes === undefined ? undefined : findDatabase(proposal),
    isSingleWriter: findSharedDatabase(proposal) !== undefined || undefined,
    hasHealthCheck: (runtime.compose !== undefined && isChecked) || undefined,
    reserve,
    noSurge: whyNoSurge(proposal),
    machineMetadata: readMachineMetadata(proposal),
    machineId,
    published: listPublished(ports, proposal.container),
    amendments: proposal.amendments,
  };
}

function whyNoSurge(proposal: Proposal): string | undefined {
  const { name, options, runtime, settings } = proposal;
  const { volumes, ports, isPinned } = requirementsOf({ name, options, runtime: { ...runtime, ports: [] } });
  if (runtime.isJob) return undefined;
  if (runtime.fenceMs !== undefined) return "it has AtMostOnce=";
  if (settings.surge === false) return "it has Surge=false";
  if (runtime.isGlobal) return "it is global";
  const hasUnnamed = settings.replicas === 1 && isPinned !== false && listUnnamedTargets(proposal).length > 0;
  if (volumes !== undefined || hasUnnamed) return "a local volume pins it";
  if (ports !== undefined) return "it publishes a port";
  if (settings.surge === true) return undefined;
  if (runtime.ports.length === 0) return "it has no Port=";
  const shared = requirementsOf({
    name,
    runtime,
    options: options.filter(({ section }) => section !== FLEET_SECTION),
  }).volumes;
  return shared !== undefined && settings.replicas === 1
    ? "two replicas would write to its volume (see Surge=true)"
    : undefined;
}
