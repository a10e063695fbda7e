// Keelson 0.5.0 and earlier stored neither releases nor deployments. This module reads both from what they left in the records of services. Their
// servers can still deploy during an upgrade, so such records may also be newer than ours.

import type { ServiceView } from "@keelson/service-records/core";
import type {
  HistoryEntry,
  ReleasedService,
  ReleaseRecord,
  ServiceRecord,
  Settings,
} from "@keelson/service-records/schemas";
import { findHash, listDeployments, listStoredReleases, nameRelease, readCurrentSpec, readOwn } from "./catalog.ts";
import { isWaitingForData } from "./service.ts";

/** A release whose settings may be unknown. */
export interface KnownRelease extends Omit<ReleaseRecord, "services"> {
  readonly services: Readonly<Record<string, Omit<ReleasedService, "settings"> & Partial<ReleasedService>>>;
}

const isOlder = ({ origin }: HistoryEntry): boolean => origin === undefined;
const numberOf = ({ release = 0 }: HistoryEntry): number => release;

/** Returns the highest number that a project has given to a release, or -1. */
export function findLastNumber(view: ServiceView, project: string, members: readonly ServiceRecord[]): number {
  const ofHistory = members.map(({ history }) => Math.max(-1, ...history.map(numberOf)));
  const stored = [listStoredReleases(view, project).at(-1)?.number, listDeployments(view, project).at(-1)?.release];
  return Math.max(...ofHistory, ...stored.map((number) => number ?? -1));
}

/** Returns the release for what an older server has deployed, unless a stored one already has it. The next deploy stores it, while its settings are still known. */
export function adoptRelease(
  view: ServiceView,
  project: string,
  members: readonly ServiceRecord[],
): ReleaseRecord | undefined {
  const stored = listStoredReleases(view, project);
  const isRecorded = (record: ServiceRecord) => {
    const { release, revision, settings } = readCurrentSpec(record);
    const entry = record.history.find((one) => one.revision === revision);
    if (release !== undefined) return true;
    const known = readOwn(stored.at(-1)?.services ?? {}, record.name);
    const format = (one: Settings) => JSON.stringify({ ...one, replicas: 0 });
    if (known === undefined || format(known.settings) !== format(settings)) return false;
    return entry === undefined || !isOlder(entry) || entry.hash === known.hash;
  };
  if (members.every(isRecorded)) return undefined;
  const last = findLastNumber(view, project, members);
  const isTaken = [view.get("release", nameRelease(project, last)), view.get("deployment", nameRelease(project, last))];
  const services = members.map((record) => {
    const { revision, settings } = readCurrentSpec(record);
    const { dependsOn } = readOwn(stored.at(-1)?.services ?? {}, record.name) ?? {};
    return [record.name, { revision, hash: findHash(record, revision) ?? "", settings, dependsOn }] as const;
  });
  return {
    project,
    number: isTaken.some(Boolean) ? last + 1 : last,
    createdMs: Math.max(...members.map(({ history }) => history.at(-1)?.createdMs ?? 0)),
    services: Object.fromEntries(services),
  };
}

/** Returns the releases that exist only as numbers in the histories of services. Number 0 stands for everything that Keelson 0.4.0 has deployed. */
export function deriveReleases(project: string, members: readonly ServiceRecord[]): KnownRelease[] {
  const entries = members.flatMap(({ history }) => history.filter(isOlder));
  return Array.from(Map.groupBy(entries, numberOf), ([number, [first]]) => {
    const services = members.flatMap(({ name, history }) => {
      const then = history.findLast((entry) => numberOf(entry) <= number && entry.outcome === "deployed");
      // Revision 0 stands for one that has expired since.
      const { revision = 0, hash = "" } = then ?? {};
      return then === undefined && history[0]?.revision === 1 ? [] : [[name, { revision, hash }] as const];
    });
    return { project, number, createdMs: first?.createdMs ?? 0, services: Object.fromEntries(services) };
  });
}

/** Reports whether all revisions of a release without a deployment were deployed. */
export const hasOlderSucceeded = (number: number, members: readonly ServiceRecord[]): boolean =>
  number === 0 ||
  members.every(({ history }) =>
    history.every((entry) => !isOlder(entry) || numberOf(entry) !== number || entry.outcome === "deployed"),
  );

/** Returns the state of the atomic deploy in which an older server has started a service: the service that has failed, and whether any is undecided. */
export function observeOlderAtomic(view: ServiceView, record: ServiceRecord): { failed?: string; isOpen: boolean } {
  const { atomic, phase, name } = record;
  if (atomic === undefined || (phase !== "deploying" && phase !== "deployed")) return { isOpen: false };
  const others = [...view.all("service").values()].filter((one) => one.name !== name && one.atomic?.id === atomic.id);
  const failed = others
    .filter((one) => one.failure !== undefined && one.phase !== "deploying" && !isWaitingForData(one))
    // The one that has a replica to blame comes first, so that all services name the same cause.
    .sort((a, b) => Number(!a.failure?.unit) - Number(!b.failure?.unit))[0]?.name;
  return { failed, isOpen: failed !== undefined || others.some((one) => one.phase === "deploying") };
}
