import { LocksmithError } from "./errors.ts";

/** A member of the etcd cluster and its current health. */
export interface MemberHealth {
  /** 16 hex digits. */
  readonly id: string;
  /** Name of the member; empty until it has started. */
  readonly name: string;
  /** Whether it answered a linearizable read. */
  readonly isHealthy: boolean;
  /** Learners do not vote. */
  readonly isVoter: boolean;
}

/** Members whose machines hold a slot, by member id. All groups share the list, as they share the cluster. */
export type Leaving = ReadonlyMap<string, { readonly holder: string; readonly group: string }>;

/** What {@link mayGoDown} decides on. */
export interface QuorumView {
  /** All members of the cluster, this machine's included. */
  readonly members: readonly MemberHealth[];
  /** Id of the member on this machine; undefined when there is none. */
  readonly self: string | undefined;
  /** Members whose machines hold a slot. An entry of this machine itself has no effect. */
  readonly leaving: Leaving;
  /** Other holders that might be members: manual ones, and upstream's. */
  readonly unknownHolders: readonly string[];
  /** Allows a member of a healthy cluster of two to reboot although the cluster then loses its quorum. */
  readonly mayLoseQuorum?: boolean;
}

/** Whether the machine may reboot, and if not, the reason for operators. */
export type QuorumVerdict =
  | { readonly ok: true }
  | {
      readonly ok: false;
      readonly reason: string;
      /** Set if the cluster has two voters, so that waiting does not help. */
      readonly isOfTwo?: true;
    };

/**
 * Reports whether etcd keeps its quorum while this machine reboots. Members whose machines hold a slot may leave at
 * any moment and count as gone, and so do holders that might be members. The only member of a cluster may always
 * reboot: it could never be updated otherwise.
 */
export function mayGoDown(view: QuorumView): QuorumVerdict {
  const voters = view.members.filter((member) => member.isVoter);
  const self = voters.find((member) => member.id === view.self);
  if (self === undefined || voters.length === 1) return { ok: true };
  const quorum = Math.floor(voters.length / 2) + 1;
  const others = voters.filter((member) => member !== self);
  const staying = others.filter((member) => member.isHealthy && !view.leaving.has(member.id));
  const left = staying.length - view.unknownHolders.length;
  if (left >= quorum) return { ok: true };
  const isWhole = others.every((member) => member.isHealthy && !view.leaving.has(member.id));
  if (view.mayLoseQuorum === true && voters.length === 2 && isWhole) return { ok: true };
  const reason = explain(view, others, { quorum, voters: voters.length, left });
  return { ok: false, reason, ...(voters.length === 2 ? { isOfTwo: true } : {}) };
}

/** Without this setting, a member of a cluster of two is never updated. */
const OF_TWO = "locksmithd reboots it with LOCKSMITHD_ALLOW_QUORUM_LOSS=true, updated with lock.may_lose_quorum";

function explain(
  view: QuorumView,
  others: readonly MemberHealth[],
  { quorum, voters, left }: { quorum: number; voters: number; left: number },
): string {
  const label = ({ name, id }: MemberHealth) => (name === "" ? id : name);
  const ill = others.filter((member) => !member.isHealthy).map((member) => `${label(member)} is not healthy`);
  const busy = others
    .filter((member) => member.isHealthy && view.leaving.has(member.id))
    .map((member) => `${label(member)} holds a slot`);
  const unknown = view.unknownHolders.map((id) => `holder ${id} may be a member`);
  const reasons = [...ill, ...busy, ...unknown];
  const why = (voters === 2 && reasons.length === 0 ? [OF_TWO] : reasons).join(", ");
  return (
    `etcd would lose its quorum: of ${voters} members ${Math.max(0, left)} would be sure to stay, ${quorum} must` +
    (why === "" ? "" : ` (${why})`)
  );
}

/**
 * Parses the value of the leaving key. Fails on an invalid one, since a guess could cost the quorum.
 *
 * @throws {LocksmithError} ERR_SEMAPHORE_FORMAT
 */
export function parseLeaving(text: string | undefined): Leaving {
  const leaving = new Map<string, { holder: string; group: string }>();
  if (text === undefined) return leaving;
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (cause) {
    throw new LocksmithError("ERR_SEMAPHORE_FORMAT", "the list of leaving etcd members cannot be read", {}, { cause });
  }
  if (typeof value !== "object" || value === null) return leaving;
  for (const [member, entry] of Object.entries(value)) {
    if (typeof entry !== "object" || entry === null || !("holder" in entry) || !("group" in entry)) continue;
    leaving.set(member, { holder: String(entry.holder), group: String(entry.group) });
  }
  return leaving;
}

export function encodeLeaving(leaving: Leaving): string {
  return JSON.stringify(Object.fromEntries([...leaving].toSorted(([a], [b]) => (a < b ? -1 : 1))));
}

/**
 * Returns the map with `member` as the only entry of the holder, or without any when it is undefined. Returns the
 * same map when nothing changes.
 */
export function changeLeaving(
  leaving: Leaving,
  holder: { readonly id: string; readonly group: string },
  member: string | undefined,
): Leaving {
  const isTheirs = (entry: { holder: string; group: string }) =>
    entry.holder === holder.id && entry.group === holder.group;
  const has = [...leaving].some(([id, entry]) => isTheirs(entry) && id === member);
  const others = [...leaving].filter(([, entry]) => !isTheirs(entry));
  if (has || (member === undefined && others.length === leaving.size)) return leaving;
  return new Map(
    member === undefined ? others : [...others, [member, { holder: holder.id, group: holder.group }] as const],
  );
}
