import type { Clock } from "@keelson/types";
import type { Checksum } from "../core/objects.ts";
import type { MinFreeSpace } from "./space.ts";
import type { SpeedLimits } from "./speed-guard.ts";

/** Progress of a pull. */
export interface PullProgress {
  /** The current step. */
  readonly phase: "resolve" | "space" | "delta" | "objects" | "done";
  /** Number of the commit's objects in the repository, including those it had before. */
  readonly objects: number;
  /** Number of the commit's objects discovered so far; grows while the tree is walked. */
  readonly objectsKnown: number;
  /** Number of bytes received. */
  readonly bytes: number;
  /** Total number of bytes to receive, if known: for a delta, or a commit with `ostree.sizes`. */
  readonly bytesTotal?: number;
}

/** Argument of {@link PullOptions.collectGarbage}. */
export interface GarbageHint {
  /** Commit to be pulled. Its objects must be kept, because an interrupted pull may have fetched some. */
  readonly commit: Checksum;
  /** Disk space that the commit needs in bytes, if known. */
  readonly neededBytes?: number;
  /**
   * Fetches missing objects and damaged directories of another commit that the repository has, which otherwise prevent a prune.
   * Does nothing if the server no longer has them.
   */
  readonly restore: (commit: Checksum) => Promise<void>;
}

/** Options of {@link pull}. */
export interface PullOptions {
  /** Repository URL, `http:` or `https:`. */
  readonly url: string;
  /** Branch to pull. `ref` or `commit` is required; with both, the commit is pulled and the ref is set to it. */
  readonly ref?: string;
  /** Commit to pull, whatever the branch points to. */
  readonly commit?: Checksum;
  /** Stores the ref as `<remote>:<ref>`. Default: as a local branch. */
  readonly remote?: string;
  /** Trusted Ed25519 keys in base64. One of them must have signed the commit. */
  readonly publicKeys?: readonly string[];
  /** Revoked keys, whose signatures are ignored. */
  readonly revokedKeys?: readonly string[];
  /** Accepts unsigned commits if there are no `publicKeys`. Not for production. Default false: without keys every pull fails. */
  readonly allowUnsigned?: boolean;
  /** Rejects a commit with an earlier timestamp (seconds since the epoch), like upstream's `--timestamp-check`. */
  readonly notBefore?: number;
  /**
   * Rejects a commit that is older than this one, like upstream's `--timestamp-check-from-rev`. Ignored if neither the repository nor
   * the server has an intact copy of it.
   */
  readonly notBeforeCommit?: Checksum;
  /** Whether to also reject another commit with the time of `notBeforeCommit`, since nothing tells which of the two is older. */
  readonly mustBeNewer?: boolean;
  /** Number of parallel requests. Default 8. */
  readonly parallel?: number;
  /** Rejects with its reason. Fetched objects are kept, so that the next pull continues there. */
  readonly signal?: AbortSignal;
  /** Called at each change of the phase, and while data arrives. */
  readonly onProgress?: (progress: PullProgress) => void;
  /** Whether to look for a delta from a commit that the repository has. Default true. */
  readonly useDeltas?: boolean;
  /** Further base commits for a delta, best first, after the ref's current commit. At most 4 are tried in total. */
  readonly deltaFrom?: readonly Checksum[];
  /** Disk space to leave free. Default: from the repository's config, else 3 %. */
  readonly minFreeSpace?: MinFreeSpace;
  /** Called before the check for free space. */
  readonly collectGarbage?: (hint: GarbageHint) => Promise<void>;
  /** Maximum number of retries of a request after a transient failure. Default 5, as upstream. */
  readonly retries?: number;
  /** Delay before the first retry in milliseconds; doubles with each further one, up to 10 s. Default 500. */
  readonly retryDelayMs?: number;
  /** Limits for a slow server. Default: 30 s without a byte, or less than 1,000 bytes per second over 30 s, as upstream. */
  readonly speed?: Partial<SpeedLimits>;
  /** Additional headers of all requests, such as `authorization`. Redirects to another host are then refused. */
  readonly headers?: Readonly<Record<string, string>>;
  /** CA certificates in PEM. Default: the system's. */
  readonly ca?: string | Uint8Array;
  /** Maximum size of a file in bytes. Default 4 GiB. */
  readonly fileBytesMax?: number;
  /** For tests. Default: the system's. */
  readonly clock?: Clock;
}

/** Result of {@link pull}. */
export interface PullResult {
  /** The commit that the repository has completely now. */
  readonly commit: Checksum;
  /** Ref that was updated, `<remote>:<ref>` or `<ref>`; undefined if only a checksum was given. */
  readonly ref?: string;
  /** The commit's `version`. */
  readonly version?: string;
  /** The commit's timestamp in seconds since the epoch. */
  readonly timestamp: number;
  /** Public key that signed the commit, in base64; undefined with `allowUnsigned`. */
  readonly signedBy?: string;
  /** Whether the repository had the complete commit already. */
  readonly wasComplete: boolean;
  /** Number of metadata objects that were fetched one by one. */
  readonly metadataFetched: number;
  /** Number of file objects that were fetched one by one. */
  readonly filesFetched: number;
  /** Size of the received bodies, without headers. */
  readonly bytesTransferred: number;
  /** Base commit of the delta that was used; `null` for a delta from scratch; undefined if there was no delta. */
  readonly deltaFrom?: Checksum | null;
}
