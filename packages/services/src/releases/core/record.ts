// Adds a release and its deployment to the transaction of a deploy, a rollback or a restore.

import type { Condition, Write } from "@keelson/coordination";
import type { UnitRecord } from "@keelson/fleet";
import { replicaInfo, type ServiceView } from "@keelson/service-records/core";
import type { DeploymentRecord, ReleasedService, ReleaseRecord, ServiceRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import {
  awaitsPruning,
  findDeployment,
  findHash,
  isOpen,
  isPartOf,
  listDeployments,
  listStoredReleases,
  nameRelease,
  readCurrentSpec,
  readOwn,
} from "../../core/catalog.ts";
import { findDependencies } from "../../core/dependencies.ts";
import { listMembers } from "../../core/history.ts";
import { adoptRelease, findLastNumber, joinOlderSpec, leaveOlderAtomic } from "../../core/older-versions.ts";
import { findRunningSpec } from "../../core/progress.ts";
import type { Change } from "../../core/proposal.ts";
import { findCode, hasRun, isMigration } from "../../core/revisions.ts";
import { instancesOf } from "../../core/units.ts";
import { keepInherited } from "../../gate/inherited-lists.ts";
import type { NextState } from "../../gate/next-state.ts";
import { listHostRules } from "../../traffic/core/host-rules.ts";
import { listWantedRules } from "../../traffic/core/host-settings.ts";
import { listMoves } from "../../traffic/core/moves.ts";
import { keepScaling } from "./fallback.ts";
import { listForeignGuards } from "./lost-lists.ts";
import { isEffective } from "./prerequisites.ts";
import { putRelease } from "./storage.ts";

/** How long an atomic deploy watches its services after their rollouts, and how long a replica must run after a crash. */
export const OBSERVE_MS = 45_000;

/** What one command asks of its deployments. It has one for each project that it changes. */
export interface Command {
  /** The same for all transactions of the command. */
  readonly id: string;
  /** Set unless it is a deploy, such as `rollback to release 4`. */
  readonly cause?: string;
  readonly isAtomic?: boolean;
  /** Set if the command has had earlier transactions, and if further ones follow. */
  readonly hasBegun?: boolean;
  readonly hasMore?: boolean;
}

interface Recorded {
  readonly deployments: { project: string; release: number }[];
  readonly conditions: Condition[];
  readonly writes: Write[];
}

const readProject = ({ wanted }: ServiceRecord): string => wanted.runtime.project;

const isBegunBy = ({ id }: DeploymentRecord, command: Command): boolean =>
  command.hasBegun === true && id === command.id;

/** The releases that one transaction of a command makes. */
export class ReleaseDrafts {
  readonly #view: ServiceView;
  readonly #command: Command;
  readonly #nowMs: number;
  readonly #drafts = new Map<string, ReleaseDraft>();

  constructor(view: ServiceView, command: Command, nowMs: number) {
    this.#view = view;
    this.#command = command;
    this.#nowMs = nowMs;
  }

  /** Returns the number that the release of a project gets, if it needs one. @throws ServiceError */
  numberOf(project: string): number {
    return this.#open(project).number;
  }

  /** Decides which services take part in the deployments, and marks their records. */
  enroll(next: NextState, changes: readonly Change[]): void {
    const members = changes.filter(({ proposal }) => proposal.isOneOff !== true);
    for (const orphan of this.#command.hasMore ? [] : next.listOrphans()) this.#open(readProject(orphan));
    for (const one of this.#view.all("deployment").values()) if (isBegunBy(one, this.#command)) this.#open(one.project);
    for (const [project, draft] of this.#drafts) {
      const own = members.filter(({ proposal }) => proposal.runtime.project === project);
      draft.enroll(next, own);
    }
  }

  /** Returns the writes of the releases and their deployments. */
  record(next: NextState): Recorded {
    const parts = Array.from(this.#drafts.values(), (draft) => draft.record(next, this.#nowMs));
    return {
      deployments: parts.flatMap(({ deployments }) => deployments),
      conditions: parts.flatMap(({ conditions }) => conditions),
      writes: parts.flatMap(({ writes }) => writes),
    };
  }

  #open(project: string): ReleaseDraft {
    return this.#drafts.getOrInsertComputed(project, () => new ReleaseDraft(this.#view, project, this.#command));
  }
}

/** The release that a command is about to make in one project. */
class ReleaseDraft {
  readonly number: number;
  readonly #view: ServiceView;
  readonly #project: string;
  readonly #command: Command;
  /** The deployment, if an earlier transaction of the command has begun it. */
  readonly #begun: DeploymentRecord | undefined;
  readonly #adopted: ReleaseRecord | undefined;
  #changes: readonly Change[] = [];
  /** Undefined if the command only repeats the current release. */
  #members: readonly Change[] | undefined;

  /** @throws ServiceError */
  constructor(view: ServiceView, project: string, command: Command) {
    this.#view = view;
    this.#project = project;
    this.#command = command;
    const members = listMembers(view, project);
    this.#begun = listDeployments(view, project).find((one) => isBegunBy(one, command));
    if (this.#begun !== undefined && this.#begun.phase !== "recording")
      throw new ServiceError(`the deploy was given up, because ${this.#begun.failure?.reason}: repeat the command`);
    this.#adopted = this.#begun === undefined ? adoptRelease(view, project, members) : undefined;
    const last = this.#adopted?.number ?? findLastNumber(view, project, members);
    this.number = this.#begun?.release ?? Math.max(last, 0) + 1;
  }

  enroll(next: NextState, changes: readonly Change[]): void {
    this.#changes = changes;
    if (!this.#isNeeded(next)) return;
    this.#members = changes.filter((change) => this.#takesPart(change, next.get(change.proposal.name)));
    for (const { proposal } of this.#members) next.put(joinRelease(this.#view, next.get(proposal.name), this.number));
    // The release must take its turn with other commands, even if it changes no service.
    next.add({ writes: [this.#view.putSingle("serial", {})] });
  }

  record(next: NextState, nowMs: number): Recorded {
    const view = this.#view;
    const project = this.#project;
    if (this.#members === undefined) return { deployments: this.#findRepeated(next), conditions: [], writes: [] };
    const name = nameRelease(project, this.number);
    const writes = [view.put("deployment", name, this.#createDeployment(next, this.#members))];
    if (this.#adopted !== undefined)
      writes.push(view.put("release", nameRelease(project, this.#adopted.number), this.#adopted));
    if (this.#command.hasMore !== true) {
      const release = this.#createRelease(next, nowMs);
      writes.push(...putRelease(view, release, listSettled(next, release)));
    }
    return {
      deployments: [{ project, release: this.number }],
      conditions: [view.unchanged("deployment", name)],
      writes,
    };
  }

  /** Returns the services that `--prune` destroys after the rollout. */
  #listOrphans(next: NextState): ServiceRecord[] {
    return this.#command.hasMore ? [] : next.listOrphans().filter((orphan) => readProject(orphan) === this.#project);
  }

  /** Returns the deployment that an earlier command has begun for the same files, so that the client can follow it. */
  #findRepeated(next: NextState): Recorded["deployments"] {
    const last = listDeployments(this.#view, this.#project).at(-1);
    if (last === undefined || !isOpen(last)) return [];
    const isPart = ({ proposal }: Change) => findDeployment(this.#view, next.get(proposal.name)) === last;
    const isRepeated = this.#listOrphans(next).length > 0 || this.#changes.some(isPart);
    return isRepeated ? [{ project: this.#project, release: last.release }] : [];
  }

  #isNeeded(next: NextState): boolean {
    const view = this.#view;
    if (this.#begun !== undefined) return true;
    const last = listDeployments(view, this.#project).at(-1);
    const isBeingPruned = ({ name, generation }: ServiceRecord) =>
      last !== undefined && isOpen(last) && readOwn(last.orphans, name) === generation;
    if (!this.#listOrphans(next).every(isBeingPruned)) return true;
    return this.#changes.some((change) => {
      const { name, dependsOn } = change.proposal;
      const record = next.get(name);
      if (isEffective(change) || awaitsPruning(view, record)) return true;
      if (dependsOn !== undefined && dependsOn.join() !== (findDependencies(view, name) ?? []).join()) return true;
      // After a failure, the same files make a release that can succeed.
      if (last?.failure !== undefined && Object.hasOwn(last.services, name)) return true;
      const gainsAtomic = this.#command.isAtomic === true && findDeployment(view, record)?.isAtomic !== true;
      return change.kind === "underway" && gainsAtomic;
    });
  }

  /** An unchanged service takes part if it was about to be pruned, or if its last deployment is open or has failed because of it. */
  #takesPart({ kind }: Change, record: ServiceRecord): boolean {
    if (kind !== "unchanged" || awaitsPruning(this.#view, record)) return true;
    const last = findDeployment(this.#view, record);
    return last !== undefined && (isOpen(last) || last.failure?.service === record.name);
  }

  #createDeployment(next: NextState, members: readonly Change[]): DeploymentRecord {
    const { id, cause, isAtomic, hasMore } = this.#command;
    const services = { ...this.#begun?.services };
    for (const change of members) services[change.proposal.name] = this.#describe(next, change);
    // Even a service that cannot be reverted is watched, so that the command reports its crash.
    const isWatched = Object.entries(services).some(([name, { before }]) => {
      const record = next.find(name);
      if (record === undefined || isAtomic !== true) return false;
      // A renamed service can return to the one that it replaces.
      const isReplacing = listMoves(record).some((move) => move.isReplacing);
      return isReplacing || (before !== undefined && !isMigration(record.wanted));
    });
    return {
      project: this.#project,
      release: this.number,
      id,
      phase: hasMore ? "recording" : "rolling-out",
      isAtomic,
      // A crash after a rollback is no reason to return to what the user has just left.
      observeMs: isWatched && cause === undefined ? OBSERVE_MS : undefined,
      services,
      inherited: this.#begun?.inherited ?? listForeignGuards(this.#view, this.#project),
      orphans: Object.fromEntries(this.#listOrphans(next).map(({ name, generation }) => [name, generation])),
    };
  }

  #describe(next: NextState, { kind, cause, proposal }: Change): DeploymentRecord["services"][string] {
    const record = next.get(proposal.name);
    const entry = { revision: record.wanted.revision, cause: kind === "unchanged" ? "unchanged" : cause };
    if (this.#command.isAtomic !== true) return entry;
    const last = findDeployment(this.#view, record);
    // If this deploy fails too, it returns to the state before the unfinished one, and not to a half of it.
    const inherited = last && isOpen(last) && last.isAtomic ? readOwn(last.services, record.name)?.before : undefined;
    const before = inherited ?? (kind === "unchanged" ? undefined : record.good);
    if (before === undefined || before.revision === record.wanted.revision) return { ...entry, before };
    if (before.settings.hosts.length === 0) return { ...entry, before };
    // Another service may keep its new revision, and then lacks the lists that the earlier code relies on.
    const orphans = next.listOrphans();
    const staying = next.list().filter((one) => !orphans.includes(one));
    const present = listHostRules(this.#view.listedServices());
    return { ...entry, before: keepInherited(record.name, before, present, listWantedRules(staying)) };
  }

  #createRelease(next: NextState, createdMs: number): ReleaseRecord {
    const project = this.#project;
    const orphans = this.#listOrphans(next);
    const remaining = next.list().filter((record) => isPartOf(record, project) && !orphans.includes(record));
    const earlier = listStoredReleases(this.#view, project);
    // The last release lacks a service that it was to prune, even if that has not happened.
    const findKnown = (name: string) =>
      earlier.findLast(({ services }) => Object.hasOwn(services, name))?.services[name];
    const describe = (record: ServiceRecord): [string, ReleasedService] => {
      const { name } = record;
      const { revision, settings } = readCurrentSpec(record);
      const declared = next.consent.together?.find((one) => one.name === name)?.dependsOn;
      const dependsOn = declared?.slice() ?? findKnown(name)?.dependsOn;
      const hasMissed = hasMissedDeploy(this.#view, name);
      const previousCode = (hasMissed ? undefined : findCode(record, findRunningSpec(record)?.revision)) ?? null;
      return [name, { revision, hash: findHash(record, revision) ?? "", settings, dependsOn, previousCode }];
    };
    const services = Object.fromEntries(remaining.map(describe));
    return { project, number: this.number, createdMs, cause: this.#command.cause, services };
  }
}

/** Code that has already missed a deploy, because it had no replicas, is not serving next to this one either. */
function hasMissedDeploy(view: ServiceView, name: string): boolean {
  const present = view.get("service", name);
  if (present === undefined) return false;
  const code = findCode(present, findRunningSpec(present)?.revision);
  // A revert has returned to the code that was put aside.
  const isPutBack = present.isReverted && present.lastRun !== undefined;
  if (isPutBack && code === findCode(present, present.wanted.revision) && hasRun(present, code)) return false;
  // A restore, a rollback or an atomic revert has brought the code back, but it has not run next to the migration of that time.
  const hasReturned = present.isRestored === true || present.isRolledBack === true || present.isReverted;
  if (hasReturned && present.wanted.settings.replicas === 0) return true;
  if (present.phase !== "paused" || present.isStopped === true) return present.lastRun !== undefined;
  const hasCode = ({ options }: UnitRecord) => findCode(present, replicaInfo(options)?.revision) === code;
  return !present.wanted.runtime.isJob && ![...instancesOf(view, name)].some(hasCode);
}

/** Returns the services of a release as the next one will list them, if it changes nothing and this one has succeeded. */
function listSettled(next: NextState, { services }: ReleaseRecord): ReleaseRecord["services"] {
  const settled = Object.entries(services).map(([name, service]): [string, ReleasedService] => {
    const record = next.get(name);
    const code = record.lastRun === undefined ? findCode(record, service.revision) : undefined;
    return [name, { ...service, previousCode: code ?? null }];
  });
  return Object.fromEntries(settled);
}

/** Marks the wanted state of a service as that of a release. If its rollout is already complete, so is its part of the deployment. */
function joinRelease(view: ServiceView, record: ServiceRecord, release: number): ServiceRecord {
  const wanted = { ...record.wanted, release };
  const fallback = keepScaling(record, wanted);
  const good = record.phase === "deployed" ? wanted : fallback && joinOlderSpec(fallback, release - 1);
  // An earlier deployment prunes only the generation that it has seen.
  const generation = record.generation + Number(awaitsPruning(view, record));
  return { ...leaveOlderAtomic(record), generation, wanted, good };
}
