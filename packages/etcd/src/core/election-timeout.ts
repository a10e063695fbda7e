import type { Message } from "@keelson/raft";
import type { MemberId } from "@keelson/types";

/** The timeout covers a delay of this many times the one that was observed. */
const MARGIN = 3;
/** Factor by which a failed election extends the timeout. */
const FAILED_ELECTION_FACTOR = 1.5;
/** Time without new evidence in which the timeout shrinks by half. */
const HALF_LIFE_MS = 180_000;

interface Limits {
  readonly heartbeatMs: number;
  /** The timeout on a healthy host. */
  readonly electionMs: number;
  /** The upper bound. Without it, the timeout is fixed. */
  readonly maxElectionMs?: number | undefined;
}

/**
 * An election timeout that adapts to slow machines. It grows on evidence that a member is slow rather than dead:
 *
 * - This member's own tick was late.
 * - A peer's heartbeat, or its response to one, was late but did arrive.
 * - An election ended without a leader. The pre-vote before it has shown that a quorum is alive.
 *
 * Silence alone is not evidence, so a dead peer never extends the timeout.
 */
export class ElectionTimeout {
  readonly #limits: Limits;
  readonly #heartbeats = new Map<MemberId, { readonly term: number; readonly atMs: number }>();
  #ms: number;
  #tickMs: number | undefined;
  #term: number | undefined;
  /** Whether the current term began while this member ran, and has had no leader yet. */
  #isElecting = false;

  constructor(limits: Limits) {
    this.#limits = limits;
    this.#ms = limits.electionMs;
  }

  /** The current timeout in milliseconds. */
  get ms(): number {
    return this.#ms;
  }

  /** Must be called once in each heartbeat interval, with Raft's current term. */
  tick(nowMs: number, term: number, hasLeader: boolean): void {
    const elapsedMs = nowMs - (this.#tickMs ?? nowMs);
    this.#tickMs = nowMs;
    this.#ms = Math.max(this.#limits.electionMs, this.#ms * 0.5 ** (elapsedMs / HALF_LIFE_MS));
    this.#observeGap(elapsedMs);
    if (term > (this.#term ?? term)) {
      if (this.#isElecting) this.#growTo(this.#ms * FAILED_ELECTION_FACTOR);
      this.#isElecting = true;
    }
    this.#term = term;
    if (hasLeader) this.#isElecting = false;
  }

  /** Measures the gaps between the heartbeats of a leader, or between the responses of a follower. They are regular only within one term. */
  received({ type, from, term }: Pick<Message, "type" | "from" | "term">, nowMs: number): void {
    if (type !== "MsgHeartbeat" && type !== "MsgHeartbeatResp") return;
    const last = this.#heartbeats.get(from);
    if (last?.term === term) this.#observeGap(nowMs - last.atMs);
    this.#heartbeats.set(from, { term, atMs: nowMs });
  }

  /** Records a new connection with a peer. The gap before it was a restart or a partition, which says nothing about the peer's speed. */
  connected(peer: MemberId): void {
    this.#heartbeats.delete(peer);
  }

  #observeGap(gapMs: number): void {
    this.#growTo(MARGIN * (gapMs - this.#limits.heartbeatMs));
  }

  #growTo(wantedMs: number): void {
    this.#ms = Math.max(this.#ms, Math.min(wantedMs, this.#limits.maxElectionMs ?? 0));
  }
}
