// The parts of `docker inspect` that matter to a takeover.

type Texts = Readonly<Record<string, string>> | null;
/** By the container's port, such as `80/tcp`. */
type Bindings = Readonly<Record<string, readonly { HostIp: string; HostPort: string }[] | null>> | null;

/** What an image or a container says about its process. It may contain passwords. */
export interface Process {
  readonly Env?: readonly string[] | null;
  readonly Entrypoint?: readonly string[] | null;
  readonly Cmd?: readonly string[] | null;
  readonly User?: string;
  readonly WorkingDir?: string;
  readonly Hostname?: string;
  readonly Domainname?: string;
  readonly Labels?: Texts;
  /** By their mount points. */
  readonly Volumes?: Readonly<Record<string, unknown>> | null;
}

/** Returns what `hostname -f` prints in a container. */
export const qualifyHostName = ({ Hostname, Domainname }: Process): string | undefined =>
  Domainname ? `${Hostname}.${Domainname}` : Hostname;

export interface InspectedContainer {
  readonly Id: string;
  readonly Name: string;
  readonly HostsPath: string;
  readonly Image: string;
  readonly Config: Process & { readonly Image: string; readonly Hostname: string };
  readonly State: {
    readonly Running: boolean;
    readonly Paused?: boolean;
    readonly Pid: number;
    readonly ExitCode: number;
    readonly StartedAt: string;
  };
  readonly HostConfig: {
    readonly RestartPolicy: { readonly Name: string; readonly MaximumRetryCount: number };
    readonly PortBindings?: Bindings;
    /** Each has the form `/TARGET:/OWN/ALIAS`. */
    readonly Links?: readonly string[] | null;
    /** These may have the form `container:ID` or `container:NAME`. */
    readonly NetworkMode?: string;
    readonly PidMode?: string;
    readonly IpcMode?: string;
    /** By their mount points. */
    readonly Tmpfs?: Texts;
    readonly Mounts?: readonly { Target: string; VolumeOptions?: { Subpath?: string } }[] | null;
  };
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, unknown>> | null; readonly Ports?: Bindings };
  readonly Mounts: readonly { Type: string; Name?: string; Source: string; Destination: string; RW: boolean }[] | null;
}

export interface InspectedVolume {
  readonly Name: string;
  readonly Driver: string;
  readonly Mountpoint: string;
  readonly Options: Texts;
}

export interface InspectedNetwork {
  readonly Id: string;
  readonly Name: string;
  readonly Driver: string;
  readonly EnableIPv6: boolean;
  readonly Internal?: boolean;
  readonly IPAM: { readonly Config: readonly { readonly Subnet: string }[] | null };
  readonly Options: Texts;
}
