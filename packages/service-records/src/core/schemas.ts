// The records in etcd and the bodies of requests. Their texts reach the proxy's configuration, so each has its syntax.
import { PAGE_BYTES_MAX, SYNTAX } from "@keelson/proxy/core";
import * as z from "zod";
import { Archive } from "./archives.ts";
import { ComposeRuntime, EndedReplica } from "./compose.ts";
import { EjectionRecord, ResponseReport } from "./error-rates.ts";
import { ImageReport } from "./images.ts";
import { Membership, NETWORKS_MAX } from "./networks.ts";
import { Ledger, NotificationSettings } from "./notifications.ts";
import {
  BackupSettings,
  DeployBackup,
  MachineReport,
  OperationRecord,
  ProjectRestore,
  VolumeRecord,
} from "./volumes.ts";

export const REPLICAS_MAX = 255;
/** Maximum size of a secret, and of all files of a service. */
export const CONTENT_BYTES_MAX = 1 << 20;
export const FILES_MAX = 1_000;
/** Maximum number of services in one deploy, and in one of its transactions. */
export const [DEPLOY_SERVICES_MAX, TRANSACTION_SERVICES_MAX] = [1_000, 40];
/** The range of `AtMostOnce=`. */
export const [FENCE_MS_MIN, FENCE_MS_MAX] = [6_000, 3_600_000];
export const METADATA_KEY = /^[\w.-]{1,200}$/;
/** Maximum number of ports of a service. Each has its own backends in every proxy. */
export const PORTS_MAX = 16;
/** Maximum length of the other lists of a service. */
export const LIST_MAX = 200;
export const SECRET_NAME = /^[A-Za-z0-9_][\w.-]{0,127}$/;
/** The secret with the credentials for pulls, in the format of containers-auth.json(5). */
export const REGISTRY_AUTH = "registry-auth";

const name = z.string().regex(SYNTAX.name);
const hostName = z.string().regex(SYNTAX.host).regex(/^[^*]/);
const secretName = z.string().regex(SECRET_NAME);
const port = z.int().min(1).max(65_535);
const list = <T extends z.ZodType>(item: T) => z.array(item).max(LIST_MAX);
/** The id of a cluster key, and an HMAC of the content under that key. */
const contentId = z.string().regex(/^[0-9a-f]{8}-[0-9a-f]{32}$/);
const recipient = z.string().regex(/^age1[0-9a-z]{58}$/);
const options = z.array(z.object({ section: z.string(), name: z.string(), value: z.string() }));
const subnet = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()]).refine((text) => SYNTAX.subnet.test(text));

/** What a replica's agent needs. It is part of the unit file, so a change is a new revision. */
export const Runtime = z.object({
  project: name,
  isContainer: z.boolean(),
  isGlobal: z.boolean(),
  /** `host` is also that of units without a container. */
  network: z.enum(["bridge", "host", "none"]),
  /** Port 0 stands for `auto`. */
  ports: z.array(z.object({ port: z.int().min(0).max(65_535), isHttp: z.boolean() })).max(PORTS_MAX),
  healthPath: z.string().regex(SYNTAX.healthPath).optional(),
  drainMs: z.int().min(0).max(86_400_000),
  /** `Type=oneshot`. */
  isJob: z.literal(true).optional(),
  spread: z.string().regex(METADATA_KEY).optional(),
  /** `AtMostOnce=`: the longest time for which a replica runs without confirmation by etcd. */
  fenceMs: z.int().min(FENCE_MS_MIN).max(FENCE_MS_MAX).optional(),
  compose: ComposeRuntime.optional(),
  files: list(z.object({ name: z.string(), content: contentId })),
  secrets: list(z.object({ name: secretName, content: contentId })),
  archives: list(Archive).optional(),
});
export type Runtime = z.infer<typeof Runtime>;

/** The smallest and the largest value of each setting that tunes rollouts and health checks. */
export const TUNING_LIMITS = {
  parallelism: { min: 1, max: REPLICAS_MAX },
  minReadyMs: { min: 0, max: 3_600_000 },
  healthIntervalMs: { min: 100, max: 300_000 },
  healthTimeoutMs: { min: 100, max: 300_000 },
  healthRetries: { min: 1, max: 100 },
  healthRestartMs: { min: 0, max: 86_400_000 },
  maxConnections: { min: 1, max: 5_000 },
} as const;

const within = ({ min, max }: { min: number; max: number }) => z.int().min(min).max(max).optional();

