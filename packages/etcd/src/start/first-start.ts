import {
  type ConfState,
  EMPTY_CONF_STATE,
  EMPTY_HARD_STATE,
  encodeConfState,
  encodeHardState,
  type HardState,
} from "@keelson/raft";
import type { KvStore, WriteOp } from "@keelson/storage";
import type { RemoteCluster, ServerConfig } from "../config.ts";
import { ConfigError, DataDirError } from "../core/errors.ts";
import { generationPrefix, idKey, join, KIND, kindKey, META, text } from "../core/keys.ts";
import type { MemberInfo } from "../core/membership.ts";
import { lostDiskText } from "../core/peer-record.ts";
import { encodeMember, encodePosition, type LogPosition } from "../core/records.ts";
import { FORMAT, type Identity, identityRecord } from "./identity.ts";
import { clusterIdOf, memberIdOf } from "./ids.ts";
import { findByUrls, isBootstrapped } from "./join.ts";

/** Log position at which a new cluster starts. All first members write the same state for it, so the log holds no bootstrap entries. */
const GENESIS: LogPosition = { index: 1, term: 1 };

/**
 * Creates a member in an empty store: one of the first members of a new cluster, or one that joins an existing cluster.
 * @param remote requests the members of the existing cluster
 * @throws DataDirError @throws ConfigError when nothing was changed
 */
export async function createMember(
  store: KvStore,
  config: ServerConfig,
  remote: () => Promise<RemoteCluster>,
): Promise<void> {
  await requireEmpty(store);
  if (config.initialClusterState !== "new") return writeJoiner(store, config, await remote());
  await requireFirstStart(config, remote);
  await writeGenesis(store, config);
}

async function requireEmpty(store: KvStore): Promise<void> {
  for await (const chunk of store.scan({ limit: 1 })) {
    const key = chunk[0]?.[0];
    if (key === undefined) return;
    throw new DataDirError(
      "the store holds records but no identity (key midentity): it is not an etcd member's, or damaged; use an empty data directory",
      { firstKey: Buffer.from(key).toString("hex") },
    );
  }
}

/**
 * Writes the first state of a new cluster, durably.
 *
 * @param at position before the first log entry; records that the store already holds as generation 1 are the state there
 * @param learners names of the members that do not vote
 * @throws ConfigError
 */
export async function writeGenesis(
  store: KvStore,
  config: ServerConfig,
  at: LogPosition = GENESIS,
  learners: readonly string[] = [],
): Promise<void> {
  const members: MemberInfo[] = [...config.initialCluster].map(([name, peerUrls]) => ({
    id: memberIdOf(peerUrls, config.initialClusterToken),
    name,
    peerUrls: [...peerUrls],
    clientUrls: [], // published by the member itself once it runs
    isLearner: learners.includes(name),
  }));
  const own = config.initialCluster.get(config.name);
  if (own === undefined) {
    throw new ConfigError(`couldn't find local name "${config.name}" in the initial cluster configuration`, {
      names: [...config.initialCluster.keys()],
    });
  }
  const ids = members.map((m) => m.id);
  if (new Set(ids).size !== ids.length) {
    throw new ConfigError("two members of the initial cluster have the same peer URLs", {});
  }
  const idsOf = (isLearner: boolean) =>
    members.flatMap((m) => (m.isLearner === isLearner ? [m.id] : [])).toSorted((a, b) => (a < b ? -1 : 1));
  const confState: ConfState = { ...EMPTY_CONF_STATE, voters: idsOf(false), learners: idsOf(true) };
  const identity: Identity = {
    format: FORMAT,
    clusterId: clusterIdOf(ids),
    memberId: memberIdOf(own, config.initialClusterToken),
    name: config.name,
    token: config.initialClusterToken,
    bootstrapPeers: [],
  };
  const hardState: HardState = { term: at.term, vote: 0n, commit: at.index };
  const memberOps = members.map((m): WriteOp => put(idKey(KIND.member, m.id), encodeMember(m)));
  await writeFirst(store, identity, hardState, at, confState, memberOps);
}

/**
 * Refuses a second start without data: the cluster may rely on entries and votes that this member acknowledged before. If no
 * member answers, the cluster may be starting for the first time; the handshake between members (peer-gate.ts) then checks again.
 */
async function requireFirstStart(config: ServerConfig, remote: () => Promise<RemoteCluster>): Promise<void> {
  const own = config.initialCluster.get(config.name);
  if (own === undefined || config.initialCluster.size < 2) return;
  const id = memberIdOf(own, config.initialClusterToken);
  const cluster = await remote().catch(() => undefined);
  const me = cluster?.members.find((m) => m.id === id || m.peerUrls.toSorted().join() === own.toSorted().join());
  if (me !== undefined && isBootstrapped(me)) throw new DataDirError(lostDiskText(me.id, "all"));
}

async function writeJoiner(store: KvStore, config: ServerConfig, remote: RemoteCluster): Promise<void> {
  const me = await findByUrls(remote.members, config.advertisePeerUrls);
  if (me === undefined) {
    const urls = config.advertisePeerUrls.join(",");
    throw new ConfigError(
      `the cluster has no member with the peer URLs ${urls}: add it first (etcdctl member add)`,
      {},
    );
  }
  if (isBootstrapped(me)) throw new DataDirError(lostDiskText(me.id, "all"));
  const identity: Identity = {
    format: FORMAT,
    clusterId: remote.clusterId,
    memberId: me.id,
    name: config.name,
    token: config.initialClusterToken,
    bootstrapPeers: remote.members.map(({ id, peerUrls }) => ({ id, peerUrls })),
  };
  await writeFirst(store, identity, EMPTY_HARD_STATE, { index: 0, term: 0 }, EMPTY_CONF_STATE, []);
}

async function writeFirst(
  store: KvStore,
  identity: Identity,
  hardState: HardState,
  at: LogPosition,
  confState: ConfState,
  state: readonly WriteOp[],
): Promise<void> {
  const prefix = generationPrefix(1);
  await store.write(
    [
      identityRecord(identity),
      { type: "put", key: META.generation, value: text("1") },
      { type: "put", key: META.hardState, value: encodeHardState(hardState) },
      { type: "put", key: META.logOffset, value: encodePosition(at) },
      ...[
        put(kindKey(KIND.applied), encodePosition(at)),
        put(kindKey(KIND.confState), encodeConfState(confState)),
        ...state,
      ].map((op): WriteOp => (op.type === "put" ? { ...op, key: join(prefix, op.key) } : op)),
    ],
    { sync: true },
  );
}

function put(key: Uint8Array, value: Uint8Array): WriteOp {
  return { type: "put", key, value };
}
