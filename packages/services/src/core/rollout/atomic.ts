// Deploys with `--atomic`. Each service is rolled out as usual, because others may wait for it, and is taken back if another one fails.
import { listStoredVolumes } from "../data/volumes.ts";
import type { ServiceRecord } from "../schemas.ts";
import type { ServiceView } from "../view.ts";
import { isWaitingForData } from "./model.ts";

/** Why a service keeps its new revision when an atomic deploy fails. Undefined if it is reverted. */
export function explainIrreversible(view: ServiceView, { name, wanted, atomic }: ServiceRecord): string | undefined {
  if (atomic?.before === undefined) return "it has no earlier revision";
  if (wanted.runtime.isJob && wanted.settings.schedule === undefined) return "a job that has run cannot be undone";
  const hasData = wanted.hasVolumes || atomic.before.hasVolumes || listStoredVolumes(view, name).length > 0;
  return hasData ? "the new revision may have changed the data in its volumes" : undefined;
}

const isUndecided = (record: ServiceRecord): boolean => record.phase === "deploying" || isWaitingForData(record);
const hasFailed = (record: ServiceRecord): boolean => record.failure !== undefined && !isUndecided(record);

/**
 * Returns what the rest of its atomic deploy means for a service that could still be reverted: the service whose failure reverts it, and whether any
 * service has yet to succeed or fail.
 */
export function observeRelease(view: ServiceView, record: ServiceRecord): { failed?: string; isOpen: boolean } {
  const { atomic, phase, name } = record;
  if (atomic === undefined || (phase !== "deploying" && phase !== "deployed")) return { isOpen: false };
  if (explainIrreversible(view, record) !== undefined) return { isOpen: false };
  const others = [...view.fleet.serviceEntries("service").keys()]
    .flatMap((other) => (other === name ? [] : (view.get("service", other) ?? [])))
    .filter((other) => other.atomic?.id === atomic.id);
  // The one that has a replica to blame comes first, so that all services name the same cause.
  const failed = others.filter(hasFailed).sort((a, b) => Number(!a.failure?.unit) - Number(!b.failure?.unit))[0]?.name;
  return { failed, isOpen: failed !== undefined || others.some((other) => other.phase === "deploying") };
}