const Schedule = z.object({ cron: z.string().max(200), zone: z.string().max(100) });
const command = list(z.string().max(4_096)).min(1);

/** Maximum number of users of a service's basic authentication. The proxy verifies the format of each hash when it starts, which is slow. */
export const LOGINS_MAX = 50;
export const REDIRECT_STATUSES = [301, 302, 303, 307, 308] as const;

const HostAndPrefix = z.object({ host: z.string().regex(SYNTAX.host), prefix: z.string().regex(SYNTAX.prefix) });
/** The entry of `hosts` to which a setting is limited. Default: all of them. */
const scope = HostAndPrefix.optional();

/** What changes without a restart. */
export const Settings = z.object({
  replicas: z.int().min(0).max(REPLICAS_MAX),
  hosts: list(HostAndPrefix),
  redirects: list(
    z.object({ scope: HostAndPrefix, to: z.string().regex(SYNTAX.url), status: z.literal(REDIRECT_STATUSES) }),
  ).optional(),
  stripPrefixes: list(z.object({ scope, prefix: z.string().regex(SYNTAX.prefix).min(1) })).optional(),
  logins: list(
    z.object({ scope, user: z.string().regex(SYNTAX.user), hash: z.string().regex(SYNTAX.hash) }),
  ).optional(),
  /** The entries of `hosts` with `BasicAuth=HOST/PREFIX off`. Missing in version 0.5.0, in which a path without lists inherits none. */
  withoutLogin: list(HostAndPrefix).optional(),
  allowedClients: list(z.object({ scope, network: subnet })).optional(),
  isSticky: z.boolean().optional(),
  isGrpc: z.boolean().optional(),
  /** A secret, or `none`. Default: by ACME, if that is configured. */
  certificate: secretName.optional(),
  listeners: list(z.object({ port, target: port })),
  aliases: list(name),
  /** Further host names, which may have dots, and which only the containers in its networks know. */
  localNames: list(hostName).optional(),
  allowFrom: list(z.union([name, z.literal("*")])),
  /** Default: the default network of its project. */
  networks: z.array(Membership).min(1).max(NETWORKS_MAX).optional(),
  /** The servers that are asked for other names than those of services. Default: those of the machine. */
  nameServers: list(z.union([z.ipv4(), z.ipv6()]).refine((text) => SYNTAX.address.test(text))).optional(),
  /** The ports of a replica's machine that lead IPv6 clients to it. */
  ipv6Ports: z
    .array(z.object({ port, target: port }))
    .max(PORTS_MAX)
    .optional(),
  surge: z.boolean().optional(),
  /** Time for a replica to become ready. */
  timeoutMs: z.int().min(1),
  schedule: Schedule.optional(),
  /** Number of replicas that a rollout replaces at a time. Default: a tenth, rounded up. */
  parallelism: within(TUNING_LIMITS.parallelism),
  /** Time for which the first replica of a revision must stay ready before the others get it. */
  minReadyMs: within(TUNING_LIMITS.minReadyMs),
  /** Time between two health checks of a replica. */
  healthIntervalMs: within(TUNING_LIMITS.healthIntervalMs),
  healthTimeoutMs: within(TUNING_LIMITS.healthTimeoutMs),
  /** Number of consecutive failed health checks that take a replica out of traffic. */
  healthRetries: within(TUNING_LIMITS.healthRetries),
  /** Time without any response after which a replica is restarted; 0 for never. Default: a minute, but never with volumes. */
  healthRestartMs: within(TUNING_LIMITS.healthRestartMs),
  /** Whether unhealthy replicas get traffic while no replica is healthy. Default: true. */
  failOpen: z.boolean().optional(),
  /** Number of requests or connections that each replica has at a time on a port. Default: no limit. */
  maxConnections: within(TUNING_LIMITS.maxConnections),
  /** Whether a replica with a clearly higher error rate than the others loses its traffic for a while. Default: true. */
  ejectOutliers: z.boolean().optional(),
  /** Whether a deploy fails if the new revision has a clearly higher error rate than the old one. Default: true. */
  checkErrorRate: z.boolean().optional(),
  /** Maximum size of a replica's writable layer, or 0 for no limit. Default: a quarter of the disk. */
  layerBytesMax: z.int().min(0).optional(),
  /** True means daily. Default: daily, but not for paths of the host. */
  backup: z.union([z.boolean(), Schedule]).optional(),
  /** Directories that a backup reads in place, as the service sees them. */
  backupLive: list(z.string().max(1_024)).optional(),
  backupCommand: command.optional(),
  restoreCheck: command.optional(),
  /** The mount point of the volume in which the service keeps a log of its changes. */
  backupLog: z.string().max(1_024).optional(),
  backupLogCommand: command.optional(),
  /** Whether a drain moves the replicas together with their volumes. */
  migrate: z.boolean().optional(),
});
export type Settings = z.infer<typeof Settings>;

