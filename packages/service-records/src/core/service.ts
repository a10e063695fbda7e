// The record of a service, and its revisions.

import { PAGE_BYTES_MAX } from "@keelson/proxy/core";
import * as z from "zod";
import { EndedReplica } from "./compose.ts";
import { Runtime, Settings } from "./settings.ts";
import { contentId, list, name, options, port, subnet } from "./syntax.ts";
import { DeployBackup } from "./volumes.ts";

/** A host or path with the lists that apply to it, including those that it inherits. */
export const GuardedPlace = z.object({
  host: z.string(),
  prefix: z.string(),
  logins: z.array(z.object({ user: z.string(), hash: z.string() })).optional(),
  allowedClients: z.array(z.string()).optional(),
});

/** The settings that say how the ingress leads to a service. */
const Ways = Settings.pick({
  hosts: true,
  redirects: true,
  stripPrefixes: true,
  logins: true,
  withoutLogin: true,
  allowedClients: true,
  listeners: true,
});
export type Ways = z.infer<typeof Ways>;

/** A host, a port or an alias that a deploy takes from another service, in the form in which that service had it. */
const Move = z.object({
  /** Such as `the host shop.example`. */
  subject: z.string(),
  from: name,
  /** Set if `--prune` destroys that service when its successors have run. */
  isReplacing: z.literal(true).optional(),
  host: GuardedPlace.extend({
    lifts: z.array(z.enum(["logins", "allowedClients"])),
    redirect: Settings.shape.redirects.unwrap().element.optional(),
    stripPrefixes: z.array(z.string()).optional(),
  }).optional(),
  listener: Settings.shape.listeners.element.optional(),
  /** For a port: the lists that the first service had beside it. */
  lists: z.array(GuardedPlace).optional(),
  alias: z.string().optional(),
});
export type Move = z.infer<typeof Move>;

export const CopiedList = z.object({
  host: z.string(),
  prefix: z.string(),
  kind: z.enum(["logins", "allowedClients"]),
});
export type CopiedList = z.infer<typeof CopiedList>;

/** What the gate has noted about, or changed in, the settings that a user has asked for. The next deploy of the service ends that. */
const Amendments = z.object({
  /** The restrictions that would have been lifted, such as `AllowIP= for shop.example/admin`. */
  kept: z.array(z.string()),
  /** The hosts and ports that would have been opened again, such as `port 8000`. */
  closed: z.array(z.string()),
  /** The hosts and ports that a reverted service has taken back. */
  lost: z.array(z.string()),
  /** What its deploy takes from other services. It returns there if the deploy fails. */
  moves: z.array(Move).optional(),
  /** The hosts and ports that it still has, because the deploy that was to move or close them has failed. */
  regained: z.array(z.string()),
  /** The entries of `hosts` that the gate has added. Another service may take them. */
  hosts: z.array(z.object({ host: z.string(), prefix: z.string() })),
  /** The restricted paths of earlier code that other services have now. Their lists apply again when those go. */
  yielded: z.array(GuardedPlace).optional(),
  /** The lists that the gate has spelled out for paths that would otherwise inherit them from other services. */
  copied: z.array(CopiedList).optional(),
});

/** `port` is the machine's, as `[IP:]PORT/PROTOCOL`. `target` is the container's, such as `80-tcp`. */
export const PublishedPort = z.object({ port: z.string(), target: z.string().optional() });
export type PublishedPort = z.infer<typeof PublishedPort>;

export const Spec = z.object({
  revision: z.int().min(1),
  /** The number of the release that it belongs to. Missing if Keelson 0.5.0 or earlier wrote it. */
  release: z.int().optional(),
  runtime: Runtime,
  settings: Settings,
  hasVolumes: z.boolean(),
  /** Set if its only volumes are empty directories that keep it next to other services. Missing in version 0.6.0. */
  isOnlyPinned: z.literal(true).optional(),
  /** The local volumes to which its first replica writes. Missing if there are none, and in version 0.6.0. */
  writes: z.array(z.string()).optional(),
  /** The volumes to which its first replica writes, if it has `Pin=false`. Missing in version 0.6.0. */
  unpinned: z.array(z.string()).optional(),
  /** For a container without its own network: whether it uses that of another one. Missing in version 0.6.0. */
  joinsNetwork: z.boolean().optional(),
  /** The local directory on which its first replica runs PostgreSQL. Missing in version 0.6.0. */
  database: z.string().optional(),
  /** Set if a second replica would corrupt its database. Missing in version 0.6.0. */
  isSingleWriter: z.literal(true).optional(),
  /** Set for a Compose service whose file has a health check. */
  hasHealthCheck: z.literal(true).optional(),
  reserve: z.object({ memoryBytes: z.number(), cpuMillis: z.number() }).optional(),
  /** Why a deploy starts no surge replica. */
  noSurge: z.string().optional(),
  machineMetadata: z.record(z.string(), z.array(z.string())),
  /** The value of `MachineID=` for its first replica. Missing in version 0.6.0. */
  machineId: z.string().optional(),
  /** The ports that its unit file opens on the machines of its replicas. Missing in version 0.6.0. */
  published: z.array(PublishedPort).optional(),
  amendments: Amendments.optional(),
});
export type Spec = z.infer<typeof Spec>;

