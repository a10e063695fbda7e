// The bodies of the requests that deploy services and configure the ingress.
import * as z from "zod";
import { Acme } from "./certificates.ts";
import { SINGLETONS } from "./schemas.ts";
import { ImageConfig, Maintenance } from "./service.ts";
import { REPLICAS_MAX, Runtime, Settings } from "./settings.ts";
import { list, name, options, secretName } from "./syntax.ts";

/** Maximum size of a secret, and of all files of a service. */
export const CONTENT_BYTES_MAX = 1 << 20;
export const FILES_MAX = 1_000;
/** Maximum number of services in one deploy, and in one of its transactions. */
export const [DEPLOY_SERVICES_MAX, TRANSACTION_SERVICES_MAX] = [1_000, 40];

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
  /**
   * True if the client has kept an image that a project's credential had chosen, and false if the client has found the
   * same image by its own file. Default: as in the service's history. The statement of a credential is ignored.
   */
  isImageConfined: z.boolean().optional(),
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
  /** The value of `PGDATA` that the service gets from its file or from its image, if that is known. */
  dataDirectory: z.string().max(1_024).optional(),
  /** The ID of the only machine on which its directories already exist. A new service starts there. */
  home: z.string().optional(),
  /** The directories on `home` that the client has filled with the data of each replica. The service runs there, or the deploy is refused. */
  adopted: list(z.object({ index: z.int().min(1).max(REPLICAS_MAX), paths: list(z.string().max(4_096)) })).optional(),
  /** Whether it is a job for one command, which the cluster removes after its run. */
  isOneOff: z.boolean().optional(),
  /** The ids of the client's advice about its files, which the user has now seen. Missing in 0.6.0. */
  advice: list(z.string().max(16)).optional(),
  /** File and line of settings, such as `web.container:7` for `Host=shop.example`, and for the empty text the file. */
  places: z.record(z.string(), z.string()),
});
export type Definition = z.infer<typeof Definition>;

/** The lists that a file has for a service which a deploy leaves out. */
const UnsentLists = Settings.pick({ logins: true, allowedClients: true }).extend({ name });
export type UnsentLists = z.infer<typeof UnsentLists>;

export const DeployRequest = z.object({
  services: z.array(Definition).min(1).max(DEPLOY_SERVICES_MAX),
  isDryRun: z.boolean().default(false),
  mayRevert: z.boolean().default(true),
  range: z.cidrv4().optional(),
  /** See `DataOptions` for these three. */
  forgetData: list(z.string()).optional(),
  orphans: z.array(name).max(DEPLOY_SERVICES_MAX).optional(),
  isPruning: z.boolean().optional(),
  /** The other services of the file, with `--service`. Missing in version 0.6.0. */
  unsent: z.array(UnsentLists).max(DEPLOY_SERVICES_MAX).optional(),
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
