import * as z from "zod";
import type { ContainerPlan } from "./container.ts";
import type { FlagTable, ParsedFlags } from "./flags.ts";
import type { OciNamespace } from "./oci-config.ts";
import { refuse } from "./values.ts";

/** Flags of a pod for namespaces of the machine. */
export const NAMESPACE_FLAGS: FlagTable = {
  ipc: {
    kind: "value",
    hint: "private|host",
    help: "host: share memory and queues with the machine (default: private)",
  },
  cgroupns: { kind: "value", hint: "private|host", help: "host: see all control groups (default: private)" },
  pid: { kind: "value", hint: "private|host", help: "host: see all processes of the machine (default: private)" },
};

const shared = z.enum(["ipc", "pid", "cgroup"]);
/** Schema of the namespaces of the machine that a pod uses. */
export const sharedNamespaces = z.array(shared);
/** A namespace that a pod can share with the machine. */
export type SharedNamespace = z.infer<typeof shared>;

/** Parses the flags of {@link NAMESPACE_FLAGS}. @throws RequestError */
export function parseNamespaces(flags: ParsedFlags): SharedNamespace[] {
  return shared.options.filter((name) => {
    const flag = name === "cgroup" ? "cgroupns" : name;
    const value = flags.one(flag) ?? "private";
    if (value !== "host" && value !== "private") refuse(`--${flag}`, value, "is neither private nor host");
    return value === "host";
  });
}

/** Files of `/proc/PID/ns`. */
const PROCESS_FILES = { pid: "pid", ipc: "ipc", cgroup: "cgroup", network: "net", uts: "uts", user: "user" } as const;

/** Returns the namespaces that crun creates or joins. A container inherits the others from its service. */
export function ociNamespaces({ namespaces, users }: ContainerPlan): OciNamespace[] {
  const from = (type: keyof typeof PROCESS_FILES): OciNamespace[] => {
    const source = namespaces[type] ?? "own";
    if (source === "own") return [{ type }];
    return typeof source === "object" && "pid" in source
      ? [{ type, path: `/proc/${source.pid}/ns/${PROCESS_FILES[type]}` }]
      : [];
  };
  return [
    ...from("pid"),
    { type: "mount" },
    ...from("ipc"),
    ...from("uts"),
    ...from("cgroup"),
    ...from("network"),
    ...(users === undefined ? [] : from("user")),
  ];
}
