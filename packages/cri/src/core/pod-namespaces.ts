import { hostId, type Namespaces, type UserNamespace } from "@keelson/pods/sandbox";
import { type IDMapping, NamespaceMode, type NamespaceOption, type PodSandboxConfig } from "@keelson/proto/cri";
import { ConfigError } from "../errors.ts";

/** Which namespaces a sandbox has. It uses the machine's for the others. */
export interface PodNamespaces {
  /** With the host name. */
  readonly hasNetwork: boolean;
  readonly hasIpc: boolean;
  /** `POD`: containers see each other. `CONTAINER`: each has its own. */
  readonly pid: NamespaceMode;
  readonly users: UserNamespace | undefined;
}

/** Returns the namespaces of a sandbox. @throws ConfigError */
export function podNamespaces(config: PodSandboxConfig): PodNamespaces {
  const options = config.linux?.securityContext?.namespaceOptions;
  const namespaces = {
    hasNetwork: options?.network !== NamespaceMode.NODE,
    hasIpc: options?.ipc !== NamespaceMode.NODE,
    pid: options?.pid ?? NamespaceMode.POD,
    users: usersOf(options),
  };
  const isAlone = namespaces.hasNetwork && namespaces.hasIpc && namespaces.pid !== NamespaceMode.NODE;
  if (namespaces.users !== undefined && !isAlone)
    throw new ConfigError("a pod with a user namespace cannot use the network, the IPC or the processes of the node");
  return namespaces;
}

function usersOf(options: NamespaceOption | undefined): UserNamespace | undefined {
  const wanted = options?.usernsOptions;
  if (wanted === undefined || wanted.mode === NamespaceMode.NODE) return undefined;
  if (wanted.mode !== NamespaceMode.POD) throw new ConfigError("a user namespace must have the mode POD or NODE");
  const users = { uids: idRanges(wanted.uids), gids: idRanges(wanted.gids) };
  if ([users.uids, users.gids].some((ranges) => ranges.length !== 1 || hostId(ranges, 0) === undefined))
    throw new ConfigError("a user namespace needs one range of users and one of groups, each from ID 0");
  return users;
}

/** Converts mappings of IDs to those of the runtime-spec. */
export function idRanges(mappings: readonly IDMapping[]): UserNamespace["uids"] {
  return mappings.map((each) => ({ containerID: each.containerId, hostID: each.hostId, size: each.length }));
}

/**
 * Returns the namespaces of a container. `pid` is the process of its sandbox, `targetPid` that of the container that it debugs.
 *
 * @throws ConfigError
 */
export function containerNamespaces(
  pod: PodNamespaces,
  options: NamespaceOption | undefined,
  { pid, targetPid }: { readonly pid: number; readonly targetPid?: number | undefined },
): Omit<Namespaces, "cgroup"> {
  const ofPod = (isOwn: boolean) => (isOwn ? { pid } : "host");
  const processes = (): Namespaces["pid"] => {
    const mode = options?.pid ?? NamespaceMode.POD;
    if (mode === NamespaceMode.CONTAINER) return "own";
    if (mode === NamespaceMode.NODE) return "host";
    if (mode === NamespaceMode.POD) return ofPod(pod.pid !== NamespaceMode.NODE);
    if (targetPid === undefined) throw new ConfigError("the target of the container does not run in its pod");
    return { pid: targetPid };
  };
  return {
    network: ofPod(pod.hasNetwork),
    uts: ofPod(pod.hasNetwork),
    ipc: ofPod(pod.hasIpc),
    pid: processes(),
    ...(pod.users === undefined ? {} : { user: { pid } }),
  };
}
