// Users prepare a directory such as /srv/db on one server, as they would under Docker. A new service must start there, and not create an empty one elsewhere.

import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit } from "@keelson/service-records/schemas";
import { type Proposal, type Proposed, requirementsOf } from "../../core/proposal.ts";
import { changePin, type PinChange } from "./pins.ts";

const listPinning = (proposal: Proposal): readonly string[] => requirementsOf(proposal).volumes ?? [];

/** Pins new services to their `home`, unless their files or earlier data already decide where they, or others with the same volumes, run. */
export function pinHomes(view: ServiceView, changes: readonly Proposed[]): PinChange[] {
  const candidates = changes.filter(({ proposal }) => proposal.home !== undefined && !proposal.runtime.isGlobal);
  if (candidates.length === 0) return [];
  const pinned = new Set([...view.fleet.pins()].flatMap(([, { volumes }]) => volumes));
  return candidates.flatMap(({ proposal }) => {
    const { name, home: machineId = "" } = proposal;
    const [unit, volumes] = [replicaUnit(name, 1), listPinning(proposal)];
    const isFree = ({ proposal: other, record }: Proposed) =>
      view.get("service", other.name) === undefined &&
      (other.home ?? machineId) === machineId &&
      requirementsOf(other).machineId === undefined &&
      view.machinesFor(record.wanted).includes(machineId) &&
      !listPinning(other).some((path) => pinned.has(path));
    const group = changes.filter((other) => listPinning(other.proposal).some((path) => volumes.includes(path)));
    if (volumes.length === 0 || view.fleet.pin(unit) !== undefined || !group.every(isFree)) return [];
    return changePin(view, unit, { machineId, volumes, created: [] });
  });
}
