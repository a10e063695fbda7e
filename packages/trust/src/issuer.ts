import type { KeyObject } from "node:crypto";
import type { CoordinationStore } from "@keelson/coordination";
import { StoreUnavailableError } from "@keelson/coordination/errors";
import type { Clock } from "@keelson/types";
import { admit, type CertificateRequest } from "./core/admit.ts";
import { type Answer, grant, signerFor } from "./core/answer.ts";
import type { State } from "./core/machine/model.ts";
import { TRUST_PREFIX, viewOf } from "./core/view.ts";
import type { Signer } from "./ports.ts";

/** Attempts of a request whose records change meanwhile. */
const ATTEMPTS_MAX = 10;

/** What a server needs to issue certificates. */
export interface IssuerDeps {
  readonly store: Pick<CoordinationStore, "read" | "commit">;
  readonly signer: Signer;
  readonly clock: Clock;
}

/** The other side of a connection, as TLS has proved it. */
export interface Peer {
  readonly publicKey: KeyObject | string;
  /** Where it comes from. Its certificate is for no other address. */
  readonly address: string;
}

/**
 * Answers a request for a certificate. Needs a quorum of etcd, so that a revoked key gets none, a token counts once, and this machine's clock is right: the
 * others would have refused its certificate.
 */
export async function answerRequest(
  { store, signer, clock }: IssuerDeps,
  { caKeys, knownMs }: State,
  request: CertificateRequest,
  { publicKey, address }: Peer,
): Promise<Answer> {
  const unavailable = (message: string): Answer => ({ kind: "unavailable", message, nowMs: clock.wallMs(), knownMs });
  try {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const issuer = { view: viewOf(await store.read([{ prefix: TRUST_PREFIX }])), caKeys };
      const nowMs = clock.wallMs();
      const ca = signerFor(issuer);
      if (ca === undefined) return unavailable("this machine does not have the CA's key yet");
      const admission = admit(issuer.view, request, nowMs);
      if ("refused" in admission) return { kind: "refused", code: admission.refused, message: admission.message };
      const { record, transaction } = admission;
      if (transaction !== undefined) {
        const { isCommitted } = await store.commit(transaction.conditions, transaction.writes);
        if (!isCommitted) continue;
      }
      const { name, role, days, machineId } = record;
      const issued = signer.issue(ca, publicKey, { name, role, days, machineId, hosts: [address], nowMs });
      return grant(issuer, record, issued, nowMs);
    }
    return unavailable("too many machines are joining; try again");
  } catch (error) {
    if (!(error instanceof StoreUnavailableError)) throw error;
    return unavailable("this machine has no connection to a quorum of the servers");
  }
}
