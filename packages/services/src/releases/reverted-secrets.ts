// A revert returns to a revision as it was, with the values that its secrets had then. A value that was set during the failed deploy follows afterwards.
import type { Parts } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { findDeployment, isOpen } from "../core/catalog.ts";
import { readCurrentFiles } from "../data/current-files.ts";
import { findMachineZone } from "../jobs/machine-zones.ts";
import { readState } from "../replicas/core/rollout/states.ts";
import { refreshSecrets, storedProposal } from "./changes.ts";
import { type DeployPlan, planDeploy } from "./core/plan.ts";

/** Reports whether the revert of a deploy has left a service with an earlier value of a secret. A task is left alone, since it would run again. */
export function hasRevertedSecrets(view: ServiceView, record: ServiceRecord): boolean {
  const { runtime, settings } = record.wanted;
  if (!["reverted", "revert-failed"].includes(readState(record))) return false;
  if (runtime.isJob && settings.schedule === undefined) return false;
  if (runtime.secrets.every(({ name, content }) => view.get("secret", name)?.content === content)) return false;
  const deployment = findDeployment(view, record);
  return deployment?.failure !== undefined && !isOpen(deployment);
}

/** Plans the rollout of today's secrets. Returns undefined if it has already failed or is refused, and `fleetctl secret ls` then names the service. */
export async function planSecretRefresh(
  parts: Pick<Parts, "view" | "registry" | "clock">,
  { name, history }: ServiceRecord,
): Promise<DeployPlan | undefined> {
  const { view, registry, clock } = parts;
  try {
    const proposal = refreshSecrets(parts, await storedProposal(parts, name));
    const current = await readCurrentFiles(registry.store, view, [name]);
    const options = { adjustment: "secret", current, nowMs: clock.wallMs(), findZone: findMachineZone } as const;
    const plan = planDeploy(view, [proposal], options);
    const hash = plan.changes[0]?.record.history.at(-1)?.hash;
    return history.some((entry) => entry.hash === hash && entry.outcome === "failed") ? undefined : plan;
  } catch (error) {
    if (error instanceof ServiceError) return undefined;
    throw error;
  }
}
