import type { DescMethod, DescService, MessageShape } from "@bufbuild/protobuf";
import * as pb from "@keelson/proto";
import type { LeaseId } from "@keelson/types";
import { latin1 } from "../member/latin1.ts";
import { ALL_KEYS, type Need } from "./guard.ts";

/** Returns the keys that are attached to a lease. */
export type KeysOfLease = (id: LeaseId) => readonly Uint8Array[];

/** Returns what a client needs for one request. */
export type Rule<Request = never> = (request: Request, keysOf: KeysOfLease) => readonly Need[];

type Rules<S extends DescService> = {
  readonly [name in keyof S["method"]]: Rule<MessageShape<(S["method"][name] & DescMethod)["input"]>>;
};

interface Operation {
  readonly verb: "read" | "write";
  readonly range: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };
  readonly lease?: LeaseId;
}

const NO_END = new Uint8Array();
export const STATUS: readonly Need[] = [{ do: "status" }];
export const READ_ALL: readonly Need[] = [{ do: "read", ...ALL_KEYS }];
export const WRITE_ALL: readonly Need[] = [{ do: "write", ...ALL_KEYS }];
const MAINTAIN: readonly Need[] = [{ do: "maintain" }];
const LEASE: Need = { do: "lease" };

const status = () => STATUS;
const writeAll = () => WRITE_ALL;

function keys(verb: Operation["verb"], range: Operation["range"]): Need[] {
  return [{ do: verb, key: latin1(range.key), end: latin1(range.rangeEnd ?? NO_END) }];
}

/** Returns the operations of a transaction, with those of nested ones, and its comparisons as reads. */
function operationsOf({ compare, success, failure }: pb.TxnRequest): Operation[] {
  const ofOp = ({ request }: pb.RequestOp): Operation[] => {
    if (request.case === undefined) return [];
    if (request.case === "requestTxn") return operationsOf(request.value);
    if (request.case === "requestPut") return [{ verb: "write", range: request.value, lease: request.value.lease }];
    return [{ verb: request.case === "requestRange" ? "read" : "write", range: request.value }];
  };
  return [...compare.map((range) => ({ verb: "read", range }) as const), ...[...success, ...failure].flatMap(ofOp)];
}

/** A key that is attached to a lease decides who may renew it, so a put with a lease needs the rights to that lease. */
function needsOf(operations: readonly Operation[], keysOf: KeysOfLease): Need[] {
  const leases = new Set(operations.map(({ lease = 0n }) => lease).filter((id) => id !== 0n));
  return [
    ...operations.flatMap(({ verb, range }) => keys(verb, range)),
    ...[...leases].flatMap((ID) => ownLease({ ID }, keysOf)),
  ];
}

/** A client that ends a lease deletes its keys, and one that renews it keeps them. */
function ownLease({ ID }: { readonly ID: LeaseId }, keysOf: KeysOfLease): Need[] {
  return [LEASE, ...keysOf(ID).flatMap((key) => keys("write", { key }))];
}

function rules<S extends DescService>(service: S, table: Rules<S>): [string, Rule][] {
  return service.methods.map(({ name, localName }) => [`/${service.typeName}/${name}`, table[localName] as Rule]);
}

function all(service: DescService, rule: Rule): [string, Rule][] {
  return service.methods.map(({ name }) => [`/${service.typeName}/${name}`, rule]);
}

/** What each gRPC method needs, by its path. A method without a rule needs everything. */
export const RULES: ReadonlyMap<string, Rule> = new Map([
  ...rules(pb.KV, {
    range: (request) => keys("read", request),
    rangeStream: (request) => keys("read", request),
    put: (range, keysOf) => needsOf([{ verb: "write", range, lease: range.lease }], keysOf),
    deleteRange: (request) => keys("write", request),
    txn: (request, keysOf) => needsOf(operationsOf(request), keysOf),
    compact: writeAll,
  }),
  ...rules(pb.Watch, {
    watch: ({ requestUnion }) => (requestUnion.case === "createRequest" ? keys("read", requestUnion.value) : STATUS),
  }),
  ...rules(pb.Lease, {
    leaseGrant: () => [LEASE],
    leaseRevoke: ownLease,
    leaseKeepAlive: ownLease,
    leaseTimeToLive: (request) => (request.keys ? READ_ALL : [LEASE]),
    leaseLeases: () => READ_ALL,
  }),
  ...rules(pb.Cluster, {
    memberList: status,
    memberAdd: writeAll,
    memberRemove: writeAll,
    memberUpdate: writeAll,
    memberPromote: writeAll,
  }),
  ...rules(pb.Maintenance, {
    status,
    alarm: ({ action }) => {
      if (action === pb.AlarmRequest_AlarmAction.GET) return STATUS;
      // An alarm that is raised stops all writes.
      return action === pb.AlarmRequest_AlarmAction.DEACTIVATE ? MAINTAIN : WRITE_ALL;
    },
    defragment: () => MAINTAIN,
    moveLeader: () => MAINTAIN,
    hash: () => READ_ALL,
    hashKV: () => READ_ALL,
    snapshot: () => READ_ALL,
    downgrade: writeAll,
  }),
  ...all(pb.Auth, writeAll),
  ...all(pb.v3lockpb.Lock, writeAll),
  ...all(pb.v3electionpb.Election, writeAll),
]);

/** Returns the rule of a method. Health checks and reflection tell nothing about the keys. */
export function ruleOf(path: string): Rule | undefined {
  return /^\/grpc\.(?:health|reflection)\./.test(path) ? status : RULES.get(path);
}

/** Returns what a request of plain HTTP needs, apart from those of the JSON gateway, which calls gRPC methods. */
export function needsOfPage(method: string, path: string): readonly Need[] {
  if (method !== "GET" && method !== "HEAD") return WRITE_ALL;
  if (/^\/(?:version|metrics|health|(?:livez|readyz)(?:\/\w+)?|v2\/(?:members|machines|stats\/\w+))\/?$/.test(path))
    return STATUS;
  return path.startsWith("/v2/keys") ? READ_ALL : WRITE_ALL;
}
