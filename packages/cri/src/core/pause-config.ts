import { defaultSeccomp, hostId, NETWORK_SYSCTLS, type OciConfig } from "@keelson/pods/sandbox";
import { NamespaceMode, type PodSandboxConfig } from "@keelson/proto/cri";
import { ConfigError } from "../errors.ts";
import { runDirectory } from "./layout.ts";
import { type MachineFacts, oomScore } from "./machine.ts";
import { type PodNamespaces, podNamespaces } from "./pod-namespaces.ts";

/** A static program that can be process 1, and reaps. */
export const PAUSE_PROGRAM = "/usr/bin/catatonit";
/** The user of upstream's image `pause`. */
const PAUSE_ID = 65_535;
/** As kubelet expects it for a sandbox. */
const PAUSE_OOM_SCORE = -998;

/** Returns crun's configuration of the process that keeps the namespaces of a sandbox. Its root has nothing but the program. @throws ConfigError */
export function pauseConfig(id: string, config: PodSandboxConfig, machine: MachineFacts): OciConfig {
  const pod = podNamespaces(config);
  const { users } = pod;
  const isMapped = users === undefined || [users.uids, users.gids].every((ids) => hostId(ids, PAUSE_ID) !== undefined);
  const types = [
    "pid",
    "mount",
    ...(pod.hasNetwork ? ["network", "uts"] : []),
    ...(pod.hasIpc ? ["ipc"] : []),
    ...(users === undefined ? [] : ["user"]),
  ];
  return {
    ociVersion: "1.1.0",
    root: { path: `${runDirectory(id)}/root`, readonly: true },
    ...(pod.hasNetwork && config.hostname !== "" ? { hostname: config.hostname } : {}),
    process: {
      terminal: false,
      user: isMapped ? { uid: PAUSE_ID, gid: PAUSE_ID } : { uid: 0, gid: 0 },
      args: ["/pause", "-P"],
      env: [],
      cwd: "/",
      capabilities: { bounding: [], effective: [], permitted: [], inheritable: [], ambient: [] },
      noNewPrivileges: true,
      oomScoreAdj: oomScore(PAUSE_OOM_SCORE, machine),
    },
    mounts: [
      { destination: "/dev", type: "tmpfs", source: "tmpfs", options: ["nosuid", "mode=755", "size=4k"] },
      { destination: "/pause", type: "bind", source: PAUSE_PROGRAM, options: ["bind", "rprivate", "ro", "nosuid"] },
    ],
    annotations: {},
    linux: {
      namespaces: types.map((type) => ({ type })),
      ...(users === undefined ? {} : { uidMappings: users.uids, gidMappings: users.gids }),
      // Only containers that see the process could take it over.
      ...(pod.pid === NamespaceMode.POD ? { seccomp: defaultSeccomp([], machine.architecture) } : {}),
      sysctl: sysctlsOf(config, pod),
      resources: { devices: [{ allow: false, access: "rwm" }] },
      rootfsPropagation: "private",
    },
  };
}

function sysctlsOf(config: PodSandboxConfig, pod: PodNamespaces): Record<string, string> {
  const given = config.linux?.sysctls ?? {};
  for (const key of Object.keys(given)) {
    const isOwn = /^net[./]/.test(key)
      ? pod.hasNetwork
      : /^(kernel[./](shm|msg|sem)|fs[./]mqueue[./])/.test(key) && pod.hasIpc;
    if (!isOwn || key.includes(".."))
      throw new ConfigError(`the sysctl ${JSON.stringify(key)} would change the whole node`);
  }
  return { ...(pod.hasNetwork && pod.users === undefined ? NETWORK_SYSCTLS : {}), ...given };
}