/** The key of each setting in a service's file. */
export const SETTING_KEYS: Readonly<Record<keyof Settings, string>> = {
  replicas: "Replicas",
  hosts: "Host",
  redirects: "Redirect",
  stripPrefixes: "StripPrefix",
  logins: "BasicAuth",
  withoutLogin: "BasicAuth",
  allowedClients: "AllowIP",
  isSticky: "Sticky",
  isGrpc: "GRPC",
  certificate: "Certificate",
  listeners: "Listen",
  aliases: "Alias",
  localNames: "LocalName",
  allowFrom: "AllowFrom",
  networks: "Networks",
  nameServers: "NameServer",
  ipv6Ports: "PublishIPv6",
  surge: "Surge",
  timeoutMs: "TimeoutStartSec",
  schedule: "Schedule",
  parallelism: "Parallelism",
  minReadyMs: "MinReadySec",
  healthIntervalMs: "HealthIntervalSec",
  healthTimeoutMs: "HealthTimeoutSec",
  healthRetries: "HealthRetries",
  healthRestartMs: "HealthRestartSec",
  failOpen: "FailOpen",
  maxConnections: "MaxConnections",
  ejectOutliers: "EjectOutliers",
  checkErrorRate: "CheckErrorRate",
  layerBytesMax: "WritableLayerMax",
  backup: "Backup",
  backupLive: "BackupLive",
  backupCommand: "BackupCommand",
  restoreCheck: "RestoreCheck",
  backupLog: "BackupLog",
  backupLogCommand: "BackupLogCommand",
  migrate: "Migrate",
};

/** The settings that version 0.4.0 knows. It silently drops all others. */
const SETTINGS_OF_0_4 = "replicas hosts certificate listeners aliases allowFrom surge timeoutMs schedule".split(" ");

/** Newer settings that follow from files which version 0.4.0 has deployed. Those files must keep working during an upgrade. */
const DROPPABLE_SETTINGS = ["networks", "nameServers", "ipv6Ports", "localNames", "withoutLogin"];

/** Returns the keys that are set and that version 0.4.0 does not know, such as `Parallelism=`. */
export function listNewKeys(settings: Partial<Settings>): string[] {
  return Settings.keyof().options.flatMap((field) =>
    settings[field] === undefined || [...SETTINGS_OF_0_4, ...DROPPABLE_SETTINGS].includes(field)
      ? []
      : `${SETTING_KEYS[field]}=`,
  );
}

const Spec = z.object({
  revision: z.int().min(1),
  /** The number of the release that it belongs to. Missing if Keelson 0.5.0 or earlier wrote it. */
  release: z.int().optional(),
  runtime: Runtime,
  settings: Settings,
  hasVolumes: z.boolean(),
  /** Set for a Compose service whose file has a health check. */
  hasHealthCheck: z.literal(true).optional(),
  reserve: z.object({ memoryBytes: z.number(), cpuMillis: z.number() }).optional(),
  /** Why a deploy starts no surge replica. */
  noSurge: z.string().optional(),
  machineMetadata: z.record(z.string(), z.array(z.string())),
});
export type Spec = z.infer<typeof Spec>;

const Failure = z.object({
  reason: z.string(),
  unit: z.string().optional(),
  machineId: z.string().optional(),
  /** `starting`: the replica was left running on its volume. `changed`: it has run on its volume, and may have changed the data. */
  data: z.enum(["starting", "changed"]).optional(),
  /** The restrictions of the failed deploy that its revert has kept. */
  kept: z.array(z.string()).optional(),
});
export type Failure = z.infer<typeof Failure>;

/** What a deploy needs from the configuration of an image. */
const ImageConfig = z.object({
  volumes: list(z.string().max(1_024)),
  user: z.string().max(512),
  /** The value of `PGDATA`. */
  dataDirectory: z.string().max(1_024).optional(),
  /** The TCP ports of `EXPOSE`. */
  ports: list(port).optional(),
});
export type ImageConfig = z.infer<typeof ImageConfig>;

