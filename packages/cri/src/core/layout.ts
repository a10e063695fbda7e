import { ConfigError } from "../errors.ts";

/** Directory of the scripts on a machine. */
export const SCRIPTS = "/usr/lib/crid";
/** Directory of the files that end with the boot. Each sandbox and each container has one in it. */
export const RUN = "/run/crid";

/** Returns the directory of all sandboxes. It is beside those of rkt's pods, since `rt-net` finds these from it. */
export const sandboxesDirectory = (root: string): string => `${root}/pods/cri`;
export const runDirectory = (id: string): string => `${RUN}/${id}`;

/** Returns crun's id of a sandbox or container. */
export const crunId = (id: string): string => `cri-${id}`;

/** Returns the service of a sandbox or container. kubelet's cAdvisor asks for the labels of control groups with CRI-O's names only. */
export const unitName = (id: string): string => `crio-${id}.service`;

/** Returns the slice that kubelet has named by its path or its name. @throws ConfigError for a path of the driver cgroupfs */
export function sliceOf(cgroupParent: string): string {
  const name = cgroupParent.split("/").findLast((part) => part !== "") ?? "system.slice";
  if (!/^\w[\w.:\\]*(-[\w.:\\]+)*\.slice$/.test(name))
    throw new ConfigError(
      `the cgroup ${JSON.stringify(cgroupParent)} is not a slice: set kubelet's cgroupDriver to systemd`,
    );
  return name;
}

/** Returns the directory of a slice. Each dash in its name stands for a parent. */
export function sliceDirectory(slice: string): string {
  const words = slice.slice(0, -".slice".length).split("-");
  return ["/sys/fs/cgroup", ...words.map((_, i) => `${words.slice(0, i + 1).join("-")}.slice`)].join("/");
}

/** Returns names of the user as a part of a unit's description or of a plugin's arguments. */
export const plainText = (text: string): string => text.replaceAll(/[^\w./:@-]/g, "_").slice(0, 253);
