// Chooses the earlier state that a rollback returns to.
import type { ServiceView } from "@keelson/service-records/core";
import type { Revisions } from "@keelson/service-records/schemas";
import { type RevisionRecord, ServiceError, type ServiceRecord, Settings } from "@keelson/service-records/schemas";
import { findHash, listDeployments, listStoredReleases, readOwn } from "../../core/catalog.ts";
import { listNeeded } from "../../core/graph.ts";
import { listMembers, listReleases, type PastRelease } from "../../core/history.ts";
import { hasData, wantsReplicas } from "../../core/progress.ts";
import type { Proposal } from "../../core/proposal.ts";
import { findCode, findEntry, findReleasedCode, hasFailed, hasRun, isMigration } from "../../core/revisions.ts";
import { explainMisfit } from "../../gate/fit.ts";
import { addLostLists } from "./lost-lists.ts";
import { isPending } from "./pending-migrations.ts";
import type { Peers } from "./revealed-pages.ts";
import { hashWithoutSecrets } from "./spec.ts";
import { explainIrreversible } from "./undo.ts";

/** An earlier state of one service. */
type State = PastRelease["services"][string];

export interface Target {
  readonly project: string;
  /** The project or the service that the user has named. */
  readonly subject: string;
  readonly number: number;
  /** Such as `release 4`. */
  readonly label: string;
  /** The services as they were then. */
  readonly services: readonly Proposal[];
  /** All services of that release, including those that do not return. */
  readonly peers: Peers;
  /** The services that the project has gained since. */
  readonly added: readonly string[];
  /** The later migrations whose deploy is still under way. */
  readonly pending: readonly ServiceRecord[];
  readonly warnings: readonly string[];
  /** Set if its release has expired, so that it is not known which other services and lists it has relied on. */
  readonly hasExpired?: boolean;
}

/** The earlier states of one project. */
export class RollbackTargets {
  readonly #view: ServiceView;
  readonly #project: string;
  readonly #revisions: Revisions;
  readonly #releases: readonly PastRelease[];

  constructor(view: ServiceView, project: string, revisions: Revisions) {
    this.#view = view;
    this.#project = project;
    this.#revisions = revisions;
    this.#releases = listReleases(view, project);
  }

