import { hexId } from "@keelson/types";
import { type Registry } from "@keelson/types/metrics";
import { ALARM_NAMES } from "../../core/alarms.ts";
import type { EtcdServer } from "../../server.ts";
import { SERVER_VERSION } from "../../version.ts";

/** Upstream's feature gates: their stage in 3.7, and whether this server always has the feature. */
const FEATURES: Readonly<Record<string, readonly [stage: string, enabled: 0 | 1]>> = {
  CompactHashCheck: ["ALPHA", 1],
  FastLeaseKeepAlive: ["BETA", 1],
  InitialCorruptCheck: ["ALPHA", 0],
  LeaseCheckpoint: ["ALPHA", 1],
  LeaseCheckpointPersist: ["ALPHA", 1],
  PriorityRequest: ["ALPHA", 0],
  SetMemberLocalAddr: ["ALPHA", 0],
  StopGRPCServiceOnDefrag: ["ALPHA", 0],
  TxnModeWriteWithSharedBuffer: ["BETA", 0],
};

/** Registers the metrics that are read from a member at each scrape. */
export function registerState(r: Registry, server: EtcdServer): void {
  const bit = (b: boolean) => (b ? 1 : 0);
  const member = () => server.member;
  const one = (labels: Readonly<Record<string, string>>) => [[labels, 1]] as const;
  r.gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.", () =>
    bit(member().leader !== 0n),
  );
  r.gauge("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.", () =>
    bit(member().isLeader),
  );
  r.gauge(
    "keelson_etcd_election_timeout_seconds",
    "The current election timeout, which adaptive timing extends while members are slow.",
    () => member().electionMs / 1000,
  );
  r.gauge("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.", () =>
    bit(member().view.isLearner),
  );
  r.gauge("etcd_server_id", "Server or member ID in hexadecimal format.", () => one({ server_id: hexId(member().id) }));
  r.gauge("etcd_server_version", "Which version is running.", () => one({ server_version: SERVER_VERSION }));
  r.gauge("etcd_server_go_version", "Which runtime the server runs on; it is not Go.", () =>
    one({ server_go_version: `node${process.versions.node}` }),
  );
  r.gauge("etcd_server_feature_enabled", "Whether or not a feature is enabled. 1 is enabled, 0 is not.", () =>
    Object.entries(FEATURES).map(([name, [stage, enabled]]) => [{ name, stage }, enabled] as const),
  );
  r.gauge("etcd_cluster_version", "Which version the cluster has agreed on.", () => {
    const version = member().view.clusterVersion;
    return version === "" ? [] : one({ cluster_version: version.split(".").slice(0, 2).join(".") });
  });
  r.gauge(
    "etcd_server_proposals_committed_total",
    "The total number of consensus proposals committed.",
    () => member().status().commit,
  );
  r.gauge(
    "etcd_server_proposals_applied_total",
    "The total number of consensus proposals applied.",
    () => member().view.applied.index,
  );
  r.gauge(
    "etcd_server_proposals_pending",
    "The current number of pending proposals to commit.",
    () => member().proposals.pending,
  );
  registerStore(r, server);
}

function registerStore(r: Registry, server: EtcdServer): void {
  const state = () => server.member.view;
  const mvcc = () => state().mvcc;
  r.total("etcd_mvcc_range_total", "Total number of ranges seen by this member.", () => mvcc().ranges);
  r.total("etcd_debugging_mvcc_range_total", "The same, under the name that 3.5 had, too.", () => mvcc().ranges);
  r.gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.", () => mvcc().keys);
  r.gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.", () => mvcc().revision);
  r.gauge(
    "etcd_debugging_mvcc_compact_revision",
    "The revision of the last compaction in store.",
    () => mvcc().compactRevision || -1,
  );
  r.gauge("etcd_debugging_server_alarms", "Alarms that are active, by member and type.", () =>
    state()
      .alarms.list()
      .map((a) => [{ server_id: hexId(a.memberId), alarm_type: ALARM_NAMES[a.alarm] ?? String(a.alarm) }, 1] as const),
  );
  r.gauge("etcd_debugging_auth_revision", "The current revision of auth store.", () => Number(state().auth.revision));
  r.gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", () => server.hub.size);
  r.gauge("etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.", () => server.hub.behind);
  r.total(
    "etcd_debugging_mvcc_events_total",
    "Total number of events sent by this member.",
    () => server.hub.delivered,
  );
  r.gauge("etcd_debugging_lease_total", "Total number of leases.", () => state().lessor.size);
  r.total(
    "etcd_debugging_lease_renewed_total",
    "The number of renewed leases seen by the leader.",
    () => state().lessor.renewed,
  );
  r.total(
    "etcd_debugging_server_lease_expired_total",
    "The total number of expired leases.",
    () => state().lessor.expired,
  );
}
