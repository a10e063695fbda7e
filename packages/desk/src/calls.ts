import type {
  Action,
  Address,
  Authorities,
  Change,
  Door,
  DoorOrder,
  KeyId,
  PlainClient,
  Removal,
  RemovalTarget,
  Role,
} from "@keelson/trust";
import type * as Facts from "./facts.ts";

export type * from "./facts.ts";

/** Start of the path of each call. Its name follows. */
export const DESK_PATH = "/desk/v1/";

type Nothing = Readonly<Record<string, never>>;

/** A machine as the cluster has recorded it. */
export interface KnownMachine {
  readonly name: string;
  readonly role: Role;
  readonly key: KeyId;
  readonly machineId?: string | undefined;
  /** Undefined until the machine has reported it. */
  readonly address?: Address | undefined;
}

/** A token as the cluster has recorded it. Earlier versions omit the optional fields. */
export interface KnownToken {
  readonly role: Role;
  readonly name?: string | undefined;
  readonly endMs: number;
  readonly id?: string;
  readonly by?: string;
  readonly uses?: number;
}

/** Who belongs to a cluster. */
export interface ClusterInfo {
  readonly nowMs: number;
  readonly authorities: Authorities;
  readonly revoked: readonly KeyId[];
  readonly machines: readonly KnownMachine[];
  readonly users: readonly { readonly name: string; readonly role: Role; readonly key: KeyId; readonly by: string }[];
  /** Tokens that can still be used. */
  readonly tokens: readonly KnownToken[];
  /** Names of the machines whose keys were revoked. Earlier versions omit it. */
  readonly removed?: readonly string[];
  /** Set while nobody has saved the recovery file of the present CA. */
  readonly lacksRecoveryFile?: boolean;
  /** The replacement of the authority, with the machines and users for which it waits. */
  readonly change?: (Change & { readonly waitsFor: readonly string[] }) | undefined;
  readonly door?: Door | undefined;
  /** Ids of the machines that hold the reboot lock. */
  readonly lockHolders: readonly string[];
}

/** A token without its secret. */
export interface TokenRequest {
  readonly id: string;
  readonly hash: string;
  readonly role: Role;
  readonly forMs: number;
  readonly name?: string | undefined;
  readonly uses?: number | undefined;
  readonly days?: number | undefined;
}

/** Output of a command, in base64, and at last its exit code. */
export type Output = { readonly stdout: string } | { readonly stderr: string } | { readonly exitCode: number };

/** Request and response of each call that is answered at once. */
export interface Calls {
  /** A machine that has not joined says what it waits for. The first one of a cluster has a proof. */
  hello: [
    Nothing,
    { readonly name?: string; readonly proof?: string | undefined; readonly problem?: string | undefined },
  ];
  found: [
    { readonly certificate: string; readonly key: string; readonly name: string; readonly nowMs: number },
    Nothing,
  ];
  hint: [{ readonly servers: string }, Nothing];
  /** A machine asks at its former address whether another one has its key. `startId` tells two machines from one with two addresses. */
  claim: [{ readonly startId: string; readonly host: string }, { readonly isTaken: boolean }];
  /** An admin, whose certificate may have expired, says where the servers are: `NAME=ADDRESS`. The machine returns its own address. */
  relocate: [{ readonly servers: readonly string[] }, { readonly address: Address }];
  /** Adds a host name or address at which operators reach a server to its certificate. */
  alias: [{ readonly host: string }, Nothing];
  adopt: [{ readonly authority: KeyId; readonly isFirst: boolean }, Facts.Adoption];
  cluster: [Nothing, ClusterInfo];
  token: [TokenRequest, Nothing];
  revoke: [RemovalTarget & { readonly dryRun: boolean }, Removal];
  /** Returns those of the keys that a machine still accepts, and why its refusal of the others is not durable. */
  accepted: [
    { readonly keys: readonly KeyId[] },
    { readonly keys: readonly KeyId[]; readonly problem?: string | undefined },
  ];
  /** What earlier versions of osctl call instead of `revoke`. */
  remove: [{ readonly name: string; readonly kind: "machine" | "user"; readonly isStolen: boolean }, Nothing];
  rotate: [
    { readonly do: "begin" | "begin-stolen" | "abort" | "advance"; readonly without?: readonly string[] },
    Nothing,
  ];
  recovery: [{ readonly passphrase: string }, { readonly file: string }];
  "recovery-saved": [{ readonly authority: KeyId }, Nothing];
  door: [DoorOrder, Nothing];
  status: [Nothing, Facts.Status];
  services: [Nothing, readonly Facts.Service[]];
  top: [Nothing, readonly Facts.Process[]];
  disks: [Nothing, readonly Facts.Disk[]];
  network: [Nothing, Facts.Network];
  plain: [Nothing, readonly (PlainClient & { readonly programs: readonly string[] })[]];
  restart: [{ readonly unit: string; readonly force: boolean }, Nothing];
  shutdown: [{ readonly force: boolean }, Nothing];
  "update-status": [Nothing, unknown];
  "update-history": [Nothing, unknown];
  update: [{ readonly command: string; readonly version?: string }, { readonly refused?: string }];
  /** `extend` restarts the timeout while the change is being made. `confirm` has no effect before it has settled. Without `id`: the latest trial. */
  trial: [
    { readonly do: "extend" | "confirm" | "undo"; readonly id?: string | undefined },
    {
      readonly phase: "none" | "replaced" | "applying" | "interrupted" | "applied" | "confirmed" | "undoing" | "undone";
    },
  ];
  "stand-alone": [Nothing, Nothing];
}

/** Request and items of each call that is answered by a line of JSON for each item. The input of a command follows its request, after a line break. */
export interface Streams {
  logs: [Facts.LogQuery, Facts.LogLine];
  reboot: [{ readonly force: boolean }, { readonly waiting: string } | { readonly bootId: string }];
  exec: [{ readonly argv: readonly string[] }, Output];
  read: [{ readonly path: string }, Output];
  list: [{ readonly path: string }, Output];
  apply: [
    {
      readonly mode: "change" | "dry-run" | "check";
      readonly hasFile: boolean;
      readonly trialId?: string;
      readonly trialMs?: number;
    },
    Output,
  ];
  restore: [Nothing, Output];
}

/** What each call needs. `anyone`: the call proves by its content that it is allowed, or changes nothing that matters. */
export const ACTIONS: Readonly<Record<keyof Calls | keyof Streams, Action | "anyone">> = {
  hello: "anyone",
  found: "anyone",
  hint: "anyone",
  claim: "anyone",
  relocate: "anyone",
  alias: "trust",
  adopt: "trust",
  cluster: "status",
  token: "trust",
  revoke: "trust",
  accepted: "status",
  remove: "trust",
  rotate: "trust",
  recovery: "trust",
  "recovery-saved": "trust",
  door: "trust",
  status: "status",
  services: "status",
  top: "logs",
  disks: "status",
  network: "logs",
  plain: "logs",
  restart: "machine-run",
  shutdown: "machine-run",
  "update-status": "status",
  "update-history": "status",
  update: "machine-run",
  trial: "machine-write",
  "stand-alone": "trust",
  logs: "logs",
  reboot: "machine-run",
  exec: "machine-write",
  read: "machine-write",
  list: "machine-write",
  apply: "machine-write",
  restore: "trust",
};
