// Asks Docker what it has.
import { posix } from "node:path";
import { type Computer, DOCKER } from "./computer.ts";
import type { InspectedContainer, InspectedNetwork, InspectedVolume, Process } from "./inspected.ts";

export interface DockerMount {
  /** The name of the volume, or else the path on Docker's computer. */
  readonly name: string;
  /** Undefined for storage that is no directory of that computer, such as NFS or the volume of a plugin. */
  readonly source: string | undefined;
  /** The source without its symbolic links, if it has any. */
  readonly realSource?: string | undefined;
  readonly target: string;
  readonly isVolume: boolean;
  readonly isWritable: boolean;
  /** Set if the container sees only this directory of the volume. */
  readonly subpath?: string | undefined;
  /** The `driver_opts` with which Docker has created the volume. They may contain a password. */
  readonly driverOptions?: Readonly<Record<string, string>>;
}

export interface DockerPort {
  /** `0.0.0.0` and `::` stand for all addresses. */
  readonly address: string;
  /** Undefined if Docker chooses another port at each start. */
  readonly port: number | undefined;
  readonly target: number;
  readonly protocol: string;
}

export interface DockerNetwork {
  readonly name: string;
  readonly driver: string;
  /** Its interface on Docker's computer. */
  readonly bridge: string;
  readonly subnets: readonly string[];
  readonly hasIpv6: boolean;
  /** Whether it leads nowhere else, and whether it keeps its own containers apart. */
  readonly isInternal?: boolean;
  readonly isIsolating?: boolean;
  /** Where it publishes a port that names no address. Default: on all addresses. */
  readonly address: string | undefined;
}

export interface DockerContainer {
  readonly id: string;
  readonly name: string;
  readonly project: string | undefined;
  /** The directory of its project, and the Compose files. */
  readonly directory: string | undefined;
  readonly files: readonly string[];
  /** The key of its service in the Compose file. */
  readonly service: string;
  /** Its number among the containers of that service. */
  readonly number: number;
  /** Whether `docker compose run` has made it. */
  readonly isOneOff: boolean;
  readonly dependsOn: readonly string[];
  /** Those of them that must be healthy before it starts. */
  readonly needsHealthy?: readonly string[] | undefined;
  readonly imageName: string;
  readonly imageId: string;
  readonly process: Process;
  /** The value of `docker update --restart`. */
  readonly restart: string;
  readonly isRunning: boolean;
  /** Docker counts a paused container as running. */
  readonly isPaused?: boolean;
  /** Its first process, while it runs. */
  readonly pid: number | undefined;
  readonly exitCode: number;
  readonly hostName: string;
  /** Where Docker's computer keeps its /etc/hosts. Empty until it has run. */
  readonly hostsFile: string;
  /** Changes with each start. */
  readonly startedAt: string;
  readonly mounts: readonly DockerMount[];
  /** The mount points of its tmpfs mounts, which `mounts` leaves out. */
  readonly inMemory?: readonly string[];
  /** The ports that it has, or that it gets when it starts. */
  readonly ports: readonly DockerPort[];
  readonly usesHostNetwork: boolean;
  /** The networks in which it finds other containers by name. */
  readonly networks: readonly string[];
  /** The names or IDs of the containers to which it has links, or whose namespaces it shares. */
  readonly peers?: readonly string[];
  /** All networks that give it an address. */
  readonly attachments: readonly DockerNetwork[];
}

export interface Inventory {
  /** The containers of all projects, and those of none. */
  readonly containers: readonly DockerContainer[];
  /** The directories of the volumes, by name. See `DockerMount.source`. */
  readonly volumes: ReadonlyMap<string, string | undefined>;
  /** Docker's own directory, which is deleted with it. */
  readonly dataRoot?: string;
}

const ATTEMPTS = 5;

/** Reports whether a path is one of the volumes in Docker's own directory. */
export const isInDataRoot = (path: string): boolean => /\/volumes\/[^/]+\/_data$/.test(path);

