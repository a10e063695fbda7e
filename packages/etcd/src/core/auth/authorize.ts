import * as pb from "@keelson/proto";
import type { AuthView, LeasesView } from "../state-view.ts";
import type { Identity } from "./identity.ts";

/** The state that authorization depends on. */
export interface AuthState {
  readonly auth: AuthView;
  readonly lessor: Pick<LeasesView, "keysOf">;
}

/**
 * Authorizes a request from the log when it is applied, so that all members decide the same, and by the permissions at that position.
 * Requests that are not named here require the role root.
 * Follows upstream's server/etcdserver/apply/auth.go and the checks of its API server.
 * @throws EtcdError
 */
export function authorize(on: AuthState, r: pb.InternalRaftRequest, who: Identity): void {
  const { auth } = on;
  if (!auth.enabled) return;
  if (r.put !== undefined) return authorizePut(on, r.put, who);
  if (r.txn !== undefined) return authorizeTxn(on, r.txn, who);
  if (r.deleteRange !== undefined) return authorizeDelete(auth, r.deleteRange, who);
  if (r.range !== undefined) return auth.requireRead(who, r.range.key, r.range.rangeEnd);
  if (r.leaseGrant !== undefined) return auth.requireLogin(who);
  if (r.leaseRevoke !== undefined) {
    auth.requireLogin(who);
    return authorizeLeaseWrite(on, r.leaseRevoke.ID, who);
  }
  if (r.alarm !== undefined && r.alarm.action === pb.AlarmRequest_AlarmAction.GET) return auth.requireLogin(who);
  if (r.authenticate !== undefined || r.authStatus !== undefined) return;
  // Users may read their own record and roles.
  if (r.authUserGet !== undefined && r.authUserGet.name === who.username && who.username !== "") return;
  if (r.authRoleGet !== undefined && auth.hasRole(who.username, r.authRoleGet.role)) return;
  auth.requireRoot(who);
}

/** Authorizes all keys that a transaction may read or change, in both branches and in nested transactions. */
export function authorizeTxn(on: AuthState, txn: pb.TxnRequest, who: Identity): void {
  if (!on.auth.enabled) return;
  for (const c of txn.compare) on.auth.requireRead(who, c.key, c.rangeEnd);
  for (const op of txn.success) authorizeOp(on, op, who);
  for (const op of txn.failure) authorizeOp(on, op, who);
}

function authorizeOp(on: AuthState, { request }: pb.RequestOp, who: Identity): void {
  switch (request.case) {
    case "requestRange":
      return on.auth.requireRead(who, request.value.key, request.value.rangeEnd);
    case "requestPut":
      return authorizePut(on, request.value, who);
    case "requestDeleteRange":
      return authorizeDelete(on.auth, request.value, who);
    case "requestTxn":
      return authorizeTxn(on, request.value, who);
    case undefined:
      return;
  }
}

function authorizePut(on: AuthState, put: pb.PutRequest, who: Identity): void {
  on.auth.requireWrite(who, put.key);
  // A client that can end the lease deletes the other keys attached to it, too.
  if (put.lease !== 0n) authorizeLeaseWrite(on, put.lease, who);
  if (put.prevKv) on.auth.requireRead(who, put.key);
}

function authorizeDelete(auth: AuthView, { key, rangeEnd, prevKv }: pb.DeleteRangeRequest, who: Identity): void {
  auth.requireWrite(who, key, rangeEnd);
  if (prevKv) auth.requireRead(who, key, rangeEnd);
}

/** Authorizes revoking or renewing a lease: that requires write access to all its keys. */
export function authorizeLeaseWrite({ auth, lessor }: AuthState, id: bigint, who: Identity): void {
  if (!auth.enabled || auth.isRoot(who)) return;
  for (const key of lessor.keysOf(id)) auth.requireWrite(who, key);
}

/** Authorizes a response that lists a lease: that requires read access to all its keys. */
export function authorizeLeaseRead({ auth, lessor }: AuthState, id: bigint, who: Identity): void {
  if (!auth.enabled || auth.isRoot(who)) return;
  for (const key of lessor.keysOf(id)) auth.requireRead(who, key);
}

/** Authorizes a response that lists the keys of a lease: that requires read access to them. */
export function authorizeKeys({ auth }: AuthState, keys: readonly Uint8Array[], who: Identity): void {
  if (!auth.enabled || auth.isRoot(who)) return;
  for (const key of keys) auth.requireRead(who, key);
}
