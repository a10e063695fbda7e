// A rollback or a restore starts nothing that the user has stopped. But earlier code may need such a service.
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listPrerequisites } from "../core/dependencies.ts";
import { wantsReplicas } from "../core/progress.ts";
import type { Proposal } from "../core/proposal.ts";

/**
 * Returns why a running service would no longer work with its earlier version, or undefined if it would.
 *
 * @param returning the services of the command, with their earlier dependencies
 * @param records all services as the command would leave them
 */
export function explainIdleDependency(
  view: ServiceView,
  returning: readonly Pick<Proposal, "name" | "dependsOn">[],
  records: readonly ServiceRecord[],
): string | undefined {
  const servers = records.filter(({ phase, wanted }) => phase !== "destroying" && !wanted.runtime.isJob);
  const idle = servers.filter((record) => !wantsReplicas(record)).map(({ name }) => name);
  for (const { name } of returning) {
    const isRunning = servers.some((record) => record.name === name && wantsReplicas(record));
    if (!isRunning || view.listedService(name) === undefined) continue;
    // It is no worse off if its present version lacks the same service.
    const present = listPrerequisites(view, name);
    const needed = listPrerequisites(view, name, returning).filter((other) => !present.includes(other));
    const missing = needed.find((other) => idle.includes(other));
    if (missing !== undefined)
      return `the earlier version of ${name} needs ${missing}, which is stopped or has no replicas`;
  }
  return undefined;
}
