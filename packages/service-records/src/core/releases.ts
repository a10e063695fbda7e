// The releases of a project, and their deployments.
import * as z from "zod";
import { CopiedList, Failure, GuardedPlace, HistoryEntry, ImageConfig, RevisionRecord, Spec } from "./service.ts";
import { Runtime, Settings } from "./settings.ts";
import { contentId, name, secretName } from "./syntax.ts";

const ReleasedService = z.object({
  revision: z.int(),
  /** Of the revision. A service that is destroyed and deployed again uses the same numbers for other revisions. */
  hash: z.string(),
  settings: Settings,
  /** The services that it needs. Missing if Keelson 0.5.0 or earlier has deployed it. */
  dependsOn: z.array(name).optional(),
  /** The `code` that the service was running when the release began, or null if none. Missing in version 0.6.0. */
  previousCode: z.string().nullable().optional(),
});
export type ReleasedService = z.infer<typeof ReleasedService>;

/** `services/release/<project>.<number>`: all services of a project, as a deploy or a rollback has asked for them. It never changes. */
export const ReleaseRecord = z.object({
  project: name,
  number: z.int(),
  createdMs: z.number(),
  /** Set for a rollback. */
  cause: z.string().optional(),
  services: z.record(name, ReleasedService),
});
export type ReleaseRecord = z.infer<typeof ReleaseRecord>;

/** `services/baseline/<project>.<number>`: the services of a large project, from which its deltas start. It never changes. */
export const Baseline = ReleaseRecord.pick({ services: true });
export type Baseline = z.infer<typeof Baseline>;

/** `services/delta/<project>.<number>`: a release of a large project, stored as its differences from a baseline. */
export const ReleaseDelta = ReleaseRecord.omit({ services: true }).extend({
  /** The number of the baseline. */
  baseline: z.int(),
  /** The services that are new or different. */
  changed: z.record(name, ReleasedService),
  removed: z.array(name),
  /** The `previousCode` of the services that differ in nothing else. */
  previousCodes: z.record(name, ReleasedService.shape.previousCode.unwrap()),
});
export type ReleaseDelta = z.infer<typeof ReleaseDelta>;

/** `saved/<file>` below the data prefix: all that is needed to deploy a service again. */
export const SavedService = RevisionRecord.omit({ safeguards: true }).extend({
  name,
  runtime: Runtime,
  settings: Settings,
  image: z.string().optional(),
  imageConfig: ImageConfig.optional(),
  isImageConfined: z.literal(true).optional(),
  entrypointWords: z.int().optional(),
  dataDirectory: z.string().optional(),
  dependsOn: z.array(name).optional(),
  /** The lists in `settings` that are only copies of inherited ones. See `Spec.amendments`. */
  copied: z.array(CopiedList).optional(),
});
export type SavedService = z.infer<typeof SavedService>;

/** `services/saved/<project>.<hash>`: what a project ran at some time. It stays as long as a backup names it, also after the project is destroyed. */
export const SavedRelease = z.object({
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

/** The lists that a service of another project has at one of its places. */
const ForeignGuard = GuardedPlace.extend({ service: name });
export type ForeignGuard = z.infer<typeof ForeignGuard>;

/** `services/deployment/<project>.<release>`: the application of one release. docs/internals/releases.md explains the phases. */
export const DeploymentRecord = z.object({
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
  /** The lists that the project's paths inherited from other projects just before it. A rollback may need them again. */
  inherited: z.array(ForeignGuard).optional(),
  /** The services that `--prune` destroys at the end, each with the generation that it must still have. */
  orphans: z.record(name, z.int()),
  /** A crash from which a replica may still recover. */
  suspect: DeploymentFailure.optional(),
  failure: DeploymentFailure.optional(),
});
export type DeploymentRecord = z.infer<typeof DeploymentRecord>;
