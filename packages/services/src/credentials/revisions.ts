// Reads what the stored revisions of services use. Units do not tell that, because a stopped service has none.
import { type Parts, readRevision } from "@keelson/service-records";
import { replicaInfo } from "@keelson/service-records/core";
import { replicaUnit, ServiceError, type ServiceRecord, type Spec } from "@keelson/service-records/schemas";
import { forEachParallel } from "@keelson/types";
import { requirementsOf } from "../core/proposal.ts";
import { instancesOf } from "../core/units.ts";
import { isPinned, listUsedPaths, type Usage } from "./core/service.ts";
import { listLiveSpecs } from "./core/specs.ts";

const READS_MAX = 16;

/** The view keeps a spec until its record changes, so each revision is rarely read twice. */
const usages = new WeakMap<Spec, Usage>();

/** Returns the revisions that the replicas of a service run, and those that the service may start without a deploy. */
export function listLiveRevisions({ view }: Pick<Parts, "view">, record: ServiceRecord): number[] {
  const specs = listLiveSpecs(view, record);
  const running = Array.from(instancesOf(view, record.name), ({ options }) => replicaInfo(options));
  return [...new Set([...specs, ...running].filter((one) => one !== undefined).map(({ revision }) => revision))];
}

async function readUsage({ view, registry }: Parts, name: string, spec: Spec): Promise<Usage> {
  const { revision, runtime, settings } = spec;
  const { options } = await readRevision(registry.store, view, name, revision);
  // A port with %i differs between the replicas.
  const indexes = Array.from({ length: Math.max(settings.replicas, 1) }, (_, i) => i + 1);
  return {
    service: name,
    revision,
    project: runtime.project,
    ports: indexes.flatMap((index) => requirementsOf({ name, options, runtime }, index).ports ?? []),
    paths: listUsedPaths({ name: replicaUnit(name, 1), options }),
    isPinned: isPinned({ options, runtime }),
  };
}

/** Returns what some services use while they run, even if they are stopped now. */
export async function readUsages(parts: Parts, records: readonly ServiceRecord[]): Promise<Usage[]> {
  const specs = records.flatMap((record) =>
    listLiveSpecs(parts.view, record).map((spec) => ({ name: record.name, spec })),
  );
  const unread = specs.filter(({ spec }) => !usages.has(spec));
  await forEachParallel(unread, READS_MAX, async ({ name, spec }) => {
    try {
      usages.set(spec, await readUsage(parts, name, spec));
    } catch (error) {
      // The service has just been destroyed.
      if (!(error instanceof ServiceError)) throw error;
    }
  });
  return specs.map(({ spec }) => usages.get(spec)).filter((usage) => usage !== undefined);
}
