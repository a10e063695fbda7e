// What the credential of a project may deploy: containers that reach neither their machine nor what belongs to another project.
import { formatClusterRepository, isPushed, PUSHED_REGISTRY } from "@keelson/images/cluster-sources";
import { ImageReferenceError, parseReference } from "@keelson/oci";
import type { ServiceView } from "@keelson/service-records/core";
import {
  type Definition,
  type FileEntries,
  parseReplicaUnit,
  replicaUnit,
  SETTING_KEYS,
  type ServiceRecord,
  type Spec,
} from "@keelson/service-records/schemas";
import { containerMounts, parseRequirements, parseUnitName, type UnitOption } from "@keelson/unit";
import { isWithin, listVolumes, NAMED } from "../../data/core/volumes.ts";
import type { Container } from "./arguments.ts";
import { isAmbiguous, isFileCopy, isProjectDirectory, liesInDirectory, listOwnVolumes } from "./directories.ts";
import { sharesHost } from "./hosts.ts";
import { explainNames } from "./names.ts";
import { explainNetworks } from "./networks.ts";
import { findOwner, listPinnedVolumes } from "./owners.ts";
import { type HostPort, listProxyPorts, mayUsePort, parseHostPort } from "./ports.ts";
import { listGrantingSpecs, listLiveSpecs } from "./specs.ts";
import { explainUnit, isOffline, listCreatedPaths, preparesPod } from "./unit.ts";

/** A service as a client sends it, or as a revision has it. */
export interface Candidate extends Pick<Definition, "name" | "image"> {
  readonly options: Readonly<Definition["options"]>;
  readonly settings: Definition["settings"];
  readonly runtime: Omit<Definition["runtime"], "files">;
  readonly files: FileEntries;
}

/** What one revision of a service uses on its machines. */
export interface Usage {
  readonly service: string;
  readonly revision: number;
  readonly project: string;
  /** The host ports, as `[IP:]PORT/PROTOCOL`. */
  readonly ports: readonly string[];
  readonly paths: readonly string[];
  readonly isPinned: boolean;
}

export interface Confinement {
  readonly view: ServiceView;
  readonly project: string;
  /** The registries for which the cluster has a login. */
  readonly privateRegistries: readonly string[];
  readonly usages: readonly Usage[];
  /** The usages of the project's own revisions that have privileges. */
  readonly privileged: readonly Usage[];
  readonly decode: (base64: string) => string;
}

/** The settings that a credential may set. One that is added later is refused until it is listed here. */
export const ALLOWED_SETTINGS: readonly string[] =
  `replicas hosts certificate listeners aliases localNames allowFrom networks nameServers ipv6Ports surge timeoutMs schedule
  parallelism minReadyMs healthIntervalMs healthTimeoutMs healthRetries healthRestartMs failOpen maxConnections ejectOutliers checkErrorRate
  backup backupLive backupCommand backupLog backupLogCommand restoreCheck migrate redirects stripPrefixes logins withoutLogin allowedClients isSticky isGrpc`.split(
    /\s+/,
  );
export const ALLOWED_RUNTIME: readonly string[] =
  "project isContainer isGlobal network ports healthPath drainMs isJob spread fenceMs compose files secrets archives".split(
    " ",
  );

/** Reports whether a credential may use and change a secret. Project names have no dots, so no two projects share a prefix. */
export const isSecretOf = (project: string, name: string): boolean => name.startsWith(`${project}.`);

/** Returns the paths of the machine that a unit mounts, writes to or keeps data in. */
export function listUsedPaths({
  name,
  options,
}: {
  readonly name: string;
  readonly options: readonly UnitOption[];
}): string[] {
  const mounted = containerMounts(options, parseUnitName(name)).map(({ source }) => source);
  const { instance = "" } = parseUnitName(name);
  const created = listCreatedPaths(options).map((path) => path.replaceAll("%i", instance));
  return [...mounted, ...created, ...listVolumes(options, name).map(({ path }) => path)];
}

/** Reports whether the pins of a service record its volumes. */
export const isPinned = ({
  options,
  runtime,
}: Pick<Candidate, "options"> & { runtime: { isGlobal: boolean } }): boolean =>
  !runtime.isGlobal && parseRequirements(options).requirements.isPinned !== false;

