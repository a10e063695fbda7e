import type { Setting, ValueKind } from "@keelson/cli";

/** The headings of the help text, in upstream's order. */
export const GROUPS = [
  "Member",
  "Clustering",
  "Security",
  "Auth",
  "Profiling and Monitoring",
  "Logging",
  "Distributed tracing",
  "Features",
  "Unsafe feature",
] as const;
export type FlagGroup = (typeof GROUPS)[number];

/** A flag of the server. One with `ignored` is accepted, so that unit files and manifests need no change. */
export interface FlagSpec extends Setting {
  readonly group: FlagGroup;
  readonly fallback: string;
}

type Row = Omit<FlagSpec, "group">;

const used = (kind: ValueKind, fallback: string, help: string): Row => ({ kind, fallback, help });
const accepted = (kind: ValueKind, fallback: string, why: string): Row => ({ kind, fallback, help: "", ignored: why });

const BBOLT = "the state is not kept in bbolt";
const TRACING = "there is no tracing";
const V2_DISCOVERY = "the v2 discovery service is gone; a member without data refuses to start with it";

const MEMBER: Readonly<Record<string, Row>> = {
  name: used("string", "default", "human-readable name for this member"),
  "data-dir": used("string", "", "path to the data directory; default ${name}.etcd"),
  "wal-dir": accepted("string", "", "the log and the state share one store in the data directory"),
  "snapshot-count": used("int", "10000", "number of applied entries after which the log is compacted"),
  "snapshot-catchup-entries": used("int", "5000", "number of entries to keep after a compaction, for slow followers"),
  "heartbeat-interval": used("int", "100", "time (in milliseconds) of a heartbeat interval"),
  "election-timeout": used("int", "1000", "time (in milliseconds) for an election to timeout"),
  "adaptive-timing": used(
    "bool",
    "false",
    "default to a heartbeat interval of 250 ms and an election timeout that grows from 1250 ms to 10 s while members are slow; on with --trust-directory",
  ),
  "initial-election-tick-advance": accepted("bool", "true", "a member that starts alone campaigns at once"),
  "listen-peer-urls": used("string", "http://localhost:2380", "URLs to listen on for peer traffic"),
  "listen-client-urls": used("string", "http://localhost:2379", "URLs to listen on for client gRPC and HTTP traffic"),
  "listen-client-http-urls": used("string", "", "URLs for HTTP alone; --listen-client-urls then serves gRPC alone"),
  "max-wals": accepted("int", "5", "the log is one store without files to count"),
  "max-snapshots": accepted("int", "5", "a member keeps one state, not snapshots"),
  "memory-mlock": accepted("bool", "false", "the runtime cannot lock its memory; use MemorySwapMax=0 of systemd"),
  "quota-backend-bytes": used(
    "int",
    "0",
    "maximum size of keys and their history in bytes; 0 is 2 GiB, a negative number disables the limit",
  ),
  "backend-bbolt-freelist-type": accepted("string", "map", BBOLT),
  "backend-batch-interval": accepted("duration", "0s", BBOLT),
  "backend-batch-limit": accepted("int", "0", BBOLT),
  "max-txn-ops": used("int", "128", "maximum number of operations in a transaction"),
  "max-request-bytes": used("int", "1572864", "maximum size of a client request in bytes"),
  "max-concurrent-streams": used("int", "4294967295", "maximum number of concurrent streams on a client connection"),
  "grpc-keepalive-min-time": accepted("duration", "5s", "only floods of pings close a connection"),
  "grpc-keepalive-interval": used("duration", "2h", "interval of pings on an idle client connection; 0 disables them"),
  "grpc-keepalive-timeout": used(
    "duration",
    "20s",
    "time without an answer to a ping after which a client connection is closed",
  ),
  "socket-reuse-port": accepted("bool", "false", "two members on one port would share its connections"),
  "socket-reuse-address": accepted("bool", "false", "it is always on"),
  "enable-v2": used("bool", "false", "serve the v2 API at /v2/keys"),
  "enable-grpc-gateway": used("bool", "true", "serve the JSON gateway below /v3/"),
  "raft-read-timeout": accepted("duration", "5s", "peers ping each other twice a second"),
  "raft-write-timeout": accepted("duration", "5s", "peers ping each other twice a second"),
  "feature-gates": used("string", "", "NAME=true,NAME=false; known are the gates of etcd 3.7"),
};

