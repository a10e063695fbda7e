import type { Transaction } from "@keelson/coordination";
import type { UnitRecord } from "@keelson/fleet";
import { formatPin, SERVICES_METADATA } from "@keelson/fleet/internal";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit, replicaUnit, SURGE } from "@keelson/service-records/schemas";
import { containerMounts, isScratchPath } from "@keelson/unit";
import { type Proposal, refusal, requirementsOf } from "../../core/proposal.ts";
import { instancesOf } from "../../core/units.ts";
import { explainNotKept } from "../../data/core/notes.ts";

/** Plans how a new service replaces the units of `fleetctl start` that have its name. @throws ServiceError if data could be left behind */
export function planTakeover(
  view: ServiceView,
  proposal: Proposal,
  forgetData: readonly string[] = [],
): Pick<ServiceRecord, "takeover"> & Pick<Transaction, "writes"> {
  const { fleet, keys } = view;
  const { name, settings, runtime } = proposal;
  const units = [fleet.unit(`${name}.service`) ?? [], ...instancesOf(view, name)]
    .flat()
    .filter((unit) => unit.requirements.service === undefined);
  const refuse = (unit: UnitRecord, text: string) => refusal(proposal, "", `cannot take over ${unit.name}: ${text}`);
  const writes: Transaction["writes"][number][] = [];
  let template: UnitRecord | undefined;
  const takeover = units.map((unit) => {
    const { desired, target, requirements } = unit;
    const index = parseReplicaUnit(unit.name)?.index;
    if (runtime.isJob) throw refuse(unit, "a job cannot replace a unit, so destroy the unit and its timer first");
    if (index === SURGE || (index !== undefined && runtime.isGlobal))
      throw refuse(unit, "a replica needs this name: destroy the unit first");
    const sidekick = [...fleet.eachUnit()].find((other) => other.requirements.machineOf.includes(unit.name));
    if (sidekick !== undefined)
      throw refuse(unit, `${sidekick.name} names it in MachineOf=: change or destroy that unit first`);
    const isInPlace = index !== undefined && index <= settings.replicas;
    if (isInPlace) {
      template ??= unit;
      if (template.hash !== unit.hash)
        throw refuse(unit, `its unit file differs from the unit file of ${template.name}: replace one of them first`);
    }
    // rkt finds an unnamed volume by the name of its unit, so a replica with another name would start empty.
    const [unnamed] =
      isInPlace || unit.name.endsWith("@.service") || explainNotKept(proposal) !== undefined
        ? []
        : findUnnamed(unit, proposal, forgetData);
    if (unnamed !== undefined)
      throw refuse(
        unit,
        `its data at ${unnamed} may be in an unnamed volume below /var/lib/rkt/volumes/.units. Copy it into a named volume, and add --forget-data ${name}:${unnamed}`,
      );
    if (requirements.volumes === undefined || unit.name.endsWith("@.service"))
      return { unit: unit.name, desired, isInPlace };

    const heir = isInPlace ? index : 1;
    const { volumes = [], isPinned } = requirementsOf(proposal, heir);
    const lost = requirements.volumes.find((path) => !volumes.includes(path));
    if (lost !== undefined && isPinned !== false)
      throw refuse(
        unit,
        `${replicaUnit(name, heir)} would not have its volume ${lost}: name that volume in the file, or destroy the unit first`,
      );
    const pin = fleet.pin(unit.name);
    const machineId = target ?? pin?.machineId;
    if (fleet.machine(machineId ?? "")?.record.metadata[SERVICES_METADATA] === undefined)
      throw refuse(
        unit,
        "the machine with its volumes is unknown, offline, or not upgraded: start the unit there first",
      );
    if (!isInPlace && pin !== undefined) {
      if (writes.length > 0)
        throw refuse(
          unit,
          "several instances have volumes, but only one can become the first replica. Deploy each as a separate service",
        );
      writes.push({ type: "put", key: keys.pin(replicaUnit(name, heir)), value: formatPin(pin) });
    }
    return { unit: unit.name, desired, machineId, isInPlace };
  });
  if (template !== undefined)
    writes.push({
      type: "put",
      key: view.dataKey(`revisions/${name}/0`),
      value: JSON.stringify({ options: template.options }),
    });
  return { takeover, writes };
}

/** Returns the paths at which a unit may have unnamed volumes that the user has not given up. It is assumed to run an image like the new one. */
function findUnnamed(
  { options }: UnitRecord,
  { name, imageConfig }: Proposal,
  forgetData: readonly string[],
): string[] {
  const mounts = containerMounts(options, undefined);
  return [...(imageConfig?.volumes ?? []), ...mounts.map(({ target }) => target)].filter(
    (path) =>
      !mounts.some(({ source, target }) => target === path && source !== "") &&
      !isScratchPath(path) &&
      !forgetData.includes(`${name}:${path}`),
  );
}
