import type { MemberId } from "@keelson/types";
import { encodeAnyConfChange } from "./codec/conf-change.ts";
import { type AnyConfChange, asV2, type ConfChange } from "./conf-change.ts";
import { type RaftConfig, resolveConfig } from "./config.ts";
import { broken, RaftUsageError } from "./errors.ts";
import { applyConfChange, restoreMembership } from "./membership.ts";
import { Raft } from "./raft.ts";
import { mustSync, type Ready, storageAppendResponse, storageApplyResponse, storageMessages } from "./ready.ts";
import { entriesBytes } from "./size.ts";
import { type BasicStatus, basicStatus, fullStatus, type Status } from "./status.ts";
import { step, tick } from "./step.ts";
import {
  type ConfState,
  EMPTY_HARD_STATE,
  type Entry,
  type HardState,
  isEmptyHardState,
  isLocalMessage,
  isLocalTarget,
  isResponseMessage,
  type Message,
  type MessageDraft,
  NO_BYTES,
  NONE,
  newMessage,
  type RaftState,
  type StepResult,
} from "./types.ts";

/** Result of a message. Dropped proposals are normal; the last three mean a faulty or unknown peer. */
export type StepOutcome = StepResult | "local-message" | "peer-not-found" | "malformed";

/** A member to start a new cluster with. */
export interface Peer {
  /** Id of the member; not 0. */
  readonly id: MemberId;
  /** Data for the application, in the membership change that adds the member. */
  readonly context?: Uint8Array;
}

/**
 * One node of a Raft cluster, without threads, time or I/O: the application passes messages and ticks to it, and does the work that
 * {@link ready} returns (upstream: rawnode.go).
 *
 * The loop is `ready` → store → send → apply → `advance`. With `asyncStorageWrites`, instead of storing and applying the
 * Ready, hand MsgStorageAppend and MsgStorageApply to the code that stores and applies, keep the order of each kind, deliver
 * their `responses` when done, and never call `advance`.
 */
export class RawNode {
  readonly #raft: Raft;
  readonly #async: boolean;
  // State at the last Ready.
  #lead: MemberId = NONE;
  #raftState: RaftState = "StateFollower";
  #hardState: HardState = EMPTY_HARD_STATE;
  /** Messages for the node itself, which `advance` delivers. */
  #onAdvance: Message[] = [];

  /** Returns the internal state, for the tests of this package. @internal */
  static raftOf(node: RawNode): Raft {
    return node.#raft;
  }

  /** @throws RaftConfigError */
  constructor(config: RaftConfig) {
    const resolved = resolveConfig(config);
    const r = new Raft(resolved);
    this.#raft = r;
    this.#async = resolved.asyncStorageWrites;
    const { hardState, confState } = resolved.storage.initialState();
    restoreMembership(r, confState, r.log.lastIndex(), () => {});
    if (hardState !== undefined && !isEmptyHardState(hardState)) r.loadHardState(hardState);
    if (resolved.applied > 0) r.log.appliedTo(resolved.applied, 0);
    r.becomeFollower(r.term, NONE);
    const peers = r.tracker.voterIds().map((id) => id.toString(16));
    const last = r.log.lastId();
    r.logger.info(
      `newRaft ${r.name} [peers: [${peers.join(",")}], term: ${r.term}, commit: ${r.log.committed}, applied: ${r.log.applied}, lastindex: ${last.index}, lastterm: ${last.term}]`,
    );
    this.#remember(r.hardState());
  }

  /**
   * Starts a new cluster with an empty log. All `peers` must call it with the same arguments. Alternatively, start all of them with a storage that
   * contains a snapshot with the membership, at an index above 1.
   * @throws RaftUsageError when there are no peers, or the log is not empty
   */
  bootstrap(peers: readonly Peer[]): void {
    const r = this.#raft;
    if (peers.length === 0) throw new RaftUsageError("must provide at least one peer to Bootstrap");
    if (r.log.lastIndex() !== 0) throw new RaftUsageError("can't bootstrap a nonempty Storage");
    // So that the first Ready contains the hard state.
    this.#hardState = EMPTY_HARD_STATE;
    r.becomeFollower(1, NONE);
    const changes = peers.map(
      ({ id, context }): ConfChange => ({
        type: "ConfChangeAddNode",
        nodeId: id,
        context: context ?? NO_BYTES,
        id: 0n,
      }),
    );
    r.log.append(changes.map((cc, i): Entry => ({ term: 1, index: i + 1, ...encodeAnyConfChange(cc) })));
    r.log.committed = peers.length;
    // Applied now, so that the node can campaign. The application also receives the changes as committed entries.
    for (const cc of changes) applyConfChange(r, asV2(cc));
  }

