// What a rollback returns to. The check keeps its own history of the states in which it has seen the project.

import { isJob, readNumber, unqualify } from "../file.ts";
import { type Check, findOnly, hasSucceeded, isProjectRestore, type Model, type Rest, type Typed } from "../model.ts";
import {
  describeCode,
  formatCode,
  isServing,
  isSettled,
  listReplicas,
  listServers,
  type Observation,
} from "../observation.ts";
import { demand } from "../promises.ts";
import { hasFlag, readFlag, type Service } from "../script.ts";
import { visit } from "../visitors.ts";
import { type MigrationCheck, needsMigration } from "./migrations.ts";
import { listOpenPorts } from "./ports.ts";

/** A state is `doubtful` if the manual leaves open whether a rollback stops there. */
interface State {
  readonly outcome: "successful" | "doubtful" | "failed";
  readonly seen: Observation;
}

const describeFile = (service: Service): string => formatCode(service.version, readNumber(service, "limit"));

const makesRelease = ({ command }: Typed): boolean =>
  ["deploy", "rollback", "destroy", "upgrade"].includes(command.verb) || isProjectRestore(command);

const isSingleDeploy = ({ command }: Typed): boolean =>
  hasFlag(command, "only") && command.file.length === 1 && !hasFlag(command, "atomic");

/** Returns the services of a state, or only the one that a rollback names. */
function listCompared(seen: Observation, only: string | undefined): string[] {
  const names = listServers(seen).map(([name]) => name);
  return only === undefined ? names : names.filter((name) => name === only);
}

/** Reports whether the project runs the code of a state, apart from services that have no replicas now. */
function isAt(now: Observation, seen: Observation, only: string | undefined): boolean {
  return listCompared(seen, only).every((name) => {
    if (!now.services.has(name)) return false;
    return !isServing(now, name) || describeCode(now, name) === describeCode(seen, name);
  });
}

const describeState = (seen: Observation, only: string | undefined): string =>
  listCompared(seen, only)
    .map((name) => `${name} ${describeCode(seen, name)}`)
    .join(", ");

function listHosts({ table }: Observation): string {
  const rules = table?.ingress?.hosts ?? [];
  return rules
    .map(({ service, host, prefix }) => `${service} ${host}${prefix}`)
    .sort()
    .join();
}

const describeOtherRules = ({ table }: Observation, name: string): string =>
  JSON.stringify(table?.ingress?.hosts.filter(({ service }) => unqualify(service) !== name));

/** Reports whether a service refuses somebody now whom it has admitted in an earlier state. */
function isNarrower(now: Observation, seen: Observation, name: string): boolean {
  // A port that has moved to another service is still open.
  const open = [...now.services.keys()].flatMap((one) => listOpenPorts(now, one));
  // The file of that time had already closed a port that was only retained.
  const isRetained = seen.services.get(name)?.amendments?.some((note) => note.includes("still has port")) === true;
  if (!isRetained && listOpenPorts(seen, name).some((port) => !open.includes(port))) return true;
  // A host that was added since stays, and may pass its lists on. That is not a kept restriction.
  if (listHosts(now) !== listHosts(seen)) return false;
  const verdicts = visit(now.table?.ingress?.hosts);
  return [...visit(seen.table?.ingress?.hosts)].some(([visitor, then]) => {
    const verdict = verdicts.get(visitor);
    return then.service === name && then.isAdmitted && verdict?.service === name && !verdict.isAdmitted;
  });
}

export class RollbackCheck implements Check {
  readonly #model: Model;
  readonly #migrations: MigrationCheck;
  /** The states since the last one that the check could not follow, the oldest first. */
  #states: State[] = [];
  /** The file of each release that a deploy has made. */
  readonly #files = new Map<number, readonly Service[]>();
  /** The files from before an upgrade from 0.5.0, which stored their code but not their settings. */
  #withoutSettings: readonly Service[] = [];

  constructor(model: Model, migrations: MigrationCheck) {
    this.#model = model;
    this.#migrations = migrations;
  }

  onAccepted({ command, answer }: Typed): void {
    // The numbers of releases and revisions may be used again after these.
    if (command.verb === "destroy" || command.verb === "upgrade") this.#files.clear();
    if (command.verb === "upgrade") this.#withoutSettings = [...this.#model.deployed];
    if (command.verb === "deploy" && answer.release !== undefined && !answer.isUnchanged)
      this.#files.set(answer.release, command.file);
  }

  verify(rest: Rest): void {
    const { now } = rest;
    const only = findOnly(rest);
    if (only?.command.verb !== "rollback" || !hasSucceeded(only, now) || now.table === undefined) return;
    const [service] = only.command.words;
    const number = readFlag(only.command, "to");
    for (const name of listCompared(now, service)) this.#verifyTyped(now, name);
    if (number === undefined) this.#verifyDefault(only, now, service);
    else if (service === undefined) this.#verifyRelease(now, Number(number));
  }

