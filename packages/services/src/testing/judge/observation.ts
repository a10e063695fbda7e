// What a user, a visitor and the application can see of a cluster. The checks know nothing else about it.
import type { Table } from "@keelson/proxy/core";
import { assert } from "@keelson/types";
import type {
  BackupEntity,
  OperationEntity,
  ReleaseEntity,
  RestorePointEntity,
  SecretsEntity,
  ServiceEntity,
} from "../../api/entities.ts";
import { simulateMounts } from "../sim-services.ts";
import { unqualify } from "./file.ts";

/** A process on a machine, with what its unit file said when it started. */
export interface Unit {
  readonly name: string;
  readonly machineId: string;
  /** Without the project. */
  readonly service: string;
  readonly version: number;
  readonly isBroken: boolean;
  readonly kind: "server" | "job" | "one-off";
  /** Identifies the value of its secret. */
  readonly secret: string | undefined;
  readonly publishedPorts: readonly string[];
  /** The directories on its machine, by mount point. */
  readonly mounts: ReadonlyMap<string, string>;
}

/** The answers of the commands that show progress. */
export interface Status {
  /** By name without the project. One-off commands are left out. */
  readonly services: ReadonlyMap<string, ServiceEntity>;
  readonly oneOffs: readonly ServiceEntity[];
  readonly releases: readonly ReleaseEntity[];
  readonly operations: readonly OperationEntity[];
}

export interface Observation extends Status {
  readonly units: readonly Unit[];
  /** The table of an ingress machine. */
  readonly table: Table | undefined;
  readonly secrets: SecretsEntity["secrets"];
  readonly backups: readonly BackupEntity[];
  readonly points: readonly RestorePointEntity[];
}

function classify(name: string, content: string): Unit["kind"] {
  if (name.includes("-run-")) return "one-off";
  return /^Job=true/m.test(content) ? "job" : "server";
}

export function parseUnit(machineId: string, name: string, content: string): Unit {
  const start = /^ExecStart=(\w+) v(\d+)/m.exec(content);
  assert(start !== null, "a simulated unit has a behaviour and a version", { name });
  return {
    name,
    machineId,
    service: unqualify(name.slice(0, name.indexOf("@"))),
    version: Number(start[2]),
    isBroken: start[1] !== "run" && start[1] !== "slow",
    kind: classify(name, content),
    secret: /^Secret=(\S+)/m.exec(content)?.[1],
    publishedPorts: content.match(/(?<=--port=\d+-tcp:)\d+/g) ?? [],
    mounts: simulateMounts(name, content),
  };
}

export const listReplicas = ({ units }: Observation, service: string): Unit[] =>
  units.filter((unit) => unit.service === service && unit.kind === "server");

/** Returns the services that are not jobs. */
export const listServers = ({ services }: Status): [string, ServiceEntity][] =>
  [...services].filter(([, status]) => status.job === undefined);

/** Reports whether the last deploy of a service has ended with code that works. */
export const isSettled = ({ phase }: ServiceEntity): boolean => phase === "deployed" || phase === "reverted";

/** Reports whether a settled service has replicas, and all of them work. */
export function isServing(now: Observation, service: string): boolean {
  const status = now.services.get(service);
  const replicas = listReplicas(now, service);
  if (status === undefined || !isSettled(status)) return false;
  return replicas.length > 0 && replicas.every((unit) => !unit.isBroken);
}

export const formatCode = (version: number | string, limit: number | undefined): string =>
  limit === undefined ? `v${version}` : `v${version} limit=${limit}`;

/** Returns the versions that a service runs and its setting in the proxy, such as `v2 limit=5`. */
export function describeCode(now: Observation, service: string): string {
  const versions = new Set(listReplicas(now, service).map(({ version }) => version));
  if (versions.size === 0) return "nothing";
  const proxied = now.table?.services.find(({ name }) => unqualify(name) === service);
  return formatCode([...versions].sort((a, b) => a - b).join("+v"), proxied?.maxConnections);
}

/** Returns the hosts and `Listen=` ports in the status of a service. */
export const listEndpoints = ({ endpoints }: ServiceEntity): string[] =>
  endpoints.filter((text) => text.startsWith("http://") || text.startsWith("*:"));
