import { hexId } from "@keelson/types";
import { answerVoteRequest, hup, refusesUnderLease, rejectVote } from "./election.ts";
import type { Raft } from "./raft.ts";
import { entriesBytes, payloadBytes } from "./size.ts";
import { stepCandidate } from "./step-candidate.ts";
import { stepFollower } from "./step-follower.ts";
import { proposeEntries, stepLeader } from "./step-leader.ts";
import { describeConfig } from "./tracker/tracker.ts";
import {
  type Entry,
  type Message,
  type MessageType,
  NO_BYTES,
  NONE,
  newMessage,
  type Snapshot,
  type StepResult,
} from "./types.ts";

/** Handles a message from a peer, from the node's own storage or from the application. */
export function step(r: Raft, m: Message): StepResult {
  if (m.term !== 0) {
    if (m.term > r.term) {
      if (!acceptHigherTerm(r, m)) return "ok";
    } else if (m.term < r.term) {
      answerLowerTerm(r, m);
      return "ok";
    }
  }
  const handle = IN_ANY_ROLE[m.type];
  if (handle === undefined) return stepByRole(r, m);
  handle(r, m);
  return "ok";
}

const IN_ANY_ROLE: Partial<Record<MessageType, (r: Raft, m: Message) => void>> = {
  MsgHup: (r) => hup(r, r.config.preVote ? "pre-election" : "election"),
  MsgVote: (r, m) => answerVoteRequest(r, m, "MsgVote"),
  MsgPreVote: (r, m) => answerVoteRequest(r, m, "MsgPreVote"),
  MsgStorageAppendResp: (r, m) => {
    if (m.index !== 0) r.log.unstable.stableTo(m.index, m.logTerm);
    if (m.snapshot !== undefined) appliedSnapshot(r, m.snapshot);
  },
  MsgStorageApplyResp: (r, m) => {
    const last = m.entries.at(-1);
    if (last === undefined) return;
    appliedTo(r, last.index, entriesBytes(m.entries));
    r.reduceUncommitted(payloadBytes(m.entries));
  },
};

function stepByRole(r: Raft, m: Message): StepResult {
  switch (r.state) {
    case "StateLeader":
      return stepLeader(r, m);
    case "StateFollower":
      return stepFollower(r, m);
    case "StateCandidate":
    case "StatePreCandidate":
      return stepCandidate(r, m);
  }
}

/** Handles a message of a later term, which usually makes this node a follower. Returns false if the message must be ignored. */
function acceptHigherTerm(r: Raft, m: Message): boolean {
  if ((m.type === "MsgVote" || m.type === "MsgPreVote") && refusesUnderLease(r, m)) return false;
  // A pre-vote request changes nothing, and a granted one has the term that this node asked about. A refused one shows
  // that a later term exists.
  if (m.type === "MsgPreVote" || (m.type === "MsgPreVoteResp" && !m.reject)) return true;
  r.logger.info(
    `${r.name} [term: ${r.term}] received a ${m.type} message with higher term from ${hexId(m.from)} [term: ${m.term}]`,
  );
  const fromLeader = m.type === "MsgApp" || m.type === "MsgHeartbeat" || m.type === "MsgSnap";
  r.becomeFollower(m.term, fromLeader ? m.from : NONE);
  return true;
}

/** Handles a message of an earlier term. Most are stale, but some senders have to learn the later term to make progress. */
function answerLowerTerm(r: Raft, m: Message): void {
  if ((r.config.checkQuorum || r.config.preVote) && (m.type === "MsgHeartbeat" || m.type === "MsgApp")) {
    // This node may have increased its term during a partition. With these options its vote requests are ignored, so only a response with the
    // later term makes the leader step down, after which this node can follow again.
    r.send(newMessage("MsgAppResp", m.from));
  } else if (m.type === "MsgPreVote") {
    rejectVote(r, m, m.type);
  } else if (m.type === "MsgStorageAppendResp") {
    if (m.index !== 0) {
      // Later writes may have replaced the entries. Their response reports which entries are stable.
      r.logger.info(
        `${r.name} [term: ${r.term}] ignored entry appends from a ${m.type} message with lower term [term: ${m.term}]`,
      );
    }
    // A snapshot contains committed state, which is valid in every term.
    if (m.snapshot !== undefined) appliedSnapshot(r, m.snapshot);
  } else {
    r.logger.info(
      `${r.name} [term: ${r.term}] ignored a ${m.type} message with lower term from ${hexId(m.from)} [term: ${m.term}]`,
    );
  }
}

function appliedSnapshot(r: Raft, snap: Snapshot): void {
  r.log.unstable.stableSnapTo(snap.metadata.index);
  appliedTo(r, snap.metadata.index, 0);
}

function appliedTo(r: Raft, index: number, bytes: number): void {
  const applied = Math.max(index, r.log.applied);
  r.log.appliedTo(applied, bytes);
  const { config } = r.tracker;
  if (!config.autoLeave || applied < r.pendingConfIndex || r.state !== "StateLeader") return;
  // The change that led to the joint configuration is applied, so the leader leaves it. Empty data is an empty change, which is never refused for
  // its size. If it is dropped during a leadership transfer, the next applied entry repeats this.
  const leave: Entry = { term: 0, index: 0, type: "EntryConfChangeV2", data: NO_BYTES };
  const text = describeConfig(config);
  if (proposeEntries(r, [leave]) === "ok") {
    r.logger.info(`initiating automatic transition out of joint configuration ${text}`);
  } else {
    r.logger.debug(`not initiating automatic transition out of joint configuration ${text}: raft proposal dropped`);
  }
}

/** Advances the node's clock by one tick. */
export function tick(r: Raft): void {
  if (r.state === "StateLeader") tickLeader(r);
  else tickElection(r);
}

function tickElection(r: Raft): void {
  r.electionElapsed++;
  if (r.promotable && r.pastElectionTimeout) {
    r.electionElapsed = 0;
    step(r, fromSelf(r, "MsgHup"));
  }
}

function tickLeader(r: Raft): void {
  r.heartbeatElapsed++;
  r.electionElapsed++;
  if (r.electionElapsed >= r.electionTick) {
    r.electionElapsed = 0;
    if (r.config.checkQuorum) step(r, fromSelf(r, "MsgCheckQuorum"));
    // A transfer that takes longer than an election timeout has failed. Accept proposals again.
    if (r.state === "StateLeader") r.abortLeaderTransfer();
  }
  if (r.state !== "StateLeader") return;
  if (r.heartbeatElapsed >= r.config.heartbeatTick) {
    r.heartbeatElapsed = 0;
    step(r, fromSelf(r, "MsgBeat"));
  }
}

function fromSelf(r: Raft, type: "MsgHup" | "MsgCheckQuorum" | "MsgBeat"): Message {
  const m = newMessage(type, NONE);
  m.from = r.id;
  return m;
}
