// Remembers the version of each machine, and takes a machine out of the ingress if it returns with a version that would ignore an access list.
import type { Condition, Write } from "@keelson/coordination";
import { FEATURES, type Feature, type Finding, WHOLE_CLUSTER } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import type { Singletons } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { findAccessFeature, listWantedRules } from "../../traffic/core/host-settings.ts";

/** Stands in the list of ingress machines if all are barred, since an empty list means all servers. */
const NO_MACHINE = "none";
const WRITES_MAX = 100;

/**
 * Returns the writes that bring the records of the machines' versions up to date.
 *
 * @param present the machines that have a valid key; undefined in a cluster without mTLS
 */
export function planMembers(view: ServiceView, present: readonly MachineId[] | undefined): Write[] {
  const online = view.fleet.machines().map(({ record }) => record);
  const changed = online.filter(({ id, version }) => view.get("member", id)?.version !== version);
  const isOffline = (id: MachineId) => view.fleet.machine(id) === undefined;
  const unseen = (present ?? []).filter((id) => isOffline(id) && view.get("member", id) === undefined);
  // Without mTLS nobody announces that a machine is gone, so only those that hold a feature back are remembered.
  const isRelevant = (id: MachineId) =>
    present?.includes(id) ?? Object.keys(FEATURES).some((one) => view.fleet.listOutdated(one as Feature).includes(id));
  const gone = [...view.all("member").keys()].filter((id) => isOffline(id) && !isRelevant(id));
  return [
    ...changed.map(({ id, version }) => view.put("member", id, { version })),
    ...unseen.map((id) => view.put("member", id, {})),
    ...gone.map((id) => view.put("member", id, undefined)),
  ].slice(0, WRITES_MAX);
}

/** Returns the machines that belong to the cluster, but are offline. */
export const listOffline = (view: ServiceView): MachineId[] =>
  [...new Set([...view.all("member").keys(), ...view.all("holder").keys()])].filter((id) => !view.fleet.machine(id));

/** Returns the ingress machines that the operator has chosen. An empty list stands for the servers. */
function readChosen({ machines = [], barring }: Partial<Singletons["ingress"]> = {}): MachineId[] {
  return barring?.allowed.join() === machines.join() ? barring.chosen : machines;
}

/** Returns the chosen ingress machines that would ignore an access list, each with the feature that it lacks. */
function listBarred(view: ServiceView): Map<MachineId, Feature> {
  // A machine that has this feature has the earlier ones too.
  if (view.fleet.supports("nearestAccess")) return new Map();
  const records = view.listedServices();
  const rules = listWantedRules(records);
  const needed = new Set(records.flatMap(({ wanted }) => findAccessFeature(wanted, rules) ?? []));
  const chosen = view.chooseIngress(readChosen(view.single("ingress")));
  return new Map(
    [...needed].flatMap((feature) =>
      view.fleet.listOutdated(feature).flatMap((id) => (chosen.includes(id) ? [[id, feature] as const] : [])),
    ),
  );
}

/** Returns the change of the ingress machines, if one is needed. Machines of every version obey that list. */
export function planBarring(view: ServiceView): { conditions: Condition[]; writes: Write[] } | undefined {
  const [old, barred] = [view.single("ingress"), listBarred(view)];
  const chosen = readChosen(old);
  const left = view.chooseIngress(chosen).filter((id) => !barred.has(id));
  const allowed = left.length === 0 ? [NO_MACHINE] : left;
  const next = barred.size === 0 ? { machines: chosen } : { machines: allowed, barring: { chosen, allowed } };
  if (JSON.stringify([next.machines, next.barring]) === JSON.stringify([old?.machines ?? [], old?.barring]))
    return undefined;
  return {
    conditions: [view.unchanged("cluster", "ingress")],
    writes: [view.putSingle("ingress", { trusted: [], ...old, barring: undefined, ...next })],
  };
}

/** Returns a problem for each machine that is kept out of the ingress. */
export function listBarredFindings(view: ServiceView): Finding[] {
  return Array.from(listBarred(view), ([id, feature]) => ({
    ...WHOLE_CLUSTER,
    type: "MachineOutdated",
    detail: id,
    severity: "problem",
    message: `${view.nameOf(id)} is kept out of the ingress, because its version ${view.fleet.versionOf(id)} would ignore ${FEATURES[feature].label}; upgrade it to ${FEATURES[feature].since} or later`,
  }));
}
