// The schemas that `SERVICE_CALLS` names. Clients and servers of different versions talk to each other, so a new field must be optional.
// Responses do not reuse the schemas of stored records, whose limits and enumerations a later version may extend.

import {
  COLLECTIONS,
  code,
  DeployRequest,
  list,
  number,
  ServiceRecord,
  Settings,
  SINGLETONS,
  text,
  texts,
} from "@keelson/service-records/schemas";
import * as z from "zod";
import { OperationEntity, VolumeEntity } from "./backup-entities.ts";

export * from "@keelson/cluster-images/entities";
export * from "@keelson/notifications/entities";
export { DeployRequest, IngressRequest } from "@keelson/service-records/schemas";
export * from "./backup-entities.ts";
export { HistoryEntity, HistoryQuery, ReplicaStats, StatsEntity, StatsQuery } from "./history-entities.ts";

export const Empty = z.object({});
/** Today's server sends no body. The client ignores one. */
export const NoContent = z.unknown();
export const KeyFile = z.object({ file: text });

export { MaintenanceRequest } from "@keelson/service-records/schemas";
export const ScaleRequest = Settings.pick({ replicas: true });
/** A fleetd of 0.5.0 ignores `isRecreating`, and always discards the files of the containers. */
export const RestartRequest = z.object({ isRecreating: z.boolean().optional() });
/** Some services of a project, by their full names. Default: all. */
export const MembersRequest = z.object({ services: z.array(text).min(1).max(1_000).optional() });
const RollbackOptions = DeployRequest.pick({ forgetData: true, skipsBackup: true }).extend({
  /** `--force`: the code may start even if it does not fit the present migrations, paths or volumes. Unknown to 0.6.0. */
  isForced: z.boolean().optional(),
});
export const RollbackRequest = RollbackOptions.extend({
  /** Default: the last successful state that differs from the present one. A fleetd of 0.5.0 requires it. */
  revision: z.int().min(1).optional(),
});
export const ProjectRollbackRequest = RollbackOptions.extend({
  release: z.int().min(0).optional(),
});
export const CommandRequest = z.object({
  command: z
    .array(
      z
        .string()
        .regex(/^[^\0]*$/)
        .max(16_384),
    )
    .min(1)
    .max(200),
  /** See `proposeOneOff`. */
  clientKey: z.hash("sha256").optional(),
});
export const SecretRequest = z.object({ value: z.base64() });
export const RekeyRequest = z.object({ isForgetting: z.boolean() });
export const NetworkRequest = SINGLETONS.network;

export const MachineQuery = z.object({ machineID: text.optional() });
export const PathQuery = MachineQuery.extend({ path: text });
export const LocalPathEntity = z.object({
  /** Missing if fleetd may not look there. */
  exists: z.boolean().optional(),
  /** The running containers of other engines, such as Docker, that can write to the path. Missing in 0.5.0. */
  foreignWriters: texts.optional(),
  /** The names of the machines that cannot be asked, because they are offline. Missing in 0.5.0. */
  offlineMachines: texts.optional(),
});
export const LogQuery = MachineQuery.extend({ unit: text.default(""), revision: z.coerce.number<number>().default(0) });
export const TrafficQuery = MachineQuery.extend({ afterMs: z.coerce.number<number>().default(0) });
/** `service` is a list with commas. */
export const TargetsQuery = z
  .object({ service: text, port: text.regex(/^[1-9]\d{0,4}$/, "must be a number") })
  .partial();
export type TargetsQuery = z.infer<typeof TargetsQuery>;

export const ReplicaEntity = z.object({
  unit: text,
  /** 0 for the surge replica. */
  index: number,
  revision: number,
  /** Name of its machine. */
  machine: text.optional(),
  condition: code("ready", "unknown", "down", "unschedulable"),
  /** Set for a further surge replica, which only exists during a deploy. */
  isSpare: z.boolean().optional(),
  /** Set if its process has exited with 0, and `RemainAfterExit=` keeps it ready. */
  isCompleted: z.boolean().optional(),
  /** How its process has ended, until the next one starts. Missing in 0.4.0. */
  exit: text.optional(),
  /** Why it is not ready. */
  reason: text.optional(),
});
export type ReplicaEntity = z.infer<typeof ReplicaEntity>;

export const RunEntity = z.object({
  number,
  revision: number,
  cause: code("deploy", "schedule", "manual"),
  createdMs: number,
  tickMs: number.optional(),
  skipped: number.optional(),
  end: z.object({ atMs: number, failure: text.optional(), exitCode: number.optional() }).optional(),
  machineId: text.optional(),
  /** Name of its machine. */
  machine: text.optional(),
});
export type RunEntity = z.infer<typeof RunEntity>;

export const JobEntity = z.object({
  /** Such as `0 3 * * * UTC`. */
  schedule: text.optional(),
  /** Undefined while the job is stopped or scaled to 0. */
  nextMs: number.optional(),
  /** The oldest first. */
  runs: list(RunEntity),
});
export type JobEntity = z.infer<typeof JobEntity>;

