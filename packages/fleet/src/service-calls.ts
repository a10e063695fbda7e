import type { FleetAction } from "./api/http.ts";

/** One call of the services API. */
export interface ServiceCallSpec {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** The path below `/fleet/v1`. `:name` stands for the name of a service or a secret. */
  readonly path: string;
  /** The right that the client needs. */
  readonly needs: FleetAction;
  /** The schema of the JSON body, or of the query for GET and DELETE. */
  readonly request: string;
  readonly response: string;
  /** Maximum size of the request's body. Default: 2 MiB. */
  readonly bytesMax?: number;
  /** Whether the body is a stream of any size. `request` is then the schema of the query. */
  readonly isUpload?: boolean;
  /** Whether the call is forwarded to the machine in the query parameter `machineID`. */
  readonly isPerMachine?: boolean;
  /** The answer in a cluster without services. Commands for units make these calls too, and must not make fleetd load the services. */
  readonly ifNoServices?: object | "not-found";
}

function define<const Request extends string, const Response extends string>(
  method: ServiceCallSpec["method"],
  path: string,
  needs: FleetAction,
  request: Request,
  response: Response,
  options: Pick<ServiceCallSpec, "bytesMax" | "isUpload" | "isPerMachine" | "ifNoServices"> = {},
) {
  return { method, path, needs, request, response, ...options };
}

/**
 * The services API. The routes and rights of fleetd, the validation on both sides, and the types of the handlers and the client follow from this table.
 *
 * Schemas are exports of `packages/services/src/api/entities.ts`. The table names them instead of importing them, so that fleetd and fleetctl load
 * them only when they are needed. The compiler checks the names.
 */
