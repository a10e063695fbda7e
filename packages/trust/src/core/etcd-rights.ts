import type { KeyId } from "./ids.ts";
import { type Action, type Caller, whyForbidden } from "./roles.ts";
import { SEEN_PREFIX, TRUST_PREFIX } from "./view.ts";

/** Who a certificate of the cluster belongs to. */
export interface Identity extends Caller {
  readonly key: KeyId;
  /** A machine's id in fleet. */
  readonly machineId?: string | undefined;
}

/** Something that a request to etcd does, as `Need` of `@keelson/etcd`. */
export type EtcdNeed =
  | { readonly do: "status" | "maintain" | "lease" }
  | { readonly do: "read" | "write"; readonly key: string; readonly end: string };

const FLEET = "/_coreos.com/fleet/";
/** The encrypted files and secrets of services. A worker can decrypt only those that it is granted. */
const FLEET_FILES = "/_coreos.com/fleet-data/files/";
/** The unit files that ran on backups, which a worker needs to test those. They name secrets, but contain none. */
const FLEET_SAVED = "/_coreos.com/fleet-data/saved/";
const FLEET_EVENTS = "/_coreos.com/fleet-data/events/";
/** Which disks of a mirror are current, by the id of its machine. Each machine writes its own record. */
export const MIRROR_PREFIX = "/_coreos.com/fleet-data/mirrors/";
/** The reboot lock and the denied versions, which all machines share. */
const UPDATES = "coreos.com/updateengine/";
/** `etcdctl endpoint health` reads this key, which nobody writes. */
const HEALTH = "health";

/** Returns why a request to etcd is refused, or undefined if it is allowed. */
export function whyForbiddenInEtcd(who: Identity, need: EtcdNeed): string | undefined {
  const [action, isOwn = false] = actionOf(who, need);
  return whyForbidden(who, action, isOwn ? who.name : undefined);
}

/** Returns the least action that covers a need, and whether it concerns the caller's own machine. */
function actionOf({ key: ownKey, machineId }: Identity, need: EtcdNeed): readonly [Action, boolean?] {
  if (!("key" in need)) return [({ status: "status", maintain: "machine-run", lease: "lock" } as const)[need.do]];
  const { key, end } = need;
  // A prefix ends with "/", so "0" in its place is the end of its range. The end "\0" stands for no end.
  const isBelow = (prefix: string) => key.startsWith(prefix) && end !== "\0" && end <= `${prefix.slice(0, -1)}0`;
  if (isBelow(UPDATES)) return [need.do === "read" ? "status" : "lock"];
  if (need.do === "read") {
    if ((key === HEALTH && end === "") || isBelow(FLEET_EVENTS)) return ["status"];
    return [[FLEET, FLEET_FILES, FLEET_SAVED, MIRROR_PREFIX, TRUST_PREFIX].some(isBelow) ? "unit-texts" : "etcd-read"];
  }
  if (end !== "") return ["etcd-write"];
  if (key === SEEN_PREFIX + ownKey) return ["trust-report", true];
  if (isBelow(MIRROR_PREFIX)) return ["unit-state", key === MIRROR_PREFIX + machineId];
  // A worker drains itself for an update, but cannot lift an operator's cordon.
  const [, ofMachine, ofState] =
    /^(?:machines\/([^/]+)\/(?:object|cordon\/update)|states\/[^/]+\/([^/]+))$/.exec(key.slice(FLEET.length)) ?? [];
  const owner = isBelow(FLEET) ? (ofMachine ?? ofState) : undefined;
  return owner === undefined ? ["etcd-write"] : ["unit-state", owner === machineId];
}