export const hasStarted = ({ startedAt }: DockerContainer): boolean => !startedAt.startsWith("0001-");

export const restartsAlways = ({ restart }: DockerContainer): boolean =>
  restart === "always" || restart === "unless-stopped";

/** @param program the command line of the client. @throws CommandError */
export async function readInventory(docker: Computer, program = DOCKER): Promise<Inventory> {
  const inspect = async <T>(kind: string, list: string): Promise<T[]> => {
    const script = `all=$(${program} ${list} --quiet); [ -z "$all" ] || ${program} ${kind} inspect --format '{{json .}}' $all`;
    for (let attempt = 1; ; attempt++) {
      try {
        const lines = (await docker.run(script)).split("\n").filter((line) => line !== "");
        return lines.map((line) => JSON.parse(line) as T);
      } catch (error) {
        // Something that belongs to another program may disappear between the two commands.
        if (attempt === ATTEMPTS) throw error;
      }
    }
  };
  const containers = await inspect<InspectedContainer>("container", "container ls --all");
  const volumes = await inspect<InspectedVolume>("volume", "volume ls");
  const networks = (await inspect<InspectedNetwork>("network", "network ls")).map(describeNetwork);
  const paths = new Map(volumes.map((volume) => [volume.Name, locateVolume(volume)]));
  const dataRoot = (await docker.run(`${program} info --format '{{.DockerRootDir}}'`)).trim();
  return {
    containers: containers.map((container) => describeContainer(container, volumes, networks)),
    volumes: paths,
    dataRoot: dataRoot.startsWith("/") ? dataRoot : undefined,
  };
}

/** Two mounts can share their files through a link, as when /var/lib/docker leads to a larger disk. */
export async function addRealSources(
  docker: Computer,
  containers: readonly DockerContainer[],
): Promise<DockerContainer[]> {
  const sources = [...new Set(containers.flatMap(({ mounts }) => mounts.flatMap(({ source }) => source ?? [])))];
  const output = await docker.run("xargs -0 -r realpath -mz --", [], { input: sources.join("\0") });
  const paths = output.split("\0");
  const resolved = new Map<string | undefined, string | undefined>(sources.map((source, i) => [source, paths[i]]));
  const complete = (mount: DockerMount): DockerMount => {
    const realSource = resolved.get(mount.source);
    return realSource === mount.source ? mount : { ...mount, realSource };
  };
  return containers.map((container) => ({ ...container, mounts: container.mounts.map(complete) }));
}

/** Docker mounts a volume with a device only while a container runs, so its own directory would be empty afterwards. */
function locateVolume({ Driver, Mountpoint, Options }: InspectedVolume): string | undefined {
  const { device, o = "" } = Options ?? {};
  if (Driver !== "local") return undefined;
  if (device === undefined) return Mountpoint;
  return /\br?bind\b/.test(o) ? device : undefined;
}

function describeNetwork({ Id, Name, Driver, EnableIPv6, Internal, IPAM, Options }: InspectedNetwork): DockerNetwork {
  const address = Options?.["com.docker.network.bridge.host_binding_ipv4"];
  return {
    name: Name,
    driver: Driver,
    bridge: Options?.["com.docker.network.bridge.name"] ?? `br-${Id.slice(0, 12)}`,
    subnets: (IPAM.Config ?? []).map(({ Subnet }) => Subnet).filter((subnet) => !subnet.includes(":")),
    hasIpv6: EnableIPv6,
    isInternal: Internal === true,
    isIsolating: Options?.["com.docker.network.bridge.enable_icc"] === "false",
    address: address === "0.0.0.0" ? undefined : address,
  };
}

