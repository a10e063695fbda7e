// A restore with a log is complete only when the service has replayed that log, which a stopped service has not.
import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit, replicaUnit, type VolumeRecord } from "@keelson/service-records/schemas";
import { findRestoredSet } from "../../backups/core/log-volumes.ts";
import { chooseMoment } from "../../backups/core/moments.ts";
import { findRestoredLog, isAwaitingReplay } from "../../backups/core/replay.ts";
import { formatName, listUsers } from "../../backups/core/usage.ts";
import { type Proposal, refusal } from "../../core/proposal.ts";
import { listVolumes } from "../../data/core/volumes.ts";
import type { NextState } from "../../gate/next-state.ts";

const listPaths = ({ name, options }: Pick<Proposal, "name" | "options">): string[] =>
  listVolumes(options, replicaUnit(name, 1)).map(({ path }) => path);

/** Returns the log that a volume needs. A lost volume gets its log when a service asks for it. */
function findPendingLog(view: ServiceView, volume: VolumeRecord): VolumeRecord | undefined {
  if (!volume.isLost) return isAwaitingReplay(view, volume) ? findRestoredLog(view, volume) : undefined;
  const set = findRestoredSet(view, volume);
  const moment = set && chooseMoment(set, { atMs: Infinity });
  const isData = moment?.selections.some((one) => one.volume.id === volume.id && one.replay === undefined);
  return isData ? moment?.selections.find(({ replay }) => replay !== undefined)?.volume : undefined;
}

/** Refuses to start a service on a base backup if no service would replay the changes since. @throws ServiceError */
export function checkPendingReplay(next: NextState, proposal: Proposal): void {
  const { view } = next;
  const { together = [proposal], orphans = [] } = next.consent;
  const paths = listPaths(proposal);
  const changing = [...together.map(({ name }) => name), ...orphans];
  // A service of a later transaction is checked then.
  const logging = together.filter(
    ({ name }) => next.find(name) === undefined || next.get(name).wanted.settings.backupLog !== undefined,
  );
  for (const volume of view.all("volume").values()) {
    const log = paths.includes(volume.path) ? findPendingLog(view, volume) : undefined;
    if (log === undefined || logging.some((one) => listPaths(one).includes(log.path))) continue;
    const users = listUsers(view, log).map((unit) => parseReplicaUnit(unit)?.service ?? unit);
    if (users.some((name) => !changing.includes(name) && view.get("service", name) !== undefined)) continue;
    throw refusal(
      proposal,
      "",
      `${formatName(volume)} comes from a backup, and lacks the changes in the log ${formatName(log)} until its service has replayed them. Start a version with that log and BackupLog= first, or restore a backup of the data with --id`,
    );
  }
}