  /** By default, it is the last successful release that differs from what the project has now. @throws ServiceError */
  chooseRelease(given?: number): Target {
    const project = this.#project;
    const members = listMembers(this.#view, project);
    if (members.length === 0) throw new ServiceError(`there is no project ${project} (see: fleetctl list-services)`);
    const release =
      given === undefined ? this.#findPrevious(members) : this.#releases.find((one) => one.number === given);
    if (release === undefined) {
      const missing = given === undefined ? "earlier release that was deployed" : `release ${given}`;
      throw new ServiceError(`${project} has no ${missing} (see: fleetctl history ${project})`);
    }
    const { number } = release;
    if (given === undefined) this.#checkUnambiguous(members, number);
    const label = `release ${number}`;
    const states = this.#readStates(release);
    const isLater = ({ name }: ServiceRecord) => {
      const state = states.get(name);
      return state === undefined || this.#differs(name, state);
    };
    const pending = members.filter((member) => isPending(member) && isLater(member));
    const settled = members.filter((member) => !pending.includes(member)).map(({ name }) => name);
    const added = settled.filter((name) => !states.has(name));
    const warnings: string[] = [];
    const services: Proposal[] = [];
    for (const [name, state] of states) {
      const record = this.#findRecord(name);
      if (record === undefined) warnings.push(`${name} was destroyed, so it does not return`);
      else if (!this.#isMigration(record, state)) services.push(this.#propose(record, state, label, warnings));
      else if (this.#findLive(name) === undefined) warnings.push(`${name} does not return, because it would run again`);
      else if (settled.includes(name) && this.#differs(name, state))
        warnings.push(`${name} stays as it is, because its earlier revision would run again`);
    }
    return {
      project,
      subject: project,
      number,
      label,
      services: addLostLists(this.#view, services, this.#releases, number),
      peers: this.#listPeers(number),
      added,
      pending,
      warnings,
    };
  }

  /** By default, it is the last successful state that differs from the present one. @throws ServiceError */
  chooseRevision(service: ServiceRecord, given?: number): Target {
    const { name } = service;
    const all = this.#listStates(service, given);
    const good = all.filter((one) => one.isGood && this.#read(name, one) !== undefined);
    const isGiven = ({ revision }: State) => revision === given;
    const different = good.filter((one) => this.#differs(name, one) && !this.#isUnsound(name, one));
    const previous = different.findLast((one) => this.#fits(name, one)) ?? different.at(-1);
    const state = given === undefined ? previous : (good.findLast(isGiven) ?? all.findLast(isGiven));
    if (state === undefined) {
      const missing = given === undefined ? "earlier revision that was deployed" : `revision ${given}`;
      throw new ServiceError(`${name} has no ${missing} (see: fleetctl history ${name})`);
    }
    const label = `revision ${state.revision}`;
    const warnings: string[] = [];
    const proposal = this.#propose(service, state, label, warnings);
    const services = addLostLists(this.#view, [proposal], this.#releases, state.number);
    return {
      project: this.#project,
      subject: name,
      number: state.revision,
      label,
      services,
      peers: this.#listPeers(state.number),
      added: [],
      pending: [],
      warnings,
      hasExpired: this.#hasExpired(name, state),
    };
  }

  /** Releases of 0.5.0 were never stored, and a service that has been alone has relied on no other. */
  #hasExpired(name: string, state: State): boolean {
    const wasStored = this.#read(name, state)?.settings !== undefined;
    const hasPeers = this.#releases.some(({ services }) => Object.keys(services).some((other) => other !== name));
    return state.settings === undefined && wasStored && hasPeers;
  }

  #listPeers(number: number): Peers {
    const release = this.#releases.find((one) => one.number === number);
    const states = Object.entries(release?.services ?? {});
    return states.flatMap(([name, { settings }]) => (settings === undefined ? [] : { name, settings }));
  }

  /**
   * After a rollback that has failed halfway, the release that it was to leave differs from the present state again.
   * The user may want to return to that one, or to try once more.
   *
   * @throws ServiceError
   */
  #checkUnambiguous(members: readonly ServiceRecord[], chosen: number): void {
    const last = this.#releases.at(-1);
    if (last?.deployment?.failure === undefined) return;
    const hasStayed = members.some(({ isRolledBack, wanted }) => isRolledBack && wanted.release === last.number);
    const left = this.#releases.findLast(({ hasSucceeded }) => hasSucceeded);
    if (!hasStayed || chosen !== left?.number) return;
    const project = this.#project;
    throw new ServiceError(
      `the last rollback of ${project} has failed halfway. To return to what ran before it, run fleetctl rollback ${project} ${chosen}. To try again, name the earlier release (see: fleetctl history ${project})`,
    );
  }

  /** Releases whose migrations a restore has undone are skipped. If none fits the data, the gate explains that. */
  #findPrevious(members: readonly ServiceRecord[]): PastRelease | undefined {
    const mayReturn = ([name, state]: [string, State]) => {
      const record = this.#findRecord(name);
      return record !== undefined && (this.#findLive(name) !== undefined || !this.#isMigration(record, state));
    };
    const listStates = (release: PastRelease) => [...this.#readStates(release)].filter(mayReturn);
    const candidates = this.#releases.filter((release) => {
      const states = listStates(release);
      if (!release.hasSucceeded || states.some(([name, state]) => this.#isUnsound(name, state))) return false;
      const lacksMember = members.some(({ name }) => !states.some(([other]) => other === name));
      return lacksMember || states.some(([name, state]) => this.#differs(name, state));
    });
    const fits = (release: PastRelease) => listStates(release).every(([name, state]) => this.#fits(name, state));
    return candidates.findLast(fits) ?? candidates.at(-1);
  }

  /**
   * Returns what the services ran once a release had succeeded. A release also lists the services that it has not
   * changed, and another deploy of those may have been under way and failed later. They then count as they were before.
   */
  #readStates(release: PastRelease): Map<string, State> {
    const earlier = this.#releases.filter(({ number }) => number <= release.number);
    const states = new Map<string, State>();
    for (const [name, listed] of Object.entries(release.services)) {
      const isOwn = release.deployment === undefined || Object.hasOwn(release.deployment.services, name);
      const source = isOwn ? release : earlier.findLast((one) => this.#hasStayed(name, one));
      const state = source && readOwn(source.services, name);
      if (state === undefined) continue;
      states.set(name, { ...state, dependsOn: listed.dependsOn ?? this.#findLastDependencies(name) });
    }
    return states;
  }

  /** Releases of 0.5.0 list no dependencies. Without them, a service would return without its migrations. */
  #findLastDependencies(name: string): State["dependsOn"] {
    const lists = this.#releases.map(({ services }) => readOwn(services, name)?.dependsOn);
    return lists.findLast((list) => list !== undefined);
  }

  /** Reports whether a release lists a service in a state that it has reached, and that no revert has taken back. */
  #hasStayed(name: string, release: PastRelease): boolean {
    const state = readOwn(release.services, name);
    const record = this.#findRecord(name);
    if (state === undefined) return false;
    const code = record && findReleasedCode(record, state);
    if (record === undefined || code === undefined) return true;
    if (state.settings?.replicas !== 0 && !hasRun(record, code)) return false;
    const owner = this.#releases.findLast(
      ({ number, deployment }) => number <= release.number && Object.hasOwn(deployment?.services ?? {}, name),
    );
    if (owner?.deployment?.phase !== "reverted") return true;
    const before = readOwn(owner.deployment.services, name)?.before;
    const format = (one: State | undefined) => JSON.stringify([one?.revision, one?.settings]);
    const isSame = format(readOwn(owner.services, name)) === format(state);
    return !isSame || explainIrreversible(this.#view, record, before) !== undefined;
  }

  /** Returns all states that a service has been asked to have, the oldest first. */
  #listStates({ name, history }: ServiceRecord, given: number | undefined) {
    const recorded: (State & { number: number; isGood: boolean })[] = [];
    for (const release of this.#releases) {
      const state = readOwn(release.services, name);
      if (state?.settings === undefined) continue;
      const { phase, observeMs, failure, services = {} } = release.deployment ?? {};
      const isUnwatched = phase === "superseded" && observeMs !== undefined && Object.hasOwn(services, name);
      // In a release that has failed as a whole, this service may still have run. If only its settings have changed,
      // its history cannot tell.
      const isUntried = recorded.at(-1)?.revision === state.revision && hasWaitedFor(release, name, failure?.service);
      const hasSucceeded = release.hasSucceeded || (failure?.service !== name && !isUnwatched && !isUntried);
      recorded.push({ ...state, number: release.number, isGood: hasSucceeded && this.#hasStayed(name, release) });
    }
    // A busy project has already dropped the releases of older revisions.
    const unrecorded = history
      .filter(({ revision, origin = "deploy" }) => origin === "deploy" || revision === given)
      .filter(({ revision }) => !recorded.some((one) => one.revision === revision))
      .map(({ revision, hash, release = 0, outcome }) => ({
        revision,
        hash,
        number: release,
        isGood: outcome === "deployed",
      }));
    return [...unrecorded, ...recorded].sort((a, b) => a.number - b.number || a.revision - b.revision);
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

  #isMigration({ wanted }: ServiceRecord, state: State): boolean {
    return isMigration({ runtime: wanted.runtime, settings: state.settings ?? wanted.settings });
  }

  /**
   * A deploy without replicas succeeds without trying its code. If that has failed since, a rollback passes over it. It
   * does not try such code on a volume either, where the working replica would have to stop first.
   */
  #isUnsound(name: string, state: State): boolean {
    const record = this.#findRecord(name);
    const code = record && findReleasedCode(record, state);
    if (record === undefined || code === undefined || hasRun(record, code)) return false;
    return hasFailed(record, code) || (hasData(record.wanted) && wantsReplicas(record));
  }

  #fits(name: string, state: State): boolean {
    const record = this.#findRecord(name);
    if (record === undefined || this.#isMigration(record, state) || !this.#differs(name, state)) return true;
    return explainMisfit(this.#view, record, state.revision, { countsRestores: true }) === undefined;
  }

  /** Returns the revision of a state, unless it has expired or its number now belongs to another one. */
  #read(name: string, { revision, hash }: State): RevisionRecord | undefined {
    const record = this.#findRecord(name);
    return record && findHash(record, revision) === hash ? this.#revisions.get(name)?.get(revision) : undefined;
  }

  /** Reports whether a deploy has changed a service since. Scaling, restarts and new secrets are no deploys. */
  #differs(name: string, state: State): boolean {
    const record = this.#findLive(name);
    const file = this.#read(name, state);
    const present = record && this.#revisions.get(name)?.get(record.wanted.revision);
    if (record === undefined || file === undefined || present === undefined) return true;
    const { revision, settings } = record.wanted;
    const isSameFile = hashWithoutSecrets(present) === hashWithoutSecrets(file);
    // A rollback may have closed a port of the file.
    const isSameCode = findCode(record, revision) === findCode(record, state.revision);
    const format = (one: Settings) =>
      JSON.stringify(Settings.parse({ ...one, replicas: 0, withoutLogin: one.withoutLogin ?? [] }));
    const then = format(state.settings ?? file.settings ?? settings);
    const hasSameSettings = [settings, this.#findAskedSettings(record)].some((one) => format(one) === then);
    return !(isSameFile || isSameCode) || !hasSameSettings;
  }

  /**
   * Returns the settings of a service without what the gate has added since their release, which is no deploy either.
   */
  #findAskedSettings({ name, wanted }: ServiceRecord): Settings {
    const release = wanted.amendments && this.#releases.find(({ number }) => number === wanted.release);
    return readOwn(release?.services ?? {}, name)?.settings ?? wanted.settings;
  }

  /** Returns the settings of a state, with the lists that it had when a deploy replaced it. */
  #addKeptLists({ name, history }: ServiceRecord, state: State): Settings | undefined {
    const format = (one: State | undefined) => JSON.stringify([one?.hash, one?.settings]);
    const isOfState = (number: number) => {
      const release = this.#releases.find((one) => one.number === number);
      return format(readOwn(release?.services ?? {}, name)) === format(state);
    };
    // The user has lifted those lists by deploying the same state once more.
    const deployments = listDeployments(this.#view, this.#project).filter(
      ({ phase, services, release }) => phase === "deployed" && Object.hasOwn(services, name) && isOfState(release),
    );
    const isInForce = (number: number) => isOfState(number) && deployments.every(({ release }) => release <= number);
    const kept = history.findLast(
      ({ keptLists }) => keptLists !== undefined && isInForce(keptLists.release),
    )?.keptLists;
    if (kept === undefined || state.settings === undefined) return state.settings;
    const { hosts, logins, withoutLogin, allowedClients } = kept;
    return { ...state.settings, hosts, logins, withoutLogin, allowedClients };
  }

  /** @throws ServiceError */
  #propose(record: ServiceRecord, state: State, label: string, warnings: string[]): Proposal {
    const { name, wanted } = record;
    const file = this.#read(name, state);
    if (file === undefined)
      throw new ServiceError(`${name} no longer has its revision of ${label}, so nothing was changed`);
    const oldest = listStoredReleases(this.#view, this.#project).find((one) => Object.hasOwn(one.services, name));
    const recorded = this.#addKeptLists(record, state) ?? file.settings;
    if (state.settings !== undefined && recorded !== state.settings)
      warnings.push(`${name} keeps the restrictions that were added to ${label}, because only a deploy lifts them`);
    const settings = recorded ?? readOwn(oldest?.services ?? {}, name)?.settings ?? wanted.settings;
    if (recorded === undefined && this.#differs(name, state) && settings.hosts.length > 0)
      warnings.push(
        `an earlier version of Keelson deployed ${label} without recording its settings, so ${name} gets later ones. Check who can reach it with fleetctl status ${name}`,
      );
    const { image, imageConfig, entrypointWords, dataDirectory } = findEntry(record, state.revision) ?? {};
    const { options, container, runtime = wanted.runtime } = file;
    const facts = { container, image, imageConfig, entrypointWords, dataDirectory };
    const code = findCode(record, state.revision);
    return { name, options, runtime, settings, dependsOn: state.dependsOn, code, ...facts };
  }
}

/** Reports whether a service needs another one in a release, directly or through others. */
function hasWaitedFor({ services }: PastRelease, name: string, other: string | undefined): boolean {
  const needed = listNeeded(name, (one) => readOwn(services, one)?.dependsOn);
  return other !== undefined && needed.includes(other);
}
