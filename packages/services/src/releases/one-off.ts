import type { Parts } from "@keelson/service-records";
import { requireFeature } from "@keelson/service-records/core";
import type { ChangesEntity } from "../api/entities.ts";
import type { CallRequest } from "../api/validation.ts";
import type { Proposal } from "../core/proposal.ts";
import { proposeOneOff } from "../jobs/core/one-off.ts";
import { commitChanges, storedProposal } from "./changes.ts";

/**
 * `POST /services/<name>/commands`: creates a job that runs a command once.
 *
 * @param check refuses the job by throwing, and runs again when the cluster has changed meanwhile
 */
export function runCommand(
  parts: Parts,
  name: string,
  { command, clientKey }: CallRequest<"runCommand">,
  check?: (job: Proposal) => Promise<void>,
): Promise<ChangesEntity> {
  requireFeature(parts.view, clientKey === undefined ? "oneOffCommands" : "attachedCommands");
  const id = parts.random.u64().toString(16).padStart(6, "0").slice(-6);
  const propose = async () => {
    const job = proposeOneOff(await storedProposal(parts, name), command, id, clientKey);
    await check?.(job);
    return { proposals: [job] };
  };
  return commitChanges(parts, propose, { skipsBackup: true });
}
