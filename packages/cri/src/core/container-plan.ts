import { parseSignal, processDefaults } from "@keelson/oci";
import { type ContainerPlan, type OciMount, type PlanImage, POD_FILES } from "@keelson/pods/sandbox";
import { type ContainerConfig, type PodSandboxConfig, Signal, SignalSchema } from "@keelson/proto/cri";
import { ConfigError, UnsupportedError } from "../errors.ts";
import { bind, containerMounts, destinationOf } from "./container-mounts.ts";
import { capabilitiesOf, confinementOf, groupsOf, userOf } from "./container-security.ts";
import { crunId, runDirectory } from "./layout.ts";
import { type MachineFacts, oomScore } from "./machine.ts";
import { containerNamespaces, podNamespaces } from "./pod-namespaces.ts";
import { hostnameOf } from "./sandbox-files.ts";

/** A container that is about to be created. */
export interface ContainerInput {
  readonly id: string;
  readonly directory: string;
  readonly config: ContainerConfig;
  readonly sandbox: {
    readonly id: string;
    readonly directory: string;
    readonly config: PodSandboxConfig;
    readonly pid: number;
  };
  readonly image: PlanImage;
  readonly machine: MachineFacts;
  /** Process of the container whose processes this one sees. */
  readonly targetPid?: number | undefined;
  /** Content of its seccomp profile. */
  readonly seccompText?: string | undefined;
  readonly devices?: readonly DeviceNode[];
  /** The images that it mounts, by the names in its configuration. */
  readonly volumeImages?: ReadonlyMap<string, PlanImage>;
}

/** A device of a container. */
export interface DeviceNode {
  /** Its file on the node. */
  readonly source: string;
  readonly target: string;
  /** `r`, `w` and `m` for reading, writing and mknod. */
  readonly access: string;
  readonly isBlock: boolean;
  /** Its major and minor number as a `dev_t`. */
  readonly number: bigint;
}

/** The default of Kubernetes. */
const GRACE_SECONDS = 30;

/** Returns the plan of a container. @throws ConfigError, UnsupportedError, and what @keelson/oci throws for an unknown user or a missing command */
export function containerPlan(input: ContainerInput): ContainerPlan {
  const { id, config, sandbox, image, machine } = input;
  const context = config.linux?.securityContext;
  if (context?.privileged === true && sandbox.config.linux?.securityContext?.privileged !== true)
    throw new ConfigError("a privileged container needs a privileged sandbox");
  if (config.CDIDevices.length > 0)
    throw new UnsupportedError("crid has no CDI: let the device plugin name the devices");
  const pod = podNamespaces(sandbox.config);
  const hostname = hostnameOf(sandbox.config, machine);
  const { args, env, cwd, user, stopSignal } = processOf(input, hostname);
  const capabilities = capabilitiesOf(context, machine);
  const { architecture } = image.config;
  const pids = { pid: sandbox.pid, targetPid: input.targetPid };
  const graceSeconds = Number.parseInt(config.annotations["io.kubernetes.pod.terminationGracePeriod"] ?? "", 10);
  return {
    id: crunId(id),
    name: id,
    hostname,
    image: { id: image.id, name: image.name, architecture },
    layers: [...image.layers],
    process: {
      args: [...args],
      env: [...env],
      cwd,
      user: { uid: user.uid, gid: user.gid, additionalGids: groupsOf(context, user, image.files) },
      ...capabilities,
      noNewPrivileges: context?.noNewPrivs === true,
      rlimits: [],
    },
    readOnlyRootfs: context?.readonlyRootfs === true,
    readOnlyTmpfs: false,
    ...containerMounts(config.mounts, defaultMounts(input, pod.hasIpc)),
    devices: (input.devices ?? []).map(({ source, target, access }) => ({ source, target, access, isOptional: false })),
    namespaces: {
      ...containerNamespaces(pod, context?.namespaceOptions, pids),
      cgroup: context?.privileged === true ? "host" : "own",
    },
    users: pod.users,
    sysctls: {},
    limits: { oomScoreAdjust: oomScore(Number(config.linux?.resources?.oomScoreAdj ?? 0), machine) },
    restart: { policy: "no", delayMs: 0 },
    // For a shutdown of the machine. kubelet names the time with each stop.
    stop: { signal: stopSignal, timeoutMs: 1000 * (graceSeconds >= 0 ? graceSeconds : GRACE_SECONDS) },
    ...confinementOf(context, { ...capabilities, architecture }, input.seccompText ?? ""),
    annotations: {},
  };
}

function processOf({ config, image }: ContainerInput, hostname: string): ReturnType<typeof processDefaults> {
  const user = userOf(config.linux?.securityContext);
  const env = config.envs.map(({ key, value }) => `${key}=${new TextDecoder().decode(value)}`);
  if ([...env, ...config.command, ...config.args].some((text) => text.includes("\0")))
    throw new ConfigError("a variable or an argument of the container has a NUL character");
  const stopSignal = signalNumber(config.stopSignal);
  return processDefaults(image.config, image.files, {
    ...(config.command.length === 0 ? {} : { entrypoint: config.command }),
    ...(config.args.length === 0 ? {} : { args: config.args }),
    ...(config.workingDir === "" ? {} : { workingDir: config.workingDir }),
    ...(user === undefined ? {} : { user }),
    ...(stopSignal === undefined ? {} : { stopSignal: String(stopSignal) }),
    env: [`HOSTNAME=${hostname}`, ...env],
  });
}

/** Returns the number that Linux has for a signal of CRI; undefined for the default. */
export function signalNumber(signal: Signal): number | undefined {
  const name = signal === Signal.RUNTIME_DEFAULT ? undefined : SignalSchema.value[signal]?.name;
  return name === undefined ? undefined : parseSignal(name.replace("PLUS", "+").replace("MINUS", "-"));
}

function defaultMounts(input: ContainerInput, hasIpc: boolean): OciMount[] {
  const { sandbox, config } = input;
  const access = config.linux?.securityContext?.readonlyRootfs === true ? "ro" : "rw";
  const files = [POD_FILES.hostname, POD_FILES.hosts, POD_FILES.resolvConf];
  return [
    ...files.map((path) => bind(`${sandbox.directory}/${path}`, path, ["rprivate", access])),
    ...(hasIpc ? [bind(`${runDirectory(sandbox.id)}/shm`, "/dev/shm", ["rprivate", "rw"])] : []),
    ...imageVolumes(input).map(({ source, path }) => bind(source, path, ["rprivate", "rw"])),
  ];
}

/** Returns the directories for the volumes that an image declares. Only a container with a read-only root needs them. */
export function imageVolumes({ directory, config, image }: ContainerInput): { source: string; path: string }[] {
  if (config.linux?.securityContext?.readonlyRootfs !== true) return [];
  const mounted = new Set(config.mounts.map(({ containerPath }) => destinationOf(containerPath)));
  return image.config.run.volumes
    .map(destinationOf)
    .filter((path) => !mounted.has(path) && !path.includes("\n"))
    .map((path, i) => ({ source: `${directory}/data/${i}`, path }));
}