const HistoryEntry = z.object({
  revision: z.int(),
  createdMs: z.number(),
  cause: z.string(),
  image: z.string().optional(),
  imageConfig: ImageConfig.optional(),
  /** The images of `Runtime.archives`. */
  archives: z.array(z.string()).optional(),
  /** See `Definition.entrypointWords`. Missing in version 0.4.0. */
  entrypointWords: z.int().optional(),
  /** The release of its project that it was made for. Missing in version 0.4.0. */
  release: z.int().optional(),
  /** The kind of command that has created it. A rollback counts as a deploy. Missing in version 0.5.0. */
  origin: z.enum(["deploy", "scale", "restart", "secret"]).optional(),
  /** Identifies the writable layers of a Compose service's replicas. A restart keeps it. */
  layer: z.string().optional(),
  /** Of the unit file without its revision number. */
  hash: z.string(),
  contents: z.array(contentId),
  /** Undefined while it is being deployed, and after it was superseded. */
  outcome: z.enum(["deployed", "failed"]).optional(),
});
export type HistoryEntry = z.infer<typeof HistoryEntry>;

/** One run of a job. */
const Run = z.object({
  number: z.int(),
  revision: z.int(),
  cause: z.enum(["deploy", "schedule", "manual"]),
  createdMs: z.number(),
  /** The first of the schedule's times that it stands for. */
  tickMs: z.number().optional(),
  /** Number of ticks that fell into it. */
  skipped: z.int().optional(),
  /** The only machine that may start it, and only during this boot. Never changed once it is set. */
  claim: z.object({ machineId: z.string(), bootId: z.string() }).optional(),
  /** Without `failure` it has succeeded. */
  end: z.object({ atMs: z.number(), failure: z.string().optional(), exitCode: z.int().optional() }).optional(),
});
export type Run = z.infer<typeof Run>;

export const Maintenance = z.object({
  page: z
    .string()
    .min(1)
    .refine((text) => new TextEncoder().encode(text).length <= PAGE_BYTES_MAX, `has more than ${PAGE_BYTES_MAX} bytes`),
  exempt: list(subnet),
});

/** `services/service/<name>`. */
export const ServiceRecord = z.object({
  name,
  address: z.ipv4(),
  /** Grows with each change by a user. */
  generation: z.int(),
  /** The revision that this change asked for. */
  requested: z.int(),
  /** `failed`: there is nothing to return to, or that does not become ready either. `paused`: failed with `--no-revert`, or still starting on a volume. */
  phase: z.enum(["deploying", "deployed", "reverting", "reverted", "failed", "paused", "destroying"]),
  wanted: Spec,
  /** The last one that was deployed completely. */
  good: Spec.optional(),
  /** The last revision of which a replica has stayed ready. */
  proven: z.int().optional(),
  /** The replicas of the wanted and the good revision that have ended for good. */
  ended: z.array(EndedReplica).optional(),
  mayRevert: z.boolean(),
  isReverted: z.boolean(),
  /** Whether replicas may exit in this deploy while the rest of their project starts. */
  mayExit: z.boolean().optional(),
  failure: Failure.optional(),
  /** Services whose deploys must end first. The release has all that it needs. */
  after: z.array(name),
  /** Services in `after` that are new, and that may need this one in order to become ready. It waits for them only briefly. */
  afterStart: z.array(name).optional(),
  /** Units of `fleetctl start` that the first revision replaces. One with a replica's name `isInPlace`, and its file is revision 0. */
  takeover: z.array(
    z.object({ unit: z.string(), desired: z.string(), machineId: z.string().optional(), isInPlace: z.boolean() }),
  ),
  /** The oldest first. */
  history: z.array(HistoryEntry),
  /** Of a job, the oldest first. Only the last one can be without an end. */
  runs: z.array(Run).optional(),
  /** The next time of a job's schedule after `fromMs`. */
  tick: z.object({ fromMs: z.number(), dueMs: z.number() }).optional(),
  /** See `hasCurrentDefaults`. */
  hasBackups: z.boolean().optional(),
  /** Written only by version 0.5.0, which kept no dependencies. See the function `startsAlone`. */
  startsAlone: z.boolean().optional(),
  backup: DeployBackup.optional(),
  /** The ids of the backups before each attempt since the last successful deploy, the oldest attempt first. They do not expire. Missing in 0.5.0. */
  protectedBackups: z.array(z.array(z.string())).optional(),
  /** Set if a restore has deployed it. That says nothing about the data, so `protectedBackups` stay. */
  isRestored: z.boolean().optional(),
  /** Written only by version 0.5.0, for `--atomic`. If a service with the same `id` fails, this one returns to `before`. */
  atomic: z.object({ id: z.string(), before: Spec.optional() }).optional(),
  /** Set for the job of `fleetctl run SERVICE -- COMMAND`, which is destroyed after its run. */
  isOneOff: z.boolean().optional(),
  /** Set by `fleetctl maintenance on`. It outlasts deploys. */
  maintenance: Maintenance.optional(),
  /** Set by `fleetctl stop`, until a start, a restart or a deploy. */
  isStopped: z.literal(true).optional(),
});
export type ServiceRecord = z.infer<typeof ServiceRecord>;

