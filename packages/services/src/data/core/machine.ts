import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit } from "@keelson/service-records/schemas";
import { type Proposal, refusal, requirementsOf } from "../../core/proposal.ts";
import { listStoredVolumes, nameVolume } from "./volumes.ts";

/**
 * Refuses a `MachineID=` that contradicts the machine of a volume. The rollout would stop the replica and find no place
 * for it. If that machine is offline, the user may be preparing a restore elsewhere.
 *
 * @throws ServiceError
 */
export function checkMachine(view: ServiceView, proposal: Proposal): void {
  const { name } = proposal;
  const { machineId: required = "", volumes = [] } = requirementsOf(proposal);
  const kept = listStoredVolumes(view, name).filter(
    ({ unit, path }) => unit === replicaUnit(name, 1) && volumes.includes(path),
  );
  const stranded = kept.find(({ machineId }) => !machineId.startsWith(required) && view.fleet.machine(machineId));
  if (stranded !== undefined)
    throw refusal(
      proposal,
      "",
      `it asks for another machine than ${view.nameOf(stranded.machineId)}, which has its volume ${nameVolume(stranded)}. Deploy it without MachineID=, and then use fleetctl move`,
    );
}
