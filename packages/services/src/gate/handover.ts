// An orphan stops at once if another service takes its volume, its name or a port that only one of them can have. That
// is not reverted, so the deploy must bring nothing else that can keep the heir from starting.
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { findRunningSpec, wantsReplicas } from "../core/progress.ts";
import { type Proposal, refusal } from "../core/proposal.ts";
import { findEntry, isMigration } from "../core/revisions.ts";
import type { NextState } from "./next-state.ts";

/** `subject` is what the heir takes, such as `its volume`. @throws ServiceError unless the user accepts the risk */
export function checkHandover(next: NextState, orphan: string, heir: Proposal, subject: string): void {
  const present = next.view.listedService(orphan);
  const record = next.get(heir.name);
  if (next.author !== "deploy" || !record.mayRevert || present?.good === undefined || !wantsReplicas(present)) return;
  const risk = describeRisk(next, record);
  if (risk !== undefined)
    throw refusal(
      heir,
      "",
      `${orphan} must stop to hand over ${subject}, so nothing would serve until ${risk} has succeeded. Deploy the rename first and the new version later, or add --no-revert to accept the risk`,
    );
}

function describeRisk(next: NextState, heir: ServiceRecord): string | undefined {
  const awaited = heir.after.map((name) => next.find(name)).filter((one) => one !== undefined);
  const migration = awaited.find(({ wanted }) => isMigration(wanted));
  if (migration !== undefined) return `the migration ${migration.name}`;
  if (heir.backup?.isPending === true) return "the backup for the new image";
  if (hasNewImage(next, heir)) return "the new image";
  const changed = awaited.find((one) => hasNewImage(next, one) || hasNewRevision(one));
  return changed && `the deploy of ${changed.name}`;
}

const hasNewRevision = ({ good, wanted }: ServiceRecord): boolean =>
  good !== undefined && good.revision !== wanted.revision;

/** An image that fleetctl builds is named after its service, so only its digest counts. */
const readImage = (record: ServiceRecord, revision: number | undefined): string | undefined =>
  revision === undefined ? undefined : findEntry(record, revision)?.image?.split("@").at(-1);

/** A new service may be an orphan under another name, and is compared with those. */
function hasNewImage({ view, consent }: NextState, record: ServiceRecord): boolean {
  const names = record.good === undefined ? (consent.orphans ?? []) : [record.name];
  const earlier = names.map((name) => view.listedService(name)).filter((one) => one !== undefined);
  const image = readImage(record, record.wanted.revision);
  return !earlier.some((one) => readImage(one, findRunningSpec(one)?.revision) === image);
}
