import { AlarmRequest_AlarmAction, AlarmType } from "@keelson/proto";
import { type MemberId, sleep } from "@keelson/types";
import { ITSELF } from "../auth/caller.ts";
import { compareDigests } from "../core/digests.ts";
import { fasterLeader } from "../core/disk-pace.ts";
import { DataDirError } from "../core/errors.ts";
import type { Member } from "../member/member.ts";
import { decodePeerReply, encodePeerJson, type PeerReply } from "../peers/peer-requests.ts";

/** Minimum timeout for the answer of a member. A longer election timeout extends it. */
const ANSWER_MS = 900;
/** Interval of comparisons while neither the state nor the connected members change. */
const UNCHANGED_MS = 10_000;
/** Pause after a transfer of the leadership has failed. The leader accepts no writes during each attempt. */
const TRANSFER_PAUSE_MS = 10_000;
/** Timeout of the comparison at the start of a member, and the interval at which it retries members that are not connected yet. */
const VET_MS = 500;
const VET_RETRY_MS = 20;
/** Number of comparisons without a quorum after which the whole cluster is reported as corrupt. A missing member may return before. */
const SPLITS_MAX = 5;

/**
 * Compares the members. The leader requests from each the hash of its state after a recently applied entry, and the speed of its disk.
 * It raises a CORRUPT alarm for a member whose hash differs from the quorum's; that member then serves no data. A leader with a
 * slow disk transfers the leadership.
 */
export class Agreement {
  readonly #member: Member;
  #index = 0;
  #splits = 0;
  #asking = false;
  /** The index and the members of the last comparison in which all connected members agreed. */
  #agreed: { readonly subject: string; readonly atMs: number } | undefined;
  #nextTransferMs = Number.NEGATIVE_INFINITY;

  constructor(member: Member) {
    this.#member = member;
  }

