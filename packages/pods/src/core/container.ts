import type { AppPlan } from "./app-plan.ts";
import type { OciConfig, OciMount } from "./oci-config.ts";
import type { UserNamespace } from "./user-namespace.ts";

/** A namespace that the container's service creates or joins. The container does not end it. */
export type ServiceNamespace =
  /** A new one of the service, in which CNI plugins can work before the container starts. */
  | "service"
  /** That of another service, which keeps it while containers come and go. Both services end together. */
  | { readonly unit: string };

/** Namespaces of a container. `own`: crun creates it. `host`: that of the machine. `pid`: that of a process on the machine. */
export interface Namespaces {
  readonly network: "own" | "host" | { readonly pid: number } | ServiceNamespace;
  readonly ipc: "own" | "host" | { readonly pid: number } | ServiceNamespace;
  readonly pid: "own" | "host" | { readonly pid: number };
  readonly cgroup: "own" | "host";
  /** Default: `own`. */
  readonly uts?: "own" | "host" | { readonly pid: number };
  /** The process whose user namespace has the container's `users`. Default: crun creates one. */
  readonly user?: { readonly pid: number };
}

/**
 * One container: an app, with what a pod or another sandbox contributes to it. Its files for crun and the scripts, and the settings of its service
 * follow from it alone. So a container can also be added to a sandbox that runs.
 */
export interface ContainerPlan extends Omit<AppPlan, "mounts"> {
  /** crun's id of the container. */
  readonly id: string;
  readonly hostname: string;
  /** Mounts in addition to those of the kernel's file systems, in their order. */
  readonly mounts: readonly OciMount[];
  readonly namespaces: Namespaces;
  /** Absent when the users have the same IDs as on the machine. */
  readonly users?: UserNamespace | undefined;
  /** Settings of its own namespaces. `rt-exec` sets those of a service's network from the file `sysctls` of the pod. */
  readonly sysctls: Readonly<Record<string, string>>;
  /** All hidden and all read-only paths, in place of the defaults. */
  readonly paths?: { readonly maskedPaths: readonly string[]; readonly readonlyPaths: readonly string[] };
  /** Whether /sys and the control groups are writable. */
  readonly isSysWritable?: boolean;
  /** Whether mounts pass from the machine to the container, or both ways. Default: `private`. */
  readonly propagation?: OciConfig["linux"]["rootfsPropagation"];
  /** Where `rt-exec` mounts its layers, in place of the directory that all containers use. Not with secrets or a user namespace of its own. */
  readonly mountDirectory?: string;
  /** Target of the link /etc/localtime, which `rt-exec` makes. */
  readonly localtime?: string;
  /** The AppArmor profile that it asks for, or `unconfined`. */
  readonly apparmor: string;
}
