// Finds out what a name on the command line means. docs/guides/daily-work.md explains the rules to users.
import {
  parseReplicaUnit,
  type ReplicaEntity,
  replicaUnit,
  type ServiceEntity,
  serviceName,
} from "@keelson/services/client";
import { findMachine } from "./commands/machines.ts";
import { isUnsupported } from "./if-unanswered.ts";
import { CommandError, type Context } from "./io.ts";
import { findLocalProject, requireLocalProject } from "./local-project.ts";
import { suggestNames } from "./name-list.ts";
import { namesProject, unitName } from "./names.ts";

export interface ProjectTarget {
  readonly kind: "project";
  readonly name: string;
  /** Without the jobs of one-off commands. */
  readonly services: readonly ServiceEntity[];
}

export interface ServiceTarget {
  readonly kind: "service";
  readonly name: string;
  readonly service: ServiceEntity;
}

export interface ReplicaTarget {
  readonly kind: "replica";
  /** The name of its unit. */
  readonly name: string;
  readonly service: ServiceEntity;
  /** Undefined if the service has no replica with this number at the moment. */
  readonly replica: ReplicaEntity | undefined;
}

export interface UnitTarget {
  readonly kind: "unit";
  readonly name: string;
}

/** What a name means. `name` is always the full name in the cluster. */
export type Target = ProjectTarget | ServiceTarget | ReplicaTarget | UnitTarget;
export type Kind = Target["kind"];

export const ALL_KINDS: readonly Kind[] = ["project", "service", "replica", "unit"];

export interface ResolveOptions<K extends Kind = Kind> {
  /** What the command can work with. Default: everything. */
  readonly kinds?: readonly K[];
  /** Set for a command that changes something. At a terminal, it refuses a name with two meanings. */
  readonly isChanging?: boolean;
}

type TargetOf<K extends Kind> = Extract<Target, { kind: K }>;

/** Returns the services that a target stands for. That of a replica is among them. */
export const listServicesOf = (target: Target): readonly ServiceEntity[] =>
  target.kind === "project" ? target.services : target.kind === "unit" ? [] : [target.service];

/** Returns what each argument means. No arguments mean the project of the current directory. @throws CommandError for an unknown name */
export async function resolveNames<K extends Kind = Kind>(
  context: Context,
  args: readonly string[],
  options: ResolveOptions<K> = {},
): Promise<TargetOf<K>[]> {
  const resolver = new Resolver(context, options);
  if (args.length === 0) return [(await resolver.findProjectAt(undefined)) as TargetOf<K>];
  const targets: TargetOf<K>[] = [];
  for (const arg of args) targets.push(await resolver.resolve(arg));
  return targets;
}

/** Returns what one argument means. @throws CommandError */
export const resolveName = <K extends Kind>(context: Context, arg: string, options: ResolveOptions<K>) =>
  new Resolver(context, options).resolve(arg);

export interface ReplicaOptions {
  /** The number of the replica, as in Docker's `--index`. */
  readonly index?: number | undefined;
  /** The name, ID or ID prefix of its machine. */
  readonly machine?: string | undefined;
}

/** A unit in which a command can work. */
export interface RunningUnit {
  readonly unit: string;
  /** Set if the user has chosen the machine. Otherwise fleetd finds it. */
  readonly machineID: string | undefined;
  /** Undefined for a plain unit. */
  readonly service: ServiceEntity | undefined;
}

/** Returns one running replica of a service, or the named replica or unit. It prefers a ready one that outlasts a deploy. @throws CommandError */
export async function resolveReplica(
  context: Context,
  arg: string,
  { index, machine: wanted }: ReplicaOptions = {},
): Promise<RunningUnit> {
  const machine = wanted === undefined ? undefined : findMachine(await context.client.machines(), wanted);
  const target = await resolveName(context, arg, { kinds: ["service", "replica", "unit"], isChanging: true });
  if (index !== undefined && target.kind !== "service")
    throw new CommandError(`--index needs the name of a service, but ${arg} is a ${target.kind}`);
  const service = target.kind === "unit" ? undefined : target.service;
  const named =
    target.kind !== "service" ? target.name : index === undefined ? undefined : replicaUnit(target.name, index);
  const rank = (one: ReplicaEntity) => (one.condition === "ready" ? 0 : 2) + (one.index === 0 || one.isSpare ? 1 : 0);
  const replicas = (service?.replicas ?? [])
    .filter((one) => one.machine !== undefined && one.machine === (machine?.name ?? one.machine))
    .toSorted((a, b) => rank(a) - rank(b));
  const reasons: string[] = [];
  for (const unit of named === undefined ? replicas.map((one) => one.unit) : [named]) {
    const reason = await explainNotRunning(context, unit, machine?.id, service);
    if (reason === undefined) return { unit, machineID: machine?.id, service };
    reasons.push(reason);
  }
  const name = service?.name ?? target.name;
  if (service?.stopped !== undefined && reasons.length === 0)
    throw new CommandError(`${name} is stopped. To start it, run: fleetctl start ${name}`);
  const [reason = `${name} has no replica on ${machine?.name ?? wanted ?? "any machine"}`] = reasons;
  throw new CommandError(`${reason} (see: fleetctl status ${name})`);
}

