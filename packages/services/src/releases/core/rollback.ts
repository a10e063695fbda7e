// Chooses what a rollback returns to. The result is deployed like any other release.

import type { ServiceView } from "@keelson/service-records/core";
import { replicaOptions } from "@keelson/service-records/core";
import type { Revisions } from "@keelson/service-records/schemas";
import { type RevisionRecord, ServiceError, type ServiceRecord, Settings } from "@keelson/service-records/schemas";
import { hashOptions } from "@keelson/unit";
import { awaitsPruning, findHash, listStoredReleases, readOwn } from "../../core/catalog.ts";
import { listMembers, listReleases, type PastRelease } from "../../core/history.ts";
import type { Proposal } from "../../core/proposal.ts";
import { keepNetworks } from "../../traffic/core/access/restrictions.ts";
import { listHostRules } from "../../traffic/core/host-rules.ts";
import { restoreSettings } from "./earlier-settings.ts";

/** An earlier state of one service. */
type Target = PastRelease["services"][string];

export interface Rollback {
  /** The number of the release or the revision. */
  readonly number: number;
  readonly cause: string;
  /** They still have the secrets of the earlier revisions. */
  readonly proposals: readonly Proposal[];
  readonly warnings: readonly string[];
}

/** Plans the rollbacks of one project, or of one of its services. */
export class RollbackPlanner {
  readonly #view: ServiceView;
  readonly #project: string;
  readonly #revisions: Revisions;
  readonly #releases: readonly PastRelease[];

