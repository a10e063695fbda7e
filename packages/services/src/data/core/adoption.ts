// A takeover from Docker copies the data to one machine before the deploy. The services must start there, and nowhere else.

import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit } from "@keelson/service-records/schemas";
import { unnamedVolumePath, unnamedVolumeTarget } from "@keelson/unit";
import { type Proposed, refusal, requirementsOf } from "../../core/proposal.ts";
import { changePin, type PinChange } from "./pins.ts";
import { listVolumes } from "./volumes.ts";

/** Pins replicas to the data that the client has put on their `home`. @throws ServiceError if one could not run there */
export function pinAdopted(view: ServiceView, changes: readonly Proposed[]): PinChange[] {
  return changes.flatMap(({ proposal, record }) => {
    const { name, options, home: machineId = "", adopted = [] } = proposal;
    const refuse = (reason: string) =>
      refusal(proposal, "", `the data of ${name} is brought to ${view.nameOf(machineId)}, but ${reason}`);
    return adopted.map(({ index, paths }) => {
      const unit = replicaUnit(name, index);
      // These include the markers that keep a service without data on the machine whose ports it has.
      const own = [
        ...listVolumes(options, unit).map(({ path }) => path),
        ...(requirementsOf(proposal, index).volumes ?? []),
      ];
      const isOwn = (path: string) => {
        const target = unnamedVolumeTarget(path);
        return own.includes(path) || (target !== undefined && path === unnamedVolumePath(unit, target));
      };
      if (!paths.every(isOwn)) throw refuse("the service does not use all of those directories");
      const required = requirementsOf(proposal);
      if (proposal.runtime.isGlobal || required.isPinned === false)
        throw refuse("it would also start on other machines without that data: remove mode: global or Pin: false");
      if (!view.machinesFor(record.wanted).includes(machineId) || !machineId.startsWith(required.machineId ?? ""))
        throw refuse("its placement does not allow that machine: run the command on a machine that it allows");
      const [holder, held] =
        [...view.fleet.pins()].find(
          ([other, pin]) =>
            pin.machineId !== machineId && (other === unit || pin.volumes.some((path) => own.includes(path))),
        ) ?? [];
      if (held !== undefined)
        throw refuse(
          `${holder} already has data on ${view.nameOf(held.machineId)}: run the command there, or remove that data (see: fleetctl volume list)`,
        );
      const { volumes = [], created = [] } = view.fleet.pin(unit) ?? {};
      return changePin(view, unit, {
        machineId,
        volumes: [...volumes, ...own, ...paths],
        created: [...created, ...paths],
      });
    });
  });
}