/** Returns why a unit has no process. Returns undefined if it has one, or if its machine has not reported it: that machine then answers for itself. */
async function explainNotRunning(
  { client }: Context,
  unit: string,
  machineID: string | undefined,
  service: ServiceEntity | undefined,
): Promise<string | undefined> {
  const replica = service?.replicas.find((one) => one.unit === unit);
  if (replica?.isCompleted) return `${unit} is not running, because it has completed its work`;
  if (replica?.condition === "ready") return undefined;
  if (service !== undefined && replica === undefined && (await client.unit(unit)) === undefined)
    return `${service.name} has no replica ${unit}`;
  const states = await client.states({ unitName: unit, ...(machineID === undefined ? {} : { machineID }) });
  const [first] = states;
  const isDown = ({ systemdActiveState: active = "", systemdSubState: sub = "" }) =>
    ["failed", "inactive"].includes(active) || sub.startsWith("auto-restart");
  if (first === undefined ? replica === undefined || replica.machine !== undefined : !states.every(isDown))
    return undefined;
  return `${unit} is not running: ${replica?.exit ?? replica?.reason ?? `it is ${first?.systemdActiveState ?? "not placed"}`}`;
}

/** Resolves the names of one command line. It asks for the services, and reads the Compose file, at most once and only if a name needs it. */
export class Resolver<K extends Kind = Kind> {
  readonly #context: Context;
  readonly #kinds: readonly Kind[];
  readonly #isChanging: boolean;
  readonly #short = new WeakSet<Target>();
  #services: Promise<readonly ServiceEntity[]> | undefined;
  #local: Promise<string | undefined> | undefined;

  constructor(context: Context, { kinds, isChanging = false }: ResolveOptions<K> = {}) {
    this.#context = context;
    this.#kinds = kinds ?? ALL_KINDS;
    this.#isChanging = isChanging;
  }