export const CertificateEntity = z.object({
  host: text,
  /** Undefined if there is none yet. */
  untilMs: number.optional(),
  fromMs: number.optional(),
  /** Whether a new certificate has been requested or is being ordered. */
  isOrdering: z.boolean().optional(),
  /** The error of the last order, and the time of the next one. */
  error: text.optional(),
  retryMs: number.optional(),
});
export type CertificateEntity = z.infer<typeof CertificateEntity>;

const FailureEntity = z.object({
  /** `clean-exit`: the replica exited with status 0. Other failures have no code yet, and 0.4.0 sends none. */
  code: code("clean-exit").optional(),
  reason: text,
  unit: text.optional(),
  machineId: text.optional(),
  machine: text.optional(),
  /** See `Failure.data`. */
  data: code("starting", "changed").optional(),
  /** The restrictions of the failed deploy that stay in force. Missing in 0.5.0. */
  kept: texts.optional(),
});

/** Who can reach a host and path. A missing list admits everybody. */
export const AccessEntity = z.object({
  place: text,
  service: text,
  users: texts.optional(),
  networks: texts.optional(),
});
export type AccessEntity = z.infer<typeof AccessEntity>;

/** `isLate`: a replica has crashed after its rollout. */
const CrashEntity = FailureEntity.pick({ reason: true, unit: true, machine: true }).extend({
  service: text.optional(),
  isLate: z.boolean().optional(),
});

/** A release of a project, with the state of its deployment. */
export const ReleaseEntity = z.object({
  release: number,
  createdMs: number,
  /** Set for a rollback. */
  cause: text.optional(),
  phase: code(...COLLECTIONS.deployment.shape.phase.options),
  /** It lets a client wait through a phase that it does not know. */
  isUnderway: z.boolean(),
  changes: list(z.object({ service: text, revision: number, cause: text, state: text, image: text.optional() })),
  /** The services that `--prune` destroys at the end. */
  orphans: texts,
  /** A crash from which a replica may still recover. */
  suspect: CrashEntity.optional(),
  failure: CrashEntity.optional(),
});
export type ReleaseEntity = z.infer<typeof ReleaseEntity>;

/** Without `origin`, the project does not come from Docker. */
export const OriginEntity = z.object({ origin: COLLECTIONS.origin.optional() });
export type OriginEntity = z.infer<typeof OriginEntity>;

export const ReleasesEntity = z.object({ releases: list(ReleaseEntity) });

const RevisionEntity = z.object({
  revision: number,
  createdMs: number,
  cause: text,
  image: text.optional(),
  imageConfig: z
    .object({ volumes: z.array(text), user: text, dataDirectory: text.optional(), ports: z.array(number).optional() })
    .optional(),
  /** Set if the credential of a project has chosen the image. Missing in 0.6.0. */
  isImageConfined: z.boolean().optional(),
  /** The number of the command in its project. Missing in 0.4.0. */
  release: number.optional(),
  outcome: code("deployed", "failed").optional(),
});

export const ServiceEntity = z.object({
  name: text,
  address: text,
  generation: number,
  requested: number,
  phase: code(...ServiceRecord.shape.phase.options),
  /** Whether a deploy or a revert is in progress. It lets a client wait through a phase that it does not know. Missing in 0.4.0. */
  isUnderway: z.boolean().optional(),
  project: text,
  isGlobal: z.boolean(),
  /** Set for the job of `fleetctl run SERVICE -- COMMAND`. */
  isOneOff: z.boolean().optional(),
  isInMaintenance: z.boolean().optional(),
  /** Set after `fleetctl stop`. `wanted` is then 0, and `replicas` is the number that a start brings back. */
  stopped: z.object({ replicas: number }).optional(),
  /** Set for a job, of which no replica is wanted or ready. */
  job: JobEntity.optional(),
  /** The revision that the replicas are to have. */
  revision: number,
  /** The release of its project that last changed it. Missing in 0.5.0. */
  release: number.optional(),
  goodRevision: number.optional(),
  image: text.optional(),
  /** The images that hold its large files. */
  archives: texts.optional(),
  /** The CPU architectures in the cluster. Missing unless every machine has reported its own. */
  architectures: texts.optional(),
  wanted: number,
  /** Without the surge replica. */
  ready: number,
  replicas: list(ReplicaEntity),
  /** Removed replicas that have not stopped yet. */
  stopping: texts,
  /** The services that it needs, directly or through others. Missing in 0.6.0. */
  needs: texts.optional(),
  /** The service whose deploy must end first, or what else the deploy is waiting for. */
  waitsFor: text.optional(),
  failure: FailureEntity.optional(),
  /** The volumes on which its replicas have run, with the names of their machines. Missing in 0.4.0. */
  volumes: list(z.object({ name: text, path: text, machine: text, details: VolumeEntity.optional() })).optional(),
  /** The backup before the last deploy. The deploy waits while it `isPending`. Afterwards `restoreCommands` would bring the data back, or `error` is set. */
  backup: z
    .object({
      isPending: z.boolean(),
      operation: OperationEntity.optional(),
      restoreCommands: texts,
      /** If earlier attempts have failed, these return to the data from before the first one. Missing in 0.5.0. */
      firstRestoreCommands: texts.optional(),
      error: text.optional(),
    })
    .optional(),
  /** Where it can be reached. */
  endpoints: texts,
  /** The TCP ports that the ingress opens for it. Missing in 0.6.0. */
  ingressPorts: list(number).optional(),
  /** Empty if all its hosts are public. Missing in 0.5.0. */
  access: list(AccessEntity).optional(),
  /** How it differs from its file, because a revert, a rollback or a restore has kept a restriction. Missing in 0.6.0. */
  amendments: texts.optional(),
  /** The names of its networks. Missing in 0.6.0. */
  networks: texts.optional(),
  /** The ids of the advice that a deploy need not repeat. Missing in 0.6.0. */
  givenAdvice: texts.optional(),
  certificates: list(CertificateEntity),
  warnings: texts,
  /** The warnings again, each with a code. Missing in 0.4.0. */
  problems: list(
    z.object({ code: code("cluster-key", "copy", "proxy", "network", "unreadable"), message: text }),
  ).optional(),
  history: list(RevisionEntity),
});
export type ServiceEntity = z.infer<typeof ServiceEntity>;

