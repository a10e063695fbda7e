import type { RawNode } from "@keelson/raft";
import { type Clock, hexId, type LeaseId, type Logger, type MemberId } from "@keelson/types";
import type { Access } from "../auth/access.ts";
import type { Caller } from "../auth/caller.ts";
import type { ServerConfig } from "../config.ts";
import type { ApplyOutcome } from "../core/apply.ts";
import { EtcdError, MemberFailedError, removedError } from "../core/errors.ts";
import type { GrowingRequest } from "../core/quota.ts";
import type { StateMachine } from "../core/state-machine.ts";
import type { StateView } from "../core/state-view.ts";
import type { PeerGate } from "../peers/peer-gate.ts";
import type { PeerStats } from "../peers/peer-stats.ts";
import type { PeerHandler, PeerTransport } from "../transport/port.ts";
import { openUpstreamSnapshot, type UpstreamSnapshot } from "../upstream/upstream-snapshot.ts";
import type { MemberEvents } from "./member-events.ts";
import { createParts, type MemberDeps, type MemberParts } from "./parts.ts";
import type { Proposals } from "./proposals.ts";
import type { Requests } from "./requests.ts";
import type { SlowApplies } from "./slow-applies.ts";
import type { LoadedMember } from "./state-loader.ts";

/** Decisions of the parts that are built on a member. */
export interface MemberHooks {
  /** Answers a request of another member. */
  readonly answerPeer: PeerHandler["onRequest"];
  /** Refuses requests for which there is no space. @throws EtcdError */
  readonly admit: (request: GrowingRequest) => void;
}

/**
 * One member of the cluster, as services see it: they change the replicated state through `propose`, and read `view` after
 * `readIndex`. The parts that do the work are in `member/`.
 */
export class Member {
  readonly id: MemberId;
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly transport: PeerTransport;
  readonly access: Access;
  readonly proposals: Proposals;
  readonly peerStats: PeerStats;
  readonly peerGate: PeerGate;
  readonly slowApplies: SlowApplies;
  readonly #store: MemberDeps["store"];
  readonly #events: MemberEvents;
  readonly #bootstrapPeers: LoadedMember["identity"]["bootstrapPeers"];
  readonly #parts: MemberParts;
  readonly #requests: Requests;

  constructor(deps: MemberDeps, loaded: LoadedMember, events: MemberEvents) {
    this.config = deps.config;
    this.clock = deps.clock;
    this.logger = deps.logger;
    this.transport = deps.transport;
    this.#store = deps.store;
    this.#events = events;
    this.#bootstrapPeers = loaded.identity.bootstrapPeers;
    const onFailure = (cause: unknown) => this.#fail(cause);
    this.#parts = createParts(deps, { loaded, events, timeoutMs: this.requestTimeoutMs, onFailure });
    this.#requests = this.#parts.requests;
    this.id = this.#parts.id;
    this.access = this.#parts.access;
    this.proposals = this.#parts.proposals;
    this.peerStats = this.#parts.peerStats;
    this.peerGate = this.#parts.peerGate;
    this.slowApplies = this.#parts.slowApplies;
  }

