import { type Action, isKeyId } from "@keelson/trust";
import * as z from "zod";
import { Adoption, ClusterInfo, Removal, RemovalRequest, TokenRequest } from "./schemas/cluster.ts";
import { Address, Empty, Flag, list, Text } from "./schemas/common.ts";
import {
  Boot,
  DebugRequest,
  Disk,
  LogLine,
  LogQuery,
  Mirror,
  Network,
  Output,
  PlainClient,
  Process,
  Service,
  Status,
  Volume,
} from "./schemas/machine.ts";
import { CveState, UpdateEvent, UpdateStatus } from "./schemas/update.ts";

export type { Adoption, ClusterInfo, KnownMachine, TokenRequest } from "./schemas/cluster.ts";
export type {
  Disk,
  LogLine,
  LogQuery,
  Mirror,
  Network,
  Output,
  Process,
  Service,
  Status,
  Volume,
} from "./schemas/machine.ts";

/** The right that a call needs. `anyone`: its content proves that it is allowed, or it changes nothing that matters. */
type Need = Action | "anyone";

/** Defines a call that has one response. */
function unary<Req extends z.ZodType, Res extends z.ZodType>(needs: Need, request: Req, response: Res) {
  return { type: "unary", needs, request, response } as const;
}

/** Defines a call that responds with a line of JSON for each item. Input may follow its request, after a line break. */
function stream<Req extends z.ZodType, Res extends z.ZodType>(needs: Need, request: Req, response: Res) {
  return { type: "stream", needs, request, response } as const;
}

const Host = z.string().regex(/^[\w.:-]{1,253}$/, "is not a host name or an address");
const Unit = z.string().regex(/^\w[\w:.@\\-]*$/, "is not the name of a unit");
const KeyId = z.string().refine((text) => Boolean(isKeyId(text)), "is not the id of a key");
const TrialMs = z.int().min(1).max(86_400_000);
const Force = z.object({ force: Flag });
const Path = z.object({ path: Text });

/**
 * The admin API. The server validates requests with these schemas, the client validates responses, and both take their
 * types from them. Each side ignores fields that it does not know, so a new field must be optional.
 */
