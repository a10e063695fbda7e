// Lists all records that services store in etcd. The larger ones have files of their own.

import { SYNTAX } from "@keelson/proxy/core";
import * as z from "zod";
import { Acme, CertificateRecord } from "./certificates.ts";
import { EjectionRecord, ResponseReport } from "./error-rates.ts";
import { ExposureRecord } from "./exposure.ts";
import { ImageReport } from "./images.ts";
import { Ledger, NotificationSettings } from "./notifications.ts";
import { DockerOrigin } from "./origin.ts";
import { Baseline, DeploymentRecord, ReleaseDelta, ReleaseRecord, SavedRelease } from "./releases.ts";
import { ImageConfig, ServiceRecord } from "./service.ts";
import { contentId, list, name, port, recipient, subnet } from "./syntax.ts";
import { BackupSettings, MachineReport, OperationRecord, ProjectRestore, Timeline, VolumeRecord } from "./volumes.ts";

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
  /** Read these three with `readReleases` of @keelson/services. */
  release: ReleaseRecord,
  delta: ReleaseDelta,
  baseline: Baseline,
  deployment: DeploymentRecord,
  saved: SavedRelease,
  timeline: Timeline,
  restore: ProjectRestore,
  /** By service: its last record before `--prune` destroyed it. Its revisions stay for as long as a release lists it. */
  pruned: ServiceRecord,
  exposure: ExposureRecord,
  /** By destroyed global service: its `indexes`. Its volumes stay, so its replicas need the same numbers if it returns. */
  numbering: z.object({ indexes: z.record(z.string(), z.int()) }),
  /** By project. */
  origin: DockerOrigin,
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
    /** The ID that Docker had for it, if a takeover has pushed it. Version 0.6.0 did not record that. */
    dockerId: z.string().max(200).optional(),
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
