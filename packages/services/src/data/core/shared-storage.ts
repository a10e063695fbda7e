// Some volumes are on no particular machine: those with a device, such as an NFS share, and the directories that
// `AtMostOnce=` takes for shared storage. They have no pins and no backups.

import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit } from "@keelson/service-records/schemas";
import { type Proposal, requirementsOf } from "../../core/proposal.ts";
import { listVolumes } from "./volumes.ts";

/** Returns the paths on shared storage to which a service writes. */
export function listSharedPaths(view: ServiceView, file: Pick<Proposal, "name" | "options" | "runtime">): string[] {
  const written = listVolumes(file.options, replicaUnit(file.name, 1)).filter(({ isWritable }) => isWritable);
  const { volumes: pinning = [], isPinned } = requirementsOf(file);
  if (written.length === 0 || isPinned === false || file.runtime.isGlobal) return [];
  const mountPoints = [...view.fleet.eachUnit()].flatMap(({ requirements }) => requirements.mountPoints ?? []);
  return written.map(({ path }) => path).filter((path) => mountPoints.includes(path) || !pinning.includes(path));
}
