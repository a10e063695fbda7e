import { HttpError } from "@keelson/host/http";
import { CoreError } from "@keelson/types";

/** Cause of a {@link RegistryError}. */
export type RegistryProblem =
  | "unreachable"
  | "certificate"
  | "unauthorized"
  | "not-found"
  | "rate-limited"
  | "server-error"
  | "protocol"
  | "redirect"
  | "blocked"
  | "too-large";

/** A registry is unreachable, refused a request, or violated the protocol. The message contains no secrets. */
export class RegistryError extends CoreError<"ERR_REGISTRY"> {
  readonly code = "ERR_REGISTRY";
  readonly problem: RegistryProblem;
  /** Delay before the next request that the server demands, in milliseconds. */
  delayMs: number | undefined;

  constructor(problem: RegistryProblem, message: string, options?: { cause?: unknown }) {
    super(message, { problem }, options);
    this.problem = problem;
  }
}

/**
 * Returns an error of the HTTP client as one of the registry; others as they are.
 *
 * @param registry origin of the registry
 */
export function asRegistryError(error: unknown, registry: string): unknown {
  if (!(error instanceof HttpError)) return error;
  const cause = error.cause instanceof Error ? (error.cause as NodeJS.ErrnoException) : undefined;
  const code = cause?.code ?? "";
  if (cause !== undefined && /CERT|^UNABLE_TO_VERIFY/.test(code)) {
    // Node adds advice for its own command line after a semicolon.
    const reason = cause.message.replace(/;.*/s, "");
    const isUnknown = /SELF_SIGNED|ISSUER|^UNABLE_TO_VERIFY/.test(code);
    const advice = `; put its CA into /etc/containers/certs.d/${new URL(registry).host}/ca.crt`;
    return new RegistryError("certificate", `${error.message}: ${reason}${isUnknown ? advice : ""}`);
  }
  const problem = error.problem === "timeout" ? "unreachable" : error.problem;
  return new RegistryError(problem, error.message, { cause: error.cause });
}

/** Cause of a {@link ContentError}. */
export type ContentProblem =
  "digest" | "size" | "media-type" | "encoding" | "limit" | "diff-id" | "layers" | "compression";

/** Content does not match its descriptor. It was discarded. */
export class ContentError extends CoreError<"ERR_CONTENT"> {
  readonly code = "ERR_CONTENT";
  readonly problem: ContentProblem;

  constructor(problem: ContentProblem, message: string, options?: { cause?: unknown }) {
    super(message, { problem }, options);
    this.problem = problem;
  }
}

/** A file with credentials or registry settings is invalid. */
export class RegistryConfigError extends CoreError<"ERR_REGISTRY_CONFIG"> {
  readonly code = "ERR_REGISTRY_CONFIG";
}
