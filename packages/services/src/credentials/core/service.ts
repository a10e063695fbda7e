// What the credential of a project may deploy: containers that reach neither their machine nor what belongs to another project.
import { formatClusterRepository, isPushed, PUSHED_REGISTRY } from "@keelson/images/cluster-sources";
import { ImageReferenceError, parseReference } from "@keelson/oci";
import { DNS_PORT } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import {
  type Definition,
  type FileEntries,
  parseReplicaUnit,
  SETTING_KEYS,
  type ServiceRecord,
  specsOf,
} from "@keelson/service-records/schemas";
import { containerMounts, parseRequirements, parseUnitName, type UnitOption } from "@keelson/unit";
import { isWithin, listVolumes, NAMED } from "../../data/core/volumes.ts";
import { widenHost } from "./hosts.ts";
import { explainNames } from "./names.ts";
import { explainNetworks } from "./networks.ts";
import { findOwner, listPinnedVolumes } from "./owners.ts";
import { explainUnit, preparesPod } from "./unit.ts";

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
  readonly project: string;
  /** The host ports, as `[IP:]PORT/PROTOCOL`. */
  readonly ports: readonly string[];
  readonly paths: readonly string[];
}

export interface Confinement {
  readonly view: ServiceView;
  readonly project: string;
  /** The registries for which the cluster has a login. */
  readonly privateRegistries: readonly string[];
  readonly usages: readonly Usage[];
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

/** Ports of etcd and Kubernetes. A published port would capture their traffic. */
const SYSTEM_PORTS = [2379, 2380, 2381, 4001, 6443, 7001, 10_250];

/** Reports whether a credential may use and change a secret. Project names have no dots, so no two projects share a prefix. */
export const isSecretOf = (project: string, name: string): boolean => name.startsWith(`${project}.`);

/** Returns the paths of the machine that a unit mounts or keeps data in. */
export function listUsedPaths({
  name,
  options,
}: {
  readonly name: string;
  readonly options: readonly UnitOption[];
}): string[] {
  const mounted = containerMounts(options, parseUnitName(name)).map(({ source }) => source);
  return [...mounted, ...listVolumes(options, name).map(({ path }) => path)];
}

/** Returns the host ports that the proxy opens for a service. */
const listProxyPorts = ({ listeners, ipv6Ports = [] }: Candidate["settings"]): number[] =>
  [...listeners, ...ipv6Ports].map(({ port }) => port);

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
    // The copies of files that replicas may write. Project names have no dots.
    if (new RegExp(`^/var/cache/rkt/files/${this.#project}\\.[\\w-]+\\.%i\\.[\\w.-]+$`).test(path)) return true;
    const [volume, directory] = [`${NAMED}${this.#project}_`, `/var/lib/rkt/projects/${this.#project}/`];
    const prefix = [volume, directory].find((one) => path.startsWith(one));
    // No subdirectory, because the container of its parent could turn it into a link.
    if (prefix === undefined || !/^\w[\w.-]*(?:\.%i)?$/.test(path.slice(prefix.length))) return false;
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

  /** Low ports, and those that others use, are allowed only if the project already has them. */
  mayPublish(port: number): boolean {
    const uses = (records: readonly ServiceRecord[]) =>
      records.flatMap(specsOf).some(({ settings }) => listProxyPorts(settings).includes(port));
    const hasPort = (ports: readonly string[] = []) =>
      ports.some((one) => Number(/(\d+)\/\w+$/.exec(one)?.[1]) === port);
    const units = [...this.#view.fleet.eachUnit()].filter(({ requirements }) => hasPort(requirements.ports));
    const publishers = [
      ...units.map(({ name }) => this.#isOwnUnit(name)),
      ...this.#usages.filter(({ ports }) => hasPort(ports)).map(({ project }) => project === this.#project),
    ];
    if (uses(this.own) || publishers.includes(true)) return true;
    const isReserved = !(port >= 1_024) || SYSTEM_PORTS.includes(port) || (port >= 49_153 && port <= DNS_PORT);
    return !isReserved && !uses(this.others) && publishers.length === 0;
  }

  /** A longer path or a more specific name would take requests away from the other project. */
  mayUseHost({ host, prefix }: Definition["settings"]["hosts"][number]): boolean {
    const listHosts = (records: readonly ServiceRecord[]) =>
      records.flatMap(specsOf).flatMap(({ settings }) => settings.hosts);
    if (listHosts(this.own).some((one) => one.host === host && one.prefix === prefix)) return true;
    return !listHosts(this.others).some(
      (one) => one.host === host || one.host === widenHost(host) || widenHost(one.host) === host,
    );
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
  const granted = neighbours.own
    .flatMap(specsOf)
    .flatMap((spec) => [spec.settings.certificate, ...spec.runtime.secrets.map((one) => one.name)]);
  const secret = [...runtime.secrets, settings.certificate ?? "none"].find(
    (one) => one !== "none" && !isSecretOf(project, one) && !granted.includes(one),
  );
  if (secret !== undefined) return `the secret ${secret}, whose name does not begin with "${project}."`;
  const host = settings.hosts.find((one) => !neighbours.mayUseHost(one));
  if (host !== undefined) return `the host ${host.host}, which another project has`;
  // A port in Reserve= keeps its other users off the machine, and would count as one that the project already has.
  const reserved =
    parseRequirements(candidate.options.filter((one) => one.name === "Reserve")).requirements.ports ?? [];
  const ports = [...listProxyPorts(settings), ...reserved.map((one) => Number.parseInt(one, 10))];
  const port = ports.find((one) => !neighbours.mayPublish(one));
  if (port !== undefined) return `port ${port}, which is reserved or in use`;
  if (!mayUseImage(image, confinement, neighbours)) return `the image ${image}, which may be another project's`;
  const isOwnArchive = (one: string) =>
    one.startsWith(`${PUSHED_REGISTRY}/${project}/`) && locateImage(one) !== undefined;
  const archive = runtime.archives?.find((one) => !isOwnArchive(one.image));
  if (archive !== undefined) return `the files in ${archive.image}, which may be another project's`;
  const privilege = explainPrivilege(candidate, confinement, (port) => neighbours.mayPublish(port));
  return privilege ?? (preparesPod(candidate.options) ? undefined : "a unit that does not run rt-prepare");
}

/** Returns what a service has with which its container could reach the machine or the data of others, or undefined. */
export function explainPrivilege(
  { options, runtime, image, files }: Candidate,
  confinement: Confinement,
  mayPublish = (_port: number) => true,
): string | undefined {
  const { project, decode } = confinement;
  const neighbours = new Neighbours(confinement);
  const isOwnDirectory = (path: string) => neighbours.isOwnDirectory(path);
  const { secrets, archives } = runtime;
  const container = { project, image, files, archives, secrets, isOwnDirectory, mayPublish };
  return explainUnit(options, container, decode) ?? explainRuntime(runtime);
}