export const SERVICE_CALLS = {
  listServices: define("GET", "/services", "status", "Empty", "ServicesEntity", { ifNoServices: { services: [] } }),
  deploy: define("POST", "/services", "unit-write", "DeployRequest", "ChangesEntity", { bytesMax: 64 << 20 }),
  getService: define("GET", "/services/:name", "status", "Empty", "ServiceEntity", { ifNoServices: "not-found" }),
  destroyService: define("DELETE", "/services/:name", "unit-write", "Empty", "NoContent"),
  scale: define("PUT", "/services/:name/scale", "unit-run", "ScaleRequest", "ChangesEntity"),
  rollback: define("POST", "/services/:name/rollback", "unit-run", "RollbackRequest", "ChangesEntity"),
  restart: define("POST", "/services/:name/restart", "unit-run", "RestartRequest", "ChangesEntity"),
  setMaintenance: define("PUT", "/services/:name/maintenance", "unit-run", "MaintenanceRequest", "NoContent"),
  failureLog: define("GET", "/services/:name/failure-log", "logs", "LogQuery", "LogEntity", { isPerMachine: true }),
  startRun: define("POST", "/services/:name/runs", "unit-run", "Empty", "NewRunEntity", { ifNoServices: "not-found" }),
  localRun: define("GET", "/services/:name/local-run", "status", "MachineQuery", "LocalRunEntity", {
    isPerMachine: true,
  }),
  localPath: define("GET", "/local-path", "unit-write", "PathQuery", "LocalPathEntity", { isPerMachine: true }),
  runCommand: define("POST", "/services/:name/commands", "unit-write", "CommandRequest", "ChangesEntity"),
  rollbackProject: define("POST", "/projects/:name/rollback", "unit-run", "ProjectRollbackRequest", "ChangesEntity"),
  stopProject: define("POST", "/projects/:name/stop", "unit-run", "MembersRequest", "NoContent"),
  startProject: define("POST", "/projects/:name/start", "unit-run", "MembersRequest", "ChangesEntity"),
  restartProject: define("POST", "/projects/:name/restart", "unit-run", "RestartRequest", "ChangesEntity"),
  listReleases: define("GET", "/projects/:name/releases", "status", "Empty", "ReleasesEntity", {
    ifNoServices: { releases: [] },
  }),
  getOrigin: define("GET", "/projects/:name/origin", "status", "Empty", "OriginEntity", { ifNoServices: {} }),
  setOrigin: define("PUT", "/projects/:name/origin", "unit-write", "OriginEntity", "NoContent"),
  traffic: define("GET", "/traffic", "status", "TrafficQuery", "TrafficEntity", { isPerMachine: true }),
  getHistory: define("GET", "/history", "status", "HistoryQuery", "HistoryEntity", { isPerMachine: true }),
  getStats: define("GET", "/stats", "status", "StatsQuery", "StatsEntity", { isPerMachine: true }),
  replicaTargets: define("GET", "/prometheus", "status", "TargetsQuery", "TargetsEntity", { ifNoServices: [] }),
  listSecrets: define("GET", "/secrets", "status", "Empty", "SecretsEntity"),
  setSecret: define("PUT", "/secrets/:name", "unit-write", "SecretRequest", "ChangesEntity"),
  removeSecret: define("DELETE", "/secrets/:name", "unit-write", "Empty", "NoContent"),
  importKey: define("PUT", "/cluster-key", "unit-write", "KeyFile", "NoContent"),
  exportKey: define("POST", "/cluster-key/export", "unit-write", "Empty", "KeyFile"),
  rekey: define("POST", "/cluster-key/rotate", "unit-write", "RekeyRequest", "NoContent"),
  listImages: define("GET", "/images", "status", "Empty", "ImagesEntity"),
  pushImage: define("POST", "/images", "unit-write", "PushRequest", "PushedImageEntity"),
  removeImage: define("DELETE", "/images", "unit-write", "ImageQuery", "NoContent"),
  planPush: define("POST", "/images/plan", "unit-write", "PushPlanRequest", "PushPlanEntity"),
  pushBlob: define("POST", "/images/blob", "unit-write", "BlobQuery", "Empty", { isUpload: true }),
  restoreImage: define("POST", "/images/restore", "unit-write", "RestoreImageRequest", "NoContent"),
  getNetwork: define("GET", "/network", "status", "Empty", "NetworkEntity"),
  setNetwork: define("PUT", "/network", "unit-write", "NetworkRequest", "NoContent"),
  getIngress: define("GET", "/ingress", "status", "Empty", "IngressEntity"),
  setIngress: define("PUT", "/ingress", "unit-write", "IngressRequest", "NoContent"),
  listReceivers: define("GET", "/receivers", "status", "Empty", "ReceiversEntity", { ifNoServices: { receivers: [] } }),
  setReceiver: define("PUT", "/receivers/:name", "unit-write", "ReceiverRequest", "NoContent"),
  removeReceiver: define("DELETE", "/receivers/:name", "unit-write", "Empty", "NoContent"),
  testReceiver: define("POST", "/receivers/:name/test", "unit-run", "Empty", "ReceiverTestEntity"),
  resumeReceivers: define("POST", "/notifications/resume", "unit-write", "Empty", "NoContent"),
  exchangeLedgers: define("POST", "/notifications/ledgers", "unit-write", "LedgersRequest", "ServerReport", {
    bytesMax: 16 << 20,
  }),
  listVolumes: define("GET", "/volumes", "status", "Empty", "VolumesEntity"),
  moveVolume: define("POST", "/volumes/move", "unit-run", "MoveRequest", "OperationsEntity"),
  removeVolume: define("POST", "/volumes/remove", "unit-write", "RemoveVolumeRequest", "OperationsEntity"),
  exportVolume: define("POST", "/volumes/export", "unit-write", "VolumeRequest", "OperationsEntity"),
  importVolume: define("POST", "/volumes/import", "unit-write", "ImportRequest", "OperationsEntity"),
  undoVolume: define("POST", "/volumes/undo", "unit-write", "UndoRequest", "OperationsEntity"),
  listOperations: define("GET", "/operations", "status", "Empty", "OperationsEntity"),
  getOperation: define("GET", "/operations/:name", "status", "Empty", "OperationEntity"),
  cancelOperation: define("DELETE", "/operations/:name", "unit-run", "Empty", "OperationEntity"),
  listBackups: define("GET", "/backups", "status", "BackupsQuery", "BackupsEntity"),
  getBackupStatus: define("GET", "/backups/status", "status", "Empty", "BackupStatusEntity", {
    ifNoServices: { isActive: false, problems: [] },
  }),
  runBackup: define("POST", "/backups/run", "unit-run", "VolumesRequest", "OperationsEntity"),
  planRestore: define("POST", "/backups/plan", "unit-write", "RestoreRequest", "RestorePlanEntity"),
  testBackup: define("POST", "/backups/test", "unit-run", "TestRequest", "OperationsEntity"),
  execInBackup: define("POST", "/backups/exec", "unit-write", "BackupExecRequest", "OperationEntity"),
  browseBackup: define("POST", "/backups/browse", "unit-write", "BrowseRequest", "OperationEntity"),
  restoreBackup: define("POST", "/backups/restore", "unit-write", "RestoreRequest", "OperationsEntity"),
  removeBackup: define("POST", "/backups/remove", "unit-write", "RemoveBackupRequest", "OperationsEntity"),
  configureBackups: define("PUT", "/backups/settings", "unit-write", "ConfigureBackupsRequest", "OperationsEntity"),
  resumeBackups: define("POST", "/backups/resume", "unit-write", "Empty", "OperationsEntity"),
  exportBackupKey: define("POST", "/backups/key", "unit-write", "BackupKeyRequest", "BackupKeyEntity"),
  recoverCluster: define("POST", "/backups/recover", "unit-write", "RecoverRequest", "NoContent"),
} satisfies Record<string, ServiceCallSpec>;

export type ServiceCall = keyof typeof SERVICE_CALLS;
