import type { Ca, CaKey, Issued, MadeCa } from "../core/ca.ts";
import type { KeyId } from "../core/ids.ts";
import type { IssueOptions, Signer } from "../ports.ts";

const HOUR_MS = 3_600_000;
/** Start of every private key of the simulation, to search for. */
export const PRIVATE = "PRIVATE-";

/** Keys and certificates without cryptography: text that says what it is, the same in each run of a seed. */
export class SimSigner implements Signer {
  /** Number of CAs made. */
  caBundle = 0;
  #keys = 0;

  newKey(): { key: string; id: KeyId } {
    const key = `${PRIVATE}${++this.#keys}`;
    return { key, id: simKeyId(key) };
  }

  issue(ca: Ca & CaKey, key: unknown, { name, role, nowMs, days = 7 }: IssueOptions): Issued {
    const certificate = `${simKeyId(String(key))} is ${name} ${role}, says ${ca.id}`;
    return { certificate, issuer: ca.id, fromMs: nowMs - HOUR_MS, untilMs: nowMs + days * 24 * HOUR_MS };
  }

  makeCa(before: Ca & Partial<CaKey>): MadeCa {
    const made = this.newCa();
    const { id, certificate } = before;
    if (before.key === undefined) return made;
    return { ...made, link: { from: { id, certificate }, to: made.id, certificate: `${id} links ${made.id}` } };
  }

  newCa(): Ca & CaKey {
    const { key, id } = this.newKey();
    this.caBundle++;
    return { key, id, certificate: `CA ${id}` };
  }
}

/** Returns the id of a private or public key: both end with its number. */
export function simKeyId(key: string): KeyId {
  return `k${key.replace(/\D/g, "")}`.padEnd(43, "_");
}
