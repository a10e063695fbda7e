// What the services in a script's file mean, and what fleetctl would send for them.
import type { Definition } from "@keelson/service-records/schemas";
import { assert } from "@keelson/types";
import { defineService, PROJECT } from "../sim-operator.ts";
import type { Behaviour } from "../sim-services.ts";
import type { Service } from "./script.ts";

export const SECRET = "key";
/** The volume that migrations change. */
export const ROWS = "rows";
export const ADDRESSES: Readonly<Record<string, string>> = {
  office: "192.0.2.1",
  vpn: "198.51.100.1",
  stranger: "203.0.113.1",
};
const CONTAINER_PORT = 8080;
const PASSWORD_HASH = `{SHA}${"a".repeat(27)}=`;

export interface Place {
  readonly host: string;
  readonly prefix: string;
}

export const qualify = (name: string): string => `${PROJECT}-${name}`;
export const unqualify = (name: string): string => name.slice(PROJECT.length + 1);
export const nameVolume = (volume: string): string => `${PROJECT}_${volume}`;
export const locateVolume = (fullName: string): string => `/var/lib/rkt/volumes/${fullName}`;

export const isJob = ({ keys }: Service): boolean => keys.job !== undefined;
export const isBroken = ({ keys }: Service): boolean => keys.fails !== undefined || keys.unready !== undefined;
export const hasData = ({ keys }: Service): boolean => (keys.volume ?? keys.declares ?? keys.shares) !== undefined;

/** Returns the value of a key that has one number. */
export function readNumber({ keys }: Service, key: "replicas" | "limit"): number | undefined {
  const value = keys[key]?.[0];
  return value === undefined ? undefined : Number(value);
}

export function parsePlace(text: string): Place {
  const slash = text.indexOf("/");
  return slash === -1 ? { host: text, prefix: "" } : { host: text.slice(0, slash), prefix: text.slice(slash) };
}

/** Returns the paths to which the key `admin` applies. */
export function listAdminPlaces({ keys }: Service): Place[] {
  if (keys.admin === undefined) return [];
  const roots = (keys.host ?? []).filter((text) => !text.includes("/"));
  return roots.map((host) => ({ host, prefix: "/admin" }));
}

export const listPlaces = (service: Service): Place[] => [
  ...(service.keys.host ?? []).map(parsePlace),
  ...listAdminPlaces(service),
];

/** Returns the hosts and `Listen=` ports of a service, as its status spells them. */
export const listClaims = (service: Service): string[] => [
  ...listPlaces(service).map(({ host, prefix }) => `http://${host}${prefix}`),
  ...(service.keys.listen ?? []).map((port) => `*:${port}`),
];

export function findAddress(name: string): string {
  const address = ADDRESSES[name];
  assert(address !== undefined, `${name} is the name of an address`);
  return address;
}

function chooseBehaviour({ keys }: Service): Behaviour {
  if (keys.fails !== undefined) return "fail";
  if (keys.slow !== undefined) return "slow";
  return keys.unready === undefined ? "run" : "unready";
}

function listMounts({ keys }: Service): Record<string, string> {
  const mounts: Record<string, string> = {};
  for (const volume of keys.volume ?? []) {
    mounts[keys.mount?.[0] ?? "/data"] = nameVolume(volume);
    if (keys.log !== undefined) mounts["/log"] = nameVolume(`${volume}_log`);
  }
  for (const volume of keys.shares ?? []) mounts[`/shared/${volume}`] = nameVolume(volume);
  return mounts;
}

function describeAccess(service: Service) {
  const { keys } = service;
  const hosts = listPlaces(service);
  if (hosts.length === 0) return {};
  const logins: { scope?: Place; user: string; hash: string }[] = [];
  for (const user of keys.users ?? []) logins.push({ user, hash: PASSWORD_HASH });
  for (const scope of listAdminPlaces(service))
    for (const user of keys.admin ?? []) logins.push({ scope, user, hash: PASSWORD_HASH });
  const allowedClients = keys.from?.map((name) => ({ network: findAddress(name) }));
  return { hosts, logins: logins.length === 0 ? undefined : logins, allowedClients };
}

export function toDefinition(service: Service): Definition {
  const { name, version, keys } = service;
  const mounts = listMounts(service);
  const definition = defineService({
    name,
    version,
    image: `${keys.image?.[0] ?? name}:${version}`,
    behaviour: chooseBehaviour(service),
    isJob: isJob(service) ? true : undefined,
    after: keys.after,
    replicas: readNumber(service, "replicas"),
    maxConnections: readNumber(service, "limit"),
    minReadyMs: 500,
    ...(keys.slow && { timeoutMs: 600_000 }),
    secrets: keys.secret === undefined ? [] : [SECRET],
    network: "bridge",
    ports: isJob(service) ? [] : [{ port: CONTAINER_PORT, isHttp: true }],
    listeners: (keys.listen ?? []).map((port) => ({ port: Number(port), target: CONTAINER_PORT })),
    declared: keys.declares === undefined ? [] : ["/data"],
    mounts,
    text: keys.machine === undefined ? undefined : `[X-Fleet]\nMachineID=${keys.machine.join()}`,
    backupLog: "/log" in mounts ? "/log" : undefined,
    ...describeAccess(service),
  });
  const published = (keys.publish ?? []).map((port) => ` --port=${CONTAINER_PORT}-tcp:${port}`).join("");
  const options = definition.options.map((option) =>
    option.name === "ExecStartPre" ? { ...option, value: option.value + published } : option,
  );
  return { ...definition, options, dataDirectory: keys.postgres === undefined ? undefined : "/data" };
}