  learn({ typed, now }: Rest): void {
    const changes = typed.filter(makesRelease);
    const [first] = changes;
    if (first === undefined) return;
    const isClear =
      listServers(now).every(([name]) => isServing(now, name)) && [...now.services.values()].every(isSettled);
    const isFollowed = changes.every(({ command }) => command.verb === "deploy" || command.verb === "rollback");
    // A release without replicas succeeds at once, but its code can still fail when a later command starts it.
    const hasFailedSince = typed.length > 1 && [...now.services.values()].some(({ phase }) => phase === "reverted");
    const isDoubtful = first.answer.isUnchanged || hasFailedSince;
    if (!isClear || !isFollowed) this.#states = [];
    else if (changes.length > 1) this.#learnOverlap(changes, now);
    else if (hasSucceeded(first, now)) this.#push(isDoubtful ? "doubtful" : "successful", now);
    else this.#push(typed.length === 1 ? "failed" : "doubtful", now);
  }

  #push(outcome: State["outcome"], seen: Observation): void {
    this.#states.push({ outcome, seen });
  }

  /** When the deploys of different single services overlap, each has its own outcome. */
  #learnOverlap(changes: readonly Typed[], now: Observation): void {
    const services = changes.flatMap(({ command }) => command.file);
    const isSeparate = new Set(services.map(({ name }) => name)).size === services.length;
    const isPlain = changes.every((one) => isSingleDeploy(one) && !one.answer.isUnchanged) && !services.some(isJob);
    const succeeded = services.filter((service) => describeCode(now, service.name) === describeFile(service));
    if (!isSeparate || !isPlain || succeeded.length > 1) this.#states = [];
    if (isSeparate && isPlain) this.#push(succeeded.length > 0 ? "successful" : "failed", now);
  }

  #verifyTyped(now: Observation, name: string): void {
    if (!isServing(now, name)) return;
    const code = describeCode(now, name);
    const files = this.#model.listFiles(name);
    const listCodes = (service: Service) => {
      const settings = this.#withoutSettings.includes(service) ? files : [service];
      return settings.map((one) => formatCode(service.version, readNumber(one, "limit")));
    };
    const isTyped = files.flatMap(listCodes).includes(code);
    demand(isTyped, "rollback-target", `${name} runs ${code}, which no file has asked for`);
  }

  #verifyRelease(now: Observation, release: number): void {
    for (const service of this.#files.get(release) ?? []) {
      if (isJob(service) || !isServing(now, service.name)) continue;
      const code = describeCode(now, service.name);
      const evidence = `${service.name} runs ${code}, but release ${release} has ${describeFile(service)}`;
      demand(code === describeFile(service), "rollback-target", evidence);
    }
  }

  /**
   * Returns the states that a rollback may choose, or undefined if its target lies before the known states. A state
   * with the present code may still differ in something else, such as a host name, so there can be several.
   */
  #listTargets(before: Observation, service: string | undefined): Observation[] | undefined {
    const targets: Observation[] = [];
    // The last state is the present one.
    for (const { outcome, seen } of this.#states.slice(0, -1).toReversed()) {
      // In a release that has failed as a whole, a single service may still have run.
      if (outcome === "failed" && service === undefined) continue;
      targets.push(seen);
      const isCertain = outcome === "successful" && !this.#predatesMigration(seen, service);
      if (isCertain && !isAt(before, seen, service) && this.#fits(seen, service)) return targets;
    }
    return undefined;
  }

  /** A service that depends on a migration today may skip its versions from before it did. */
  #predatesMigration(seen: Observation, only: string | undefined): boolean {
    return listCompared(seen, only).some((name) => {
      const files = this.#model.listFiles(name);
      const version = listReplicas(seen, name)[0]?.version;
      const wasIndependent = files.some((file) => file.version === version && !needsMigration(file));
      return wasIndependent && files.some(needsMigration);
    });
  }

  /** A rollback passes over a state whose code has never seen the present schema. */
  #fits(seen: Observation, only: string | undefined): boolean {
    const replicas = listCompared(seen, only).flatMap((name) => listReplicas(seen, name));
    return replicas.every(({ service, version }) => this.#migrations.fits(service, version));
  }

  #verifyDefault({ before, answer }: Typed, now: Observation, service: string | undefined): void {
    if (!listServers(before).every(([name]) => isServing(before, name))) return;
    const targets = this.#listTargets(before, service);
    if (targets === undefined) return;
    const expected = targets.map((seen) => describeState(seen, service)).join("; or ");
    const isRight = targets.some((seen) => isAt(now, seen, service));
    demand(isRight, "rollback-target", `it has returned to ${describeState(now, service)} instead of ${expected}`);
    for (const name of listCompared(now, service)) {
      if (!isServing(now, name) || !targets.every((seen) => isNarrower(now, seen, name))) continue;
      // The rollback of one service leaves the others alone, including the lists that it inherits from them.
      const hasSameOthers = targets.every((seen) => describeOtherRules(seen, name) === describeOtherRules(now, name));
      if (service !== undefined && !hasSameOthers) continue;
      const status = now.services.get(name);
      const notes = [answer.warnings, status?.warnings, status?.failure?.kept].flatMap((texts) => texts ?? []);
      demand(notes.length > 0, "kept-is-named", `${name} admits fewer visitors than it did then, without a warning`);
    }
  }
}
