import type { MemberId } from "@keelson/types";

/** Number of log entries with a known digest: more than a healthy member lags behind. */
const KEPT = 16_384;

/** Hashes of the state after each of the latest log entries. They must be equal on all members. */
export class Digests {
  readonly #indexes = new Float64Array(KEPT);
  readonly #hashes = new Uint32Array(2 * KEPT);

  note(index: number, low: number, high: number): void {
    const at = index % KEPT;
    this.#indexes[at] = index;
    this.#hashes[2 * at] = low;
    this.#hashes[2 * at + 1] = high;
  }

  /** Returns the digest after the entry `index` in hex, or undefined if the entry is too old or not applied yet. */
  at(index: number): string | undefined {
    const at = index % KEPT;
    if (this.#indexes[at] !== index) return undefined;
    return `${hex(this.#hashes[2 * at + 1])}${hex(this.#hashes[2 * at])}`;
  }
}

function hex(word = 0): string {
  return word.toString(16).padStart(8, "0");
}

/** Result of comparing digests. `split`: they differ, but there is no quorum. */
export type Verdict =
  | { readonly type: "agreed" }
  | { readonly type: "wrong"; readonly members: readonly MemberId[] }
  | { readonly type: "split" };

/** Compares the digests of the members for one log entry. The digest of a quorum of the voters is correct. */
export function compareDigests(digests: ReadonlyMap<MemberId, string>, voters: readonly MemberId[]): Verdict {
  const votes = new Map<string, number>();
  for (const digest of digests.values()) votes.set(digest, 0);
  if (votes.size <= 1) return { type: "agreed" };
  for (const id of voters) {
    const digest = digests.get(id);
    if (digest !== undefined) votes.set(digest, (votes.get(digest) ?? 0) + 1);
  }
  const right = [...votes].find(([, count]) => count > voters.length / 2)?.[0];
  if (right === undefined) return { type: "split" };
  return { type: "wrong", members: [...digests].filter(([, digest]) => digest !== right).map(([id]) => id) };
}