export const CALLS = {
  /** A machine that has not joined reports what it waits for. The first one of a cluster has a proof. */
  hello: unary("anyone", Empty, z.object({ name: z.string(), proof: z.string(), problem: z.string() }).partial()),
  /** Gives the first machine the CA, with the admin's name and time. */
  bootstrap: unary(
    "anyone",
    z.object({ certificate: Text, key: Text, name: Text, nowMs: z.number().optional() }),
    Empty,
  ),
  hint: unary("anyone", z.object({ servers: Text }), Empty),
  /**
   * A machine asks at its former address whether another one has its key. `startId` distinguishes two machines from one
   * with two addresses.
   */
  claim: unary("anyone", z.object({ startId: Text, host: Host }), z.object({ isTaken: z.boolean() })),
  /** An admin, whose certificate may have expired, names the servers: `NAME=ADDRESS`. Returns the machine's address, and whether none of its interfaces has it. */
  relocate: unary(
    "anyone",
    z.object({ servers: list(Text) }),
    z.object({ address: Address, isForeign: z.boolean().optional() }),
  ),
  /** Adds a host name or address at which operators reach a server to its certificate. */
  alias: unary("trust", z.object({ host: Host }), Empty),
  adopt: unary("trust", z.object({ ca: KeyId, isFirst: Flag }), Adoption),

  cluster: unary("connect", Empty, ClusterInfo),
  /** Connects the input to the fleetd of the machine with this key. The first item is empty, and the others contain what that machine sends. */
  relay: stream("status", z.object({ key: KeyId }), z.object({ data: z.base64() })),
  token: unary("trust", TokenRequest, Empty),
  revoke: unary("trust", RemovalRequest, Removal),
  /** Returns those of the keys that a machine still accepts, and why its refusal of the others is not durable. */
  accepted: unary(
    "status",
    z.object({ keys: list(Text) }),
    z.object({ keys: list(z.string()), problem: z.string().optional() }),
  ),
  /** What osctl 0.3.0 calls instead of `revoke`. */
  remove: unary("trust", z.object({ name: Text, kind: z.enum(["machine", "user"]), isCompromised: Flag }), Empty),
  rotate: unary(
    "trust",
    z.object({ do: z.enum(["begin", "begin-compromised", "abort", "advance"]), without: list(Text).default([]) }),
    Empty,
  ),
  recovery: unary(
    "trust",
    z.object({ passphrase: Text }),
    z.object({ file: z.string(), opensEarlierSnapshots: z.boolean().optional() }),
  ),
  "recovery-saved": unary("trust", z.object({ ca: KeyId }), Empty),
  "tls-mode": unary(
    "trust",
    z.discriminatedUnion("do", [
      z.object({ do: z.enum(["adopted", "confirm", "revert"]) }),
      z.object({ do: z.literal("enforce"), keepsLoopback: Flag, trialMs: TrialMs }),
    ]),
    Empty,
  ),
  "stand-alone": unary("trust", Empty, Empty),
  restore: stream("trust", Empty, Output),

  status: unary("status", Empty, Status),
  services: unary("status", Empty, list(Service)),
  top: unary("logs", Empty, list(Process)),
  disks: unary("status", Empty, list(Disk)),
  mirror: unary("status", Empty, z.object({ mirror: Mirror.optional() })),
  /** Returns the volumes that units are pinned to on a machine. That machine itself also returns the other volumes on its disk. */
  volumes: unary("logs", z.object({ machineId: Text }), list(Volume)),
  network: unary("logs", Empty, Network),
  plain: unary("logs", Empty, list(PlainClient)),
  logs: stream("logs", LogQuery, LogLine),
  boots: unary("logs", Empty, list(Boot)),

  restart: unary("machine-run", Force.extend({ unit: Unit }), Empty),
  shutdown: unary("machine-run", Force, Empty),
  reboot: stream("machine-run", Force, z.union([z.object({ waiting: z.string() }), z.object({ bootId: z.string() })])),
  "update-status": unary("status", Empty, UpdateStatus),
  "update-cve": unary("status", z.object({ id: Text.max(32) }), CveState),
  "update-history": unary("status", Empty, list(UpdateEvent)),
  update: unary(
    "machine-run",
    z.discriminatedUnion("command", [
      z.object({ command: z.enum(["check", "now", "rollback"]) }),
      z.object({ command: z.literal("allow"), version: Text }),
    ]),
    z.object({ refused: z.string().optional() }),
  ),

  exec: stream("machine-write", z.object({ argv: z.array(Text).min(1).readonly() }), Output),
  /** Runs a privileged container. Each line of the input is a `SessionInput` of `@keelson/host/exec-session`. */
  debug: stream("machine-write", DebugRequest, Output),
  /** Says whether a disk can be taken out of the mirror. It may restore unreadable sectors from the other disk. */
  "check-mirror": stream("machine-write", Empty, Output),
  /**
   * `plan` says what `replace` would do, and `plan-keep` what `keep` would do. Release 0.6.0 refuses `plan-keep` with
   * status 400.
   */
  "change-mirror": stream(
    "machine-write",
    z.object({ do: z.enum(["plan", "replace", "plan-keep", "keep"]), disk: Text }),
    Output,
  ),
  read: stream("machine-write", Path, Output),
  list: stream("machine-write", Path, Output),
  apply: stream(
    "machine-write",
    z
      .object({
        mode: z.enum(["change", "dry-run", "check"]),
        hasFile: Flag,
        trialId: z.string().regex(/^\w+$/).optional(),
        trialMs: TrialMs.optional(),
      })
      .refine(({ trialId, trialMs }) => trialId === undefined || trialMs !== undefined, "a trial needs trialMs"),
    Output,
  ),
  /**
   * `extend` restarts the timeout while the change is being made. `confirm` has no effect before it has settled.
   * Without `id`: the latest trial.
   */
  trial: unary(
    "machine-write",
    z.object({ do: z.enum(["extend", "confirm", "undo"]), id: Text.optional() }),
    z.object({
      phase: z.enum(["none", "replaced", "applying", "interrupted", "applied", "confirmed", "undoing", "undone"]),
    }),
  ),
};

type Calls = typeof CALLS;
export type CallName = keyof Calls;
export type StreamName = { [Name in CallName]: Calls[Name]["type"] extends "stream" ? Name : never }[CallName];
export type UnaryName = Exclude<CallName, StreamName>;

/** A request as a client writes it. */
export type CallRequest<Name extends CallName> = z.input<Calls[Name]["request"]>;
/** A request as its handler receives it, with the defaults. */
export type ValidRequest<Name extends CallName> = z.output<Calls[Name]["request"]>;
/** The response of a call, or an item of its stream. */
export type CallResponse<Name extends CallName> = z.output<Calls[Name]["response"]>;

/** Returns why a value does not match its schema, with the field but without the value, which may be secret. */
export function describeIssue({ issues: [issue] }: z.ZodError): string {
  return [issue?.path.join("."), issue?.message].filter(Boolean).join(": ");
}
