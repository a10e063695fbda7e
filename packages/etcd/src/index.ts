export type { TlsPolicy, TlsSettings } from "@keelson/tls";
export type { Clock, Logger, MemberId, Random } from "@keelson/types";
export { type Caller, ITSELF } from "./auth/caller.ts";
export { DEFAULT_CONFIG, type RemoteCluster, type ServerConfig } from "./config.ts";
export {
  ConfigError,
  DataDirError,
  EtcdError,
  type EtcdErrorCode,
  MemberFailedError,
  type StatusName,
} from "./core/errors.ts";
export { Etcd } from "./etcd.ts";
export { EtcdCluster, type EtcdClusterOptions } from "./etcd-cluster.ts";
export { type EtcdOptions, parseInitialCluster } from "./etcd-options.ts";
export type { Guard, Need, Rights } from "./guard/guard.ts";
export type { MemberEvents } from "./member/member-events.ts";
export { EtcdServer, type EtcdServerOptions } from "./server.ts";
export type { EtcdAlarm, EtcdEvent } from "./start/etcd-events.ts";
export { clusterIdOf, memberIdOf } from "./start/ids.ts";
export { MemoryStore } from "./start/memory-store.ts";
export { type EndpointTls, endpointTls } from "./transport/member-tls.ts";
export type { PeerAddress, PeerHandler, PeerTransport } from "./transport/port.ts";
export { checkDataDir } from "./upstream/check-data-dir.ts";
export { isDataDir, openDataDir } from "./upstream/data-dir.ts";
export { type ImportOptions, importDataDir, type NewCluster } from "./upstream/import-data-dir.ts";
export type { Imported, ImportSource, OnProgress } from "./upstream/import-state.ts";
export {
  openUpstreamSnapshot,
  /** @deprecated use `openUpstreamSnapshot` */
  openUpstreamSnapshot as openStockSnapshot,
  type UpstreamSnapshot,
  /** @deprecated use `UpstreamSnapshot` */
  type UpstreamSnapshot as StockSnapshot,
} from "./upstream/upstream-snapshot.ts";
export { CLUSTER_VERSION, SERVER_VERSION } from "./version.ts";
