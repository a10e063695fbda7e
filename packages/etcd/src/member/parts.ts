import type { KvStore } from "@keelson/storage";
import { assert, type Clock, type Logger, type Random } from "@keelson/types";
import { Access } from "../auth/access.ts";
import type { JwtTokens } from "../auth/jwt-tokens.ts";
import { SimpleTokens } from "../auth/simple-tokens.ts";
import type { ServerConfig } from "../config.ts";
import { ElectionTimeout } from "../core/election-timeout.ts";
import { LeaseClock } from "../core/lease-clock.ts";
import { PeerGate } from "../peers/peer-gate.ts";
import { PeerRecords, type StoredPeerRecords } from "../peers/peer-records.ts";
import { PeerStats } from "../peers/peer-stats.ts";
import { SnapshotExchange } from "../peers/snapshot-exchange.ts";
import type { PeerTransport } from "../transport/port.ts";
import { ConfChanges } from "./conf-changes.ts";
import { Heartbeat } from "./heartbeat.ts";
import { Integrity } from "./integrity.ts";
import { Leadership } from "./leadership.ts";
import { LinearReads } from "./linear-reads.ts";
import { LogRetention } from "./log-retention.ts";
import { LogStore } from "./log-store.ts";
import { LogWriter } from "./log-writer.ts";
import type { MemberEvents } from "./member-events.ts";
import { createPeerHandler } from "./peer-handler.ts";
import { Proposals } from "./proposals.ts";
import { RaftDriver } from "./raft-driver.ts";
import { RaftLoop } from "./raft-loop.ts";
import { createRaftNode } from "./raft-node.ts";
import { type CurrentState, Replica } from "./replica.ts";
import { Requests } from "./requests.ts";
import { SlowApplies } from "./slow-applies.ts";
import type { LoadedMember } from "./state-loader.ts";

export interface MemberDeps {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly random: Random;
  readonly store: KvStore;
  readonly transport: PeerTransport;
  readonly logger: Logger;
  /** Signs and verifies tokens, instead of simple ones. */
  readonly jwt?: JwtTokens | undefined;
  readonly peerRecords: StoredPeerRecords;
}

/** The parts of a member, each with one job. */
export type MemberParts = ReturnType<typeof createParts>;

interface Context {
  readonly loaded: LoadedMember;
  readonly events: MemberEvents;
  /** How long a request may take. */
  readonly timeoutMs: number;
  /** Called once, when the member cannot go on. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * Creates the parts of a member in an order in which each needs only earlier ones. Nothing runs before `heartbeat` and `loop` are started.
 */
export function createParts(deps: MemberDeps, { loaded, events, timeoutMs, onFailure }: Context) {
  const { config, clock, random, store, logger } = deps;
  const id = loaded.identity.memberId;
  const current: CurrentState = { state: loaded.state };
  const view = () => current.state;

  const log = loadLog(store, loaded, current);
  const node = createRaftNode({ ...deps, id, storage: log, applied: loaded.state.applied.index });
  const driver = new RaftDriver({ node, logger, onFailure });
  const fail = (error: unknown) => driver.fail(error);
  const timing = { timeoutMs, electionTimeout: new ElectionTimeout(config), leaseClock: new LeaseClock() };
  const base = { ...deps, ...timing, id, events, log, driver, fail, view, current };

  const reads = new LinearReads(base);
  const simple = new SimpleTokens(clock, random, config.authTokenTtlMs);
  const access = new Access({ view, readIndex: () => reads.wait(), simple, jwt: deps.jwt });
  const proposals = new Proposals(id, random, () => events.onProposalFailed?.());
  const confChanges = new ConfChanges(clock);
  const slowApplies = new SlowApplies(base);
  const writer = new LogWriter(base);
  const replica = new Replica({ ...base, reads, access, proposals, confChanges, slowApplies, writer }, loaded);
  const snapshots = new SnapshotExchange({ ...base, replica });
  const retention = new LogRetention({ ...base, replica });

  const leadership = new Leadership(id, clock, config);
  const integrity = new Integrity(base);
  const peerStats = new PeerStats(clock);
  const records = new PeerRecords(store, deps.peerRecords);
  const peerGate = new PeerGate({ ...base, disk: deps.peerRecords.disk, records });

  const shared = { ...base, access, integrity, leadership, peerGate, peerStats, proposals, reads, replica };
  const requests = new Requests({ ...shared, confChanges });
  const heartbeat = new Heartbeat(shared);
  const loop = new RaftLoop({ ...shared, retention, snapshots, writer });
  const peerHandler = createPeerHandler({ ...shared, snapshots });
  return { ...shared, heartbeat, loop, peerHandler, requests, retention, slowApplies, writer };
}

/** Returns the Raft log with the entries that were loaded from the store in its cache. */
function loadLog(store: KvStore, { hardState, offset, entries }: LoadedMember, current: CurrentState): LogStore {
  const log = new LogStore(store, { hardState, offset, lastIndex: offset.index }, () => {
    const { applied, confState } = current.state;
    return { ...applied, confState };
  });
  log.append(entries, undefined); // the returned operations are in the store already
  assert(log.lastIndex() === offset.index + entries.length, "the whole log was loaded");
  return log;
}