/** Reads enough of a later version's record to list the service and route its traffic. The result is never written back. */
export const ForeignServiceRecord = ServiceRecord.extend({
  phase: ServiceRecord.shape.phase.catch("paused"),
  failure: ServiceRecord.shape.failure.catch(undefined),
  history: ServiceRecord.shape.history.catch([]),
  runs: ServiceRecord.shape.runs.catch(undefined),
});

/** What a unit file says about its container. Words are quoted as in the unit file. */
const ContainerFacts = z.object({
  /** The position in `options` of the command that prepares the container. */
  line: z.int(),
  /** The words of that command before the container's own command. `flag` is the name of a flag, such as `--user`. */
  words: z.array(z.object({ raw: z.string(), flag: z.string().optional() })),
  command: z.array(z.string()),
  /** The container's ports that are published. `isLoopback`: only on the machine's loopback. */
  ports: z.array(z.object({ port: z.int(), protocol: z.string(), isLoopback: z.boolean() })),
  hasHealthCheck: z.boolean(),
});
export type ContainerFacts = z.infer<typeof ContainerFacts>;

/** `revisions/<name>/<n>` below the data prefix. */
export const RevisionRecord = z.object({
  options,
  /** Missing in revision 0. */
  runtime: Runtime.optional(),
  /** Missing for a unit without a container, and in version 0.5.0. */
  container: ContainerFacts.optional(),
  /** See `chooseSafeguards`. */
  safeguards: options.optional(),
  /** The settings that it was first deployed with, for a rollback after its release has expired. Missing in version 0.5.0. */
  settings: Settings.optional(),
});
export type RevisionRecord = z.infer<typeof RevisionRecord>;

/** The stored revisions of some services, by service and number. */
export type Revisions = ReadonlyMap<string, ReadonlyMap<number, RevisionRecord>>;

const ReleasedService = z.object({
  revision: z.int(),
  /** Of the revision. A service that is destroyed and deployed again uses the same numbers for other revisions. */
  hash: z.string(),
  settings: Settings,
  /** The services that it needs. Missing if Keelson 0.5.0 or earlier has deployed it. */
  dependsOn: z.array(name).optional(),
});
export type ReleasedService = z.infer<typeof ReleasedService>;

/** `services/release/<project>.<number>`: all services of a project, as a deploy or a rollback has asked for them. It never changes. */
const ReleaseRecord = z.object({
  project: name,
  number: z.int(),
  createdMs: z.number(),
  /** Set for a rollback. */
  cause: z.string().optional(),
  services: z.record(name, ReleasedService),
});
export type ReleaseRecord = z.infer<typeof ReleaseRecord>;

/** `saved/<file>` below the data prefix: all that is needed to deploy a service again. */
export const SavedService = RevisionRecord.omit({ safeguards: true }).extend({
  name,
  runtime: Runtime,
  settings: Settings,
  image: z.string().optional(),
  imageConfig: ImageConfig.optional(),
  entrypointWords: z.int().optional(),
  dependsOn: z.array(name).optional(),
});
export type SavedService = z.infer<typeof SavedService>;

/** `services/saved/<project>.<hash>`: what a project ran at some time. It stays as long as a backup names it, also after the project is destroyed. */
const SavedRelease = z.object({
  project: name,
  /** The number of the last release that had reached one of the services. */
  number: z.int(),
  services: z.record(
    name,
    HistoryEntry.pick({ hash: true, image: true, archives: true, contents: true }).extend({ file: z.string() }),
  ),
  /** The values that the secrets of the services had, by name. */
  secrets: z.record(secretName, contentId),
  /** By the id of each volume that is backed up: see `Stamp.code`. */
  volumes: z.record(z.string(), z.string()),
});
export type SavedRelease = z.infer<typeof SavedRelease>;

