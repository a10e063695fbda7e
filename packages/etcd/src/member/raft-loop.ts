import type { Entry, Message, Ready, SoftState } from "@keelson/raft";
import type { Logger, MemberId } from "@keelson/types";
import type { PeerStats } from "../peers/peer-stats.ts";
import type { SnapshotExchange } from "../peers/snapshot-exchange.ts";
import type { PeerTransport } from "../transport/port.ts";
import { describeLeaderChange, type Leadership } from "./leadership.ts";
import type { LinearReads } from "./linear-reads.ts";
import type { LogRetention } from "./log-retention.ts";
import type { LogWriter } from "./log-writer.ts";
import type { MemberEvents } from "./member-events.ts";
import type { Proposals } from "./proposals.ts";
import type { RaftDriver } from "./raft-driver.ts";
import type { Replica } from "./replica.ts";

interface Deps {
  readonly id: MemberId;
  readonly logger: Logger;
  readonly driver: RaftDriver;
  readonly writer: LogWriter;
  readonly replica: Replica;
  readonly retention: LogRetention;
  readonly leadership: Leadership;
  readonly proposals: Proposals;
  readonly reads: LinearReads;
  readonly transport: PeerTransport;
  readonly snapshots: SnapshotExchange;
  readonly peerStats: PeerStats;
  readonly events: MemberEvents;
}

/** Messages that may be sent before this member's own fsync: a leader's promise nothing about its own disk (Raft thesis 10.2.1). */
const EARLY: ReadonlySet<Message["type"]> = new Set(["MsgApp", "MsgHeartbeat", "MsgSnap"]);

/**
 * The loop of a member. Each round feeds Raft with everything that has arrived, then does what Raft wants done, in the order
 * that keeps acknowledged writes safe (see `#carryOut`). Whatever arrives during the fsync belongs to the next round: that is the
 * group commit.
 */
export class RaftLoop {
  readonly #deps: Deps;
  #running: Promise<void> | undefined;
  #isLeader = false;
  #term: number;
  /** The term up to which hard state is durable: only then may a leader of that term send early. */
  #durableTerm: number;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#term = deps.driver.node.basicStatus().term;
    this.#durableTerm = this.#term;
  }

  start(): void {
    this.#running = this.#run();
  }

  /** Resolves when the current round has finished and the loop has ended. */
  async stop(): Promise<void> {
    this.#deps.driver.stop();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { driver, leadership, proposals, reads } = this.#deps;
    try {
      while (!driver.isStopping) {
        driver.feed();
        leadership.recordRound();
        if (proposals.waiting > 0) proposals.propose(driver.node);
        reads.ask(driver.node);
        const ready = driver.ready();
        if (ready === undefined) await driver.arrival();
        else await this.#carryOut(ready);
      }
    } catch (error) {
      driver.fail(error);
    }
  }

  async #carryOut(ready: Ready): Promise<void> {
    const { driver, writer, replica, reads } = this.#deps;
    if (ready.hardState !== undefined) this.#term = ready.hardState.term;
    if (ready.softState !== undefined) this.#updateLeader(ready.softState);

    // 1. A leader sends its appends first, so that followers write at the same time.
    const late = this.#sendEarly(ready.messages);

    // 2. Entries and hard state go to the store as one batch with an fsync, together with what was applied before.
    if (ready.hardState !== undefined) writer.setHardState(ready.hardState);
    const installation = ready.snapshot === undefined ? undefined : replica.replace(ready.snapshot);
    let written: Promise<void> | undefined;
    if (ready.snapshot !== undefined) {
      written = writer.restart(ready.snapshot.metadata, ready.entries, installation?.ops ?? []);
    } else if (ready.mustSync) written = writer.append(ready.entries, replica.take());
    if (ready.readStates.length > 0) reads.answered(ready.readStates, replica.state.applied.index);
    if (installation !== undefined) {
      await written;
      await installation.done();
    }

    // 3. Meanwhile committed entries are applied: a quorum has them already, with or without this disk.
    const backlog = ready.committedEntries.length > 0 ? this.#apply(ready.committedEntries) : undefined;

    // 4. Votes and acknowledgements wait for the fsync. A commit index alone promises nothing and needs none.
    if (ready.mustSync) {
      await written;
      this.#durableTerm = this.#term;
    }
    if (late.length > 0) this.#send(late);

    await backlog;
    driver.node.advance(ready);
  }

  /** Applies committed entries. Returns what to wait for if the store cannot keep up. */
  #apply(entries: readonly Entry[]): Promise<void> | undefined {
    const { replica, reads, retention } = this.#deps;
    const backlog = replica.apply(entries);
    reads.applied(replica.state.applied.index);
    retention.compact();
    return backlog;
  }

  #updateLeader(soft: SoftState): void {
    const { id, logger, leadership, replica, reads, peerStats, proposals, events } = this.#deps;
    const before = leadership.leader;
    this.#isLeader = soft.raftState === "StateLeader";
    const { isDeposed, isNewLeader } = leadership.update(soft);
    if (isDeposed) replica.state.lessor.demote();
    if (!isNewLeader) return;
    logger.info(`raft.node: ${id.toString(16)} ${describeLeaderChange(before, soft.lead)} at term ${this.#term}`);
    reads.leaderChanged();
    peerStats.leaderChanged();
    proposals.retry();
    events.onLeaderChange?.(soft.lead, this.#term, soft.lead === id);
  }

  /** Sends what need not wait for the fsync, and returns the other messages. */
  #sendEarly(messages: readonly Message[]): readonly Message[] {
    if (!this.#isLeader || this.#term !== this.#durableTerm || messages.length === 0) return messages;
    const late = messages.filter((m) => !EARLY.has(m.type));
    this.#send(late.length === 0 ? messages : messages.filter((m) => EARLY.has(m.type)));
    return late;
  }

  #send(messages: readonly Message[]): void {
    const { transport, peerStats, snapshots } = this.#deps;
    const plain = messages.filter((m) => m.type !== "MsgSnap");
    if (plain.length > 0) transport.send(plain);
    peerStats.sent(plain);
    for (const m of messages) if (m.type === "MsgSnap") void snapshots.send(m);
  }
}
