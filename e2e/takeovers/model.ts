// The servers and Compose projects that the generator describes.
import { posix } from "node:path";

/** Where a server's second disk is mounted. */
export const SECOND_DISK = "/mnt/data";

/** The addresses of the test's network. They exist only in its namespaces. */
export const ADDRESSES = {
  server: "203.0.113.1",
  serverV6: "2001:db8::1",
  serverPrivate: "10.0.0.1",
  visitor: "203.0.113.2",
  visitorV6: "2001:db8::2",
  office: "203.0.113.3",
  neighbour: "10.0.0.4",
} as const;

export interface Access {
  /** `UID:GID` */
  readonly owner: string;
  readonly mode: string;
}

interface MountBase {
  readonly target: string;
  readonly isReadOnly: boolean;
  /** Whether its files are written only once, at the beginning. */
  readonly isIdle: boolean;
  /** Undefined if Docker creates the directory and nobody changes it. */
  readonly access: Access | undefined;
}

export interface BindMount extends MountBase {
  readonly kind: "directory" | "file";
  /** A relative or absolute path. */
  readonly source: string;
  /** Whether the project's repository has the path. Of a directory with data it has only `.gitkeep`. */
  readonly isTracked: boolean;
}

export interface NamedMount extends MountBase {
  readonly kind: "named";
  readonly source: string;
  /** The directory of the host that the volume's `driver_opts` bind. */
  readonly device: string | undefined;
}

export interface AnonymousMount extends MountBase {
  readonly kind: "anonymous";
}

export type Mount = BindMount | NamedMount | AnonymousMount;

/** What the chain DOCKER-USER does with a port. */
export type PortRule = "drop" | "reject-container-port" | "office-only";

export interface Port {
  /** Undefined for all addresses. */
  readonly address: string | undefined;
  /** Undefined if Docker chooses it. */
  readonly published: number | undefined;
  readonly target: number;
  /** More than 1 for a range. */
  readonly count: number;
  readonly protocol: "tcp" | "udp";
  readonly isIngress: boolean;
  readonly rule: PortRule | undefined;
}

export interface Service {
  readonly name: string;
  readonly user: string | undefined;
  readonly restart: "always" | "unless-stopped";
  readonly hasInit: boolean;
  readonly mounts: readonly Mount[];
  readonly ports: readonly Port[];
}

/** The reasons for which a takeover may have to be refused. */
export const OBSTACLES = [
  "service without a container",
  "rule that names Docker's bridge",
  "port without a host port",
  "UDP range on IPv6",
  "mode: ingress",
  "files outside the mounts",
] as const;

export type Obstacle = (typeof OBSTACLES)[number];

export interface Project {
  readonly name: string;
  readonly directory: string;
  readonly services: readonly Service[];
  /** Whether a job of the server keeps writing into the bind mounts. */
  readonly hasHostJob: boolean;
  /** It concerns the last service. */
  readonly obstacle: Obstacle | undefined;
}

export interface ServerFeatures {
  readonly hasUfw: boolean;
  /** Whether the server loads rules into DOCKER-USER at each boot: from ufw's `after.rules`, or else with a unit. */
  readonly hasDockerUser: boolean;
  readonly hasIpv6: boolean;
  readonly secondDisk: "none" | "directories" | "data-root";
}

export interface Server extends ServerFeatures {
  readonly name: string;
  readonly projects: readonly Project[];
}

export const isBind = (mount: Mount): mount is BindMount => mount.kind === "directory" || mount.kind === "file";

export const listMounts = (project: Project): Mount[] => project.services.flatMap(({ mounts }) => mounts);

/** Returns the path under which the server's own programs use a mount, or undefined if Docker manages it. */
export function findHostPath(project: Project, mount: Mount): string | undefined {
  if (isBind(mount)) return posix.resolve(project.directory, mount.source);
  return mount.kind === "named" ? mount.device : undefined;
}