/** `isLate`: a replica has crashed after its rollout. */
const DeploymentFailure = Failure.pick({ reason: true, unit: true, machineId: true }).extend({
  service: name.optional(),
  isLate: z.boolean().optional(),
});

/** `services/deployment/<project>.<release>`: the application of one release. docs/internals/releases.md explains the phases. */
const DeploymentRecord = z.object({
  project: name,
  release: z.int(),
  /** Identifies the command, which may have deployments in several projects. */
  id: z.string(),
  phase: z.enum([
    "recording",
    "backing-up",
    "rolling-out",
    "observing",
    "pruning",
    "deployed",
    "reverting",
    "reverted",
    "failed",
    "superseded",
  ]),
  isAtomic: z.boolean().optional(),
  /** The time after the rollouts in which a crash reverts the deployment. */
  observeMs: z.int().optional(),
  /** The services that it changes. If an atomic deployment fails, they return to `before`. */
  services: z.record(name, z.object({ revision: z.int(), cause: z.string(), before: Spec.optional() })),
  /** The services that `--prune` destroys at the end, each with the generation that it must still have. */
  orphans: z.record(name, z.int()),
  /** A crash from which a replica may still recover. */
  suspect: DeploymentFailure.optional(),
  failure: DeploymentFailure.optional(),
});
export type DeploymentRecord = z.infer<typeof DeploymentRecord>;

const validity = { content: contentId, fromMs: z.number(), untilMs: z.number() };

const CertificateRecord = z.object({
  /** The certificate from ACME. The CA advises a renewal at `advisedMs`, and is asked again at `askMs`. */
  issued: z
    .object({ ...validity, directory: z.string(), advisedMs: z.number().optional(), askMs: z.number().optional() })
    .optional(),
  /** The certificate in the secret of `Certificate=`. */
  provided: z.object(validity).optional(),
  /** The order in progress, with its private key. It is stored before the CA is asked, and its URL before it is finalized. */
  order: z
    .object({
      key: contentId,
      directory: z.string(),
      createdMs: z.number(),
      url: z.string().optional(),
      pollMs: z.number().optional(),
    })
    .optional(),
  /** Set by `fleetctl ingress --renew`. */
  isRequested: z.boolean().optional(),
  error: z
    .object({
      message: z.string(),
      count: z.int(),
      retryMs: z.number(),
      ingressRevision: z.number(),
      /** The number of failed validations, and the time of the last one. */
      validation: z.object({ count: z.int(), atMs: z.number() }).optional(),
    })
    .optional(),
});
export type CertificateRecord = z.infer<typeof CertificateRecord>;

const Repair = z.object({ unit: z.string(), machineId: z.string(), reason: z.string(), atMs: z.number() });

/** What the controller has recently done about the failing replicas of a service, the oldest first. */
const RepairRecord = z.object({
  /** The agent of `machineId` restarts the invocation `hungId`. */
  restarts: z.array(Repair.extend({ hungId: z.string() })),
  /** The engine reads these, and avoids their machines for the service. */
  moves: z.array(Repair),
});
export type RepairRecord = z.infer<typeof RepairRecord>;

