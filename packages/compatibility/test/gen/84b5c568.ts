// Names that release 84b5c568 added, written by scripts/record-api.ts. An error here means that one is gone: keep it as a deprecated alias.
type Has<T, Members extends keyof T> = Members;

export type Released = [
  Has<import("@keelson/etcd").ImportSource, "v2Keys">,
  Has<import("@keelson/etcd").NewCluster, "learners">,
  Has<import("@keelson/etcd-client").SearchConfig, "ndots" | "search">,
  Has<import("@keelson/etcd-client").SrvSource, "config" | "query">,
  Has<import("@keelson/grpc").ChannelOptions, "connectTimeoutMs">,
  Has<import("@keelson/locksmith").Semaphore, "checkQuorum">,
  Has<import("@keelson/ostree").PullOptions, "mustBeNewer">,
  Has<import("@keelson/ostree").SysrootPullOptions, "mustBeNewer">,
  Has<import("@keelson/unit").JournalEntry, "atMs" | "isManager" | "source" | "text" | "unit">,
  Has<import("@keelson/unit").JournalQuery, "grep" | "lines" | "sinceMs" | "units">,
  Has<import("@keelson/unit").Requirements, "isPinned" | "isRun" | "mountPoints" | "ports" | "reserve" | "service" | "spread" | "volumes">,
  Has<import("@keelson/unit").Reservation, "cpuMillis" | "invalid" | "memoryBytes" | "ports">,
  Has<import("@keelson/unit").Resources, "cpuMillis" | "memoryBytes">,
  Has<import("@keelson/unit").StartCommand, "args" | "program">,
  Has<import("@keelson/unit").UnitManager, "hasPath" | "isSystem" | "prepare" | "search">,
  Has<typeof import("@keelson/unit").REPLICA_SECTION, never>,
  Has<typeof import("@keelson/unit").parseReservation, never>,
  Has<typeof import("@keelson/unit").parseSize, never>,
  Has<typeof import("@keelson/unit").runtimeArguments, never>,
  Has<typeof import("@keelson/unit").startCommands, never>,
];