  /** Must be called on the leader about once a second. */
  async check(): Promise<void> {
    const index = this.#index;
    this.#index = this.#member.view.applied.index;
    if (this.#asking || index === 0) return;
    const { view, transport } = this.#member;
    const others = view.members.list().flatMap(({ id }) => (transport.connectedForMs(id) === undefined ? [] : [id]));
    const [subject, atMs] = [[index, ...others].join(), this.#member.nowMs()];
    if (this.#agreed?.subject === subject && atMs - this.#agreed.atMs < UNCHANGED_MS) return;
    this.#asking = true;
    try {
      if (await this.#compare(index, others)) this.#agreed = { subject, atMs };
    } finally {
      this.#asking = false;
    }
  }

  /** Returns whether all of `others` have answered with the digest of this member. */
  async #compare(index: number, others: readonly MemberId[]): Promise<boolean> {
    const { id, view } = this.#member;
    const digests = new Map<MemberId, string>();
    const paces = new Map<MemberId, number>();
    const own = view.digests.at(index);
    if (own === undefined) return false;
    digests.set(id, own);
    await Promise.all(others.map((other) => this.#ask(other, index, digests, paces)));
    if (this.#member.stopped || !this.#member.isLeader) return false;
    const voters = view.members.voters().map((m) => m.id);
    const verdict = compareDigests(digests, voters);
    this.#splits = verdict.type === "split" ? this.#splits + 1 : 0;
    if (verdict.type === "wrong") for (const wrong of verdict.members) this.#raise(wrong, index);
    // Without a quorum the alarm concerns the whole cluster, as upstream's.
    if (this.#splits >= SPLITS_MAX) this.#raise(0n, index);
    for (const other of paces.keys()) if (!voters.includes(other) || view.alarms.isCorrupt(other)) paces.delete(other);
    await this.#transferIfSlow(paces);
    return others.every((other) => digests.get(other) === own);
  }

  async #ask(to: MemberId, index: number, digests: Map<MemberId, string>, paces: Map<MemberId, number>): Promise<void> {
    try {
      const timeoutMs = Math.max(ANSWER_MS, this.#member.electionMs);
      const { digest, diskMs } = await askDigest(this.#member, to, index, timeoutMs);
      if (digest !== undefined) digests.set(to, digest);
      if (diskMs !== undefined) paces.set(to, diskMs);
    } catch {
      // The member is not reachable; a later check compares it.
    }
  }

  #raise(memberID: MemberId, index: number): void {
    const { view, logger } = this.#member;
    if (view.alarms.list(AlarmType.CORRUPT).some((a) => a.memberId === memberID)) return;
    logger.error("found data inconsistency with peers: the member's state differs from the quorum's", {
      "corrupt-member": memberID,
      "raft-index": index,
    });
    raiseCorrupt(this.#member, memberID);
  }

  /** Waits for the outcome, because a second transfer to another member would make both of them campaign. */
  async #transferIfSlow(paces: ReadonlyMap<MemberId, number>): Promise<void> {
    const { view, id, electionMs, logger } = this.#member;
    const ownMs = this.#member.diskMs;
    const isCorrupt = view.alarms.isCorrupt(id);
    const target = isCorrupt ? [...paces.keys()][0] : fasterLeader(ownMs, paces, electionMs);
    if (target === undefined || this.#member.nowMs() < this.#nextTransferMs) return;
    const reason = isCorrupt ? "this member's data is corrupt" : "this member's disk is slow";
    logger.warn("transferring leadership", { to: target, reason, "fsync-ms": Math.round(ownMs) });
    await this.#member.transferLeadership(target).catch((error: unknown) => {
      this.#nextTransferMs = this.#member.nowMs() + TRANSFER_PAUSE_MS;
      logger.warn("leadership transfer failed", { to: target, error });
    });
  }
}

type Answer = Extract<PeerReply, { ok: true }>;

async function askDigest(member: Member, to: MemberId, index: number, timeoutMs: number): Promise<Answer> {
  const records = member.isLeader ? { records: member.peerGate.list() } : {};
  const question = encodePeerJson({ op: "digest", id: String(index), ...records });
  return decodePeerReply(await member.transport.request(to, question, timeoutMs));
}

/**
 * Compares the state of a starting member with that of the others, before it serves any data. Its files may be intact and still differ
 * from the cluster's, after a wrong backup or a bug. Members that do not answer in time are left out; the leader's regular comparison
 * follows. (Upstream: the feature gate InitialCorruptCheck, off by default.)
 */
export async function vetAtStart(member: Member): Promise<void> {
  const { index } = member.view.applied;
  const voters = member.view.members.voters().map(({ id }) => id);
  const others = voters.filter((id) => id !== member.id);
  const own = member.view.digests.at(index);
  // A new member and an only member have nothing to compare.
  if (index <= 1 || own === undefined || others.length === 0) return;
  const digests = new Map([[member.id, own]]);
  const done = Promise.withResolvers<void>();
  const timer = member.clock.after(VET_MS, () => done.resolve());
  const deadlineMs = member.nowMs() + VET_MS;
  const compareWith = async (id: MemberId) => {
    while (member.nowMs() < deadlineMs && !member.stopped) {
      const answer = await askDigest(member, id, index, VET_MS).catch(() => undefined);
      if (answer?.digest !== undefined) digests.set(id, answer.digest);
      if ([...digests.values()].filter((digest) => digest === own).length > voters.length / 2) done.resolve();
      if (answer !== undefined) return;
      await sleep(member.clock, VET_RETRY_MS);
    }
  };
  await Promise.race([done.promise, Promise.all(others.map(compareWith))]);
  timer[Symbol.dispose]();
  const verdict = compareDigests(digests, voters);
  if (verdict.type !== "wrong" || !verdict.members.includes(member.id)) return;
  const what = `this member's state after log entry ${index} is not the quorum's`;
  member.reportDamage(new DataDirError(`${what}: remove it and add it again with an empty data directory`));
}

/** Raises a CORRUPT alarm for a member, or with the id 0 for the whole cluster. */
export function raiseCorrupt(member: Member, memberID: MemberId): void {
  member
    .propose({ alarm: { action: AlarmRequest_AlarmAction.ACTIVATE, memberID, alarm: AlarmType.CORRUPT } }, ITSELF)
    .catch((error: unknown) => {
      member.logger.warn("failed to raise the CORRUPT alarm; retrying", { error });
    });
}
