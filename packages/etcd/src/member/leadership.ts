import type { SoftState } from "@keelson/raft";
import type { Clock, MemberId } from "@keelson/types";
import type { ServerConfig } from "../config.ts";
import { EtcdError } from "../core/errors.ts";
import { QuorumContact } from "../core/quorum-contact.ts";

/** Records the rounds of a loop that runs at least once in each heartbeat interval, to detect pauses of the process. */
class LoopRounds {
  #lastMs: number | undefined;
  #sinceMs = 0;

  /** Records a round. A gap of more than `gapMs` before it restarts the steady time. */
  record(nowMs: number, gapMs: number): void {
    if (this.#lastMs === undefined || nowMs - this.#lastMs > gapMs) this.#sinceMs = nowMs;
    this.#lastMs = nowMs;
  }

  /** Returns the time since the last round. */
  quietMs(nowMs: number): number {
    return this.#lastMs === undefined ? 0 : nowMs - this.#lastMs;
  }

  /** Returns how long the loop has run without a gap; 0 during one. */
  steadyMs(nowMs: number, gapMs: number): number {
    return this.quietMs(nowMs) > gapMs ? 0 : nowMs - this.#sinceMs;
  }
}

/** The leader as far as this member knows, and how certain it can be that it leads itself. */
export class Leadership {
  readonly contact = new QuorumContact();
  readonly #id: MemberId;
  readonly #clock: Clock;
  readonly #config: ServerConfig;
  readonly #rounds = new LoopRounds();
  readonly #waiting = new Set<() => void>();
  #isClosed = false;
  /** The result of the last `checkQuorum`. */
  #contactMs = Number.NEGATIVE_INFINITY;
  #soft: SoftState = { lead: 0n, raftState: "StateFollower" };

  constructor(id: MemberId, clock: Clock, config: ServerConfig) {
    this.#id = id;
    this.#clock = clock;
    this.#config = config;
  }

  /** The leader's id; 0 if none is known. */
  get leader(): MemberId {
    return this.#soft.lead;
  }

  /** Whether this member leads. False while its loop hangs in a write, since the others are about to elect another leader. */
  get isOwn(): boolean {
    const quietMs = this.#rounds.quietMs(this.#clock.monotonicMs());
    return this.#soft.raftState === "StateLeader" && quietMs < this.#config.electionMs;
  }

  /**
   * Whether this leader has had no pause, and no loss of contact, long enough for the others to elect another one. Otherwise only a quorum can confirm
   * it. This uses the configured election timeout, because the other members may not have extended theirs.
   */
  get isSteady(): boolean {
    const nowMs = this.#clock.monotonicMs();
    const { electionMs } = this.#config;
    const hasContact = nowMs - this.#contactMs < electionMs;
    return this.isOwn && hasContact && this.#rounds.steadyMs(nowMs, this.#gapMs) >= electionMs;
  }

  /** Returns the time at which a quorum last answered this leader, and keeps it for `isSteady`. */
  checkQuorum(term: number, voters: readonly MemberId[]): number {
    this.#contactMs = this.contact.lastMs(this.#id, term, voters, this.#clock.monotonicMs());
    return this.#contactMs;
  }

  /** Records a round of the member's loop. */
  recordRound(): void {
    this.#rounds.record(this.#clock.monotonicMs(), this.#gapMs);
  }

  /** Takes over Raft's current state, and returns what has changed. */
  update(soft: SoftState): { readonly isDeposed: boolean; readonly isNewLeader: boolean } {
    const before = this.#soft;
    this.#soft = soft;
    if (soft.lead !== before.lead && soft.lead !== 0n) this.#wakeAll();
    return {
      isDeposed: before.raftState === "StateLeader" && soft.raftState !== "StateLeader",
      isNewLeader: soft.lead !== before.lead,
    };
  }

  /** Resolves with true once a leader is known, or with false after `timeoutMs` and when the member stops. */
  async waitForAny(timeoutMs: number): Promise<boolean> {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    while (this.leader === 0n) {
      if (this.#clock.monotonicMs() >= deadlineMs || this.#isClosed) return false;
      await this.#changed(deadlineMs);
    }
    return true;
  }

  /** Resolves when `target` leads. @throws EtcdError ERR_TIMEOUT after `timeoutMs`, and when the member stops */
  async waitFor(target: MemberId, timeoutMs: number): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    while (this.leader !== target) {
      if (this.#clock.monotonicMs() >= deadlineMs || this.#isClosed) throw new EtcdError("ERR_TIMEOUT");
      await this.#changed(deadlineMs);
    }
  }

  /** Returns the result of `work`, or undefined as soon as another leader is elected or the member stops. */
  unlessChanged<T>(work: Promise<T>): Promise<T | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<T | undefined>();
    const changed = () => resolve(undefined);
    this.#waiting.add(changed);
    work.then(resolve, reject);
    return promise.finally(() => this.#waiting.delete(changed));
  }

  /** Ends all waiting: the member stops. */
  close(): void {
    this.#isClosed = true;
    this.#wakeAll();
  }

  /** Resolves when the leader changes, and at `deadlineMs`. */
  #changed(deadlineMs: number): Promise<void> {
    return new Promise((resolve) => {
      const done = () => {
        timer[Symbol.dispose]();
        this.#waiting.delete(done);
        resolve();
      };
      const timer = this.#clock.after(Math.max(0, deadlineMs - this.#clock.monotonicMs()), done);
      this.#waiting.add(done);
    });
  }

  #wakeAll(): void {
    for (const done of Array.from(this.#waiting)) done();
  }

  get #gapMs(): number {
    return 3 * this.#config.heartbeatMs;
  }
}

/** Returns upstream's words for a change of the leader (raft/node.go), for which scripts search the log. 0 is no leader. */
export function describeLeaderChange(before: MemberId, after: MemberId): string {
  if (after === 0n) return `lost leader ${before.toString(16)}`;
  if (before === 0n) return `elected leader ${after.toString(16)}`;
  return `changed leader from ${before.toString(16)} to ${after.toString(16)}`;
}
