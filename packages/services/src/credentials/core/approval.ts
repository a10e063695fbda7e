// Records which names of a service an admin has deployed. The name servers keep the others from hiding a public domain
// or competing for a short name in other projects: see zones.ts in @keelson/proxy.
import { listNetworks, type ServiceRecord, type Spec, specsOf } from "@keelson/service-records/schemas";
import { hostNames } from "../../core/names.ts";

/** Who has sent the files of a deploy. */
export type Author = "admin" | "credential";

function listNames(service: string, spec: Spec): string[] {
  // A job gets no traffic, and so has no name.
  if (spec.runtime.isJob) return [];
  const aliases = listNetworks(spec).flatMap((network) => network.aliases ?? []);
  return [...hostNames(service, spec), ...(spec.settings.localNames ?? []), ...aliases];
}

/**
 * Returns the new record of a service with its `approvedNames`.
 *
 * @param author undefined for a change that brings no files, such as a rollback, which approves nothing
 */
export function recordApproval(record: ServiceRecord, old: ServiceRecord | undefined, author?: Author): ServiceRecord {
  const approvedNames = listApproved(record, old, author);
  return approvedNames === record.approvedNames ? record : { ...record, approvedNames };
}

function listApproved({ name, wanted }: ServiceRecord, old: ServiceRecord | undefined, author?: Author) {
  const stored = old?.approvedNames;
  if (author === undefined) return stored;
  const present = old === undefined ? [] : [old.wanted, ...specsOf(old)].flatMap((spec) => listNames(name, spec));
  const approved = stored ?? [...new Set(present)];
  const added = listNames(name, wanted).filter((one) => !approved.includes(one));
  if (added.length === 0) return stored;
  if (author === "credential") return approved;
  return stored === undefined ? undefined : [...new Set([...stored, ...added])];
}
