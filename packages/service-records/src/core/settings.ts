// What a service's file sets: its runtime, which is part of a revision, and its settings, which are not.

import { SYNTAX } from "@keelson/proxy/core";
import * as z from "zod";
import { Archive } from "./archives.ts";
import { ComposeRuntime } from "./compose.ts";
import { Membership, NETWORKS_MAX } from "./networks.ts";
import { contentId, hostName, list, name, port, secretName, subnet } from "./syntax.ts";

export const REPLICAS_MAX = 255;
/** The range of `AtMostOnce=`. */
export const [FENCE_MS_MIN, FENCE_MS_MAX] = [6_000, 3_600_000];
export const METADATA_KEY = /^[\w.-]{1,200}$/;
/** Maximum number of ports of a service. Each has its own backends in every proxy. */
export const PORTS_MAX = 16;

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
  /** Time without any response after which a replica is restarted; 0 for never. Default: a minute, but only next to a ready copy. */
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
