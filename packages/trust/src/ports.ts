import type { KeyObject } from "node:crypto";
import type { Answer } from "./core/answer.ts";
import type { Ca, CaKey, Issued, MadeCa } from "./core/ca.ts";
import type { KeyId } from "./core/ids.ts";
import type { State } from "./core/machine/model.ts";
import type { Caller } from "./core/roles.ts";
import type { Address, Token } from "./core/token.ts";

/** Makes keys and certificates. */
export interface Signer {
  newKey(): { readonly key: string; readonly id: KeyId };
  /** Signs a certificate for a public key, or for the public half of a private key in PEM. */
  issue(ca: Ca & CaKey, key: KeyObject | string, options: IssueOptions): Issued;
  /** Makes a CA with the name of the one before it. `links` is false if that one was compromised. */
  makeCa(before: Ca & Partial<CaKey>, nowMs: number): MadeCa;
}

/** What a certificate states, and for how long. */
export interface IssueOptions extends Caller {
  /** Names and addresses of a machine. */
  readonly hosts: readonly string[];
  readonly nowMs: number;
  readonly days?: number | undefined;
  /** A machine's id in fleet, about which it may write. */
  readonly machineId?: string | undefined;
}

/** What a machine sends to a server. */
export interface Question {
  readonly server: Address;
  /** CAs to one of which the server must belong. */
  readonly trusted: readonly Ca[];
  /** Sent to a server of the token's CA only. */
  readonly token: Token | undefined;
  readonly state: Pick<State, "name" | "key" | "revoked"> & {
    readonly own?: { readonly certificate: string } | undefined;
  };
  /** The address that the certificate is wanted for. The call comes from it, unless it is a translated one. */
  readonly host?: string;
  /** The machine's id in fleet. */
  readonly machineId?: string | undefined;
}

/** Asks servers for certificates. */
export interface CertificateClient {
  /** @throws TrustError if the server does not answer, or does not belong to the cluster */
  ask(question: Question, signal: AbortSignal): Promise<Answer>;
}

/** The machine's directory for keys and certificates. */
export interface TrustDisk {
  /** Returns the saved state; undefined if there is none. @throws TrustError if it cannot be read */
  load(): Promise<State | undefined>;
  /** Saves the state durably. */
  save(state: State): Promise<void>;
  /** Brings certificate, CAs and revoked keys into force: files for other programs, and the listeners of this one. Idempotent. */
  publish(state: State): Promise<void>;
}

/** Sets the system's clock. */
export type SetClock = (nowMs: number) => Promise<void>;
