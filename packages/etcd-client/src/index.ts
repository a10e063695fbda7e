export { type BidiCall, type Channel, type ChannelTls, Status } from "@keelson/grpc";
export type { ResponseHeader } from "@keelson/proto";
export {
  type Clock,
  type LeaseId,
  type Logger,
  type MemberId,
  prefixEnd,
  type Random,
  type Revision,
} from "@keelson/types";
export { AuthClient } from "./auth.ts";
export { EtcdClient } from "./client.ts";
export { ClusterClient } from "./cluster.ts";
export { lookupSrv, type SearchConfig, type SrvRecord, type SrvSource } from "./dns.ts";
export { type ParsedEndpoint, parseEndpoint } from "./endpoint.ts";
export { codeOfText, type EtcdErrorCode } from "./error-codes.ts";
export { CompactedError, EtcdError, type EtcdErrorOptions, LeaseLostError, NotOwnerError } from "./errors.ts";
export type { JsonBytes } from "./json.ts";
export { KeySpace } from "./key-space.ts";
export { KeyValue } from "./key-value.ts";
export { KeyValues } from "./key-values.ts";
export { leaseHex, toBytes } from "./keys.ts";
export { LeasingCache, type LeasingOptions } from "./leasing.ts";
export { type MirrorOptions, type MirrorStep, mirror } from "./mirror.ts";
export { namespace } from "./namespace.ts";
export { OrderedReads } from "./ordered.ts";
export type { EtcdClientEvent } from "./reachability.ts";
export { endpointsFromSrv, type SrvEndpointsOptions } from "./srv.ts";
export { type Isolation, type StmOptions, type StmTxn, stm } from "./stm.ts";
export { toEtcdError } from "./to-etcd-error.ts";
export { compare, op } from "./txn.ts";
export type {
  Bytes,
  CallLimits,
  ClusterMember,
  Compare,
  CompareOperator,
  ContendOptions,
  Credentials,
  DeleteOptions,
  DeleteResult,
  Election,
  EndpointHealth,
  EtcdClientOptions,
  GetAllOptions,
  HeldLock,
  KeyRange,
  Leadership,
  Lease,
  LeaseClient,
  LeaseInfo,
  MemberStatus,
  Mutex,
  ObserveOptions,
  Op,
  OpResult,
  Ownership,
  PutOptions,
  PutResult,
  RangeOptions,
  RangePage,
  RangePiece,
  RangeResult,
  RolePermission,
  Txn,
  TxnResult,
  TxnSpec,
  Watch,
  WatchBatch,
  WatchEvent,
  WatchOptions,
} from "./types.ts";
export type { WithLockOptions } from "./with-lock.ts";