const CLUSTERING: Readonly<Record<string, Row>> = {
  "initial-advertise-peer-urls": used(
    "string",
    "http://localhost:2380",
    "this member's peer URLs to advertise to the rest of the cluster",
  ),
  "initial-cluster": used("string", "", "initial cluster, as name=url,name=url; default this member alone"),
  "initial-cluster-state": used("string", "new", "'new' or 'existing'; ignored once the member has data"),
  "initial-cluster-token": used("string", "etcd-cluster", "token of the initial cluster"),
  "advertise-client-urls": used("string", "http://localhost:2379", "this member's client URLs to advertise to clients"),
  discovery: accepted("string", "", V2_DISCOVERY),
  "discovery-token": used("string", "", "v3 discovery: token of the new cluster"),
  "discovery-endpoints": used("string", "", "v3 discovery: endpoints of the discovery cluster"),
  "discovery-dial-timeout": used("duration", "2s", "v3 discovery: timeout of a connection attempt"),
  "discovery-request-timeout": used("duration", "5s", "v3 discovery: timeout of a request"),
  "discovery-keepalive-time": used("duration", "2s", "v3 discovery: interval of keepalive pings"),
  "discovery-keepalive-timeout": used("duration", "6s", "v3 discovery: timeout of a keepalive ping"),
  "discovery-insecure-transport": used("bool", "true", "v3 discovery: no TLS for endpoints without a scheme"),
  "discovery-insecure-skip-tls-verify": used("bool", "false", "v3 discovery: accept any certificate (for tests only)"),
  "discovery-cert": used("string", "", "v3 discovery: certificate file of this client"),
  "discovery-key": used("string", "", "v3 discovery: key file of this client"),
  "discovery-cacert": used("string", "", "v3 discovery: CA file for the endpoints' certificates"),
  "discovery-user": used("string", "", "v3 discovery: user name, or name:password"),
  "discovery-password": used("string", "", "v3 discovery: password, when --discovery-user has none"),
  "discovery-fallback": accepted("string", "exit", "there is no v2 proxy to fall back to"),
  "discovery-proxy": accepted("string", "", V2_DISCOVERY),
  "discovery-srv": used("string", "", "DNS domain whose SRV records name the initial cluster"),
  "discovery-srv-name": used("string", "", "suffix of the SRV service name to query"),
  "strict-reconfig-check": used("bool", "true", "reject membership changes that would lose the quorum"),
  "pre-vote": used("bool", "true", "run a pre-vote phase before an election"),
  "auto-compaction-retention": used("string", "0", "history to keep: a duration, hours, or revisions; 0 keeps all"),
  "auto-compaction-mode": used(
    "string",
    "periodic",
    "what the retention counts: 'periodic' or 'revision'; 'adaptive' needs no retention",
  ),
};

const SECURITY: Readonly<Record<string, Row>> = {
  "cert-file": used(
    "string",
    "",
    "certificate for https client URLs; re-read when it changes, as are all of these files",
  ),
  "key-file": used("string", "", "key of --cert-file"),
  "client-cert-auth": used("bool", "false", "require a certificate from clients"),
  "client-cert-file": accepted("string", "", "a member never calls its own client URLs"),
  "client-key-file": accepted("string", "", "a member never calls its own client URLs"),
  "client-crl-file": used("string", "", "revocation list for clients' certificates"),
  "client-cert-allowed-cn": used("string", "", "allowed common names in clients' certificates"),
  "client-cert-allowed-hostname": used("string", "", "allowed host names or addresses in clients' certificates"),
  "trusted-ca-file": used("string", "", "CA file for clients' certificates; it makes them required"),
  "auto-tls": used("bool", "false", "serve https client URLs with a self-signed certificate"),
  "peer-cert-file": used("string", "", "certificate for https peer URLs, also presented to other peers"),
  "peer-key-file": used("string", "", "key of --peer-cert-file"),
  "peer-client-cert-auth": used("bool", "false", "require a certificate from peers"),
  "peer-client-cert-file": used("string", "", "separate certificate to present to other peers"),
  "peer-client-key-file": used("string", "", "key of --peer-client-cert-file"),
  "peer-trusted-ca-file": used("string", "", "CA file for peers' certificates; it makes them required"),
  "peer-auto-tls": used("bool", "false", "serve https peer URLs with a self-signed certificate"),
  "peer-cert-allowed-cn": used("string", "", "allowed common names in peers' certificates"),
  "peer-cert-allowed-hostname": used("string", "", "allowed host names or addresses in peers' certificates"),
  "peer-crl-file": used("string", "", "revocation list for peers' certificates"),
  "peer-skip-client-san-verification": used(
    "bool",
    "false",
    "accept peers from addresses that are not in their certificate",
  ),
  "self-signed-cert-validity": used(
    "int",
    "1",
    "validity in years of the certificates of --auto-tls and --peer-auto-tls",
  ),
  "cipher-suites": used("string", "", "cipher suites for TLS 1.2, with commas between them"),
  "tls-min-version": used("string", "TLS1.2", "TLS1.2 or TLS1.3"),
  "tls-max-version": used("string", "", "TLS1.2 or TLS1.3; default the newest"),
  "tls-optional": used(
    "bool",
    "false",
    "serve clients and peers with and without TLS on each port, whatever the scheme of its URL, to change over",
  ),
  "trust-directory": used(
    "string",
    "",
    "directory in which fleetd keeps the certificates of a cluster with mTLS; replaces the flags about TLS, and applies roles",
  ),
  "local-socket": used("string", "", "path of a Unix socket for clients of this machine, besides --listen-client-urls"),
  cors: used("string", "*", "comma-separated origins whose web pages may read responses"),
  "host-whitelist": used("string", "*", "comma-separated host names that HTTP requests without TLS may use"),
};

