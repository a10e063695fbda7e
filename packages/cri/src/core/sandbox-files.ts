import {
  assignments,
  cniChains,
  formatConfig,
  type NetworkConfig,
  netFiles,
  POD_FILES,
  type POD_VARIABLES,
  type PodFile,
  type UnitPlan,
} from "@keelson/pods/sandbox";
import { type DNSConfig, type PodSandboxConfig, Protocol } from "@keelson/proto/cri";
import { crunId, plainText, runDirectory, SCRIPTS, sliceOf, unitName } from "./layout.ts";
import type { MachineFacts } from "./machine.ts";
import { pauseConfig } from "./pause-config.ts";
import { podNamespaces } from "./pod-namespaces.ts";

/** A sandbox that is about to be created. */
export interface SandboxInput {
  readonly id: string;
  readonly directory: string;
  readonly config: PodSandboxConfig;
  readonly machine: MachineFacts;
  /** Absent for a pod in the network of the node. */
  readonly network: NetworkConfig | undefined;
  /** Content of the node's files, for a pod that does not bring its own. */
  readonly resolvConf: string;
  readonly hosts: string;
}

/** Returns the files in the directory of a sandbox. To the scripts of rkt it is a pod, and its containers are apps. @throws ConfigError */
export function sandboxFiles(input: SandboxInput): PodFile[] {
  const { id, directory, config, machine, network } = input;
  const file = (path: string, content: string, mode = 0o600): PodFile => ({ path, content, mode });
  const pod = podNamespaces(config);
  const start = assignments<(typeof POD_VARIABLES)[number]>({
    POD: directory,
    POD_UUID: id,
    POD_DNS: "list",
    POD_NET: network === undefined ? "host" : "cni",
    POD_SERVICES: "",
    POD_SLICE: sliceOf(config.linux?.cgroupParent ?? ""),
    POD_NET_SERVICE: unitName(id),
  });
  return [
    file(POD_FILES.start, start),
    file("service", assignments({ SANDBOX_ID: crunId(id), RUN: runDirectory(id), SHM: pod.hasIpc ? "own" : "host" })),
    file("config.json", formatConfig(pauseConfig(id, config, machine))),
    file(POD_FILES.hostname, `${hostnameOf(config, machine)}\n`, 0o644),
    file(POD_FILES.hosts, input.hosts, 0o644),
    file(POD_FILES.resolvConf, config.dnsConfig === undefined ? input.resolvConf : resolvConf(config.dnsConfig), 0o644),
    ...(network === undefined ? [] : networkFiles(id, config, network).map(({ path, content }) => file(path, content))),
  ];
}

/** Returns the host name that the containers of a sandbox see. */
export function hostnameOf(config: PodSandboxConfig, machine: MachineFacts): string {
  return config.hostname === "" || !podNamespaces(config).hasNetwork ? machine.hostname : config.hostname;
}

function resolvConf({ servers, searches, options }: DNSConfig): string {
  const line = (key: string, words: readonly string[]) => (words.length === 0 ? "" : `${key} ${words.join(" ")}\n`);
  return (
    line("search", searches) + servers.map((each) => line("nameserver", [each])).join("") + line("options", options)
  );
}

const PROTOCOLS = { [Protocol.TCP]: "tcp", [Protocol.UDP]: "udp", [Protocol.SCTP]: "sctp" } as const;

function networkFiles(id: string, config: PodSandboxConfig, network: NetworkConfig): ReturnType<typeof netFiles> {
  const { name = "", namespace = "", uid = "" } = config.metadata ?? {};
  // Calico and Cilium find the pod by these.
  const pod = { K8S_POD_NAMESPACE: namespace, K8S_POD_NAME: name, K8S_POD_INFRA_CONTAINER_ID: id, K8S_POD_UID: uid };
  const args = Object.entries(pod).map(([key, value]) => `${key}=${plainText(value)}`);
  const ports = config.portMappings
    .filter(({ hostPort }) => hostPort > 0)
    .map(({ containerPort, hostPort, hostIp, protocol }) => ({
      containerPort,
      hostPort,
      protocol: PROTOCOLS[protocol as keyof typeof PROTOCOLS],
      ...(hostIp === "" ? {} : { hostIp }),
    }));
  // Without ports, this plugin does nothing.
  const plugins = network.plugins.filter((plugin) => ports.length > 0 || plugin["type"] !== "portmap");
  const networks = [{ ...network, plugins, interface: "eth0", args }];
  return netFiles(cniChains({ kind: "cni", networks, ports }));
}

/** Returns the service of a sandbox. It is active when the network is connected. */
export function sandboxUnit(id: string, directory: string, config: PodSandboxConfig): UnitPlan {
  const { name = "", namespace = "" } = config.metadata ?? {};
  return {
    name: unitName(id),
    description: `sandbox of pod ${plainText(`${namespace}/${name}`)}`,
    settings: [
      ["Slice", sliceOf(config.linux?.cgroupParent ?? "")],
      // systemd disables the controllers that no unit asks for. kubelet restarts a pod whose slice lacks one, such as cpuset.
      ["Delegate", "yes"],
      ["Type", "forking"],
      ["PIDFile", `${runDirectory(id)}/pid`],
      ["ExecStop", `-${SCRIPTS}/sandbox stop ${directory}`],
      ["ExecStopPost", `-${SCRIPTS}/sandbox clean ${directory}`],
      ["OOMPolicy", "continue"],
      // kubelet waits 240 s for a sandbox. Plugins need long in a burst of pods, and the message of their timeout must reach it.
      ["Environment", "RKT_ADD_SECONDS=220"],
      ["TimeoutStartSec", "235s"],
      ["SyslogIdentifier", "crid-sandbox"],
      ["CollectMode", "inactive-or-failed"],
    ],
    argv: [`${SCRIPTS}/sandbox`, "start", directory],
  };
}
