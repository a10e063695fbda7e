import { type RaftStorage, RawNode } from "@keelson/raft";
import type { Logger, MemberId, Random } from "@keelson/types";
import type { ServerConfig } from "../config.ts";

const MIB = 1024 * 1024;

interface Deps {
  readonly id: MemberId;
  readonly config: ServerConfig;
  readonly random: Random;
  readonly storage: RaftStorage;
  readonly logger: Logger;
  /** Index of the last applied entry. */
  readonly applied: number;
}

/** Converts an election timeout to ticks. */
export function electionTicks(electionMs: number, { heartbeatMs }: ServerConfig): number {
  return Math.max(2, Math.round(electionMs / heartbeatMs));
}

/** Creates the Raft node of a member, with upstream's limits. A tick is a heartbeat interval. */
export function createRaftNode({ id, config, random, storage, logger, applied }: Deps): RawNode {
  return new RawNode({
    id,
    electionTick: electionTicks(config.electionMs, config),
    heartbeatTick: 1,
    storage,
    random,
    logger: {
      debug: (m) => logger.debug(m),
      info: (m) => logger.info(m),
      warn: (m) => logger.warn(m),
      error: (m) => logger.error(m),
    },
    applied,
    maxSizePerMsg: MIB,
    maxCommittedSizePerReady: 4 * MIB,
    maxUncommittedEntriesSize: 512 * MIB,
    maxInflightMsgs: 512,
    // Bounds what a peer with a stalled disk has to hold in memory.
    maxInflightBytes: 64 * MIB,
    checkQuorum: true,
    preVote: config.preVote,
  });
}
