import { CoreError } from "@keelson/types";

/** Reason why a request failed. */
export type FetchProblem =
  "unreachable" | "status" | "missing" | "timeout" | "too-slow" | "truncated" | "too-large" | "redirect";

/** A file could not be fetched. `details` has the URL (without credentials), the problem and the number of attempts. */
export class OstreeFetchError extends CoreError<"ERR_OSTREE_FETCH"> {
  readonly code = "ERR_OSTREE_FETCH";
  /** Kind of the failure, for programs. */
  readonly problem: FetchProblem;
  /** Description of the failure, without the URL and the advice. */
  readonly what: string;

  constructor(url: string, problem: FetchProblem, what: string, options?: { cause?: unknown; tries?: number }) {
    const tries = options?.tries ?? 1;
    const times = tries > 1 ? ` (tried ${tries} times)` : "";
    super(`cannot fetch ${url}: ${what}${times}; ${ADVICE[problem]}`, { url, problem, tries }, options);
    this.problem = problem;
    this.what = what;
  }
}

const ADVICE: Readonly<Record<FetchProblem, string>> = {
  unreachable: "check that the server runs and that its address is right, then pull again: fetched objects are kept",
  status: "see the server's log, then pull again: fetched objects are kept",
  missing: "the repository is incomplete; publish the commit again",
  timeout: "check the network, then pull again: fetched objects are kept",
  "too-slow": "check the network or pull from another server: fetched objects are kept",
  truncated: "check the server and its proxies, then pull again: fetched objects are kept",
  "too-large": "the object is refused; check that the URL is that of a repository",
  redirect: "set the URL that it redirects to, if it is to be trusted",
};

/** An object from the server does not match its checksum or is malformed. It was discarded. */
export class OstreeBadObjectError extends CoreError<"ERR_OSTREE_BAD_OBJECT"> {
  readonly code = "ERR_OSTREE_BAD_OBJECT";

  constructor(url: string, what: string, options?: { cause?: unknown }) {
    super(
      `refused ${url}: ${what}; the server's copy is damaged or forged, publish the commit again`,
      { url },
      options,
    );
  }
}

/** The server's commit is not signed by a trusted key. Nothing of its tree was fetched. */
export class OstreeBadSignatureError extends CoreError<"ERR_OSTREE_BAD_SIGNATURE"> {
  readonly code = "ERR_OSTREE_BAD_SIGNATURE";
}

/** The server's commit is older than {@link PullOptions.notBefore}. Nothing of its tree was fetched. */
export class OstreeDowngradeError extends CoreError<"ERR_OSTREE_DOWNGRADE"> {
  readonly code = "ERR_OSTREE_DOWNGRADE";
}

/** The ref does not exist on the server, or points to a commit that was made for other refs. */
export class OstreeBadRefError extends CoreError<"ERR_OSTREE_BAD_REF"> {
  readonly code = "ERR_OSTREE_BAD_REF";
}

/** The URL does not serve an archive repository. */
export class OstreeBadRemoteError extends CoreError<"ERR_OSTREE_BAD_REMOTE"> {
  readonly code = "ERR_OSTREE_BAD_REMOTE";
}

/** Reports whether an error or one of its causes is ENOSPC or EDQUOT. */
export function isNoSpace(error: unknown): boolean {
  for (let e: unknown = error, depth = 0; e instanceof Error && depth < 8; e = e.cause, depth++) {
    const { code } = e as NodeJS.ErrnoException;
    if (code === "ENOSPC" || code === "EDQUOT") return true;
  }
  return false;
}