export const ServicesEntity = z.object({ services: z.array(ServiceEntity) });

/** What a request has started for one service. */
export const ChangeEntity = z.object({
  name: text,
  kind: code("unchanged", "underway", "settings", "revision"),
  generation: number,
  revision: number,
  cause: text,
  /** Whether the file and the settings stay as they are, even if the service is started again. Missing in 0.6.0. */
  isSame: z.boolean().optional(),
  notes: texts,
  /** What changes, what restarts and what pauses. Only in a dry run, and missing in 0.4.0. */
  plan: texts.optional(),
});
export type ChangeEntity = z.infer<typeof ChangeEntity>;

export const ChangesEntity = z.object({
  changes: list(ChangeEntity),
  /** The orphans that a deploy destroys at its start. A fleetd of 0.4.0 leaves this out, and checks no volumes. */
  displaced: texts.optional(),
  /** The deployments that finish the command. A fleetd of 0.5.0 leaves this out, and prunes nothing at the end. */
  deployments: list(z.object({ project: text, release: number })).optional(),
  /** Who can reach the hosts of the services afterwards, unless all are public. Missing in 0.5.0. */
  access: list(AccessEntity).optional(),
  /** In a dry run, confirms that fleetd obeys `Definition.adopted`. Release 0.5.0 ignores that field. */
  canAdopt: z.boolean().optional(),
  warnings: texts,
});
export type ChangesEntity = z.infer<typeof ChangesEntity>;

export const LogEntity = z.object({ lines: texts });
export const NewRunEntity = z.object({ number });
/** The last run of a job that a machine has started. Empty if there is none. */
export const LocalRunEntity = z.object({ number, createdMs: number, startedMs: number }).partial();
/** The format of Prometheus' `http_sd_configs`. */
export const TargetsEntity = list(z.object({ targets: texts, labels: z.record(text, text) }));

const Traffic = z.object({
  requests: number,
  errors: number,
  answered: number.optional(),
  /** The errors that were refusals under overload. Missing if there was none, and in 0.6.0. */
  refused: number.optional(),
  /** The requests for a health path, which the other numbers include. Missing in 0.6.0. */
  probes: z.object({ requests: number, answered: number }).optional(),
  latencyMs: number.optional(),
});

/** What the proxy of one machine has counted, in intervals of `stepMs`. Intervals and services without traffic are left out. */
export const TrafficEntity = z.object({
  stepMs: number,
  samples: list(z.object({ atMs: number, services: z.record(text, Traffic) })),
});
export type TrafficEntity = z.infer<typeof TrafficEntity>;

export const SecretsEntity = z.object({
  secrets: list(z.object({ name: text, updatedMs: number, services: texts, problem: text.optional() })),
  warnings: texts,
});
export type SecretsEntity = z.infer<typeof SecretsEntity>;

export const NetworkEntity = z.object({
  /** Undefined in a new cluster, whose first deploy chooses it. */
  range: text.optional(),
  blocksMetadata: z.boolean(),
  blocksRouting: z.boolean(),
  warnings: texts,
});
export type NetworkEntity = z.infer<typeof NetworkEntity>;

export const IngressEntity = z.object({
  machines: list(z.object({ name: text, address: text.optional(), port: number.optional(), problem: text.optional() })),
  trusted: texts,
  /** Version 0.4.0 does not send it. */
  proxyProtocol: texts.optional(),
  hasAccessLog: z.boolean().optional(),
  floatingAddress: text.optional(),
  acme: text.optional(),
  acmeProfile: text.optional(),
  certificates: list(CertificateEntity),
});
export type IngressEntity = z.infer<typeof IngressEntity>;