export const Failure = z.object({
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
export const ImageConfig = z.object({
  volumes: list(z.string().max(1_024)),
  user: z.string().max(512),
  /** The value of `PGDATA`. */
  dataDirectory: z.string().max(1_024).optional(),
  /** The TCP ports of `EXPOSE`. */
  ports: list(port).optional(),
});
export type ImageConfig = z.infer<typeof ImageConfig>;

export const HistoryEntry = z.object({
  revision: z.int(),
  createdMs: z.number(),
  cause: z.string(),
  image: z.string().optional(),
  imageConfig: ImageConfig.optional(),
  /** Set if only the credential of the project has chosen the image. Missing in version 0.6.0. */
  isImageConfined: z.literal(true).optional(),
  /** The images of `Runtime.archives`. */
  archives: z.array(z.string()).optional(),
  /** See `Definition.entrypointWords`. Missing in version 0.4.0. */
  entrypointWords: z.int().optional(),
  /** See `Definition.dataDirectory`. Missing in version 0.6.0. */
  dataDirectory: z.string().optional(),
  /** The release of its project that it was made for. Missing in version 0.4.0. */
  release: z.int().optional(),
  /** The kind of command that has created it. A rollback counts as a deploy. Missing in version 0.5.0. */
  origin: z.enum(["deploy", "scale", "restart", "secret"]).optional(),
  /** Identifies the writable layers of a Compose service's replicas. A restart keeps it. */
  layer: z.string().optional(),
  /** Of the unit file without its revision number. */
  hash: z.string(),
  /** Identifies its code. A restart, a new secret and a rollback keep it. Missing in version 0.6.0. */
  code: z.string().optional(),
  contents: z.array(contentId),
  /** Undefined while it is being deployed, after it was superseded, and while it has no replicas to try it. */
  outcome: z.enum(["deployed", "failed"]).optional(),
  /** The lists that the gate had added to a release of it when a deploy replaced it. They return with that release. */
  keptLists: Ways.pick({ hosts: true, logins: true, withoutLogin: true, allowedClients: true })
    .extend({ release: z.int() })
    .optional(),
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
  /** For a global service with volumes: the number of its replica on each machine, which is part of their names. */
  indexes: z.record(z.string(), z.int()).optional(),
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
  /** Set if one of those attempts has failed after it had run on the data. Missing in version 0.6.0. */
  mayHaveMigrated: z.literal(true).optional(),
  /** The unnamed volumes that the user has given up, each with the first revision without it. Missing in 0.6.0. */
  givenUpVolumes: z
    .array(z.object({ unit: z.string(), path: z.string(), machineId: z.string(), revision: z.number() }))
    .optional(),
  /** Set if a restore has deployed it. That says nothing about the data, so `protectedBackups` stay. */
  isRestored: z.boolean().optional(),
  /** Set if a rollback has asked for the wanted spec. */
  isRolledBack: z.literal(true).optional(),
  /** The ports that were open when that rollback began. They open again if it fails. */
  portsBeforeRollback: z.array(z.number()).optional(),
  /** Written only by version 0.5.0, for `--atomic`. If a service with the same `id` fails, this one returns to `before`. */
  atomic: z.object({ id: z.string(), before: Spec.optional() }).optional(),
  /** Set for the job of `fleetctl run SERVICE -- COMMAND`, which is destroyed after its run. */
  isOneOff: z.boolean().optional(),
  /** The host names that an admin has deployed. Missing until the credential of a project adds another one. */
  approvedNames: z.array(z.string()).optional(),
  /** Set by `fleetctl maintenance on`. It outlasts deploys. */
  maintenance: Maintenance.optional(),
  /** The values of `Host=` that an admin has deployed. Missing until the project's credential adds another value. */
  approvedHosts: z.array(z.string()).optional(),
  /** Set by `fleetctl stop`, until a start, a restart or a deploy. */
  isStopped: z.literal(true).optional(),
  /**
   * Set if it has got its code while it had no replicas, so that `good` is untried. This is what has last run, or the
   * untried revision itself if nothing has.
   */
  lastRun: Spec.optional(),
  /**
   * Set if a deploy has served while it was paused, or from a new volume, until a rollout completes. Its code has
   * written data, so a revert returns to it instead of `good`.
   */
  served: Spec.optional(),
  /** Untried code with which a one-off command has run, until replicas run again. It may have migrated the data. */
  lastCommand: Spec.optional(),
  /** For a migration, the volumes of the services that it needed in its last deploy. Missing in version 0.6.0. */
  migratedPaths: z.array(z.string()).optional(),
  /** Its hosts and ports until the rollout has ended, if those of the good spec do not fit the code that runs. */
  ways: Ways.optional(),
  /** Who could reach it when a command began to replace or destroy its code. Nobody else can until that is gone. */
  admitted: z.array(GuardedPlace).optional(),
  /** The ids of the advice that deploys have shown, and that still applied at the last one. Missing in 0.6.0. */
  givenAdvice: z.array(z.string()).optional(),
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