/** The records below `services/` that exist once for each name. */
export const COLLECTIONS = {
  service: ServiceRecord,
  release: ReleaseRecord,
  deployment: DeploymentRecord,
  saved: SavedRelease,
  restore: ProjectRestore,
  /** By service: its last record before `--prune` destroyed it. Its revisions stay for as long as a release lists it. */
  pruned: ServiceRecord,
  /** By service, also after it is destroyed: the project that its name belongs to. See confinement/owners.ts. */
  owner: z.object({
    project: name,
    sinceMs: z.number(),
    destroyedMs: z.number().optional(),
    isOneOff: z.boolean().optional(),
    /** The services that the project's credential has deployed with this name in `Conflicts=`. */
    namedBy: z.array(name).optional(),
  }),
  /** By service. */
  repair: RepairRecord,
  /** By service. */
  ejection: EjectionRecord,
  volume: VolumeRecord,
  operation: OperationRecord,
  /** By machine, from `states/volumes/<machine>`. */
  volumes: MachineReport,
  /** By server, from `states/images/<machine>`. */
  images: ImageReport,
  /** By a hash of the project and the name. `name` is as the user calls it, and `image` as machines pull it. */
  pushed: z.object({
    project: name,
    name: z.string(),
    image: z.string(),
    imageConfig: ImageConfig,
    architectures: z.array(z.string()),
    sizeBytes: z.number(),
    pushedMs: z.number(),
    /** Whether the credential of a project has pushed it. */
    isConfined: z.boolean().optional(),
  }),
  secret: z.object({ content: contentId, updatedMs: z.number() }),
  /** Lists `files/<id>` of the data prefix. */
  content: z.object({}),
  /** By `<machine>.<content>`: the file key of a content, encrypted to a machine. */
  grant: z.object({ recipient, key: z.string() }),
  /** By machine. Workers cannot write it, unlike their states. */
  holder: z.object({ recipient, version: z.string().optional() }),
  /** By machine: the version that it last ran. Missing for a machine that has been offline since before version 0.6.0. */
  member: z.object({ version: z.string().optional() }),
  /** By the id of a receiver of notifications. */
  ledger: Ledger,
  /** By host name. */
  certificate: CertificateRecord,
  /** By `<unit>/<machine>`: that machine has the permit to run a replica with `AtMostOnce=`. `targetRevision` is of the `target` that scheduled it there. */
  permit: z.object({ fenceMs: z.number(), targetRevision: z.number() }),
  /** By machine, from `states/guard/<machine>`: what the machine has recently done to protect itself. */
  guard: z.object({
    actions: list(
      z.object({
        atMs: z.number(),
        unit: z.string().max(256).optional(),
        reason: z.string().max(64),
        message: z.string(),
      }),
    ),
  }),
  /** By machine, from `states/proxy/<machine>`. */
  proxy: z.object({
    bootId: z.string().optional(),
    /** See `AgentState.hasRunDetached`. */
    hasRunDetached: z.boolean().optional(),
    /** The CPU architecture of the machine, as images name it. */
    architecture: z.string().optional(),
    recipient,
    peerPort: port.optional(),
    isEmbedded: z.boolean(),
    /** The `epoch` of the proxy keys in use. */
    epoch: z.int().optional(),
    /** Set while the ingress answers challenges for this ACME account. */
    thumbprint: z.string().optional(),
    /** The hosts whose challenges it answers. Default: all. */
    challengeHosts: z.array(z.string()).optional(),
    /** The IPv4 addresses of the machine, which must not become the floating address. Missing in version 0.5.0. */
    addresses: z.array(z.string()).optional(),
    /** Whether load balancers may still send requests to this machine. */
    isAnnounced: z.boolean(),
    /** See error-rates/reports.ts. */
    responses: z.array(ResponseReport).optional(),
    problem: z.string().optional(),
  }),
} as const;
export type Collections = { [Kind in keyof typeof COLLECTIONS]: z.infer<(typeof COLLECTIONS)[Kind]> };

const Acme = z.object({
  directory: z.url({ protocol: /^https$/ }),
  email: z.email().optional(),
  ca: z.string().max(65_536).optional(),
  profile: z.string().max(100).optional(),
  /** External account binding: the key identifier, and the secret that contains the HMAC key. */
  eab: z.object({ keyId: z.string().min(1).max(1_024), secret: secretName }).optional(),
});
export type AcmeSettings = z.infer<typeof Acme>;

/** The records `services/cluster/<name>`. */
export const SINGLETONS = {
  /** Each transaction that depends on several records rewrites it, and is conditional on it. */
  serial: z.object({}),
  /** The same for new records of volumes. */
  "volume-serial": z.object({}),
  backup: BackupSettings,
  notifications: NotificationSettings,
  /** The pinned units that a drain moves with their volumes. The engine reads it, and does not stop them. */
  migrating: z.object({ units: z.array(z.string()) }),
  range: z.object({ subnet: z.cidrv4() }),
  /** A missing field means that the operator of a cluster from before 0.5.0 has not decided yet, and nothing is blocked. */
  network: z.object({ blocksMetadata: z.boolean(), blocksRouting: z.boolean() }).partial(),
  keyring: z.object({
    /** The newest first. `isExposed`: a machine that was removed has had it. */
    keys: z.array(z.object({ id: z.string(), isExposed: z.boolean() })),
    holders: z.array(recipient),
    /** Derived from the keys of the CA. */
    recovery: z.array(recipient),
    /** The keys, as an age file for all these recipients. */
    file: z.string(),
    /** The newest key at the last export. */
    exported: z.string().optional(),
  }),
  "proxy-keys": z.object({
    epoch: z.int(),
    /** All are trusted; the oldest first. */
    keys: z.array(z.object({ certificate: z.string(), content: contentId })),
    /** The content of the key that proxies present. */
    active: contentId,
    /** Number of machines that had been removed when the newest key was made. */
    removals: z.int(),
  }),
  /** Without `machines` the key holders are the ingress machines. */
  ingress: z.object({
    machines: z.array(z.string()),
    /** Set while `machines` leaves out machines that would ignore an access list. It is void once `machines` differs from `allowed`. */
    barring: z.object({ chosen: z.array(z.string()), allowed: z.array(z.string()) }).optional(),
    trusted: list(subnet),
    proxyProtocol: list(subnet).optional(),
    hasAccessLog: z.boolean().optional(),
    /** Empty if it was turned off. */
    floatingAddress: z.union([z.ipv4(), z.literal("")]).optional(),
    acme: Acme.optional(),
  }),
  "acme-account": z.object({ content: contentId, thumbprint: z.string().regex(SYNTAX.thumbprint) }),
} as const;
export type Singletons = { [Name in keyof typeof SINGLETONS]: z.infer<(typeof SINGLETONS)[Name]> };

