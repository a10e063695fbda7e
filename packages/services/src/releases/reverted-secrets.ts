// A revert returns to a revision as it was, with the values that its secrets had then. A newer value follows afterwards.
import type { Parts } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { findDeployment, isOpen } from "../core/catalog.ts";
import { isMigration } from "../core/revisions.ts";
import { readState } from "../replicas/core/rollout/states.ts";
import { readCircumstances } from "./commit.ts";
import { planSecrets } from "./core/commands/adjustments.ts";
import type { Plan } from "./core/plan.ts";
import { awaitsSecrets, hasFailedWith, refreshSecrets } from "./core/today.ts";
import { storedProposal } from "./stored.ts";

/** Reports whether a revert has left a service with an earlier value of a secret. A migration does not run again, so it is left alone. */
export function hasRevertedSecrets(view: ServiceView, record: ServiceRecord): boolean {
  const { wanted } = record;
  if (!["reverted", "revert-failed"].includes(readState(record)) || isMigration(wanted)) return false;
  if (wanted.runtime.secrets.every(({ name, content }) => view.get("secret", name)?.content === content)) return false;
  if (awaitsSecrets(view, record)) return false;
  const deployment = findDeployment(view, record);
  return deployment === undefined || !isOpen(deployment);
}

/** Plans the rollout of today's secrets. Returns undefined if it has already failed or is refused, and `fleetctl secret ls` then names the service. */
export async function planSecretRefresh(
  parts: Pick<Parts, "view" | "registry" | "clock">,
  record: ServiceRecord,
): Promise<Plan | undefined> {
  const { name } = record;
  try {
    const at = await readCircumstances(parts, [name]);
    const renewed = refreshSecrets(parts.view, await storedProposal(parts, name));
    return hasFailedWith(record, renewed) ? undefined : planSecrets(parts.view, [renewed], at);
  } catch (error) {
    if (error instanceof ServiceError) return undefined;
    throw error;
  }
}