function listPorts({ State, HostConfig, NetworkSettings }: InspectedContainer, usual?: string): DockerPort[] {
  const asked = HostConfig.PortBindings ?? {};
  const ports: DockerPort[] = [];
  for (const [key, bindings] of Object.entries(State.Running ? (NetworkSettings.Ports ?? {}) : asked)) {
    const [target, protocol = "tcp"] = key.split("/");
    for (const { HostIp, HostPort } of bindings ?? []) {
      const isChosen = asked[key]?.some((one) => one.HostPort !== "" && one.HostPort !== "0") === true;
      const port = isChosen ? Number.parseInt(HostPort, 10) : undefined;
      const given = HostIp || usual;
      for (const address of given === undefined ? ["0.0.0.0", "::"] : [given])
        ports.push({ address, port, target: Number(target), protocol });
    }
  }
  return ports;
}

function listPeers({ HostConfig: { Links, NetworkMode, PidMode, IpcMode } }: InspectedContainer): string[] {
  const linked = (Links ?? []).map((link) => /^\/?([^:]+)/.exec(link)?.[1]);
  const shared = [NetworkMode, PidMode, IpcMode].map((mode = "") => /^container:(.+)/.exec(mode)?.[1]);
  return [...linked, ...shared].filter((peer) => peer !== undefined);
}

function describeContainer(
  found: InspectedContainer,
  volumes: readonly InspectedVolume[],
  networks: readonly DockerNetwork[],
): DockerContainer {
  const label = (name: string) => found.Config.Labels?.[`com.docker.compose.${name}`];
  const { Name: policy, MaximumRetryCount: retries } = found.HostConfig.RestartPolicy;
  const mounts = (found.Mounts ?? []).filter(({ Type }) => Type !== "tmpfs");
  const temporary = (found.Mounts ?? []).filter(({ Type }) => Type === "tmpfs").map(({ Destination }) => Destination);
  const joined = Object.keys(found.NetworkSettings.Networks ?? {}).filter((name) => name !== "host" && name !== "none");
  const attachments = networks.filter(({ name }) => joined.includes(name));
  // Docker publishes no port of a container that has only internal networks, whatever it has asked for.
  const isCutOff = attachments.length > 0 && attachments.every(({ isInternal }) => isInternal);
  const usualAddress = attachments.find(({ address }) => address !== undefined)?.address;
  return {
    id: found.Id,
    name: found.Name.replace(/^\//, ""),
    project: label("project"),
    directory: label("project.working_dir"),
    files: label("project.config_files")?.split(",") ?? [],
    service: label("service") ?? "",
    number: Number(label("container-number") ?? 1),
    isOneOff: label("oneoff") === "True",
    dependsOn: label("depends_on")?.match(/(?<=^|,)[^:,]+/g) ?? [],
    needsHealthy: label("depends_on")?.match(/(?<=^|,)[^:,]+(?=:service_healthy)/g) ?? [],
    imageName: found.Config.Image,
    imageId: found.Image,
    process: found.Config,
    restart: retries > 0 ? `${policy}:${retries}` : policy || "no",
    isRunning: found.State.Running,
    isPaused: found.State.Paused,
    pid: found.State.Pid || undefined,
    exitCode: found.State.ExitCode,
    hostName: found.Config.Hostname,
    hostsFile: found.HostsPath,
    startedAt: found.State.StartedAt,
    ports: isCutOff ? [] : listPorts(found, usualAddress),
    usesHostNetwork: "host" in (found.NetworkSettings.Networks ?? {}),
    networks: joined.filter((name) => name !== "bridge"),
    peers: listPeers(found),
    attachments,
    inMemory: [...temporary, ...Object.keys(found.HostConfig.Tmpfs ?? {})].map((path) => posix.resolve("/", path)),
    mounts: mounts.map(({ Type, Name, Source, Destination, RW }) => {
      const volume = volumes.find((one) => one.Name === Name);
      const asked = found.HostConfig.Mounts?.find(({ Target }) => posix.resolve("/", Target) === Destination);
      return {
        name: Name ?? Source,
        source: Type === "bind" ? Source : volume && locateVolume(volume),
        target: Destination,
        isVolume: Type !== "bind",
        isWritable: RW,
        subpath: asked?.VolumeOptions?.Subpath || undefined,
        driverOptions: volume?.Options ?? undefined,
      };
    }),
  };
}
