import type { AppPlan } from "./app-plan.ts";
import { APPARMOR_ANNOTATION, DEFAULT_PROFILE } from "./apparmor.ts";
import type { ContainerPlan, Namespaces } from "./container.ts";
import { containerConfig } from "./container-config.ts";
import { STANDARD_DEVICES } from "./devices.ts";
import type { OciConfig, OciMount } from "./oci-config.ts";
import type { PodPlan, VolumePlan } from "./plan.ts";
import { timezoneOf } from "./timezone.ts";
import { containerId, netServiceName } from "./unit-names.ts";
import { hasOtherIds } from "./user-namespace.ts";
import { isMappedVolume } from "./volumes.ts";

/** Returns the container of an app. `podDirectory` has the pod's volumes, resolv.conf and hosts. */
export function podContainer(plan: PodPlan, app: AppPlan, podDirectory: string): ContainerPlan {
  const zone = timezoneOf(
    plan.timezone,
    app.mounts.map(({ path }) => path),
  );
  const mounts = [...volumeMounts(plan, app, podDirectory), ...fileMounts(plan, app, podDirectory), ...zone.mounts];
  const propagation = (["rshared", "rslave"] as const).find((mode) =>
    mounts.some(({ options }) => options.includes(mode)),
  );
  return {
    ...app,
    ...zone,
    propagation,
    id: containerId(plan.uuid, app.name),
    hostname: plan.hostname,
    mounts,
    namespaces: podNamespaces(plan),
    users: plan.users,
    sysctls: plan.sysctls,
    apparmor: app.annotations[APPARMOR_ANNOTATION] ?? DEFAULT_PROFILE,
  };
}

/** Returns the configuration of an app for crun. `isTerminal` allocates a terminal. */
export function ociConfig(plan: PodPlan, app: AppPlan, podDirectory: string, isTerminal = false): OciConfig {
  return containerConfig(podContainer(plan, app, podDirectory), isTerminal);
}

/** Returns the namespaces of a pod's containers. Several apps share a network that a service of its own keeps. */
function podNamespaces({ uuid, apps, network, sharedNamespaces = [] }: PodPlan): Namespaces {
  const source = (name: "pid" | "ipc" | "cgroup") => (sharedNamespaces.includes(name) ? "host" : "own");
  const ofNetworks = apps.length > 1 ? { unit: netServiceName(uuid) } : "service";
  return {
    network: network.kind === "cni" ? ofNetworks : network.kind === "none" ? "own" : "host",
    ipc: source("ipc"),
    pid: source("pid"),
    cgroup: source("cgroup"),
  };
}

/** Returns the mounts of the pod's files in /etc. They come after a volume on /etc, which would hide them, and give way to one on the file itself. */
function fileMounts(plan: PodPlan, app: AppPlan, podDirectory: string): OciMount[] {
  const file = (name: string, mode = "ro"): OciMount => ({
    destination: `/etc/${name}`,
    type: "bind",
    source: `${podDirectory}/etc/${name}`,
    options: ["rbind", "rprivate", mode, "nosuid", "nodev", "noexec"],
  });
  const own = (["passwd", "group"] as const).filter((name) => app.userFiles?.[name] !== undefined);
  // Entrypoints append to these two, as they can under Docker. Scripts of the machine must not trust their contents.
  const mode = app.readOnlyRootfs ? "ro" : "rw";
  const files = [
    ...(plan.dns.mode === "none" ? [] : [file("resolv.conf", mode)]),
    file("hosts", mode),
    file("hostname"),
    // A volume on /etc has its own users.
    ...(app.mounts.some(({ path }) => path === "/etc")
      ? []
      : own.map((name) => ({ ...file(name), source: `${podDirectory}/etc/${app.name}.${name}` }))),
  ];
  return files.filter(({ destination }) => !app.mounts.some(({ path }) => path === destination));
}

function volumeMounts(plan: PodPlan, app: AppPlan, podDirectory: string): OciMount[] {
  return app.mounts.map(({ volume: name, path, readOnly }) => {
    const volume = plan.volumes.find((each) => each.name === name);
    const isReadOnly = readOnly || volume?.readOnly === true;
    if (volume?.kind === "tmpfs") return tmpfsMount(volume, app, path, isReadOnly);
    const bind = volume?.kind === "host" && !volume.recursive ? "bind" : "rbind";
    const source = volume?.kind === "host" ? volume.source : `${podDirectory}/volumes/${name}`;
    const isMapped = volume?.kind !== "host" || isMappedVolume(volume);
    const idmap = isMapped && hasOtherIds(plan.users) ? ["idmap"] : [];
    const isLocked = isReadOnly && volume?.kind === "host" && volume.isLockable === true && !hasMountsBelow(app, path);
    const tree = isLocked ? ["rro"] : [];
    const propagation = (volume?.kind === "host" ? volume.propagation : undefined) ?? "rprivate";
    const devices = STANDARD_DEVICES.includes(source) ? [] : ["nodev"];
    const options = [bind, propagation, isReadOnly ? "ro" : "rw", ...tree, ...devices, ...idmap];
    return { destination: path, type: "bind", source, options };
  });
}

/** Reports whether crun has to create mount points below a path, which a read-only tree refuses. */
function hasMountsBelow(app: AppPlan, path: string): boolean {
  return ["/etc/hosts", ...app.mounts.map((mount) => mount.path)].some((other) => other.startsWith(`${path}/`));
}

function tmpfsMount(
  volume: VolumePlan & { readonly kind: "tmpfs" },
  app: AppPlan,
  destination: string,
  isReadOnly: boolean,
): OciMount {
  const { uid, gid } = app.process.user;
  const owner = volume.isOwnedByUser ? [`uid=${uid}`, `gid=${gid}`] : [];
  const options = [isReadOnly ? "ro" : "rw", "rprivate", ...volume.options, ...owner];
  return { destination, type: "tmpfs", source: "tmpfs", options };
}
