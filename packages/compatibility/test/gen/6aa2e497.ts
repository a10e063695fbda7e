// Names that release 6aa2e497 added, written by scripts/record-api.ts. An error here means that one is gone: keep it as a deprecated alias.
type Has<T, Members extends keyof T> = Members;

export type Released = [
  Has<import("@keelson/etcd").EtcdClusterOptions, "maxElectionMs">,
  Has<import("@keelson/etcd").EtcdOptions, "maxElectionMs">,
  Has<import("@keelson/etcd").PeerTransport, "tick">,
  Has<import("@keelson/etcd").ServerConfig, "maxElectionMs">,
  Has<import("@keelson/etcd-client").MemberStatus, "dbSizeQuota">,
  Has<import("@keelson/oci").TarHeader, "gid" | "kind" | "linkName" | "mode" | "mtimeSeconds" | "name" | "size" | "uid">,
  Has<import("@keelson/ostree").OriginFile, "argumentRules" | "kernelArgs" | "origin" | "pinned" | "sequence">,
  Has<import("@keelson/raft").RawNode, "setElectionTick">,
  Has<import("@keelson/unit").JournalOptions, "sinceMs">,
  Has<import("@keelson/unit").JournalQuery, "untilMs">,
  Has<typeof import("@keelson/etcd").DEFAULT_CONFIG, "maxElectionMs">,
  Has<typeof import("@keelson/oci").encodeTarHeader, never>,
  Has<typeof import("@keelson/ostree").formatOrigin, never>,
  Has<typeof import("@keelson/ostree").parseOrigin, never>,
  Has<typeof import("@keelson/unit").unnamedVolumePath, never>,
];
