// What the calls about the members of a cluster send and return.
import * as z from "zod";
import { Address, Flag, list, Role, Text, TlsPhase } from "./common.ts";

const YEAR_DAYS = 366;

export const Ca = z.object({ id: z.string(), certificate: z.string() });

/** A machine as the cluster has recorded it. */
export const KnownMachine = z.object({
  name: z.string(),
  role: Role,
  key: z.string(),
  machineId: z.string().optional(),
  /** Undefined until the machine has reported it. */
  address: Address.optional(),
});
export type KnownMachine = z.output<typeof KnownMachine>;

/** A token as the cluster has recorded it. Version 0.3.0 omits `id`, `by` and `uses`. */
const KnownToken = z.object({
  id: z.string().optional(),
  role: Role,
  name: z.string().optional(),
  endMs: z.number(),
  by: z.string().optional(),
  uses: z.number().optional(),
});

const Rotation = z.object({
  phase: z.enum(["making", "spreading", "renewing"]),
  sinceMs: z.number(),
  by: z.string(),
  isCompromised: z.boolean(),
  next: z.string().optional(),
  /** Names of machines and users. */
  waitsFor: list(z.string()),
});

const TlsMode = z.object({
  version: z.literal(1),
  phase: TlsPhase,
  untilMs: z.number().optional(),
  keepsLoopback: z.boolean().optional(),
});

/** Who belongs to a cluster. */
export const ClusterInfo = z.object({
  nowMs: z.number(),
  caBundle: z.object({
    trusted: list(Ca),
    issuing: z.string(),
    links: list(z.object({ from: Ca, to: z.string(), certificate: z.string() })),
  }),
  revoked: list(z.string()),
  machines: list(KnownMachine),
  users: list(z.object({ name: z.string(), role: Role, key: z.string(), by: z.string() })),
  /** The users with the role `deploy`, which clients of 0.4.0 do not know. */
  projectUsers: list(z.object({ name: z.string(), project: z.string(), key: z.string(), by: z.string() })).optional(),
  /** Tokens that can still be used. */
  tokens: list(KnownToken),
  /** Names of the machines whose keys were revoked. Version 0.3.0 omits it. */
  removed: list(z.string()).optional(),
  /** Set until the first recovery file is saved. */
  hasNoRecoveryFile: z.boolean().optional(),
  /** Set from a rotation until the recovery file of the new CA is saved. */
  lacksRecoveryFile: z.boolean().optional(),
  rotation: Rotation.optional(),
  tlsMode: TlsMode.optional(),
  /** Ids of the machines that hold the reboot lock. */
  lockHolders: list(z.string()),
});
export type ClusterInfo = z.output<typeof ClusterInfo>;

/** A token without its secret. */
export const TokenRequest = z.object({
  id: z.string().regex(/^[0-9a-f]{8}$/),
  hash: z.string().regex(/^[\w-]{43}$/),
  role: Role,
  forMs: z
    .int()
    .min(1)
    .max(YEAR_DAYS * 86_400_000),
  name: Text.optional(),
  uses: z.int().min(1).max(1_000).default(1),
  /** Required for the role `deploy`. */
  project: z
    .string()
    .regex(/^[a-z0-9](?:[a-z0-9_-]{0,46}[a-z0-9])?$/, "is not the name of a project")
    .refine(
      (name) => name !== "default",
      "must not be default, whose services share their names with the whole cluster",
    )
    .optional(),
  /** Validity of a user's certificates. */
  days: z
    .int()
    .min(1)
    .max(10 * YEAR_DAYS)
    .optional(),
});
export type TokenRequest = z.input<typeof TokenRequest>;

export const RemovalRequest = z.discriminatedUnion("type", [
  z.object({ type: z.literal("user"), name: Text, key: Text.optional(), dryRun: Flag }),
  z.object({ type: z.literal("machine"), name: Text, isCompromised: Flag, dryRun: Flag }),
  z.object({ type: z.literal("token"), id: Text, dryRun: Flag }),
  z.object({ type: z.literal("ca"), dryRun: Flag }),
]);

export const Removal = z.object({
  keys: list(z.object({ id: z.string(), name: z.string(), role: Role })),
  tokens: list(z.object({ id: z.string(), role: Role, name: z.string().optional(), by: z.string() })),
  rotatesCa: z.boolean(),
});

/** What a machine of a cluster without mTLS answers when it is adopted. */
export const Adoption = z.object({
  name: z.string(),
  key: z.string(),
  /** Whether it has a member of the cluster's etcd. */
  hasMember: z.boolean(),
  /** Names of all members. */
  members: list(z.string()),
  /** The token that the machine has made for itself, without its secret. */
  token: z.object({ id: z.string(), hash: z.string() }),
});
export type Adoption = z.output<typeof Adoption>;