  /** Advances the node's clock by one tick. */
  tick(): void {
    tick(this.#raft);
  }

  /**
   * Replaces the configured `electionTick`, for an application that adapts it to slow machines. It also sets the period of a leader's quorum check.
   * Reads that are `lease-based` are safe only while no follower has a shorter timeout than its leader.
   * @throws RaftConfigError
   */
  setElectionTick(ticks: number): void {
    this.#raft.setElectionTick(ticks);
  }

  /** Starts an election now. */
  campaign(): void {
    step(this.#raft, newMessage("MsgHup", NONE));
  }

  /** Proposes data for the log. After `ok` the proposal can still get lost. */
  propose(data: Uint8Array): StepResult {
    return this.proposeMany([data]);
  }

  /** Proposes several entries, of which the log gets all or none. */
  proposeMany(data: readonly Uint8Array[]): StepResult {
    if (data.length === 0) return "ok";
    const m = newMessage("MsgProp", NONE);
    m.from = this.#raft.id;
    m.entries = data.map((d): Entry => ({ term: 0, index: 0, type: "EntryNormal", data: d }));
    return step(this.#raft, m);
  }

  /** Proposes a membership change. It takes effect when the application passes the committed entry to {@link applyConfChange}. */
  proposeConfChange(cc: AnyConfChange): StepResult {
    const m = newMessage("MsgProp", NONE);
    m.entries = [{ term: 0, index: 0, ...encodeAnyConfChange(cc) }];
    return step(this.#raft, m);
  }

  /**
   * Applies a committed membership change. Must be called for each of them, in order. An application may omit one if it does so on all nodes.
   * @param index of the change's entry. Required if the node receives messages while entries are being applied: the membership of a new snapshot
   *   may include the change already, which is then ignored
   * @returns the new membership, to be stored with the application's state
   * @throws ConfChangeError when the change is not valid; nothing was changed then
   */
  applyConfChange(cc: AnyConfChange, index = Number.POSITIVE_INFINITY): ConfState {
    if (index <= this.#raft.membershipIndex) return this.#raft.tracker.confState();
    return applyConfChange(this.#raft, asV2(cc));
  }

  /**
   * Handles a message from a peer, or a response from this node's storage. The transport must reject messages of peers that claim to be the
   * storage (`isLocalTarget(m.from)`).
   * @throws RaftDecodeError, ConfChangeError for an invalid membership change or snapshot; nothing was changed then
   */
  step(m: Message): StepOutcome {
    if (!isLocalTarget(m.from)) {
      if (isLocalMessage(m.type)) return "local-message";
      if (isResponseMessage(m.type) && this.#raft.tracker.get(m.from) === undefined) return "peer-not-found";
    }
    if (isMalformed(m)) return "malformed";
    return step(this.#raft, m);
  }

  /** Reports whether {@link ready} has anything to return. */
  hasReady(): boolean {
    const r = this.#raft;
    return (
      r.messages.length > 0 ||
      r.messagesAfterAppend.length > 0 ||
      r.log.unstable.hasNextEntries ||
      r.log.hasNextCommitted(!this.#async) ||
      r.readStates.length > 0 ||
      this.#softStateChanged() ||
      this.#hardStateChanged() ||
      r.log.unstable.nextSnapshot() !== undefined
    );
  }

  /** Returns the pending work. The application must do all of it; the next call returns only new work. */
  ready(): Ready {
    const r = this.#raft;
    const entries = r.log.unstable.nextEntries();
    const committedEntries = r.log.nextCommitted(!this.#async);
    const snapshot = r.log.unstable.nextSnapshot();
    const hardState = this.#hardStateChanged() ? r.hardState() : undefined;
    const work = {
      entries,
      committedEntries,
      ...(hardState === undefined ? undefined : { hardState }),
      ...(snapshot === undefined ? undefined : { snapshot }),
    };
    const rd: Ready = {
      ...work,
      ...(this.#softStateChanged() ? { softState: r.softState() } : undefined),
      readStates: r.readStates,
      messages: this.#outgoing(work),
      mustSync: mustSync(hardState ?? this.#hardState, this.#hardState, entries.length),
    };
    this.#accept(rd);
    return rd;
  }

  /** Records that the last Ready was stored, sent and applied. Not for asynchronous storage writes. */
  advance(_rd?: Ready): void {
    if (this.#async) broken("Advance must not be called when using AsyncStorageWrites");
    const steps = this.#onAdvance;
    this.#onAdvance = [];
    for (const m of steps) step(this.#raft, m);
  }

  /**
   * Asks for the index up to which a read must wait to be linearizable. The result is in `Ready.readStates`, with the
   * same `context`, which should be unique. It can get lost, so repeat the call after a timeout.
   */
  readIndex(context: Uint8Array): void {
    const m = newMessage("MsgReadIndex", NONE);
    m.entries = [{ term: 0, index: 0, type: "EntryNormal", data: context }];
    step(this.#raft, m);
  }

  /** Asks the leader to transfer its leadership to `transferee`. Proposals are dropped until that is done or an election timeout has passed. */
  transferLeader(transferee: MemberId): void {
    step(this.#raft, this.#about("MsgTransferLeader", transferee));
  }

  /** Makes a follower forget its leader, so that it can vote for another member. Ignored with lease-based reads. */
  forgetLeader(): void {
    step(this.#raft, newMessage("MsgForgetLeader", NONE));
  }

  /** Reports that the last message to `id` did not arrive. */
  reportUnreachable(id: MemberId): void {
    step(this.#raft, this.#about("MsgUnreachable", id));
  }

  /** Reports whether the snapshot that was sent to `id` arrived. Must be called for each MsgSnap. */
  reportSnapshot(id: MemberId, ok: boolean): void {
    const m = this.#about("MsgSnapStatus", id);
    m.reject = !ok;
    step(this.#raft, m);
  }

  /** Returns the number of committed entries that are not applied yet. */
  get unapplied(): number {
    const { committed, applied } = this.#raft.log;
    return committed - applied;
  }

  /** Whether this leader has not applied a membership change yet, and would drop the next one. */
  get hasPendingConfChange(): boolean {
    return this.#raft.pendingConfIndex > this.#raft.log.applied;
  }

  /** Returns term, role, leader and log positions. Cheap enough for each tick. */
  basicStatus(): BasicStatus {
    return basicStatus(this.#raft);
  }

  /** Returns the status with the membership, and on a leader with the progress of each member. */
  status(): Status {
    return fullStatus(this.#raft);
  }

  #about(type: "MsgTransferLeader" | "MsgUnreachable" | "MsgSnapStatus", id: MemberId): MessageDraft {
    const m = newMessage(type, NONE);
    m.from = id;
    return m;
  }

  #outgoing(work: Pick<Ready, "entries" | "hardState" | "snapshot" | "committedEntries">): readonly Message[] {
    const r = this.#raft;
    const out = r.messages;
    if (this.#async) {
      for (const m of storageMessages(r, work)) out.push(m);
    } else {
      for (const m of r.messagesAfterAppend) if (m.to !== r.id) out.push(m);
    }
    return out;
  }

  #accept(rd: Ready): void {
    const r = this.#raft;
    if (!this.#async) {
      if (this.#onAdvance.length > 0) broken("two accepted Ready structs without call to Advance");
      for (const m of r.messagesAfterAppend) if (m.to === r.id) this.#onAdvance.push(m);
      const appended = storageAppendResponse(r, rd.snapshot);
      if (appended !== undefined) this.#onAdvance.push(appended);
      if (rd.committedEntries.length > 0) this.#onAdvance.push(storageApplyResponse(r, rd.committedEntries));
    }
    if (rd.readStates.length > 0) r.readStates = [];
    r.messages = [];
    r.messagesAfterAppend = [];
    r.log.unstable.acceptInProgress();
    const last = rd.committedEntries.at(-1);
    if (last !== undefined) r.log.acceptApplying(last.index, entriesBytes(rd.committedEntries), !this.#async);
    this.#remember(rd.hardState);
  }

  #remember(hardState?: HardState): void {
    const r = this.#raft;
    this.#lead = r.lead;
    this.#raftState = r.state;
    if (hardState !== undefined) this.#hardState = hardState;
  }

  #softStateChanged(): boolean {
    return this.#raft.lead !== this.#lead || this.#raft.state !== this.#raftState;
  }

  #hardStateChanged(): boolean {
    const { term, vote, log } = this.#raft;
    const before = this.#hardState;
    return log.committed !== before.commit || term !== before.term || vote !== before.vote;
  }
}

/** Reports whether a message cannot be from a correct peer, and would damage the log or the node. */
function isMalformed(m: Message): boolean {
  if (m.type === "MsgApp") return !followsOn(m);
  if (m.type === "MsgProp") return m.entries.length === 0;
  return m.type === "MsgReadIndex" && m.entries.length !== 1;
}

/** Reports whether the entries of an append are consecutive, with ascending terms up to the leader's. */
function followsOn({ index, logTerm, term, entries }: Message): boolean {
  let before = logTerm;
  for (let i = 0; i < entries.length; i++) {
    const e = entries[i] as Entry;
    if (e.index !== index + 1 + i || e.term < before) return false;
    before = e.term;
  }
  return before <= term;
}
