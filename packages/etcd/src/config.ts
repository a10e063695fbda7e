import type { MemberId } from "@keelson/types";

/** Configuration of a member. Durations are in milliseconds, sizes in bytes. */
export interface ServerConfig {
  /** Name of the member, unique in its cluster. Default `default`. */
  readonly name: string;
  /** Client URLs that this member publishes. */
  readonly advertiseClientUrls: readonly string[];
  /** This member's peer URLs, as in `initialCluster`. */
  readonly advertisePeerUrls: readonly string[];
  /** The members of a new cluster, by name. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  /** Whether a member without data creates a cluster or joins one. Default `new`. A member with data ignores it. */
  readonly initialClusterState: "new" | "existing";
  /** Clusters with the same members but another token get other ids, so that they cannot mix. */
  readonly initialClusterToken: string;
  /** Interval at which the leader contacts its followers. Default 100. */
  readonly heartbeatMs: number;
  /** Time without a leader after which a follower starts an election: at least 5 heartbeats, at most 50 s. Default 1000. */
  readonly electionMs: number;
  /** If set, the election timeout grows up to this value while members are slow, and returns to `electionMs` when they are not. At most 50 s. */
  readonly maxElectionMs?: number | undefined;
  /** Number of applied entries after which the Raft log is compacted. */
  readonly snapshotCount: number;
  /** Number of applied entries that a compaction keeps, so that a slightly slow follower needs no snapshot. */
  readonly snapshotCatchUpEntries: number;
  /** Maximum size of a request. Default 1.5 MiB. */
  readonly maxRequestBytes: number;
  /** Maximum number of operations in a transaction. Default 128. */
  readonly maxTxnOps: number;
  /** Whether changes of the membership are refused while they endanger the quorum. Default true. */
  readonly strictReconfigCheck: boolean;
  /** Whether a member asks first if it could win an election, so that one that returns does not disturb the leader. Default true. */
  readonly preVote: boolean;
  /** Whether fsync is skipped, for tests. A power cut may then lose data. */
  readonly unsafeNoFsync: boolean;
  /** Whether the member removes all others from the cluster at its start, for use when they are lost permanently. */
  readonly forceNewCluster: boolean;
  /** Interval at which watches without events learn the current revision, if they ask for it. Default 10 min. */
  readonly watchProgressNotifyMs: number;
  /** Requests whose application takes longer, and reads of keys that do, are logged. */
  readonly slowApplyMs: number;
  /** Whether this member serves the v2 API. Its keys are replicated in any case. */
  readonly enableV2: boolean;
  /** Maximum size of keys with their history and of leases: 0 means 2 GiB, a negative number no limit. */
  readonly quotaBackendBytes: number;
  /** Automatic compaction: of history older than `periodMs`, of all but the last `revisions`, or of history that is over an hour old or exceeds `historyBytes`. */
  readonly autoCompaction:
    | { readonly periodMs: number }
    | { readonly revisions: number }
    | { readonly historyBytes: number }
    | undefined;
  /** Maximum number of learners. Checked before a change is proposed, so members may be configured differently. */
  readonly maxLearners: number;
  /** `simple`, or `jwt,sign-method=…` with its keys. */
  readonly authToken: string;
  /** Time after its last use at which a simple token expires. */
  readonly authTokenTtlMs: number;
  /** Cost of bcrypt, 4 to 31: passwords are hashed in 2^cost rounds. */
  readonly bcryptCost: number;
}

/** Settings of a member that is started without any. `Etcd.start` replaces those that have to do with URLs. */
export const DEFAULT_CONFIG: ServerConfig = {
  name: "default",
  advertiseClientUrls: [],
  advertisePeerUrls: ["http://localhost:2380"],
  initialCluster: new Map([["default", ["http://localhost:2380"]]]),
  initialClusterState: "new",
  initialClusterToken: "etcd-cluster",
  heartbeatMs: 100,
  electionMs: 1000,
  maxElectionMs: undefined,
  snapshotCount: 10_000,
  snapshotCatchUpEntries: 5_000,
  maxRequestBytes: 1_572_864,
  maxTxnOps: 128,
  strictReconfigCheck: true,
  preVote: true,
  unsafeNoFsync: false,
  forceNewCluster: false,
  watchProgressNotifyMs: 600_000,
  slowApplyMs: 100,
  enableV2: false,
  quotaBackendBytes: 0,
  autoCompaction: undefined,
  maxLearners: 1,
  authToken: "simple",
  authTokenTtlMs: 300_000,
  bcryptCost: 10,
};

/** An existing cluster, as its members describe it to one that joins. */
export interface RemoteCluster {
  /** The joining member takes this id over. */
  readonly clusterId: bigint;
  /** All members, the joining one included. */
  readonly members: readonly {
    readonly id: MemberId;
    readonly name: string;
    readonly peerUrls: readonly string[];
    readonly clientUrls: readonly string[];
    readonly isLearner: boolean;
  }[];
}