  services(): Promise<readonly ServiceEntity[]> {
    this.#services ??= this.#context.services.services().catch((error: unknown) => {
      if (isUnsupported(error)) return [];
      throw error;
    });
    return this.#services;
  }

  /** Reports whether a target of this resolver was named as in its Compose file. */
  isShort(target: Target): boolean {
    return this.#short.has(target);
  }

  /** Returns what an argument means. @throws CommandError if it means nothing, or nothing that the command can work with */
  async resolve(arg: string): Promise<TargetOf<K>> {
    const found = await this.find(arg);
    if (found !== undefined) return found;
    const name = unitName(arg);
    if (this.#kinds.includes("unit") && (await this.#context.client.unit(name)) !== undefined)
      return { kind: "unit", name } as TargetOf<K>;
    throw new CommandError(await this.#explainUnknown(arg));
  }

  /**
   * Returns the project, service or replica that an argument means. Undefined leaves a plain unit, whose existence is not checked here, so that
   * the commands of upstream's fleetctl can answer as they always have. @throws CommandError
   */
  async find(arg: string): Promise<Exclude<TargetOf<K>, UnitTarget> | undefined> {
    if (this.#kinds.includes("project") && namesProject(arg)) return (await this.findProjectAt(arg)) as never;
    const [exact, short] = [await this.#findExact(arg), await this.#findShort(arg)];
    if (short === undefined && exact !== undefined) await this.#checkProject(arg, exact);
    const isOverridden = short !== undefined && this.#context.projectName !== undefined;
    if (short === undefined || isOverridden) return (short ?? (exact?.kind === "unit" ? undefined : exact)) as never;
    const other = exact ?? (await this.#findUnit(arg));
    if (other === undefined) return short as never;
    // Many projects are named after their main service. Reading about the whole project does no harm.
    const isHarmless =
      other.kind === "project" &&
      other.name === short.service.project &&
      (!this.#isChanging || other.services.length === 1);
    if (!isHarmless) this.#reportAmbiguity(arg, other, short);
    return (other.kind === "unit" ? undefined : other) as never;
  }

  /** Returns the project of a Compose file or directory, by default that of the current directory. @throws CommandError */
  async findProjectAt(path: string | undefined): Promise<ProjectTarget> {
    const name = await requireLocalProject(this.#context, path);
    const project = findProject(await this.services(), name);
    if (project !== undefined) return project;
    throw new CommandError(`the project ${name} is not deployed (see: fleetctl list-services)`);
  }

  /** Refuses a target outside the project of `-p`. @throws CommandError */
  async #checkProject(arg: string, target: Target): Promise<void> {
    if (this.#context.projectName === undefined) return;
    const name = await findLocalProject(this.#context);
    if (listServicesOf(target).some(({ project }) => project !== name))
      throw new CommandError(`${arg} does not belong to the project ${name}: correct the name, or leave out -p`);
  }

  /** A unit comes before a service of the same name, and a service before a project. */
  async #findExact(arg: string): Promise<Target | undefined> {
    const stem = /^([\w-]+(?:@\d*)?)\.service$/.exec(unitName(arg))?.[1]?.replace(/@$/, "");
    if (stem === undefined) return undefined;
    const services = await this.services();
    const found =
      this.#accept(findMember(services, stem)) ?? (stem === arg ? this.#accept(findProject(services, arg)) : undefined);
    return found === undefined || found.kind === "replica" ? found : ((await this.#findUnit(arg)) ?? found);
  }

  async #findUnit(arg: string): Promise<UnitTarget | undefined> {
    const name = unitName(arg);
    const exists = this.#kinds.includes("unit") && (await this.#context.client.unit(name)) !== undefined;
    return exists ? { kind: "unit", name } : undefined;
  }

  /** Finds `web` or `web@2` in the project of the current directory. A path, or a name with a unit's suffix, is never short. */
  async #findShort(arg: string): Promise<ServiceTarget | ReplicaTarget | undefined> {
    const [, word, instance = ""] = /^([\w.-]+)(@\d+)?$/.exec(arg) ?? [];
    if (word === undefined || unitName(arg) !== `${arg}.service`) return undefined;
    const candidates = findByShortName(await this.services(), word);
    if (candidates.length === 0) return undefined;
    this.#local ??= findLocalProject(this.#context);
    const local = await this.#local;
    const service = candidates.find(({ project }) => project === local);
    const found = service && this.#accept(findMember([service], service.name + instance));
    if (found === undefined || found.name === unitName(arg) || found.name === arg) return undefined;
    this.#short.add(found);
    return found;
  }

  #accept<T extends Target>(target: T | undefined): T | undefined {
    return target !== undefined && this.#kinds.includes(target.kind) ? target : undefined;
  }

  /** A full name keeps its meaning in every directory, because scripts rely on it. A person is asked to choose before anything changes. */
  #reportAmbiguity(arg: string, exact: Target, short: ServiceTarget | ReplicaTarget): void {
    const { io } = this.#context;
    const full = short.name.replace(/\.service$/, "");
    if (!this.#isChanging || !io.isWatched) {
      io.err(
        `WARNING: ${arg} means the ${exact.kind} ${exact.name}. For the ${short.kind} of this directory, write ${full}.`,
      );
      return;
    }
    const way =
      exact.kind !== "project"
        ? `write ${unitName(arg)}`
        : exact.name === short.service.project
          ? "write a dot in place of the name"
          : "run the command in another directory";
    throw new CommandError(
      `${arg} has two meanings here. For the ${short.kind} of this directory, write ${full}. For the ${exact.kind} ${exact.name}, ${way}.`,
    );
  }

  async #explainUnknown(arg: string): Promise<string> {
    const services = await this.services();
    const project = findProject(services, arg);
    if (project !== undefined)
      return `${arg} is a project. Name one of its services: ${project.services.map(({ name }) => name).join(", ")}`;
    // A Compose file that cannot be read is the likely reason why a short name has not worked.
    const problem = findByShortName(services, arg).length === 0 ? "" : await this.#explainUnreadableProject();
    const nouns = this.#kinds.filter((kind) => kind !== "replica");
    const list = nouns.length > 1 ? `${nouns.slice(0, -1).join(", ")} or ${nouns.at(-1)}` : nouns.join("");
    const hint = await suggestNames(this.#context, arg, this.#kinds);
    return `there is no ${list} ${arg}${hint === "" ? " (see: fleetctl list-services)" : `: ${hint}`}${problem}`;
  }

  async #explainUnreadableProject(): Promise<string> {
    let problem = "";
    await findLocalProject(this.#context, (message) => {
      problem = `\nThe project of this directory is unknown: ${message}`;
    });
    return problem;
  }
}

/** Returns the services, of any project, that their Compose file calls `word`. */
export const findByShortName = (services: readonly ServiceEntity[], word: string): ServiceEntity[] =>
  services.filter(({ name, project }) => name === serviceName(project, word.toLowerCase().replaceAll(".", "-")));

function findProject(all: readonly ServiceEntity[], name: string): ProjectTarget | undefined {
  const services = all.filter(({ project, isOneOff }) => project === name && isOneOff !== true);
  return services.length === 0 ? undefined : { kind: "project", name, services };
}

/** Finds a service by a name such as `web`, or a replica by one such as `web@2`. */
function findMember(services: readonly ServiceEntity[], stem: string): ServiceTarget | ReplicaTarget | undefined {
  const unit = `${stem}.service`;
  const owner = parseReplicaUnit(unit)?.service;
  const service = services.find(({ name }) => name === (owner ?? stem));
  if (service === undefined) return undefined;
  if (owner === undefined) return { kind: "service", name: stem, service };
  return { kind: "replica", name: unit, service, replica: service.replicas.find((one) => one.unit === unit) };
}
