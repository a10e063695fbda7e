import type { Clock, Logger, MemberId, Random } from "@keelson/types";
import type { ElectionTimeout } from "../core/election-timeout.ts";
import { removedError } from "../core/errors.ts";
import type { PeerGate } from "../peers/peer-gate.ts";
import type { PeerStats } from "../peers/peer-stats.ts";
import type { SnapshotExchange } from "../peers/snapshot-exchange.ts";
import type { PeerHandler } from "../transport/port.ts";
import { leaderGone } from "./early-election.ts";
import type { Leadership } from "./leadership.ts";
import type { Proposals } from "./proposals.ts";
import type { RaftDriver } from "./raft-driver.ts";
import type { Replica } from "./replica.ts";

interface Deps {
  readonly id: MemberId;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly driver: RaftDriver;
  readonly electionTimeout: ElectionTimeout;
  readonly leadership: Leadership;
  readonly peerGate: PeerGate;
  readonly peerStats: PeerStats;
  readonly proposals: Proposals;
  readonly replica: Replica;
  readonly snapshots: SnapshotExchange;
}

/** Returns the handler that passes what peers send to the parts of a member. Requests are answered by others. */
export function createPeerHandler(deps: Deps): Omit<PeerHandler, "onRequest"> {
  const { id, clock, driver, electionTimeout, leadership, peerGate, peerStats, proposals, replica, snapshots } = deps;
  const isRemoved = (peer: MemberId) => replica.state.members.isRemoved(peer);
  return {
    isRemoved,
    handshake: (to) => ({ ...peerGate.handshake(to), urls: replica.state.members.get(id)?.peerUrls ?? [] }),
    onHandshake: (from, handshake) => {
      electionTimeout.connected(from);
      return peerGate.admit(from, handshake);
    },
    onRemoved: () => driver.fail(removedError(id)),
    onMessage: (m) => {
      if (isRemoved(m.from)) return;
      const nowMs = clock.monotonicMs();
      electionTimeout.received(m, nowMs);
      leadership.contact.received(m, nowMs);
      peerStats.received(m);
      peerGate.received(m);
      driver.step(m);
    },
    onUnreachable: (peer) => {
      peerStats.unreachable(peer);
      driver.call(() => driver.node.reportUnreachable(peer));
    },
    onGone: (peer) => {
      if (peer === leadership.leader) leaderGone(peer, deps);
    },
    onNotSent: (m) => {
      if (m.type === "MsgProp") proposals.notSent(m.entries);
    },
    onSnapshot: (m, chunks) => snapshots.receive(m, chunks),
  };
}
