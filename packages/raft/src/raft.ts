import type { MemberId, Random } from "@keelson/types";
import { hexId } from "@keelson/types";
import { checkElectionTick, type ResolvedConfig } from "./config.ts";
import { broken } from "./errors.ts";
import { RaftLog } from "./log.ts";
import type { RaftLogger } from "./logger.ts";
import { ReadOnly } from "./read-only.ts";
import { payloadBytes } from "./size.ts";
import { ProgressTracker } from "./tracker/tracker.ts";
import {
  type Entry,
  type HardState,
  type Message,
  type MessageDraft,
  type MessageType,
  NO_BYTES,
  NONE,
  newMessage,
  type RaftState,
  type ReadState,
  type SoftState,
} from "./types.ts";

/** Messages with the term of a campaign, which for a pre-vote is not this node's. */
const HAS_CAMPAIGN_TERM: ReadonlySet<MessageType> = new Set(["MsgVote", "MsgVoteResp", "MsgPreVote", "MsgPreVoteResp"]);

/**
 * The state of one node, and the transitions between roles. `step-*.ts` handle the messages of each role. Internal: applications use `RawNode`
 * (upstream: raft.go).
 */
export class Raft {
  readonly id: MemberId;
  /** `id` in log lines. */
  readonly name: string;
  readonly logger: RaftLogger;
  readonly log: RaftLog;
  readonly config: ResolvedConfig;
  readonly #random: Random;

  term = 0;
  vote: MemberId = NONE;
  state: RaftState = "StateFollower";
  lead: MemberId = NONE;
  isLearner = false;
  tracker: ProgressTracker;
  /** Index of the snapshot from which the membership was restored. It includes all changes up to that index. */
  membershipIndex = 0;

  /** Messages to send at once. */
  messages: Message[] = [];
  /** Messages to send when the votes and entries that they report are on disk, including acknowledgements to this node itself. */
  messagesAfterAppend: Message[] = [];
  readStates: ReadState[] = [];

  /** The member that leadership is being transferred to (thesis 3.10). */
  leadTransferee: MemberId = NONE;
  /** A membership change is refused until this index is applied. */
  pendingConfIndex = 0;
  /** Lower estimate of the unapplied payload in a leader's log. */
  uncommittedBytes = 0;
  readOnly: ReadOnly;
  /** Reads that arrived before this leader has committed an entry of its term. */
  pendingReads: Message[] = [];

  /** Ticks since the last message of a leader; on a leader, ticks since the last check of the quorum. */
  electionElapsed = 0;
  heartbeatElapsed = 0;
  /** The election timeout in ticks. It starts with the configured value. */
  electionTick: number;
  /** Random number in [electionTick, 2 * electionTick), drawn again at each change of role. */
  randomizedElectionTimeout = 0;

  constructor(config: ResolvedConfig) {
    this.id = config.id;
    this.name = hexId(config.id);
    this.config = config;
    this.electionTick = config.electionTick;
    this.logger = config.logger;
    this.#random = config.random;
    this.log = new RaftLog(config.storage, config.logger, config.maxCommittedSizePerReady);
    this.tracker = this.newTracker();
    this.readOnly = new ReadOnly(config.readOnlyOption);
  }

  newTracker(): ProgressTracker {
    return new ProgressTracker(this.config.maxInflightMsgs, this.config.maxInflightBytes);
  }

