/** A pending linearizable read. */
export interface WaitingRead {
  readonly deadlineMs: number;
  /** Called when everything acknowledged before the read started is applied. */
  readonly ready: () => void;
  readonly failed: (why: "timeout" | "timeout-applying") => void;
}

interface Round {
  readonly id: number;
  readonly reads: WaitingRead[];
  sentMs: number;
  /** Time after `sentMs` at which the round is repeated. */
  retryMs: number;
  /** Index that must be applied; set when a quorum has confirmed the leader. */
  index: number | undefined;
}

/** Timeout of a round, after which it is repeated: its message may be lost (upstream: readIndexRetryTime). It doubles with each repetition. */
export const READ_RETRY_MS = 500;
const READ_RETRY_MAX_MS = 2_000;

/**
 * Shares ReadIndex rounds between reads. Reads that arrive during a round all join the next one. A read must not join a round that
 * started before it, or it could miss a write acknowledged in between.
 */
export class ReadRounds {
  #waiting: WaitingRead[] = [];
  #asking: Round | undefined;
  /** Confirmed reads whose index is not applied yet, ordered by index. */
  #applying: Round[] = [];
  #lastId: number;

  /** @param firstId must differ between runs of a member, so that a late response to an earlier run is ignored */
  constructor(firstId: number) {
    this.#lastId = firstId;
  }

  get pending(): number {
    return this.#waiting.length + (this.#asking?.reads.length ?? 0);
  }

  add(read: WaitingRead): void {
    this.#waiting.push(read);
  }

  /** Returns the id of a new round, if reads are waiting and none is running. */
  next(nowMs: number): number | undefined {
    if (this.#asking !== undefined) {
      if (nowMs - this.#asking.sentMs < this.#asking.retryMs) return undefined;
      this.#asking.retryMs = Math.min(2 * this.#asking.retryMs, READ_RETRY_MAX_MS);
      this.#asking.sentMs = nowMs;
      return this.#asking.id;
    }
    if (this.#waiting.length === 0) return undefined;
    this.#asking = {
      id: ++this.#lastId,
      reads: this.#waiting,
      sentMs: nowMs,
      retryMs: READ_RETRY_MS,
      index: undefined,
    };
    this.#waiting = [];
    return this.#asking.id;
  }

  /** Handles the response to the round `id`. Late responses and those to other members are ignored. */
  confirmed(id: number, index: number, appliedIndex: number): void {
    const round = this.#asking;
    if (round === undefined || round.id !== id) return;
    this.#asking = undefined;
    round.index = index;
    this.#applying.push(round);
    this.applied(appliedIndex);
  }

  /** Completes the reads whose index is applied. */
  applied(index: number): void {
    while (this.#applying.length > 0 && (this.#applying[0]?.index as number) <= index) {
      for (const read of (this.#applying.shift() as Round).reads) read.ready();
    }
  }

  /**
   * Moves the reads of the running round to the next one, because the old leader may never respond. That is always correct: a later round
   * only covers more writes. (Upstream fails the reads with "leader changed", and the client retries.)
   */
  leaderChanged(): void {
    if (this.#asking === undefined) return;
    this.#waiting = [...this.#asking.reads, ...this.#waiting];
    this.#asking = undefined;
  }

  /** Fails reads past their deadline. */
  expire(nowMs: number): void {
    const split = (reads: WaitingRead[], why: "timeout" | "timeout-applying") => {
      const late = reads.filter((r) => r.deadlineMs <= nowMs);
      if (late.length === 0) return reads;
      for (const read of late) read.failed(why);
      return reads.filter((r) => r.deadlineMs > nowMs);
    };
    this.#waiting = split(this.#waiting, "timeout");
    if (this.#asking !== undefined) {
      const reads = split(this.#asking.reads, "timeout");
      this.#asking = reads.length === 0 ? undefined : { ...this.#asking, reads };
    }
    this.#applying = this.#applying
      .map((round) => ({ ...round, reads: split(round.reads, "timeout-applying") }))
      .filter((round) => round.reads.length > 0);
  }

  /** Removes and returns all reads, when the member stops. */
  clear(): WaitingRead[] {
    const all = [...this.#waiting, ...(this.#asking?.reads ?? []), ...this.#applying.flatMap((r) => r.reads)];
    this.#waiting = [];
    this.#asking = undefined;
    this.#applying = [];
    return all;
  }
}
