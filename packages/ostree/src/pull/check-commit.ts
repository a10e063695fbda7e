import { decodeCommit, lookupMetadata } from "../core/decode.ts";
import type { Checksum, Commit } from "../core/objects.ts";
import { verifySignatures } from "../sign/verify.ts";
import { OstreeBadObjectError, OstreeBadRefError, OstreeBadSignatureError, OstreeDowngradeError } from "./errors.ts";
import type { PullOptions } from "./options.ts";

/** A commit that passed all checks of {@link checkCommit}. */
export interface TrustedCommit {
  readonly commit: Commit;
  /** Public key of the signature in base64; undefined if unsigned commits are allowed. */
  readonly signedBy?: string;
}

/** Pull options that decide which commits are accepted. */
export type TrustOptions = Pick<PullOptions, "ref" | "publicKeys" | "revokedKeys" | "allowUnsigned" | "notBefore"> & {
  /** Time that the commit must not have, in seconds since 1970. */
  readonly notAt?: number;
};

/**
 * Checks a commit before anything of its tree is fetched: it must be signed by a trusted key, be made for the requested ref, and
 * not be older than `notBefore`. The caller has verified its checksum.
 *
 * @throws OstreeBadSignatureError, OstreeBadRefError, OstreeDowngradeError, OstreeBadObjectError
 */
export function checkCommit(
  checksum: Checksum,
  bytes: Uint8Array,
  commitmeta: Uint8Array | undefined,
  options: TrustOptions,
  url: string,
): TrustedCommit {
  // Verify the signature first, so that untrusted bytes are never decoded.
  const signedBy = checkSignature(checksum, bytes, commitmeta, options, url);
  const commit = decode(checksum, bytes, url);
  checkBinding(checksum, commit, options.ref, url);
  checkAge(checksum, commit, options, url);
  return { commit, ...(signedBy !== undefined && { signedBy }) };
}

function checkSignature(
  checksum: Checksum,
  bytes: Uint8Array,
  commitmeta: Uint8Array | undefined,
  { publicKeys = [], revokedKeys = [], allowUnsigned = false }: TrustOptions,
  url: string,
): string | undefined {
  if (allowUnsigned && publicKeys.length === 0) return undefined;
  const refuse = (why: string) =>
    new OstreeBadSignatureError(`refused commit ${checksum} of ${url}: ${why}`, { url, commit: checksum });
  if (publicKeys.length === 0) {
    throw refuse("no public key is configured, so that no signature can be trusted; add the key it is signed with");
  }
  const verdict = verifySignatures(bytes, commitmeta, publicKeys, revokedKeys);
  if (verdict.ok) return verdict.key;
  throw refuse(`${verdict.reason}; check which server this is, or add the key that it is signed with`);
}

function decode(checksum: Checksum, bytes: Uint8Array, url: string): Commit {
  try {
    return decodeCommit(bytes);
  } catch (cause) {
    throw new OstreeBadObjectError(url, `commit ${checksum} cannot be read`, { cause });
  }
}

/** Checks the ref binding, which prevents a server from serving one branch's commit as that of another. */
function checkBinding(checksum: Checksum, commit: Commit, ref: string | undefined, url: string): void {
  const binding = lookupMetadata(commit.metadata, "ostree.ref-binding");
  if (ref === undefined || binding?.type !== "as") return;
  const refs = binding.value as readonly string[];
  if (refs.includes(ref)) return;
  throw new OstreeBadRefError(
    `refused commit ${checksum} of ${url}: it was made for ${refs.join(", ") || "no ref"}, not for ${ref}`,
    { url, commit: checksum, ref, refs },
  );
}

function checkAge(checksum: Checksum, commit: Commit, { notBefore = 0, notAt }: TrustOptions, url: string): void {
  const isOlder = commit.timestamp < notBefore;
  if (!isOlder && commit.timestamp !== notAt) return;
  const time = (seconds: number) => new Date(seconds * 1000).toISOString();
  throw new OstreeDowngradeError(
    `refused commit ${checksum} of ${url}: it is of ${time(commit.timestamp)}, ${isOlder ? "older" : "not newer"} than ${time(notBefore)}; ` +
      "the server is behind or replays an old release, allow the downgrade if it is wanted",
    { url, commit: checksum, timestamp: commit.timestamp, notBefore },
  );
}