const AUTH: Readonly<Record<string, Row>> = {
  "auth-token": used("string", "simple", "'simple', or 'jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=5m'"),
  "bcrypt-cost": used("int", "10", "cost of bcrypt for hashing passwords, 4 to 31"),
  "auth-token-ttl": used("int", "300", "lifetime in seconds of a simple token after its last use"),
};

const MONITORING: Readonly<Record<string, Row>> = {
  "enable-pprof": used(
    "bool",
    "false",
    "CPU profiles and heap snapshots at /debug/pprof/, for callers on this machine",
  ),
  metrics: used("string", "basic", "'basic' or 'extensive' (with histograms of how long calls take)"),
  "listen-metrics-urls": used("string", "", "more URLs for /metrics, /health, /livez and /readyz"),
};

const LOGGING: Readonly<Record<string, Row>> = {
  logger: used("string", "zap", "must be 'zap', the format of upstream's log lines"),
  "log-outputs": used(
    "string",
    "default",
    "stderr (the default), stdout, systemd/journal or files, with commas between them",
  ),
  "log-level": used("string", "info", "debug, info, warn, error, panic or fatal"),
  "log-format": used("string", "json", "json or console"),
  "enable-log-rotation": used("bool", "false", "rotate the log file"),
  "log-rotation-config-json": used(
    "string",
    '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    "maxsize in MB, maxage in days, maxbackups (0: no limit), localtime, compress",
  ),
  "warning-unary-request-duration": used("duration", "300ms", "duration above which a request is logged"),
};

const TRACES: Readonly<Record<string, Row>> = {
  "enable-distributed-tracing": accepted("bool", "false", TRACING),
  "distributed-tracing-address": accepted("string", "localhost:4317", TRACING),
  "distributed-tracing-service-name": accepted("string", "etcd", TRACING),
  "distributed-tracing-instance-id": accepted("string", "", TRACING),
  "distributed-tracing-sampling-rate": accepted("int", "0", TRACING),
};

const FEATURES: Readonly<Record<string, Row>> = {
  "corrupt-check-time": accepted("duration", "0s", "the leader compares all members every second"),
  "compact-hash-check-time": accepted("duration", "1m", "the leader compares all members every second"),
  "compaction-batch-limit": accepted("int", "0", "a compaction works in steps of a few milliseconds"),
  "compaction-sleep-interval": accepted("duration", "0s", "a compaction works in steps of a few milliseconds"),
  "watch-progress-notify-interval": used("duration", "10m", "interval of progress notifications of watches"),
  "warning-apply-duration": used("duration", "100ms", "duration above which an applied request or a read is logged"),
  "bootstrap-defrag-threshold-megabytes": accepted("int", "0", "the store frees space by itself"),
  "max-learners": used("int", "1", "maximum number of learners in the cluster"),
  "downgrade-check-time": accepted("duration", "5s", "versions are compared every second"),
};

const UNSAFE: Readonly<Record<string, Row>> = {
  "force-new-cluster": used("bool", "false", "create a new cluster of this member alone from its data"),
  "unsafe-no-fsync": used("bool", "false", "disable fsync; a power cut may lose data"),
};

const START: Readonly<Record<string, Row>> = {
  "config-file": used("string", "", "YAML or JSON file; all other flags and variables are then ignored"),
  version: used("bool", "false", "print the version and exit"),
};

const TABLES: readonly (readonly [FlagGroup, Readonly<Record<string, Row>>])[] = [
  ["Member", { ...MEMBER, ...START }],
  ["Clustering", CLUSTERING],
  ["Security", SECURITY],
  ["Auth", AUTH],
  ["Profiling and Monitoring", MONITORING],
  ["Logging", LOGGING],
  ["Distributed tracing", TRACES],
  ["Features", FEATURES],
  ["Unsafe feature", UNSAFE],
];

/** Upstream's flags (etcd 3.7, server/embed/config.go AddFlags), in the order of its help. */
export const FLAGS: Readonly<Record<string, FlagSpec>> = Object.fromEntries(
  TABLES.flatMap(([group, rows]) => Object.entries(rows).map(([name, row]) => [name, { ...row, group }])),
);

/** Flags of older versions that upstream ignores with a warning (server/etcdmain/config.go, ignored). */
export const SWALLOWED: ReadonlySet<string> = new Set([
  "cluster-active-size",
  "cluster-remove-delay",
  "cluster-sync-interval",
  "config",
  "force",
  "max-result-buffer",
  "max-retry-attempts",
  "peer-heartbeat-interval",
  "peer-election-timeout",
  "retry-interval",
  "snapshot",
  "test.coverprofile",
  "test.outputdir",
  "v",
  "vv",
]);
