import {
  appFile,
  assignments,
  type ContainerPlan,
  containerFiles,
  DEVICES,
  type PodFile,
  script,
  type UnitPlan,
  type UnitSetting,
} from "@keelson/pods/sandbox";
import { imageOf } from "./container-mounts.ts";
import { type ContainerInput, type DeviceNode, imageVolumes } from "./container-plan.ts";
import { plainText, runDirectory, SCRIPTS, sliceDirectory, sliceOf, unitName } from "./layout.ts";

/** Time for `rt-stop` in addition to the container's own. */
const CLEAN_UP_MS = 60_000;

/** Returns the files of a container, relative to the directory of its sandbox. */
export function filesOf(input: ContainerInput, plan: ContainerPlan): PodFile[] {
  const { id, config, sandbox } = input;
  const service = assignments({
    RUN: runDirectory(id),
    SANDBOX_GROUP: `${sliceDirectory(sliceOf(sandbox.config.linux?.cgroupParent ?? ""))}/${unitName(sandbox.id)}`,
    INPUT: inputOf(config),
    PRIVATE: plan.mountDirectory ?? "",
  });
  const { uid, gid } = plan.process.user;
  const volumes = imageVolumes(input).map(({ source, path }) => `${source}\n${path}\n${uid}:${gid}\n`);
  const images = imageLines(input);
  const file = (path: string, content: string): PodFile => ({ path, content, mode: 0o600 });
  return [
    ...containerFiles(plan, { isTerminal: config.tty }),
    file(`apps/${id}/service`, service),
    file(`apps/${id}/stdout`, ""),
    file(`apps/${id}/stderr`, ""),
    ...(volumes.length === 0 ? [] : [file(appFile(id, "volumes"), volumes.join(""))]),
    ...(images === "" ? [] : [file(`apps/${id}/mounted-images`, images)]),
  ];
}

/** Returns what the script `images` reads. Each mount of an image has a line with its number and its layers, topmost first, and one with its subpath. */
function imageLines({ config, volumeImages }: ContainerInput): string {
  const lines = config.mounts.map((mount, i) => {
    const layers = volumeImages?.get(imageOf(mount) ?? "")?.layers.map(({ path }) => path);
    return layers === undefined ? "" : `${i} ${layers.toReversed().join(" ")}\n${mount.imageSubPath}\n`;
  });
  return lines.join("");
}

/** Returns the setting that allows a device by its numbers, since systemd takes no path outside of /dev. Source of the encoding: makedev(3). */
function allowDevice({ isBlock, number, access }: DeviceNode): UnitSetting {
  const major = ((number >> 8n) & 0xfffn) | ((number >> 32n) & 0xffff_f000n);
  const minor = (number & 0xffn) | ((number >> 12n) & 0xffff_ff00n);
  return ["DeviceAllow", `/dev/${isBlock ? "block" : "char"}/${major}:${minor} ${access}`];
}

function inputOf({ tty, stdin, stdinOnce }: ContainerInput["config"]): string {
  if (tty) return "terminal";
  if (!stdin) return "none";
  return stdinOnce ? "once" : "open";
}

/** Returns the service of a container, without its limits. It ends with that of its sandbox. */
export function unitOf(
  { id, directory, config, sandbox, devices = [] }: ContainerInput,
  plan: ContainerPlan,
): UnitPlan {
  const { name = "", namespace = "" } = sandbox.config.metadata ?? {};
  // systemd's PrivateMounts= would keep the mounts of the container from the node.
  const propagation = plan.propagation === "rshared" ? "unchanged" : "slave";
  const command = [
    "unshare",
    "--mount",
    `--propagation=${propagation}`,
    "--",
    ...(config.mounts.some((mount) => imageOf(mount) !== undefined) ? [`${SCRIPTS}/images`, directory] : []),
    script("rt-exec"),
    sandbox.directory,
    id,
  ];
  // kubelet wants all processes to end with the first that the kernel kills, unless `singleProcessOOMKill` is set.
  const isEndedByOom = config.linux?.resources?.unified["memory.oom.group"] === "1";
  return {
    name: unitName(id),
    description: `${plainText(config.metadata?.name ?? "")} of pod ${plainText(`${namespace}/${name}`)}`,
    settings: [
      ["Slice", sliceOf(sandbox.config.linux?.cgroupParent ?? "")],
      ["BindsTo", unitName(sandbox.id)],
      ["After", unitName(sandbox.id)],
      ["Type", "exec"],
      ...(plan.protectPaths ? [...DEVICES, ...devices.map(allowDevice)] : []),
      ["TasksMax", "infinity"],
      ["ExecStop", `-${script("rt-kill")} ${sandbox.directory} ${id}`],
      ["ExecStopPost", `-${script("rt-stop")} ${sandbox.directory} ${id}`],
      ["KillSignal", "SIGKILL"],
      ["OOMPolicy", isEndedByOom ? "stop" : "continue"],
      ["TimeoutStopSec", `${plan.stop.timeoutMs + CLEAN_UP_MS}ms`],
      ["SyslogIdentifier", "crid-container"],
      ["CollectMode", "inactive-or-failed"],
    ],
    argv: [`${SCRIPTS}/container`, directory, ...command],
  };
}
