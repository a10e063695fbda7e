// Records which names, hosts and images of a service an admin has chosen. The name servers keep other names from hiding
// a public domain or competing for a short name in other projects: see zones.ts in @keelson/proxy.
import {
  type HistoryEntry,
  listNetworks,
  type ServiceRecord,
  type Spec,
  specsOf,
} from "@keelson/service-records/schemas";
import { hostNames } from "../../core/names.ts";
import type { Proposal } from "../../core/proposal.ts";
import { formatPlace } from "../../traffic/core/host-settings.ts";

/** Who has sent the files of a deploy. */
export type Sender = "admin" | "credential";

function listNames(service: string, spec: Spec): string[] {
  // A job gets no traffic, and so has no name.
  if (spec.runtime.isJob) return [];
  const aliases = listNetworks(spec).flatMap((network) => network.aliases ?? []);
  return [...hostNames(service, spec), ...(spec.settings.localNames ?? []), ...aliases];
}

const listHosts = ({ settings }: Spec): string[] => settings.hosts.map(formatPlace);

/** A change of one service. `sender` is undefined if it brings no files, as in a rollback, which approves nothing. */
interface Step extends Pick<Proposal, "image" | "isImageConfined"> {
  readonly old: ServiceRecord | undefined;
  readonly sender: Sender | undefined;
}

/** Returns the new record of a service with its `approvedNames`, its `approvedHosts`, and the origin of its image. */
export function recordApproval(record: ServiceRecord, step: Step): ServiceRecord {
  const { name, wanted } = record;
  const approvedNames = listApproved(wanted, step, step.old?.approvedNames, (spec) => listNames(name, spec));
  const approvedHosts = listApproved(wanted, step, step.old?.approvedHosts, listHosts);
  const history = markImage(record.history, step);
  const isSame =
    approvedNames === record.approvedNames && approvedHosts === record.approvedHosts && history === record.history;
  return isSame ? record : { ...record, approvedNames, approvedHosts, history };
}

function listApproved(
  wanted: Spec,
  { old, sender }: Step,
  stored: string[] | undefined,
  list: (spec: Spec) => string[],
): string[] | undefined {
  if (sender === undefined) return stored;
  const present = old === undefined ? [] : [old.wanted, ...specsOf(old)].flatMap(list);
  const approved = stored ?? [...new Set(present)];
  const added = list(wanted).filter((one) => !approved.includes(one));
  if (added.length === 0) return stored;
  if (sender === "credential") return approved;
  return stored === undefined ? undefined : [...new Set([...stored, ...added])];
}

/** An image keeps its origin through later revisions, until an admin's client states another one. */
function markImage(history: HistoryEntry[], { old, sender, image, isImageConfined: stated }: Step): HistoryEntry[] {
  const known = old?.history.findLast((entry) => entry.image === image);
  const chosen = sender === "credential" ? known === undefined || undefined : stated;
  const isImageConfined = (chosen ?? known?.isImageConfined) || undefined;
  const isOutdated = (entry: HistoryEntry) => entry.image === image && entry.isImageConfined !== isImageConfined;
  if (!history.some(isOutdated)) return history;
  return history.map((entry) => (isOutdated(entry) ? { ...entry, isImageConfined } : entry));
}