  constructor(view: ServiceView, project: string, revisions: Revisions) {
    [this.#view, this.#project, this.#revisions] = [view, project, revisions];
    this.#releases = listReleases(view, project);
  }

  /** Returns a project to a release. By default, that is the last successful one that differs from what the project has now. @throws ServiceError */
  planProject(given?: number): Rollback {
    const project = this.#project;
    const members = listMembers(this.#view, project);
    if (members.length === 0) throw new ServiceError(`there is no project ${project} (see: fleetctl list-services)`);
    const isCandidate = ({ hasSucceeded, services }: PastRelease) => {
      const entries = Object.entries(services).filter(([name]) => this.#findRecord(name) !== undefined);
      const lacksMember = members.some(({ name }) => !Object.hasOwn(services, name));
      return (
        hasSucceeded &&
        !entries.some(([name, target]) => this.#hasFailed(name, target)) &&
        (lacksMember || entries.some(([name, target]) => this.#differs(name, target)))
      );
    };
    const release = this.#releases.findLast((one) => (given === undefined ? isCandidate(one) : one.number === given));
    if (release === undefined)
      throw new ServiceError(
        `${project} has no ${given === undefined ? "earlier release that was deployed" : `release ${given}`} (see: fleetctl history ${project})`,
      );
    const { number, services } = release;
    const warnings = members.flatMap(({ name }) =>
      Object.hasOwn(services, name) ? [] : `${name} stays as it is, because it was added after release ${number}`,
    );
    const proposals = Object.entries(services).flatMap(([name, target]) => {
      const record = this.#findRecord(name);
      const isTask = record?.wanted.runtime.isJob && (target.settings ?? record.wanted.settings).schedule === undefined;
      if (record !== undefined && !isTask) return this.#propose(name, target, `release ${number}`, warnings);
      if (record === undefined) warnings.push(`${name} was destroyed, so it does not return`);
      else if (this.#findLive(name) === undefined) warnings.push(`${name} does not return, because it would run again`);
      else if (this.#differs(name, target))
        warnings.push(`${name} stays as it is, because its earlier revision would run again`);
      return [];
    });
    return this.#finish({ number, cause: `rollback to release ${number}`, proposals, warnings }, project, given);
  }

  /** Returns a service to a revision. By default, it gets the last successful state that differs from its present one. @throws ServiceError */
  planService({ name, history }: ServiceRecord, given?: number): Rollback {
    const recorded = this.#releases.flatMap((release) => {
      const target = readOwn(release.services, name);
      const { phase, observeMs, failure, services = {} } = release.deployment ?? {};
      const isUnwatched = phase === "superseded" && observeMs !== undefined && Object.hasOwn(services, name);
      // In a release that has failed as a whole, this service may still have run.
      const isGood = release.hasSucceeded || (failure?.service !== name && !isUnwatched);
      return target?.settings === undefined ? [] : { ...target, number: release.number, isGood };
    });
    // A busy project has already dropped the releases of older revisions.
    const unrecorded = history
      .filter(({ revision, origin = "deploy" }) => origin === "deploy" || revision === given)
      .filter(({ revision }) => !recorded.some((one) => one.revision === revision))
      .map(({ revision, hash, release: number = 0, outcome }) => ({
        revision,
        hash,
        number,
        isGood: outcome === "deployed",
      }));
    const all = [...unrecorded, ...recorded].sort((a, b) => a.number - b.number || a.revision - b.revision);
    const good = all.filter((one) => one.isGood && this.#hasRun(name, one));
    const isGiven = ({ revision }: Target) => revision === given;
    const target =
      given === undefined
        ? good.findLast((one) => this.#differs(name, one))
        : (good.findLast(isGiven) ?? all.findLast(isGiven));
    if (target === undefined)
      throw new ServiceError(
        `${name} has no ${given === undefined ? "earlier revision that was deployed" : `revision ${given}`} (see: fleetctl history ${name})`,
      );
    const [warnings, label] = [[] as string[], `revision ${target.revision}`];
    const proposals = [this.#propose(name, target, label, warnings)];
    return this.#finish({ number: target.revision, cause: `rollback to ${label}`, proposals, warnings }, name, given);
  }

  /** A rollback that changes nothing must not look like one that has helped. */
  #finish(rollback: Rollback, subject: string, given: number | undefined): Rollback {
    const { cause, proposals, warnings } = rollback;
    const isChange = ({ name, settings, ...revision }: Proposal) => {
      const record = this.#findLive(name);
      const isSettled = record?.phase === "deployed" || record?.phase === "reverted";
      return !isSettled || awaitsPruning(this.#view, record) || !this.#isSame(record, revision, settings);
    };
    if (given !== undefined || proposals.some(isChange))
      return { ...rollback, proposals: proposals.map((proposal) => ({ ...proposal, cause })) };
    const reasons = warnings.length > 0 ? warnings : ["it differs only in host names, and those stay"];
    throw new ServiceError(
      [
        `a ${cause} would change nothing:`,
        ...reasons,
        `To undo that, deploy the earlier files. To go further back, add a number from fleetctl history ${subject}`,
      ].join("\n  "),
    );
  }

  #findLive(name: string): ServiceRecord | undefined {
    const record = this.#view.listedService(name);
    return record?.wanted.runtime.project === this.#project && record.phase !== "destroying" ? record : undefined;
  }

  /** Returns the record of a service, or the one that it had when `--prune` destroyed it. */
  #findRecord(name: string): ServiceRecord | undefined {
    const pruned = this.#view.get("pruned", name);
    const isKept = pruned?.wanted.runtime.project === this.#project && (this.#revisions.get(name)?.size ?? 0) > 0;
    return this.#findLive(name) ?? (isKept ? pruned : undefined);
  }

  #findOutcome(name: string, { revision }: Target): string | undefined {
    return this.#findRecord(name)?.history.find((entry) => entry.revision === revision)?.outcome;
  }

  #hasFailed(name: string, target: Target): boolean {
    return this.#findOutcome(name, target) === "failed";
  }

  /** Reports whether a revision has been deployed, or one that differs from it only in its secrets. */
  #hasRun(name: string, target: Target): boolean {
    const file = this.#read(name, target);
    if (file === undefined || this.#hasFailed(name, target)) return false;
    return (this.#findRecord(name)?.history ?? []).some((entry) => {
      const other = entry.outcome === "deployed" ? this.#revisions.get(name)?.get(entry.revision) : undefined;
      return other !== undefined && identify(other) === identify(file);
    });
  }

  /** Returns the revision of a target, unless it has expired or its number now belongs to another one. */
  #read(name: string, { revision, hash }: Target): RevisionRecord | undefined {
    const record = this.#findRecord(name);
    return record && findHash(record, revision) === hash ? this.#revisions.get(name)?.get(revision) : undefined;
  }

  #readSettings(name: string, target: Target): Settings | undefined {
    return target.settings ?? this.#read(name, target)?.settings;
  }

  /** Reports whether a deploy has changed a service since. Scaling, restarts and new secrets are no deploys. */
  #differs(name: string, target: Target): boolean {
    const [record, file] = [this.#findLive(name), this.#read(name, target)];
    if (record === undefined || file === undefined) return true;
    return !this.#isSame(record, file, this.#readSettings(name, target) ?? record.wanted.settings);
  }

  #isSame({ name, wanted }: ServiceRecord, file: Identified, settings: Settings): boolean {
    const now = this.#revisions.get(name)?.get(wanted.revision);
    const format = (one: Settings) =>
      JSON.stringify(Settings.parse({ ...one, replicas: 0, withoutLogin: one.withoutLogin ?? [] }));
    return now !== undefined && identify(now) === identify(file) && format(wanted.settings) === format(settings);
  }

  #propose(name: string, target: Target, label: string, warnings: string[]): Proposal {
    const [record, file, live] = [this.#findRecord(name), this.#read(name, target), this.#findLive(name)];
    if (record === undefined || file === undefined)
      throw new ServiceError(`${name} no longer has its revision of ${label}, so nothing was changed`);
    let then = this.#readSettings(name, target);
    if (then === undefined) {
      const oldest = listStoredReleases(this.#view, this.#project).find((one) => Object.hasOwn(one.services, name));
      then = readOwn(oldest?.services ?? {}, name)?.settings ?? record.wanted.settings;
      if (this.#differs(name, target) && then.hosts.length > 0)
        warnings.push(
          `an earlier version of Keelson deployed ${label} without recording its settings, so ${name} gets later ones. Check who can reach it with fleetctl status ${name}`,
        );
    }
    const inForce = listHostRules(this.#view.listedServices());
    const { settings, kept } = keepNetworks(
      restoreSettings(name, then, live?.wanted.settings, inForce),
      record.wanted.settings,
    );
    if (kept.length > 0)
      warnings.push(`${name} keeps its current ${kept.join(" and ")}, because a rollback never lifts a restriction`);
    const { image, imageConfig, entrypointWords } =
      record.history.find((one) => one.revision === target.revision) ?? {};
    const { options, container, runtime = record.wanted.runtime } = file;
    const facts = { container, image, imageConfig, entrypointWords, dependsOn: target.dependsOn };
    // The schema puts the fields into the order in which settings are compared.
    return { name, options, runtime, settings: Settings.parse(settings), after: [], ...facts };
  }
}

type Identified = Pick<Proposal, "options"> & Pick<RevisionRecord, "runtime">;

/** Returns a hash of a revision that leaves out the values of its secrets. */
function identify({ options, runtime }: Identified): string {
  const blank = runtime && { ...runtime, secrets: runtime.secrets.map(({ name }) => ({ name, content: "" })) };
  return hashOptions(replicaOptions({ options: [...options], runtime: blank }, 0));
}
