import { fromBinary } from "@bufbuild/protobuf";
import { InternalRaftRequestSchema } from "@keelson/proto";
import { decodeLogEntry } from "@keelson/proto/fast";
import { confChangeOf, type Entry, encodeConfState, type Snapshot } from "@keelson/raft";
import { deleteRangeInParts, type KvStore, type WriteOp } from "@keelson/storage";
import { assert, type Clock, type Logger, type MemberId } from "@keelson/types";
import type { Access } from "../auth/access.ts";
import type { ServerConfig } from "../config.ts";
import { removedError } from "../core/errors.ts";
import { generationPrefix, META, text } from "../core/keys.ts";
import type { LeaseClock } from "../core/lease-clock.ts";
import { decodeNumber } from "../core/records.ts";
import type { StateMachine } from "../core/state-machine.ts";
import type { PeerTransport } from "../transport/port.ts";
import { AppliedStore, type TakenChanges } from "./applied-store.ts";
import { type ConfChanges, changeMembers } from "./conf-changes.ts";
import type { LinearReads } from "./linear-reads.ts";
import type { LogWriter } from "./log-writer.ts";
import { decodeMemberChange } from "./member-change.ts";
import type { MemberEvents } from "./member-events.ts";
import type { Proposals } from "./proposals.ts";
import type { RaftDriver } from "./raft-driver.ts";
import type { SlowApplies } from "./slow-applies.ts";
import { type LoadedMember, loadState } from "./state-loader.ts";

/** Number of records that one step of a scheduled compaction visits, and the pause between two steps. */
const SCRUB_RECORDS = 100;
const SCRUB_PAUSE_MS = 1;
/** Size from which applied changes are written at once, instead of with the next batch of the log. */
const FLUSH_BYTES = 1024 * 1024;
/** Size of unfinished writes of applied state from which applying waits for them. */
const PENDING_BYTES_MAX = 64 * 1024 * 1024;

/** The replicated state at present. A snapshot of the leader replaces it. */
export interface CurrentState {
  state: StateMachine;
}

interface Deps {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly leaseClock: LeaseClock;
  readonly logger: Logger;
  readonly store: KvStore;
  readonly transport: PeerTransport;
  readonly events: MemberEvents;
  readonly proposals: Proposals;
  readonly confChanges: ConfChanges;
  readonly access: Access;
  readonly writer: LogWriter;
  readonly slowApplies: SlowApplies;
  readonly driver: RaftDriver;
  readonly reads: LinearReads;
  readonly current: CurrentState;
}

/**
 * Applies the log's entries to the replicated state, sequentially and within the Raft loop, and reports the outcome of each entry to
 * the request that proposed it.
 */
export class Replica implements Disposable {
  readonly #deps: Deps;
  readonly #id: MemberId;
  readonly #loadedCommit: number;
  #applied: AppliedStore;
  #term: number;
  #scrubTimer: Disposable | undefined;
  #storing: Promise<void> | undefined;

  constructor(deps: Deps, loaded: LoadedMember) {
    this.#deps = deps;
    this.#id = loaded.identity.memberId;
    this.#loadedCommit = loaded.hardState.commit;
    this.#applied = loaded.applied;
    this.#term = loaded.state.applied.term;
  }

  get state(): StateMachine {
    return this.#deps.current.state;
  }

  /** The term of the latest entry applied. */
  get term(): number {
    return this.#term;
  }

  /** Generation of the state in the store; each snapshot from a leader starts a new one. */
  get generation(): number {
    return this.#applied.generation;
  }

  /** Applies committed entries, in order. Returns a promise to wait for if the store cannot keep up. */
  apply(entries: readonly Entry[]): Promise<void> | undefined {
    for (const entry of entries) this.#apply(entry);
    return this.#flushIfMany();
  }

  /** Takes what is applied and not yet in the store, for the next batch of the log. */
  take(): TakenChanges | undefined {
    return this.#applied.take();
  }

  /** Whether records of a large delete are not in the store yet. */
  get hasRuns(): boolean {
    return this.#applied.hasRuns;
  }

