import type { Message } from "@keelson/raft";
import type { MemberId } from "@keelson/types";

/** Records when the followers last answered their leader. */
export class QuorumContact {
  readonly #answeredMs = new Map<MemberId, number>();
  #term = 0;

  received({ type, from, term }: Pick<Message, "type" | "from" | "term">, nowMs: number): void {
    if ((type !== "MsgHeartbeatResp" && type !== "MsgAppResp") || term < this.#term) return;
    if (term > this.#term) this.#answeredMs.clear();
    this.#term = term;
    this.#answeredMs.set(from, nowMs);
  }

  /** Returns the latest time since which a quorum of `voters` has answered the leader of `term`. The leader counts itself. */
  lastMs(leader: MemberId, term: number, voters: readonly MemberId[], nowMs: number): number {
    const never = Number.NEGATIVE_INFINITY;
    const answeredMs = (id: MemberId) => (term === this.#term ? (this.#answeredMs.get(id) ?? never) : never);
    const latestFirst = voters.map((id) => (id === leader ? nowMs : answeredMs(id))).sort((a, b) => (a > b ? -1 : 1));
    return latestFirst[Math.floor(voters.length / 2)] ?? never;
  }
}
