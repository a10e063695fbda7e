import type { KeyObject } from "node:crypto";
import type { Answer } from "./core/answer.ts";
import type { Authority, AuthorityKey, Issued, MadeAuthority } from "./core/authority.ts";
import type { KeyId } from "./core/ids.ts";
import type { Memory } from "./core/machine/model.ts";
import type { Caller } from "./core/roles.ts";
import type { Address, Token } from "./core/token.ts";

/** Makes keys and certificates. */
export interface Signer {
  newKey(): { readonly key: string; readonly id: KeyId };
  /** Signs a certificate for a public key, or for the public half of a private key in PEM. */
  issue(authority: Authority & AuthorityKey, key: KeyObject | string, options: IssueOptions): Issued;
  /** Makes an authority with the name of the one before it. `links` is false if that one was stolen. */
  makeAuthority(before: Authority & Partial<AuthorityKey>, nowMs: number): MadeAuthority;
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

/** What a machine sends to a voter. */
export interface Question {
  readonly server: Address;
  /** Authorities to one of which the server must belong. */
  readonly trusted: readonly Authority[];
  /** Sent to a server of the token's authority only. */
  readonly token: Token | undefined;
  readonly memory: Pick<Memory, "name" | "key" | "revoked"> & {
    readonly own?: { readonly certificate: string } | undefined;
  };
  /** The address that the certificate is wanted for. The call comes from it, unless it is a translated one. */
  readonly host?: string;
  /** The machine's id in fleet. */
  readonly machineId?: string | undefined;
}

/** Asks voters for certificates. */
export interface Asker {
  /** @throws TrustError if the server does not answer, or does not belong to the cluster */
  ask(question: Question, signal: AbortSignal): Promise<Answer>;
}

/** The machine's directory for keys and certificates. */
export interface TrustDisk {
  /** Returns the saved memory; undefined if there is none. @throws TrustError if it cannot be read */
  load(): Promise<Memory | undefined>;
  /** Saves the memory durably. */
  save(memory: Memory): Promise<void>;
  /** Brings certificate, authorities and revoked keys into force: files for other programs, and the listeners of this one. Idempotent. */
  publish(memory: Memory): Promise<void>;
}

/** Sets the system's clock. */
export type SetClock = (nowMs: number) => Promise<void>;
