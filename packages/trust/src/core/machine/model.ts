import type { Transaction } from "@keelson/coordination";
import type { Revision } from "@keelson/types";
import type { Answer } from "../answer.ts";
import type { Ca, CaBundle, CaKey, Issued, MadeCa } from "../ca.ts";
import type { KeyId } from "../ids.ts";
import type { TlsMode } from "../records.ts";
import type { Role } from "../roles.ts";
import type { Address, Token } from "../token.ts";
import type { TrustView } from "../view.ts";

/** What a machine keeps on its disk, in one file that is replaced as a whole. It has private keys and never leaves the machine. */
export interface State {
  /** Private key of the machine, PKCS #8 in PEM. */
  readonly key: string;
  readonly id: KeyId;
  readonly name: string;
  /** Undefined until the machine has joined. */
  readonly role?: Role;
  readonly own?: Issued & {
    /** When it is renewed. */
    readonly renewMs: number;
    /** Addresses of the machine when it got the certificate. */
    readonly hosts: readonly string[];
  };
  readonly caBundle?: CaBundle;
  readonly caKeys: readonly CaKey[];
  readonly made?: MadeCa;
  readonly revoked: readonly KeyId[];
  /** Servers, which issue certificates. */
  readonly servers: readonly Address[];
  /** The operator who started the cluster with this machine. Both are written to etcd if they are not there. */
  readonly firstAdmin?: { readonly id: KeyId; readonly name: string };
  /** Set on a machine that was part of a cluster without mTLS. */
  readonly tlsMode?: TlsMode | undefined;
  /** Id of the token with which the machine joined. */
  readonly joinedBy?: string;
  /** Whether the machine was removed from the cluster. Only a new key can join again. */
  readonly isRemoved: boolean;
  /** The latest time at which the cluster accepted this machine. */
  readonly knownMs: number;
}

/** What the machine's configuration and network say. */
export interface Settings {
  readonly token: Token | undefined;
  /** Names and addresses that the machine has. */
  readonly hosts: readonly string[];
  /** Address of its own port for certificates, as other machines reach it. */
  readonly address: Address;
  /** Its id in fleet. */
  readonly machineId?: string;
}

/** Complete state. Only `state` survives a restart. */
export interface Machine {
  readonly settings: Settings;
  readonly state: State;
  /** The latest records; undefined while etcd cannot be read. */
  readonly view: TrustView | undefined;
  /** Views from before this revision lack what the machine has written or received. Invariant: nothing is committed while `view.revision < floor`. */
  readonly floor: Revision;
  /** Whether etcd does not answer, perhaps because of this machine's certificate or clock, and no server has been asked since. Invariant: it implies that `view` is undefined. */
  readonly isAway: boolean;
  /** What is under way. */
  readonly work: "probe" | "ask" | "sign" | "make" | "commit" | "pause" | undefined;
  /** Number of the present work. Its result has it, so that late results are recognized. Invariant: it only grows, and at most one work is under way. */
  readonly op: number;
  readonly failures: number;
  /** Number of requests so far, which decides which server is asked. */
  readonly asked: number;
  /** Where somebody has said that the servers are. They have to prove it like all others. */
  readonly hints?: readonly Address[];
  /** The former address of this key, after a probe has found no machine with the key there. */
  readonly vacated?: string | undefined;
  /** Where another machine answers with this key. This one is a clone then, and does nothing until it starts again. */
  readonly original?: Address;
  /** Why the last request failed, for the operator. */
  readonly problem?: string;
}

/** Actions. Each of the first six ends with one event that has its `op`. */
export type Effect =
  /** Finds out whether another machine answers with this machine's key at an address. */
  | { readonly do: "probe"; readonly op: number; readonly address: Address }
  /** Requests a certificate. The server must prove to be of one of the CAs, before the token is sent. */
  | {
      readonly do: "ask";
      readonly op: number;
      readonly server: Address;
      readonly trusted: readonly Ca[];
      /** Set if the machine has not used the token yet. Its CA is trusted, too. */
      readonly token?: Token;
    }
  /** Signs a certificate for this machine with the CA's key from its disk. */
  | { readonly do: "sign"; readonly op: number; readonly ca: Ca & CaKey }
  /** Makes a new CA, with a link from the one before it unless that was compromised: then it comes without its key. */
  | { readonly do: "make"; readonly op: number; readonly before: Ca & Partial<CaKey> }
  | { readonly do: "commit"; readonly op: number; readonly transaction: Transaction }
  | { readonly do: "pause"; readonly op: number; readonly ms: number }
  /** Sets the alarm, which is a `tick`, and replaces the previous one. */
  | { readonly do: "wait"; readonly ms: number }
  /** Sets the system's clock. */
  | { readonly do: "set-clock"; readonly nowMs: number }
  /** Writes the files for other programs, and closes connections that the machine no longer trusts. */
  | { readonly do: "publish" };

/** Input of the state machine. */
export type MachineEvent =
  | { readonly type: "start" }
  | { readonly type: "tick" }
  /** The machine has other addresses. */
  | { readonly type: "moved"; readonly hosts: readonly string[]; readonly address: Address }
  /** The operator has sent the CA to the first machine. */
  | {
      readonly type: "bootstrapped";
      readonly ca: Ca & CaKey;
      readonly firstAdmin: { readonly id: KeyId; readonly name: string };
      /** The operator's time. */
      readonly nowMs?: number | undefined;
    }
  /** etcd has the records of a snapshot now, to which the machine has to add itself and the operator. */
  | { readonly type: "restored"; readonly firstAdmin: { readonly id: KeyId; readonly name: string } }
  /** Somebody says where the servers are, and that it is worth asking now. */
  | { readonly type: "hinted"; readonly servers: readonly Address[] }
  /** An admin says where the servers are, after they have changed their addresses. */
  | { readonly type: "relocated"; readonly servers: readonly Address[] }
  /** The records in etcd have changed. */
  | { readonly type: "view"; readonly view: TrustView }
  /** etcd has not answered for a while. */
  | { readonly type: "away" }
  | ({ readonly op: number } & WorkEvent);

/** Results of effects. */
export type WorkEvent =
  | { readonly type: "probed"; readonly address: Address; readonly isTaken: boolean }
  | { readonly type: "answered"; readonly answer: Answer }
  | { readonly type: "signed"; readonly issued: Issued }
  | { readonly type: "made"; readonly made: MadeCa }
  /** `isCommitted` is false if the records had changed. */
  | { readonly type: "committed"; readonly isCommitted: boolean; readonly revision: Revision }
  | { readonly type: "failed"; readonly reason: string }
  | { readonly type: "rested" };

/** Time and a random number, supplied by the driver. */
export interface Moment {
  readonly nowMs: number;
  /** In [0, 1). */
  readonly roll: number;
}

/** The machine after an event. A changed state is saved before the effects begin. */
export interface Step {
  readonly machine: Machine;
  readonly effects: readonly Effect[];
}