/** Files in the directory of a replica. One without `data` is a directory. */
export const FileEntries = z
  .array(
    z.object({
      path: z
        .string()
        .regex(/^(?:files|secrets)(?:\/(?!\.\.?(?:\/|$))[^/]+)+$/)
        .max(1_024),
      isExecutable: z.boolean().optional(),
      data: z.base64().optional(),
    }),
  )
  .max(2 * FILES_MAX);
export type FileEntries = z.infer<typeof FileEntries>;

/** A service as a client sends it. */
export const Definition = z.object({
  name,
  /** The unit file, without the keys of services in [X-Fleet]. */
  options,
  image: z.string().max(1_024).optional(),
  /** Missing if the client has not asked the registry. */
  imageConfig: ImageConfig.optional(),
  runtime: Runtime.extend({
    files: list(z.object({ name: z.string().max(300), entries: FileEntries })),
    secrets: list(secretName),
  }),
  /** Without `replicas` an existing service keeps its number. */
  settings: Settings.partial({ replicas: true }),
  after: list(name),
  /** The services that it needs, even if this deploy does not wait for them. Default: `after`. */
  dependsOn: list(name).optional(),
  /** Services in `after` that need only have started, as with a plain `depends_on`. */
  afterStart: list(name).optional(),
  /** Whether it may need services that `after` does not name. Compose files often rely on restarts until their database is up. */
  reliesOnRestarts: z.boolean().optional(),
  /** The number of words in the entrypoint, if the file sets one. In the unit file they are joined with the command, which a one-off job replaces. */
  entrypointWords: z.int().min(0).optional(),
  /** The ID of the only machine on which its directories already exist. A new service starts there. */
  home: z.string().optional(),
  /** The directories on `home` that the client has filled with the data of each replica. The service runs there, or the deploy is refused. */
  adopted: list(z.object({ index: z.int().min(1).max(REPLICAS_MAX), paths: list(z.string().max(4_096)) })).optional(),
  /** Whether it is a job for one command, which the cluster removes after its run. */
  isOneOff: z.boolean().optional(),
  /** File and line of settings, such as `web.container:7` for `Host=shop.example`, and for the empty text the file. */
  places: z.record(z.string(), z.string()),
});
export type Definition = z.infer<typeof Definition>;

export const DeployRequest = z.object({
  services: z.array(Definition).min(1).max(DEPLOY_SERVICES_MAX),
  isDryRun: z.boolean().default(false),
  mayRevert: z.boolean().default(true),
  range: z.cidrv4().optional(),
  /** See `DataOptions` for these three. */
  forgetData: list(z.string()).optional(),
  orphans: z.array(name).max(DEPLOY_SERVICES_MAX).optional(),
  isPruning: z.boolean().optional(),
  /** `--no-backup`. */
  skipsBackup: z.boolean().optional(),
  isAtomic: z.boolean().optional(),
});

/** Without `maintenance`, the service gets its requests again. */
export const MaintenanceRequest = z.object({ maintenance: Maintenance.optional() });

/** A missing field stays as it is. `renew` lists hosts whose certificates are to be ordered now. */
export const IngressRequest = SINGLETONS.ingress
  .omit({ barring: true })
  .extend({ acme: Acme.nullable(), renew: z.array(z.string()).max(100) })
  .partial();
export type IngressRequest = z.infer<typeof IngressRequest>;
