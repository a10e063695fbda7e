import type { Transaction } from "@keelson/coordination";
import type { RefusalCode } from "./answer.ts";
import { isName, type KeyId } from "./ids.ts";
import { admission, liveKeys, machinesNamed, whyOtherRole } from "./members.ts";
import type { KeyRecord, TokenRecord } from "./records.ts";
import { type Caller, isMachineRole } from "./roles.ts";
import { CA_BUNDLE_KEY, KEYS_PREFIX, put, SEEN_PREFIX, TOKENS_PREFIX, type TrustView, unchanged } from "./view.ts";

const DAY_MS = 86_400_000;
const USUAL_DAYS = 7;

/** A request for a certificate, from somebody who has proved to have a key. */
export interface CertificateRequest {
  readonly key: KeyId;
  /** Whether a machine asks, not a person. */
  readonly isMachine: boolean;
  /** Name that a joining machine or user gives itself. */
  readonly name?: string;
  readonly machineId?: string;
  readonly token?: { readonly id: string; readonly hash: string };
  /** What a valid certificate of the CA says about the caller. The recovery file can make one. */
  readonly introduced?: Caller;
}

export type Admission =
  | { readonly refused: RefusalCode; readonly message: string }
  /** The transaction must be committed before the certificate is signed. */
  | { readonly record: KeyRecord; readonly transaction?: Transaction };

/** Decides a request by the records. `nowMs` is the time of the machine that decides; that of the caller has no influence. */
export function admit(view: TrustView, request: CertificateRequest, nowMs: number): Admission {
  const known = view.keys.get(request.key);
  if (known?.revokedMs !== undefined)
    return { refused: "revoked", message: `${known.name} was removed from the cluster` };
  if (view.unreadable.has(KEYS_PREFIX + request.key)) {
    return { refused: "unknown", message: "a newer version of Keelson has written the record of this key" };
  }
  if (known !== undefined) return renew(view, request.key, known, nowMs);
  const { introduced } = request;
  if (introduced?.role === "admin") {
    const conflict = whyOtherRole(view, introduced.name, introduced.role);
    if (conflict !== undefined) return { refused: "name", message: conflict };
    const record = { version: 1, ...introduced, sinceMs: nowMs, by: "the CA" } as const;
    return withReport(view, request.key, record, admission(view, request.key, record), nowMs);
  }
  return join(view, request, nowMs);
}

/** An expired certificate does not matter: the key proves who it is. */
function renew(view: TrustView, id: KeyId, record: KeyRecord, nowMs: number): Admission {
  if (isMachineRole(record.role)) return { record };
  return withReport(view, id, record, { conditions: [unchanged(view, KEYS_PREFIX + id)], writes: [] }, nowMs);
}

function join(view: TrustView, request: CertificateRequest, nowMs: number): Admission {
  const { key, isMachine, name, token, machineId } = request;
  const found = token === undefined ? undefined : view.tokens.get(token.id);
  if (token === undefined || found === undefined || found.hash !== token.hash) {
    const what = token === undefined ? "there is no token" : "the token is not valid";
    return { refused: "unknown", message: `this key is unknown to the cluster, and ${what}; osctl token makes one` };
  }
  const problem = problemOf(found, nowMs);
  if (problem !== undefined) return { refused: "unknown", message: `${problem}; osctl token makes another one` };
  if (isMachineRole(found.role) !== isMachine) {
    const [kind, use] = isMachine
      ? ["a user", "osctl login"]
      : ["a machine", "osctl join, or the settings of a machine"];
    return { refused: "unknown", message: `the token is for ${kind}; use it in ${use}` };
  }
  const wanted = name ?? found.name;
  if (!isName(wanted))
    return { refused: "name", message: "a machine or user needs a name of letters, digits and . - _" };
  if (found.name !== undefined && found.name !== wanted) {
    return { refused: "name", message: `the token is for ${found.name}, not for ${wanted}` };
  }
  const conflict = whyOtherRole(view, wanted, found.role);
  if (conflict !== undefined) return { refused: "name", message: conflict };
  // Only a token for this very name replaces a machine.
  if (found.name === undefined && isMachineRole(found.role) && machinesNamed(view, wanted).length > 0) {
    const remedy = `for a machine that has lost its disk, use osctl cluster replace ${wanted}`;
    return { refused: "name", message: `there is another machine ${wanted}; ${remedy}` };
  }
  const twin = liveKeys(view).find(([, other]) => other.name !== wanted && other.machineId === (machineId ?? ""));
  if (twin !== undefined) {
    return {
      refused: "name",
      message: `${twin[1].name} has the same /etc/machine-id; make each machine from a new disk, or give this one a new id`,
    };
  }
  const { role, days, project } = found;
  const record: KeyRecord = {
    version: 1,
    name: wanted,
    role,
    sinceMs: nowMs,
    by: `token ${token.id}`,
    days,
    project,
    ...(isMachine && machineId !== undefined ? { machineId } : {}),
  };
  const { conditions, writes } = admission(view, key, record);
  const tokenKey = TOKENS_PREFIX + token.id;
  const transaction: Transaction = {
    conditions: [...conditions, unchanged(view, tokenKey)],
    writes: [...writes, put(tokenKey, { ...found, uses: found.uses - 1 })],
  };
  return isMachineRole(record.role) ? { record, transaction } : withReport(view, key, record, transaction, nowMs);
}

function problemOf({ endMs, uses, revokedBy }: TokenRecord, nowMs: number): string | undefined {
  if (revokedBy !== undefined) return "the token was revoked";
  if (uses <= 0) return "the token has been used";
  return endMs <= nowMs ? "the token has expired" : undefined;
}

/**
 * Notes the certificate that a user is about to get. Users do not report, and the CA that signs it must be trusted until it has expired.
 */
function withReport(view: TrustView, id: KeyId, record: KeyRecord, change: Transaction, nowMs: number): Admission {
  const { caBundle } = view;
  if (caBundle === undefined) return { record, transaction: change };
  const untilMs = nowMs + (record.days ?? USUAL_DAYS) * DAY_MS;
  const seen = { version: 1, atMs: nowMs, issuer: caBundle.issuing, untilMs, trusts: [], holds: [] } as const;
  const transaction: Transaction = {
    conditions: [...change.conditions, unchanged(view, CA_BUNDLE_KEY)],
    writes: [...change.writes, put(SEEN_PREFIX + id, seen)],
  };
  return { record, transaction };
}