/** The services of the cluster, from the point of view of one project. */
class Neighbours {
  readonly own: readonly ServiceRecord[];
  readonly others: readonly ServiceRecord[];
  readonly #view: ServiceView;
  readonly #project: string;
  readonly #usages: readonly Usage[];

  constructor({ view, project, usages }: Confinement) {
    const all = view.listedServices();
    this.own = all.filter(({ wanted }) => wanted.runtime.project === project);
    this.others = all.filter((record) => !this.own.includes(record));
    this.#view = view;
    this.#project = project;
    this.#usages = usages;
  }

  /** `shop_x_data` may also be the volume `data` of the project `shop_x`, so a name alone is not enough. */
  isOwnDirectory(path: string): boolean {
    if (isFileCopy(this.#project, path)) return true;
    if (!isProjectDirectory(this.#project, path)) return false;
    const stem = path.replace(/%i$/, "");
    const isSame = (other: string) => (stem === path ? isWithin(other, path) : other.startsWith(stem));
    const { fleet } = this.#view;
    const users = [
      ...[...fleet.eachUnit()]
        // Most units do not mention the path, and need not be parsed.
        .filter(({ options }) => options.some(({ value }) => value.includes(stem)))
        .filter((unit) => listUsedPaths(unit).some(isSame))
        .map(({ name }) => name),
      ...[...fleet.pins()].flatMap(([unit, { volumes }]) => (volumes.some(isSame) ? unit : [])),
    ];
    // A volume without a pin has no recorded user.
    const projects = [
      ...this.others.map(({ wanted }) => wanted.runtime.project),
      ...[...this.#view.all("owner").values()].map(({ project }) => project),
    ];
    return (
      users.every((unit) => this.#isOwnUnit(unit)) &&
      this.#usages.every(({ project, paths }) => project === this.#project || !paths.some(isSame)) &&
      !projects.some((other) => other.length > this.#project.length && path.startsWith(`${NAMED}${other}_`))
    );
  }

  mayPublish(wanted: HostPort): boolean {
    const ofProxy = (specs: readonly Spec[]) => specs.flatMap(({ settings }) => listProxyPorts(settings));
    const own = ofProxy(this.listOwnSpecs());
    const foreign = ofProxy(this.#listOtherSpecs());
    for (const { name, requirements } of this.#view.fleet.eachUnit())
      if (requirements.ports !== undefined)
        (this.#isOwnUnit(name) ? own : foreign).push(...requirements.ports.map(parseHostPort));
    for (const { project, ports } of this.#usages)
      (project === this.#project ? own : foreign).push(...ports.map(parseHostPort));
    return mayUsePort(wanted, own, foreign);
  }

  /** A longer path or a more specific name would take requests away from the other project. */
  mayUseHost(place: Definition["settings"]["hosts"][number]): boolean {
    const listHosts = (specs: readonly Spec[]) => specs.flatMap(({ settings }) => settings.hosts);
    if (listHosts(this.listOwnSpecs()).some((one) => one.host === place.host && one.prefix === place.prefix))
      return true;
    return !listHosts(this.#listOtherSpecs()).some((one) => sharesHost(one, place));
  }

  listOwnSpecs(): Spec[] {
    return listGrantingSpecs(this.#view, this.own);
  }

  #listOtherSpecs(): Spec[] {
    return this.others.flatMap((record) => listLiveSpecs(this.#view, record));
  }

  /** The unit of a destroyed service belongs to the project that is recorded for its name. */
  #isOwnUnit(unit: string): boolean {
    const service = parseReplicaUnit(unit)?.service ?? "";
    if (this.own.some(({ name }) => name === service)) return true;
    return this.#view.fleet.unit(unit) === undefined && findOwner(this.#view, service) === this.#project;
  }
}

/** Returns the registry and the repository of an image, or undefined for a name that is not spelled out. */
function locateImage(image: string | undefined): string | undefined {
  try {
    const { registry, repository } = parseReference(image ?? "");
    return image?.startsWith(`${registry}/${repository}`) && registry !== "localhost"
      ? `${registry}/${repository}`
      : undefined;
  } catch (error) {
    if (error instanceof ImageReferenceError) return undefined;
    throw error;
  }
}

/** Machines pull with the cluster's logins and share their images, so an image that may be private needs an admin's first deploy. */
function mayUseImage(
  image: string | undefined,
  { project, privateRegistries }: Confinement,
  { own, others }: Neighbours,
): boolean {
  const location = locateImage(image);
  if (location === undefined || image?.includes("@") !== true) return false;
  const isUsedBy = (records: readonly ServiceRecord[], test: (other: string | undefined) => boolean) =>
    records.some(({ history }) => history.some((entry) => test(entry.image)));
  if (isPushed(image))
    return image.startsWith(`${PUSHED_REGISTRY}/${project}/`) || isUsedBy(own, (one) => one === image);
  const isSame = (other: string | undefined) => locateImage(other) === location;
  // The servers offer `host:5000/app` and `host-5000/app` under one name, and so would mix up their blobs.
  const nameOnServers = (one: string) => formatClusterRepository(parseReference(one));
  const isNamesake = (other: string | undefined) => {
    const found = locateImage(other);
    return found !== undefined && found !== location && nameOnServers(found) === nameOnServers(location);
  };
  if (isUsedBy(others, isNamesake)) return false;
  if (location.startsWith("docker.io/library/") || isUsedBy(own, isSame)) return true;
  return !isUsedBy(others, isSame) && !privateRegistries.some((registry) => location.startsWith(`${registry}/`));
}

function explainKeys({ runtime, settings }: Candidate): string | undefined {
  const findUnlisted = (fields: object, allowed: readonly string[]) =>
    Object.entries(fields).find(([field, value]) => value !== undefined && !allowed.includes(field))?.[0];
  const field = findUnlisted(settings, ALLOWED_SETTINGS) ?? findUnlisted(runtime, ALLOWED_RUNTIME);
  if (field !== undefined) return `${SETTING_KEYS[field as keyof typeof SETTING_KEYS] ?? field}=`;
  return explainRuntime(runtime);
}

function explainRuntime(runtime: Candidate["runtime"]): string | undefined {
  if (!runtime.isContainer) return "a program outside a container";
  return runtime.network === "host" ? "the network of the machine" : undefined;
}

/** A replica without a network gets the address 127.0.0.1, at which the proxy would reach the machine itself. */
function explainOffline({ options, runtime }: Candidate): string | undefined {
  if (runtime.network !== "none") return undefined;
  if (runtime.ports.length > 0) return "a port in a container without a network";
  return isOffline(options) ? undefined : "a network in a container that declares none";
}

/** The proxy reads the secret of a `Certificate=`. That does not let the project's containers read the private key. */
function findForeignSecret(
  { runtime, settings }: Candidate,
  project: string,
  own: readonly Spec[],
): string | undefined {
  const mounted = own.flatMap((spec) => spec.runtime.secrets.map(({ name }) => name));
  const certificates = ["none", ...own.map((spec) => spec.settings.certificate)];
  const { certificate = "none" } = settings;
  const needed = certificates.includes(certificate) ? runtime.secrets : [...runtime.secrets, certificate];
  return needed.find((name) => !isSecretOf(project, name) && !mounted.includes(name));
}

/** Nothing records a volume without a pin after its service is gone, so a later project could adopt its files. */
function explainUnpinnedVolumes(candidate: Candidate, { project, usages }: Confinement): string | undefined {
  if (isPinned(candidate)) return undefined;
  const present = usages.filter((usage) => usage.project === project && !usage.isPinned).flatMap(({ paths }) => paths);
  const paths = listUsedPaths({ name: replicaUnit(candidate.name, 1), options: candidate.options });
  const volume = listOwnVolumes(project, paths).find(
    (one) => isAmbiguous(one) && !listOwnVolumes(project, present).includes(one),
  );
  return (
    volume && `the volume ${volume} in a global or unpinned service, because its underscores also fit another project`
  );
}

/** A first deploy takes over the units of its name, and the volumes of these units and of a destroyed service. */
function explainName(name: string, { view, project }: Confinement): string | undefined {
  const owner = findOwner(view, name);
  if (owner !== undefined && owner !== project) return `the name ${name}, which belongs to another project`;
  if (view.get("service", name) !== undefined) return undefined;
  const hasNamesake = [...view.fleet.eachUnit()].some(
    (unit) => unit.name.replace(/(?:@.*)?\.service$/, "").toLowerCase() === name,
  );
  if (hasNamesake) return `the name ${name}, which a unit has`;
  const hasOrphans = owner === undefined && listPinnedVolumes(view).has(name);
  return hasOrphans ? `the name ${name}, which has volumes that may be another project's` : undefined;
}

/** Returns what a service has that the credential of a project may not deploy, or undefined. */
export function explainExcess(candidate: Candidate, confinement: Confinement): string | undefined {
  const { name, runtime, settings, image } = candidate;
  const { project } = confinement;
  if (runtime.project !== project) return `the project ${runtime.project}`;
  const neighbours = new Neighbours(confinement);
  const ofKeys = explainKeys(candidate);
  if (ofKeys !== undefined) return ofKeys;
  const ofName =
    explainName(name, confinement) ??
    explainNetworks(candidate, neighbours) ??
    explainNames(confinement.view, candidate, neighbours.others);
  if (ofName !== undefined) return ofName;
  const secret = findForeignSecret(candidate, project, neighbours.listOwnSpecs());
  if (secret !== undefined) return `the secret ${secret}, whose name does not begin with "${project}."`;
  const host = settings.hosts.find((one) => !neighbours.mayUseHost(one));
  if (host !== undefined) return `the host ${host.host}, which another project has`;
  // A port in Reserve= keeps its other users off the machine, and would count as one that the project already has.
  const reserved =
    parseRequirements(candidate.options.filter((one) => one.name === "Reserve")).requirements.ports ?? [];
  const ports = [...listProxyPorts(settings), ...reserved.map(parseHostPort)];
  if (runtime.network === "none" && settings.ipv6Ports?.length) return "PublishIPv6= in a container without a network";
  const taken = ports.find((one) => !neighbours.mayPublish(one));
  if (taken !== undefined) return `port ${taken.port}, which is reserved or in use`;
  if (!mayUseImage(image, confinement, neighbours)) return `the image ${image}, which may be another project's`;
  const isOwnArchive = (one: string) =>
    one.startsWith(`${PUSHED_REGISTRY}/${project}/`) && locateImage(one) !== undefined;
  const archive = runtime.archives?.find((one) => !isOwnArchive(one.image));
  if (archive !== undefined) return `the files in ${archive.image}, which may be another project's`;
  const mayPublish: Container["mayPublish"] = (port, binding) => neighbours.mayPublish({ port, ...binding });
  return (
    explainPrivilege(candidate, confinement, mayPublish) ??
    explainUnpinnedVolumes(candidate, confinement) ??
    (preparesPod(candidate.options) ? undefined : "a unit that does not run rt-prepare")
  );
}

function explainContainer(
  candidate: Candidate,
  { project, decode }: Pick<Confinement, "project" | "decode">,
  rights: Pick<Container, "isOwnDirectory" | "mayPublish">,
): string | undefined {
  const { options, runtime, image, files } = candidate;
  const container = { project, image, files, archives: runtime.archives, secrets: runtime.secrets, ...rights };
  return explainUnit(options, container, decode) ?? explainRuntime(runtime) ?? explainOffline(candidate);
}

/** Reports whether a service has privileges of its own, whichever other services use its directories. */
export function hasOwnPrivileges(candidate: Candidate, confinement: Pick<Confinement, "project" | "decode">): boolean {
  const { project } = confinement;
  const isOwnDirectory = (path: string) => isFileCopy(project, path) || isProjectDirectory(project, path);
  return explainContainer(candidate, confinement, { isOwnDirectory, mayPublish: () => true }) !== undefined;
}

/** Returns what a service has with which its container could reach the machine or the data of others, or undefined. */
export function explainPrivilege(
  candidate: Candidate,
  confinement: Confinement,
  mayPublish: Container["mayPublish"] = () => true,
): string | undefined {
  const { name, options } = candidate;
  // Files can steer a privileged container, and even a read-only mount gives access to its sockets.
  const findSharer = (directory: string) =>
    confinement.privileged.find(
      ({ service, paths }) => service !== name && paths.some((path) => liesInDirectory(path, directory)),
    );
  for (const path of listUsedPaths({ name: replicaUnit(name, 1), options })) {
    const sharer = findSharer(path);
    if (sharer !== undefined) return `the path ${path}, which it shares with the privileged service ${sharer.service}`;
  }
  const neighbours = new Neighbours(confinement);
  const isOwnDirectory = (path: string) => findSharer(path) === undefined && neighbours.isOwnDirectory(path);
  return explainContainer(candidate, confinement, { isOwnDirectory, mayPublish });
}
