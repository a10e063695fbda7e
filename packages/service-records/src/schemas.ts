// The schemas and the names. Clients load them, so this entry leaves out everything else.

export { type AcmeSettings, type CertificateRecord } from "./core/certificates.ts";
export { type EndedReplica } from "./core/compose.ts";
export { type Counts, type Ejection, ResponseReport } from "./core/error-rates.ts";
export { NoKeyError, NotYetError, ServiceError } from "./core/errors.ts";
export type { Exposure } from "./core/exposure.ts";
export { code, list, number, text, texts } from "./core/fields.ts";
export { ImageReport } from "./core/images.ts";
export { listNeededFeatures, PITR_SCRIPT } from "./core/key-features.ts";
export {
  ADDRESS_VARIABLE,
  contentsOf,
  DEFAULT_PROJECT,
  DEFAULT_RANGE,
  isNameOfProject,
  keyIdOf,
  nameInProject,
  parseReplicaUnit,
  projectNetwork,
  REPLICA_DIRECTORY,
  RUN,
  replicaUnit,
  SURGE,
  serviceName,
  shortenName,
  specsOf,
} from "./core/names.ts";
export {
  dependsOnNetworks,
  isOwnNetwork,
  listNetworks,
  Membership,
  NETWORKS_MAX,
  type Networked,
  shareNetwork,
} from "./core/networks.ts";
export {
  Address,
  type Delivery,
  type Incident,
  Ledger,
  LedgersRequest,
  type Problem,
  RECEIVER_TYPES,
  type Receiver,
  SavedState,
  ServerReport,
} from "./core/notifications.ts";
export type { ForeignGuard } from "./core/releases.ts";
export {
  type Baseline,
  type DeploymentRecord,
  type ReleaseDelta,
  type ReleasedService,
  type ReleaseRecord,
  type SavedRelease,
  SavedService,
} from "./core/releases.ts";
export {
  CONTENT_BYTES_MAX,
  DEPLOY_SERVICES_MAX,
  Definition,
  DeployRequest,
  FILES_MAX,
  FileEntries,
  IngressRequest,
  MaintenanceRequest,
  TRANSACTION_SERVICES_MAX,
  type UnsentLists,
} from "./core/requests.ts";
export { COLLECTIONS, type Collections, type RepairRecord, SINGLETONS, type Singletons } from "./core/schemas.ts";
export {
  type ContainerFacts,
  type CopiedList,
  type Failure,
  type HistoryEntry,
  type ImageConfig,
  type Move,
  type PublishedPort,
  RevisionRecord,
  type Revisions,
  type Run,
  ServiceRecord,
  type Spec,
  type Ways,
} from "./core/service.ts";
export {
  FENCE_MS_MAX,
  FENCE_MS_MIN,
  LOGINS_MAX,
  METADATA_KEY,
  PORTS_MAX,
  REDIRECT_STATUSES,
  REPLICAS_MAX,
  Runtime,
  SETTING_KEYS,
  Settings,
  TUNING_LIMITS,
} from "./core/settings.ts";
export { LIST_MAX, REGISTRY_AUTH, SECRET_NAME } from "./core/syntax.ts";
export {
  type Activity,
  type Backup,
  BackupSettings,
  type Choice,
  type CopyFacts,
  DeployBackup,
  type Layout,
  MachineReport,
  type OldCopy,
  OperationRecord,
  type Period,
  type Phase,
  type Plan,
  type ProjectRestore,
  type Restore,
  type Retention,
  type SavedUnit,
  type Sealed,
  type SettingsChange,
  type Stamp,
  type StoredLocation,
  type Undoable,
  VolumeRecord,
} from "./core/volumes.ts";
