import type { Transaction } from "@keelson/coordination";
import type { UnitRecord } from "@keelson/fleet";
import { formatPin, SERVICES_METADATA } from "@keelson/fleet/internal";
import { nameInProject, parseReplicaUnit, replicaUnit, SURGE } from "../names.ts";
import { instancesOf } from "../rollout/observe.ts";
import type { ServiceRecord } from "../schemas.ts";
import type { ServiceView } from "../view.ts";
import { type Proposal, refusal, requirementsOf } from "./change.ts";

/** Plans how a new service replaces the units of `fleetctl start` that have its name. @throws ServiceError if data could be left behind */
export function planTakeover(
  view: ServiceView,
  proposal: Proposal,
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
    if (runtime.isJob) throw refuse(unit, "a job replaces no unit: destroy it and its timer first");
    if (index === SURGE || (index !== undefined && runtime.isGlobal))
      throw refuse(unit, "a replica needs this name: destroy the unit first");
    const sidekick = [...fleet.eachUnit()].find((other) => other.requirements.machineOf.includes(unit.name));
    if (sidekick !== undefined)
      throw refuse(unit, `${sidekick.name} names it in MachineOf=: change or destroy that unit first`);
    const isInPlace = index !== undefined && index <= settings.replicas;
    if (isInPlace) {
      template ??= unit;
      if (template.hash !== unit.hash)
        throw refuse(unit, `its unit file differs from that of ${template.name}: replace one of them first`);
    }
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
      throw refuse(unit, "the machine with its volumes is unknown, away, or not upgraded: start the unit there first");
    if (!isInPlace && pin !== undefined) {
      if (writes.length > 0) throw refuse(unit, "several instances have volumes, and no replica's name");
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

/** Refuses a second `db` on the volume of a running one, as after a change of `Project=`. Names of volumes are not per project. */
export function refuseTwin({ fleet }: ServiceView, proposal: Proposal): void {
  const own = nameInProject(proposal.runtime.project, proposal.name);
  const { volumes = [] } = requirementsOf(proposal);
  for (const { name, requirements, desired } of volumes.length === 0 ? [] : fleet.eachUnit()) {
    const other = name.replace(/(?:@.*)?\.service$/, "");
    const shared = requirements.volumes?.find((path) => volumes.includes(path));
    const isTwin =
      other !== proposal.name &&
      (other.toLowerCase() === own ||
        (requirements.service !== undefined && other.endsWith(`-${own}`) && own !== proposal.name));
    if (isTwin && shared !== undefined && desired === "launched")
      throw refusal(
        proposal,
        "",
        `${other} already runs on the volume ${shared}: destroy ${other} to keep its data, or name another volume`,
      );
  }
}