  start({ answerPeer, admit }: MemberHooks): void {
    const { driver, heartbeat, loop, peerHandler, replica } = this.#parts;
    const { members, confState, clusterId } = this.state;
    this.#requests.start(admit);
    this.transport.start({ ...peerHandler, onRequest: answerPeer }, { clusterId, memberId: this.id });
    this.transport.setPeers((members.size > 0 ? members.list() : this.#bootstrapPeers).filter((m) => m.id !== this.id));
    heartbeat.start();
    loop.start();
    if (members.isRemoved(this.id)) driver.fail(removedError(this.id));
    // The only voter need not wait for an election timeout.
    if (confState.voters.length === 1 && confState.voters[0] === this.id) driver.call(() => driver.node.campaign());
    replica.scrubSoon();
  }

  async stop(): Promise<void> {
    const { loop, peerGate, replica } = this.#parts;
    this.#halt();
    await loop.stop();
    await this.transport.stop();
    await replica.flush().catch(() => undefined);
    await peerGate.save().catch(() => undefined);
  }

  get stopped(): boolean {
    return this.#requests.isClosed;
  }

  // The replicated state.

  /** The replicated state, for services to read. */
  get view(): StateView {
    return this.#parts.replica.state;
  }

  /** The state machine itself, for tests and simulators that look at all of it. */
  get state(): StateMachine {
    return this.#parts.replica.state;
  }

  /** Whether this member's data is known to be corrupt; then it serves none of it. */
  get isCorrupt(): boolean {
    return this.#parts.integrity.isCorrupt;
  }

  /** The first damage found in this member's own data since it started. */
  get damage(): unknown {
    return this.#parts.integrity.damage;
  }

  /** Records that stored data is not what was written. */
  reportDamage(error: unknown): void {
    this.#parts.integrity.report(error);
  }

  /** Runs a read of the state for a client, unless the data is corrupt. @throws EtcdError */
  read<T>(fn: () => T): T {
    if (this.stopped) throw new EtcdError("ERR_STOPPED");
    return this.#parts.integrity.read(fn);
  }

  /** Runs a read of keys, which may be asynchronous, and reports its duration to the metrics. */
  timedRange<T>(read: () => T | Promise<T>): T | Promise<T> {
    const startMs = this.nowMs();
    const took = (ok: boolean) => this.#events.onRange?.(this.nowMs() - startMs, ok);
    try {
      const result = read();
      if (result instanceof Promise) {
        result.then(
          () => took(true),
          () => took(false),
        );
      } else took(true);
      return result;
    } catch (error) {
      took(false);
      throw error;
    }
  }

  /** Opens the current state as a database of upstream etcd. @throws SnapshotError */
  async upstreamSnapshot(): Promise<UpstreamSnapshot> {
    // Writes acknowledged before the call must be in the snapshot.
    await this.#parts.replica.flush();
    return openUpstreamSnapshot(this.#store, this.#parts.replica.generation, this.logger);
  }

  /** Reclaims the disk space of deleted keys. `writtenBy` is the last log entry that may hold them. Never rejects. */
  reclaimRoom(writtenBy: number): Promise<void> {
    return this.#parts.retention.reclaim(writtenBy);
  }

  // Requests.

  /** How long a request may take (upstream: ServerConfig.ReqTimeout). */
  get requestTimeoutMs(): number {
    return 5_000 + 2 * this.config.electionMs;
  }

  /**
   * Proposes a request and returns the outcome of applying it. After a timeout or the loss of the leader it is unknown whether
   * the request took effect, as the error's text explains. Permissions are checked when it is applied.
   * @param caller the `CallContext` of the client's call, or `ITSELF`
   * @throws EtcdError
   */
  propose(request: Parameters<Requests["propose"]>[0], caller: Caller): Promise<ApplyOutcome> {
    return this.#requests.propose(request, caller);
  }

  /** Proposes a change of Raft's membership and returns the outcome of applying it. @throws EtcdError */
  proposeConfChange(...change: Parameters<Requests["proposeConfChange"]>): Promise<ApplyOutcome> {
    return this.#requests.proposeConfChange(...change);
  }

  /** Resolves when this member has applied everything acknowledged before the call. @throws EtcdError */
  readIndex(): Promise<void> {
    return this.#parts.reads.wait();
  }

  /** Renews a lease, as the leader. */
  renewLease(id: LeaseId): ReturnType<StateMachine["lessor"]["renew"]> {
    return this.state.lessor.renew(id, this.leaseNowMs());
  }

  /** Reads the clock by which leases expire. */
  leaseNowMs(): number {
    return this.#parts.leaseClock.read(this.nowMs());
  }

  // Raft and the leader.

  /** The leader's id as far as this member knows; 0 if it knows none. */
  get leader(): MemberId {
    return this.#parts.leadership.leader;
  }

  /** Whether this member leads, as far as it knows. */
  get isLeader(): boolean {
    return this.#parts.leadership.isOwn;
  }

  /** Whether this leader is certain to lead without asking a quorum: see `Leadership.isSteady`. */
  get leadsSteadily(): boolean {
    return this.#parts.leadership.isSteady;
  }

  /** Hands the leadership to `target`; resolves when that member leads. @throws EtcdError */
  transferLeadership(target: MemberId): Promise<void> {
    const { driver, leadership } = this.#parts;
    driver.call(() => driver.node.transferLeader(target));
    return leadership.waitFor(target, this.config.electionMs + this.electionMs);
  }

  /** The current election timeout, which is longer than the configured one while members are slow. */
  get electionMs(): number {
    return this.#parts.electionTimeout.ms;
  }

  /** Sends a request to the leader and returns its response, or undefined if another leader is elected first. Rejects after `timeoutMs`. */
  askLeader(body: Uint8Array, timeoutMs: number): Promise<Uint8Array | undefined> {
    return this.#parts.leadership.unlessChanged(this.transport.request(this.leader, body, timeoutMs));
  }

  /** Resolves with true once this member knows a leader, or with false after `timeoutMs`. */
  waitForLeader(timeoutMs: number): Promise<boolean> {
    return this.#parts.leadership.waitForAny(timeoutMs);
  }

  status(): ReturnType<RawNode["basicStatus"]> {
    return this.#parts.driver.node.basicStatus();
  }

  progress(): ReturnType<RawNode["status"]>["progress"] {
    return this.#parts.driver.node.status().progress;
  }

  get term(): number {
    return this.status().term;
  }

  /** How long an fsync takes on this member at present, milliseconds. */
  get diskMs(): number {
    return this.#parts.writer.fsyncMs;
  }

  /** Runs `task` about every `periodMs` until the member stops, without a timer of its own. The first run may come sooner. */
  every(periodMs: number, task: () => void): Disposable {
    return this.#parts.heartbeat.every(periodMs, task);
  }

  nowMs(): number {
    return this.clock.monotonicMs();
  }

  #fail(cause: unknown): void {
    if (this.stopped) return;
    const isRemoved = cause instanceof MemberFailedError;
    const error = isRemoved
      ? cause
      : new MemberFailedError("the member stopped: going on could lose acknowledged data", {}, { cause });
    if (isRemoved) this.logger.warn(error.message, { "member-id": hexId(this.id) });
    else this.logger.error("member failed", { error });
    this.#halt();
    this.#events.onFailure?.(error);
    void this.transport.stop();
  }

  #halt(): void {
    if (this.stopped) return;
    const { heartbeat, leadership, replica } = this.#parts;
    heartbeat[Symbol.dispose]();
    replica[Symbol.dispose]();
    this.#requests.close("ERR_STOPPED");
    leadership.close();
  }
}