  softState(): SoftState {
    return { lead: this.lead, raftState: this.state };
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed };
  }

  /** Restores the state stored before a restart. */
  loadHardState({ term, vote, commit }: HardState): void {
    if (commit < this.log.committed || commit > this.log.lastIndex()) {
      broken(`${this.name} state.commit ${commit} is out of range [${this.log.committed}, ${this.log.lastIndex()}]`);
    }
    this.log.committed = commit;
    this.term = term;
    this.vote = vote;
  }

  /**
   * Queues a message. Votes and acknowledgements of entries are sent after the state that they promise is on disk (thesis 3.8). So are rejections:
   * they are rare, and may depend on unwritten state as well.
   */
  send(m: MessageDraft): void {
    if (m.from === NONE) m.from = this.id;
    if (HAS_CAMPAIGN_TERM.has(m.type)) {
      if (m.term === 0) broken(`term should be set when sending ${m.type}`);
    } else {
      if (m.term !== 0) broken(`term should not be set when sending ${m.type} (was ${m.term})`);
      // Forwarded proposals and read requests are valid in any term.
      if (m.type !== "MsgProp" && m.type !== "MsgReadIndex") m.term = this.term;
    }
    if (m.type === "MsgAppResp" || m.type === "MsgVoteResp" || m.type === "MsgPreVoteResp") {
      this.messagesAfterAppend.push(m);
      return;
    }
    if (m.to === this.id) broken(`message should not be self-addressed when sending ${m.type}`);
    this.messages.push(m);
  }

  /** Forwards a copy of a message to the leader. */
  forward(m: Message): void {
    this.send({ ...m, to: this.lead, term: 0 });
  }

  becomeFollower(term: number, lead: MemberId): void {
    this.#reset(term);
    this.lead = lead;
    this.state = "StateFollower";
    this.logger.info(`${this.name} became follower at term ${this.term}`);
  }

  becomeCandidate(): void {
    if (this.state === "StateLeader") broken("invalid transition [leader -> candidate]");
    this.#reset(this.term + 1);
    this.vote = this.id;
    this.state = "StateCandidate";
    this.logger.info(`${this.name} became candidate at term ${this.term}`);
  }

  /** Changes neither the term nor the vote. */
  becomePreCandidate(): void {
    if (this.state === "StateLeader") broken("invalid transition [leader -> pre-candidate]");
    this.tracker.resetVotes();
    this.lead = NONE;
    this.state = "StatePreCandidate";
    this.logger.info(`${this.name} became pre-candidate at term ${this.term}`);
  }

  becomeLeader(): void {
    if (this.state === "StateFollower") broken("invalid transition [follower -> leader]");
    this.#reset(this.term);
    this.lead = this.id;
    this.state = "StateLeader";
    const own = this.tracker.get(this.id) ?? broken(`${this.name} became leader outside the configuration`);
    own.becomeReplicate();
    own.recentActive = true;
    // The tail of the log may contain a membership change. Waiting until it is applied is safe, and faster than a search.
    this.pendingConfIndex = this.log.lastIndex();
    const empty: Entry = { term: 0, index: 0, type: "EntryNormal", data: NO_BYTES };
    if (!this.appendEntries([empty])) broken("empty entry was dropped");
    this.logger.info(`${this.name} became leader at term ${this.term}`);
  }

  /** Appends proposals to a leader's log with its term. Returns false if the unapplied payload would exceed its limit. */
  appendEntries(proposals: readonly Entry[]): boolean {
    const size = payloadBytes(proposals);
    // Accepts a proposal of any size if nothing else is unapplied. Also accepts all empty ones, with which a new leader starts and a joint
    // configuration is left.
    if (this.uncommittedBytes > 0 && size > 0 && this.uncommittedBytes + size > this.config.maxUncommittedEntriesSize) {
      this.logger.warn(
        `${this.name} appending new entries to log would exceed uncommitted entry size limit; dropping proposal`,
      );
      return false;
    }
    this.uncommittedBytes += size;
    const first = this.log.lastIndex() + 1;
    const entries: Entry[] = [];
    for (let i = 0; i < proposals.length; i++) {
      const { type, data } = proposals[i] as Entry;
      entries.push({ term: this.term, index: first + i, type, data });
    }
    // The leader acknowledges its own entries when they are on disk, like a follower.
    const ack = newMessage("MsgAppResp", this.id);
    ack.index = this.log.append(entries);
    this.send(ack);
    return true;
  }

  /** Records that entries with a payload of `bytes` were committed. */
  reduceUncommitted(bytes: number): void {
    this.uncommittedBytes = Math.max(0, this.uncommittedBytes - bytes);
  }

  /** Reports whether this node may become the leader: it is a voter without a snapshot to apply. */
  get promotable(): boolean {
    const own = this.tracker.get(this.id);
    return own !== undefined && !own.isLearner && this.log.unstable.snapshot === undefined;
  }

  get pastElectionTimeout(): boolean {
    return this.electionElapsed >= this.randomizedElectionTimeout;
  }

  /** Changes the election timeout, including the one that is running. */
  setElectionTick(ticks: number): void {
    checkElectionTick(ticks, this.config.heartbeatTick);
    if (ticks === this.electionTick) return;
    this.electionTick = ticks;
    this.#randomizeElectionTimeout();
  }

  #randomizeElectionTimeout(): void {
    this.randomizedElectionTimeout = this.electionTick + this.#random.below(this.electionTick);
  }

  abortLeaderTransfer(): void {
    this.leadTransferee = NONE;
  }

  /** Reports whether this leader has committed an entry of its term. Before that it may not know the latest commit index (paper 8). */
  get committedInCurrentTerm(): boolean {
    return this.log.termOrZero(this.log.committed) === this.term;
  }

  #reset(term: number): void {
    if (this.term !== term) {
      this.term = term;
      this.vote = NONE;
    }
    this.lead = NONE;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    this.#randomizeElectionTimeout();
    this.abortLeaderTransfer();
    this.tracker.resetVotes();
    const last = this.log.lastIndex();
    this.tracker.visit((id, pr) => {
      pr.reset(id === this.id ? last : 0, last + 1, this.tracker.newInflights());
    });
    this.pendingConfIndex = 0;
    this.uncommittedBytes = 0;
    this.readOnly = new ReadOnly(this.readOnly.option);
  }
}
