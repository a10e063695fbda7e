// The edge between today's code and the records of older versions. No other module reads or writes a field that exists
// only for those versions, or has to derive a fact that they did not store. Their servers can still deploy during an
// upgrade, so such records may also be newer than ours.
//
// - 0.5.0 and earlier stored neither releases nor deployments. Both are derived from the records of services.
// - 0.6.0 stored neither the code of a revision, nor its published ports, nor the exposure of a pruned service.

import { hasCurrentDefaults, readContainerFacts, replicaInfo, type ServiceView } from "@keelson/service-records/core";
import type {
  HistoryEntry,
  PublishedPort,
  ReleasedService,
  ReleaseRecord,
  Runtime,
  ServiceRecord,
  Settings,
  Spec,
} from "@keelson/service-records/schemas";
import {
  findHash,
  findRelease,
  listDeployments,
  listStoredReleases,
  nameRelease,
  readCurrentSpec,
  readOwn,
} from "./catalog.ts";
import { isWaitingForData } from "./progress.ts";
import { listPublished } from "./published-ports.ts";
import { instancesOf } from "./units.ts";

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
  const isTaken = [findRelease(view, project, last), view.get("deployment", nameRelease(project, last))];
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

/** Returns the spec to which a service returns if the atomic deploy of a server of version 0.5.0 fails. */
export const findOlderFallback = ({ atomic }: ServiceRecord): Spec | undefined => atomic?.before;

/** Takes a service out of such a deploy. */
export const leaveOlderAtomic = (record: ServiceRecord): ServiceRecord => ({ ...record, atomic: undefined });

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

/** Reports whether version 0.5.0, which kept no dependencies, has noted that other services need this one. */
export const wasStartedAlone = (record: ServiceRecord): boolean => record.startsAlone === true;

/** Reports whether a new runtime differs from a stored one in its facts about Compose. Version 0.5.0 stored none. */
export function differsInCompose(stored: Runtime, { compose }: Runtime): boolean {
  if (stored.compose === undefined) return false;
  const keys = Object.keys({ ...stored.compose, ...compose });
  return JSON.stringify(stored.compose, keys) !== JSON.stringify(compose, keys);
}

/** Returns the id of the code of a revision. Version 0.6.0 stored only a hash that includes the values of secrets. */
export function readCodeId(history: readonly HistoryEntry[], entry: HistoryEntry): string {
  if (entry.code !== undefined) return entry.code;
  const earlier = history.filter(({ revision }) => revision < entry.revision);
  const isSource = ({ release, image }: HistoryEntry) =>
    entry.origin === "secret" && image === entry.image && (release ?? 0) <= (entry.release ?? 0);
  const source = earlier.find(({ hash }) => hash === entry.hash) ?? earlier.findLast(isSource);
  return source === undefined ? entry.hash : readCodeId(earlier, source);
}

/** Returns the ports that a spec publishes. Version 0.6.0 did not store them, so only its replicas can tell. */
export function readPublished(view: ServiceView, service: string, spec: Spec): readonly PublishedPort[] | undefined {
  if (spec.published !== undefined) return spec.published;
  const replica = [...instancesOf(view, service)].find(
    ({ options }) => replicaInfo(options)?.revision === spec.revision,
  );
  return replica && listPublished(replica.requirements.ports, readContainerFacts(replica.options));
}

/** Reports whether a failed deploy may have changed the data. Version 0.6.0 knew that only while it showed the failure. */
export function mayHaveMigrated({ mayHaveMigrated: isNoted, failure, wanted }: ServiceRecord): boolean {
  if (isNoted === true) return true;
  return failure?.unit !== undefined && (wanted.runtime.isJob === true || failure.data === "changed");
}

/** Returns the last record of a service that version 0.6.0 has pruned without noting its exposure. */
export function findOlderPruned(view: ServiceView, project: string, service: string): ServiceRecord | undefined {
  const pruned = view.get("pruned", service);
  return pruned?.wanted.runtime.project === project ? pruned : undefined;
}

/** Returns a record with what older servers and clients need in order to read the gate's amendments. */
export function addOlderFields(record: ServiceRecord): ServiceRecord {
  const { failure, isReverted, wanted } = record;
  const kept = wanted.amendments?.kept ?? [];
  if (failure === undefined || !isReverted || kept.length === 0) return record;
  return { ...record, failure: { ...failure, kept } };
}

/** What an older server has deployed is part of the release before the first stored one, and a revert must say so. */
export const joinOlderSpec = (spec: Spec, release: number): Spec => ({ ...spec, release: spec.release ?? release });

/** Gives a service the defaults of version 0.5.0 and later, which an upgrade alone does not. See `hasCurrentDefaults`. */
export const adoptCurrentDefaults = (record: ServiceRecord): ServiceRecord =>
  hasCurrentDefaults(record) ? record : { ...record, hasBackups: true };

/** Reports whether version 0.5.0 has written some settings. It documented that a path without lists inherits none. */
export const predatesInheritance = ({ withoutLogin }: Pick<Settings, "withoutLogin">): boolean =>
  withoutLogin === undefined;

/** Returns the code that a service was running when a release began. For version 0.6.0, it is the last that had succeeded. */
export function readPreviousCode(
  all: readonly ReleaseRecord[],
  release: ReleaseRecord,
  { name, history }: ServiceRecord,
): string | undefined {
  const { previousCode } = readOwn(release.services, name) ?? {};
  if (previousCode !== undefined) return previousCode ?? undefined;
  // A restore has replaced the data, and a rollback runs no migration.
  if (release.cause !== undefined) return undefined;
  const listed = all.filter(({ number }) => number < release.number).map(({ services }) => readOwn(services, name));
  const entries = listed.map((one) =>
    history.find(({ revision, hash }) => revision === one?.revision && hash === one.hash),
  );
  const previous = entries.findLast((entry) => entry?.outcome === "deployed");
  return previous && readCodeId(history, previous);
}
