// A rollback can bring back a database that `--prune` has destroyed. If a later service has taken its place, the
// application would return to the data of that day, and miss everything since.
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError } from "@keelson/service-records/schemas";
import { quoteShellWord } from "@keelson/types";
import { isPartOf } from "../../core/catalog.ts";
import { listMembers } from "../../core/history.ts";
import type { Proposal } from "../../core/proposal.ts";
import type { DataOptions } from "./guard.ts";
import { listStoredVolumes, nameVolume } from "./volumes.ts";

/** Refuses a rollback that starts a service on data which nobody uses, while a later service has data. @throws ServiceError */
export function checkReplacedStores(view: ServiceView, { name, runtime }: Proposal, options: DataOptions): void {
  const { forgetData = [], together = [] } = options;
  const present = view.listedService(name);
  if (present !== undefined && isPartOf(present, runtime.project)) return;
  const members = listMembers(view, runtime.project);
  const used = members.flatMap((member) => listStoredVolumes(view, member.name)).map(({ path }) => path);
  const outdated = listStoredVolumes(view, name).find(({ path }) => !used.includes(path));
  if (outdated === undefined) return;
  for (const later of members.filter((member) => !together.some((one) => one.name === member.name))) {
    const volumes = listStoredVolumes(view, later.name);
    const newer = volumes.find((one) => !forgetData.includes(nameVolume(one)) && !forgetData.includes(one.path));
    if (newer === undefined) continue;
    throw new ServiceError(
      `${name} would return with the old data in ${nameVolume(outdated)}. If ${later.name} has replaced it, the project would lose what it has written there since. To go on all the same, add --forget-data ${quoteShellWord(nameVolume(newer))}, which deletes nothing`,
    );
  }
}
