// A restore with a log is complete only when the service has replayed that log, which a stopped service has not.
import { parseReplicaUnit, replicaUnit } from "@keelson/service-records/schemas";
import { findRestoredLog, isAwaitingReplay } from "../../backups/core/replay.ts";
import { formatName, listUsers } from "../../backups/core/usage.ts";
import { type Proposal, refusal } from "../../core/proposal.ts";
import { listVolumes } from "../../data/core/volumes.ts";
import type { NextState } from "../../gate/next-state.ts";

const listPaths = ({ name, options }: Pick<Proposal, "name" | "options">): string[] =>
  listVolumes(options, replicaUnit(name, 1)).map(({ path }) => path);

/** Refuses to start a service on a base backup if no service would replay the changes since. @throws ServiceError */
export function checkPendingReplay({ view, consent }: NextState, proposal: Proposal): void {
  const { together = [proposal], orphans = [] } = consent;
  const paths = listPaths(proposal);
  const changing = [...together.map(({ name }) => name), ...orphans];
  for (const volume of view.all("volume").values()) {
    if (!paths.includes(volume.path) || !isAwaitingReplay(view, volume)) continue;
    const log = findRestoredLog(view, volume);
    if (log === undefined || together.some((one) => listPaths(one).includes(log.path))) continue;
    const users = listUsers(view, log).map((unit) => parseReplicaUnit(unit)?.service ?? unit);
    if (users.some((name) => !changing.includes(name) && view.get("service", name) !== undefined)) continue;
    throw refusal(
      proposal,
      "",
      `${formatName(volume)} was restored together with ${formatName(log)}, and lacks the changes in that log until its service has replayed it. Start a version that has the log first, or restore a backup of the data with --id`,
    );
  }
}
