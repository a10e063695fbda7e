// Adds a release and its deployment to the transaction of a deploy or a rollback.
import type { Condition, Write } from "@keelson/coordination";
import type { ServiceView } from "@keelson/service-records/core";
import type { DeploymentRecord, ReleasedService, ReleaseRecord, ServiceRecord } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import {
  awaitsPruning,
  findDependencies,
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
import { listMembers } from "../../core/history.ts";
import { adoptRelease, findLastNumber } from "../../core/older-versions.ts";
import type { Change, Proposal } from "../../core/proposal.ts";
import { explainIrreversible } from "./undo.ts";

/** How long an atomic deploy watches its services after their rollouts, and how long a replica must run after a crash. */
export const OBSERVE_MS = 45_000;

/** What one command asks of its deployments. It has one for each project that it changes. */
export interface Command {
  /** The same for all transactions of the command. */
  readonly id: string;
  /** Set for a rollback, such as `rollback to release 4`. */
  readonly cause?: string;
  readonly isAtomic?: boolean;
  /** Set if the command has had earlier transactions, and if further ones follow. */
  readonly hasBegun?: boolean;
  readonly hasMore?: boolean;
}

type Declared = Pick<Proposal, "name" | "dependsOn">;

interface Context {
  /** All services that the command names. */
  readonly declared: readonly Declared[];
  /** The services that `--prune` destroys after the rollout. */
  readonly orphans: readonly ServiceRecord[];
  readonly nowMs: number;
}

interface Recorded {
  /** The records of the services that take part in the deployments. */
  readonly members: ServiceRecord[];
  readonly deployments: { project: string; release: number }[];
  readonly conditions: Condition[];
  readonly writes: Write[];
}

/** The releases that one transaction of a command makes. */
export class ReleaseDrafts {
  readonly #view: ServiceView;
  readonly #command: Command;
  readonly #drafts = new Map<string, ReleaseDraft>();

  constructor(view: ServiceView, command: Command = { id: "" }) {
    [this.#view, this.#command] = [view, command];
  }

  /** Returns the number that the release of a project gets, if it needs one. @throws ServiceError */
  numberOf(project: string): number {
    return this.#open(project).number;
  }

  /** @param records all services as they will be after the transaction */
  finish(records: ReadonlyMap<string, ServiceRecord>, changes: readonly Change[], context: Context): Recorded {
    const own = changes.filter(({ record }) => record.isOneOff !== true);
    const orphans = this.#command.hasMore ? [] : context.orphans;
    const begun = [...this.#view.all("deployment").values()].filter((one) => isBegunBy(one, this.#command));
    const projectOf = ({ wanted }: ServiceRecord) => wanted.runtime.project;
    const projects = [...own.map(({ record }) => record), ...orphans].map(projectOf);
    const parts = Array.from(new Set([...projects, ...begun.map(({ project }) => project)]), (project) =>
      this.#open(project).finish(
        records,
        own.filter(({ record }) => projectOf(record) === project),
        { ...context, orphans: orphans.filter((orphan) => projectOf(orphan) === project) },
      ),
    );
    return {
      members: parts.flatMap(({ members }) => members),
      deployments: parts.flatMap(({ deployments }) => deployments),
      conditions: parts.flatMap(({ conditions }) => conditions),
      writes: parts.flatMap(({ writes }) => writes),
    };
  }

  #open(project: string): ReleaseDraft {
    return this.#drafts.getOrInsertComputed(project, () => new ReleaseDraft(this.#view, project, this.#command));
  }
}

const isBegunBy = ({ id }: DeploymentRecord, command: Command): boolean =>
  command.hasBegun === true && id === command.id;

/** The release that a command is about to make in one project. */
class ReleaseDraft {
  readonly number: number;
  readonly #view: ServiceView;
  readonly #project: string;
  readonly #command: Command;
  /** The deployment, if an earlier transaction of the command has begun it. */
  readonly #begun: DeploymentRecord | undefined;
  readonly #adopted: ReleaseRecord | undefined;

  /** @throws ServiceError */
  constructor(view: ServiceView, project: string, command: Command) {
    [this.#view, this.#project, this.#command] = [view, project, command];
    const members = listMembers(view, project);
    this.#begun = listDeployments(view, project).find((one) => isBegunBy(one, command));
    if (this.#begun !== undefined && this.#begun.phase !== "recording")
      throw new ServiceError(`the deploy was given up, because ${this.#begun.failure?.reason}: repeat the command`);
    this.#adopted = this.#begun === undefined ? adoptRelease(view, project, members) : undefined;
    const last = this.#adopted?.number ?? findLastNumber(view, project, members);
    this.number = this.#begun?.release ?? Math.max(last, 0) + 1;
  }

  /** Returns the writes for the changes and the orphans of this project. There are none if the command repeats the current release. */
  finish(
    records: ReadonlyMap<string, ServiceRecord>,
    changes: readonly Change[],
    { declared, orphans, nowMs }: Context,
  ): Recorded {
    const [view, project, number] = [this.#view, this.#project, this.number];
    if (!this.#isNeeded(changes, orphans)) {
      const last = listDeployments(view, project).at(-1);
      const isRepeated = orphans.length > 0 || changes.some(({ record }) => findDeployment(view, record) === last);
      const deployments = last && isOpen(last) && isRepeated ? [{ project, release: last.release }] : [];
      return { members: [], deployments, conditions: [], writes: [] };
    }
    // What an older server has deployed is part of the previous release, and a revert must say so.
    const members = changes
      .filter((change) => this.#takesPart(change))
      .map(({ record: { good, ...rest }, ...change }) => ({
        ...change,
        record: { ...rest, good: good && { ...good, release: good.release ?? number - 1 } },
      }));
    const { id, cause, isAtomic, hasMore } = this.#command;
    const services = {
      ...this.#begun?.services,
      ...Object.fromEntries(members.map((change) => [change.record.name, this.#describe(change)])),
    };
    const canRevert = Object.entries(services).some(([name, { before }]) => {
      const record = records.get(name);
      return record !== undefined && explainIrreversible(view, record, before) === undefined;
    });
    const deployment: DeploymentRecord = {
      project,
      release: number,
      id,
      phase: hasMore ? "recording" : "rolling-out",
      isAtomic,
      // A crash after a rollback is no reason to return to what the user has just left.
      observeMs: canRevert && cause === undefined ? OBSERVE_MS : undefined,
      services,
      orphans: Object.fromEntries(orphans.map(({ name, generation }) => [name, generation])),
    };
    const remaining = [...records.values()].filter((one) => isPartOf(one, project) && !orphans.includes(one));
    const entries = remaining.map((record) => [record.name, this.#snapshot(record, declared)] as const);
    const release = { project, number, createdMs: nowMs, cause, services: Object.fromEntries(entries) };
    const name = nameRelease(project, number);
    const releases = [...(this.#adopted ? [this.#adopted] : []), ...(hasMore ? [] : [release])];
    return {
      members: members.map(({ record }) => joinRelease(view, record, number)),
      deployments: [{ project, release: number }],
      conditions: [view.unchanged("deployment", name)],
      writes: [
        view.put("deployment", name, deployment),
        ...releases.map((one) => view.put("release", nameRelease(project, one.number), one)),
      ],
    };
  }

  #isNeeded(changes: readonly Change[], orphans: readonly ServiceRecord[]): boolean {
    const [view, project] = [this.#view, this.#project];
    const last = listDeployments(view, project).at(-1);
    const known = (name: string) => findDependencies(view, name) ?? [];
    const isNew = ({ kind, proposal }: Change) =>
      kind === "revision" ||
      kind === "settings" ||
      (proposal.dependsOn ?? known(proposal.name)).join() !== known(proposal.name).join();
    const isPruned = ({ name, generation }: ServiceRecord) =>
      last !== undefined && isOpen(last) && readOwn(last.orphans, name) === generation;
    // After a failure, the same files make a release that can succeed.
    const hasFailed = ({ record }: Change) => last?.failure !== undefined && Object.hasOwn(last.services, record.name);
    const gainsAtomic = ({ kind, record }: Change) =>
      kind === "underway" && this.#command.isAtomic === true && findDeployment(view, record)?.isAtomic !== true;
    return (
      this.#begun !== undefined ||
      !orphans.every(isPruned) ||
      changes.some(
        (change) => isNew(change) || hasFailed(change) || gainsAtomic(change) || awaitsPruning(view, change.record),
      )
    );
  }

  /** A service that stays as it is takes part if it was about to be pruned, or if its last deployment has not ended or has failed because of it. */
  #takesPart({ kind, record }: Change): boolean {
    if (kind !== "unchanged" || awaitsPruning(this.#view, record)) return true;
    const last = findDeployment(this.#view, record);
    return last !== undefined && (isOpen(last) || last.failure?.service === record.name);
  }

  #describe({ kind, record, cause }: Change): DeploymentRecord["services"][string] {
    const last = findDeployment(this.#view, record);
    // If this deploy fails too, it returns to the state before the unfinished one, and not to a half of it.
    const inherited = last && isOpen(last) && last.isAtomic ? readOwn(last.services, record.name)?.before : undefined;
    const before = this.#command.isAtomic ? (inherited ?? (kind === "unchanged" ? undefined : record.good)) : undefined;
    return { revision: record.wanted.revision, cause: kind === "unchanged" ? "unchanged" : cause, before };
  }

  #snapshot(record: ServiceRecord, declared: readonly Declared[]): ReleasedService {
    const { revision, settings } = readCurrentSpec(record);
    const named = declared.find(({ name }) => name === record.name);
    const known = readOwn(listStoredReleases(this.#view, this.#project).at(-1)?.services ?? {}, record.name);
    const dependsOn = named?.dependsOn?.slice() ?? known?.dependsOn;
    return { revision, hash: findHash(record, revision) ?? "", settings, dependsOn };
  }
}

/** Marks the wanted state of a service as that of a release. If its rollout is already complete, so is its part of the deployment. */
function joinRelease(view: ServiceView, record: ServiceRecord, release: number): ServiceRecord {
  const wanted = { ...record.wanted, release };
  // An earlier deployment prunes only the generation that it has seen.
  const generation = record.generation + Number(awaitsPruning(view, record));
  return { ...record, generation, wanted, good: record.phase === "deployed" ? wanted : record.good, atomic: undefined };
}
