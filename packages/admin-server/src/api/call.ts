import type { X509Certificate } from "node:crypto";
import type { CallName, CallResponse, StreamName, ValidRequest } from "@keelson/admin-client/calls";
import type { CoordinationStore } from "@keelson/coordination";
import type { EtcdClient } from "@keelson/etcd-client";
import type { ApiContext } from "@keelson/fleet";
import type { CertificateSigner, Identity, PlaintextPolicy, TrustAgent } from "@keelson/trust";
import type { Clock, Logger } from "@keelson/types";
import type { Addresses } from "../addresses.ts";
import type { Layout } from "../layout.ts";
import type { MemberReconciler } from "../member-reconciler.ts";
import type { MirrorGuard } from "../mirror-guard.ts";
import type { OwnMember } from "../own-member.ts";
import type { Services } from "../services.ts";

/** The parts of a machine that calls use. */
export interface Parts {
  readonly agent: TrustAgent;
  readonly etcd: EtcdClient;
  readonly store: CoordinationStore;
  readonly signer: CertificateSigner;
  readonly services: Services;
  readonly member: OwnMember;
  readonly reconciler: MemberReconciler;
  readonly addresses: Addresses;
  readonly mirrorGuard: MirrorGuard;
  /** Why the machine's token is ignored. */
  readonly tokenProblem: string | undefined;
  readonly plaintext: PlaintextPolicy;
  readonly layout: Layout;
  readonly machineId: string;
  /** Path of the Unix socket of fleet's API. */
  readonly fleetSocket: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Makes fleetd start again. */
  readonly restart: (reason: string) => void;
}

/** A call that the caller may make. */
export interface Call extends Parts {
  readonly fleet: Pick<ApiContext, "registry" | "problem" | "standby" | "services" | "conditions">;
  /** Undefined in the calls for anyone. */
  readonly who: Identity | undefined;
  /** The client's certificate, verified or not. */
  readonly certificate: X509Certificate | undefined;
  /** What follows the request. */
  readonly input: AsyncIterable<Uint8Array>;
  /** Aborts when the client has gone. */
  readonly signal: AbortSignal;
}

/** Handles a call whose request has been authorized and validated. */
export type Handler<Name extends CallName> = (
  call: Call,
  request: ValidRequest<Name>,
) => Name extends StreamName ? AsyncIterable<CallResponse<Name>> : CallResponse<Name> | Promise<CallResponse<Name>>;

/** Handlers of some calls. */
export type Handlers<Names extends CallName> = { readonly [Name in Names]: Handler<Name> };
