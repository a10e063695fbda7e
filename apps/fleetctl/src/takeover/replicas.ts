// Describes our containers for the comparison with Docker's. These functions are pure.
import { posix } from "node:path";
import { nameOf, type Project } from "@keelson/compose";
import {
  type Definition,
  listNetworks,
  listUnnamedTargets,
  listVolumes,
  type Membership,
  serviceName,
} from "@keelson/services/definition";
import {
  containerMounts,
  parseUnitName,
  publishedPorts,
  runtimeArguments,
  startCommands,
  type UnitOption,
  unnamedVolumePath,
} from "@keelson/unit";
import { isWithin, PROJECT_DIRECTORY, VOLUME_DIRECTORY } from "@keelson/volumes/copy";

/** What a container of Keelson has at a mount point. */
export type ReplicaMount = { readonly target: string } & (
  | {
      /**
       * `data` is a volume of the cluster. `machine` is another path of the machine, such as /var/log or a read-only
       * one.
       */
      readonly kind: "data" | "machine";
      readonly path: string;
    }
  /** `sent` comes with each deploy, `device` is on a file server, and `temporary` starts empty. */
  | { readonly kind: "sent" | "device" | "temporary"; readonly path?: undefined }
);

/** A container of Keelson. */
export interface Replica {
  /** The name of its service within the project. */
  readonly service: string;
  readonly index: number;
  readonly mounts: readonly ReplicaMount[];
}

/** A container that a takeover is about to create. */
export interface NewReplica extends Replica {
  /** The ports that it publishes on its machine, as `[IP:]PORT/PROTOCOL`. */
  readonly ports: readonly string[];
  /** The TCP ports that also open to IPv6 clients, and those that the cluster's proxy serves. */
  readonly ipv6Ports: readonly number[];
  readonly proxiedPorts: readonly number[];
  readonly networks: readonly Membership[];
}

/** Returns the mount points of the secrets, the configs and the time zone. */
function listProvided(options: readonly UnitOption[]): string[] {
  const words = startCommands(options).flatMap(runtimeArguments);
  const secrets = words.map((word) => /^--secret=.*\btarget=(\/[^,]+)/.exec(word)?.[1]);
  const hasZone = options.some(({ value }) => value.includes("--timezone="));
  return [...secrets.filter((target) => target !== undefined), ...(hasZone ? ["/etc/localtime"] : [])];
}

/** Returns the mounts of a unit. `unnamed` are the mount points of the volumes that only its image declares. */
export function listMounts(options: readonly UnitOption[], unit: string, unnamed: readonly string[]): ReplicaMount[] {
  const volumes = listVolumes(options, unit).map(({ path }) => path);
  const required = options.filter(({ name }) => name === "Requires").flatMap(({ value }) => value.split(" "));
  const describe = ({ source: path, target }: { source: string; target: string }): ReplicaMount => {
    if (path.startsWith("%t/") || isWithin(path, "/var/cache/rkt")) return { target, kind: "sent" };
    if (!path.startsWith("/")) return { target, kind: "temporary" };
    const isNamed = isWithin(path, VOLUME_DIRECTORY);
    if (isNamed && required.includes(`${posix.basename(path)}-volume.service`)) return { target, kind: "device" };
    const isData = isNamed || volumes.includes(path) || isWithin(path, PROJECT_DIRECTORY);
    return { target, kind: isData ? "data" : "machine", path };
  };
  return [
    ...unnamed.map((target) => ({ target, kind: "data", path: unnamedVolumePath(unit, target) }) as const),
    ...containerMounts(options, parseUnitName(unit)).map(describe),
    ...listProvided(options).map((target) => ({ target, kind: "sent" }) as const),
  ];
}

/** Returns the replicas that a new service of a project will have. */
export function listReplicas(project: Pick<Project, "name" | "services">, definition: Definition): NewReplica[] {
  const { name, options, settings, runtime, imageConfig } = definition;
  const service = [...project.services.keys()].map(nameOf).find((key) => serviceName(project.name, key) === name);
  if (service === undefined) return [];
  const count = Math.max(1, settings.replicas ?? 1);
  const declared = [...new Set([...(imageConfig?.volumes ?? []), ...listUnnamedTargets(definition)])];
  return Array.from({ length: count }, (_, i) => {
    const unit = `${name}@${i + 1}.service`;
    const mounted = listMounts(options, unit, []).filter(({ kind }) => kind !== "temporary");
    const unnamed = declared.filter((target) => !mounted.some((one) => one.target === target));
    // See "Unnamed volumes" in docs/reference/data.md.
    const isKept = !runtime.isJob && (count === 1 || listVolumes(options, unit).length > 0);
    const lost = (isKept ? [] : unnamed).map((target) => ({ target, kind: "temporary" }) as const);
    return {
      service,
      index: i + 1,
      mounts: [...listMounts(options, unit, isKept ? unnamed : []), ...lost],
      ports: publishedPorts(options),
      ipv6Ports: (settings.ipv6Ports ?? []).map(({ port }) => port),
      proxiedPorts: settings.listeners.map(({ port }) => port),
      networks: listNetworks(definition),
    };
  });
}