  /**
   * Writes everything that is applied and not yet in the store, without an fsync. Resolves when the store has all of it, including
   * changes that an earlier batch contains.
   */
  flush(): Promise<void> {
    for (let part = this.#storePart(); part !== undefined; ) part = this.#storePart();
    return this.#deps.writer.written;
  }

  /** As {@link flush}, but writes a large delete in parts, so that writes of the log can go between them. */
  store(): Promise<void> {
    if (this.#applied.hasRuns) this.#storing ??= this.#storeRuns();
    return this.#storing ?? this.#storePart() ?? Promise.resolve();
  }

  #storePart(): Promise<void> | undefined {
    const taken = this.#applied.take();
    return taken === undefined ? undefined : this.#deps.writer.store(taken);
  }

  async #storeRuns(): Promise<void> {
    try {
      while (this.#applied.hasRuns) await this.#storePart();
    } catch {
      // `LogWriter` ends the member when a write fails.
    } finally {
      this.#storing = undefined;
    }
  }

  /** Schedules the next step of a compaction that has not deleted all its records yet. */
  scrubSoon(): void {
    if (!this.state.mvcc.scrubbing) return;
    this.#scrubTimer ??= this.#deps.clock.after(SCRUB_PAUSE_MS, () => {
      this.#scrubTimer = undefined;
      this.#deps.driver.call(() => this.#scrub());
    });
  }

  /** Accepts a snapshot of the leader. Returns the operations for the batch that restarts the log; `done` loads the state after it. */
  replace(snapshot: Snapshot): { ops: readonly WriteOp[]; done: () => Promise<void> } {
    const generation = decodeNumber(snapshot.data);
    assert(generation > this.generation, "a snapshot is newer than the state", { generation });
    const current: WriteOp = { type: "put", key: META.generation, value: text(String(generation)) };
    return { ops: [current], done: () => this.#install(generation) };
  }

  [Symbol.dispose](): void {
    this.#scrubTimer?.[Symbol.dispose]();
  }

  #apply(entry: Entry): void {
    const { events, proposals, clock, leaseClock, slowApplies } = this.#deps;
    if (entry.term > this.#term) this.#firstOfTerm(entry.term);
    const at = { index: entry.index, term: entry.term };
    if (entry.type !== "EntryNormal") return this.#applyConfChange(entry);
    if (entry.data.length === 0) {
      this.state.advance(at); // the first entry of a new leader
      return this.#promoteIfLeader(entry);
    }
    const request =
      proposals.find(entry.data) ?? decodeLogEntry(entry.data) ?? fromBinary(InternalRaftRequestSchema, entry.data);
    const startMs = clock.monotonicMs();
    const outcome = this.state.apply(request, at, leaseClock.read(startMs));
    const tookMs = clock.monotonicMs() - startMs;
    events.onRequest?.(request, outcome, tookMs);
    slowApplies.onRequest(tookMs, request, outcome);
    if (outcome.changes !== undefined) events.onChanges?.(outcome.changes);
    // Tokens that were in the log before this start have expired.
    else if (outcome.error === undefined && entry.index > this.#loadedCommit) {
      this.#deps.access.applied(request, outcome.response);
    }
    if (outcome.v2 !== undefined) events.onV2Changes?.(outcome.v2.changes);
    if (request.alarm !== undefined) events.onAlarms?.(this.state.alarms.list());
    if (request.header !== undefined) proposals.finish(request.header.ID, outcome);
    if (request.compaction !== undefined && outcome.error === undefined) this.scrubSoon();
  }

  #firstOfTerm(term: number): void {
    this.#term = term;
    this.#deps.proposals.leaderChanged(term);
    this.#deps.confChanges.leaderChanged(term);
  }

  /** Promotes the lessor once an entry of this leader's own term is applied: no revocation by an earlier leader can follow it. */
  #promoteIfLeader(entry: Entry): void {
    const { raftState, term } = this.#deps.driver.node.basicStatus();
    if (raftState !== "StateLeader" || term !== entry.term) return;
    // A later empty entry replaces a membership change that Raft refused; it must not restart the clock of the leases.
    if (this.state.lessor.primary) return;
    const { clock, config, leaseClock } = this.#deps;
    this.state.lessor.promote(leaseClock.read(clock.monotonicMs()), config.electionMs);
  }

  #applyConfChange(entry: Entry): void {
    const cc = confChangeOf(entry);
    assert(cc !== undefined, "a configuration change can be decoded", { index: entry.index });
    const { id, change } = decodeMemberChange(cc);
    const outcome = changeMembers(this.state, change);
    // All members refuse the same changes, so none of them passes those to Raft.
    if (outcome.error === undefined) {
      const confState = this.#deps.driver.node.applyConfChange(cc);
      this.state.setConfState(confState, encodeConfState(confState));
    }
    this.state.advance({ index: entry.index, term: entry.term });
    this.#setPeers();
    this.#deps.confChanges.finish(id, outcome);
    if (this.state.members.isRemoved(this.#id)) this.#removed();
  }

  #removed(): void {
    const { clock, config, driver } = this.#deps;
    // The other members need this member's acknowledgement of the entry first.
    clock.after(config.electionMs, () => driver.fail(removedError(this.#id)));
  }

  #setPeers(): void {
    this.#deps.transport.setPeers(this.state.members.list().filter((m) => m.id !== this.#id));
  }

  /** Writes applied changes if there are many; otherwise they go along with the next batch of the log. */
  #flushIfMany(): Promise<void> | undefined {
    if (this.#applied.dirtyBytes < FLUSH_BYTES) return undefined;
    const written = this.store();
    return this.#applied.pendingBytes > PENDING_BYTES_MAX ? written : undefined;
  }

  #scrub(): void {
    const { mvcc } = this.state;
    if (!mvcc.scrubbing) return;
    const { clock, events, logger } = this.#deps;
    const startMs = clock.monotonicMs();
    const { done, deleted } = mvcc.scrub(SCRUB_RECORDS);
    events.onScrub?.({ deleted, ms: clock.monotonicMs() - startMs, done, wallMs: clock.wallMs() });
    void this.#flushIfMany();
    if (mvcc.scrubbing) this.scrubSoon();
    else logger.info("finished scheduled compaction", { "compact-revision": mvcc.compactRevision });
  }

  async #install(generation: number): Promise<void> {
    const { events, store, access, proposals, reads, logger, driver, current } = this.#deps;
    const before = this.generation;
    events.onInstalling?.(true);
    this.#applied = new AppliedStore(store, generation);
    const state = await loadState(store, this.#applied, this.state);
    current.state = state;
    this.#term = state.applied.term;
    access.stateReplaced();
    proposals.leaderChanged(state.applied.term + 1);
    this.#setPeers();
    if (state.members.isRemoved(this.#id)) this.#removed();
    reads.applied(state.applied.index);
    const obsolete = { gte: generationPrefix(before), lt: generationPrefix(generation) };
    deleteRangeInParts(store, obsolete, { sync: false }).catch((error: unknown) => driver.fail(error));
    events.onStateReplaced?.(state);
    events.onInstalling?.(false);
    this.scrubSoon();
    logger.info("applied snapshot", { index: state.applied.index, term: state.applied.term });
  }
}
