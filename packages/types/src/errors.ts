/** Names and values that belong to an error. Never secrets. */
export type ErrorDetails = Readonly<Record<string, unknown>>;

/**
 * Base class of the errors that callers are meant to handle.
 *
 * `code` is stable and meant for programs, the message for people. The message never repeats that of `cause`, since {@link formatErrorChain} prints
 * the whole chain.
 */
export abstract class CoreError<Code extends string = string> extends Error {
  /** Identifies the kind of error. It stays the same when the message changes. */
  abstract readonly code: Code;
  /** What the error is about, for a log or a program: names, ids, sizes. */
  readonly details: ErrorDetails;

  constructor(message: string, details: ErrorDetails = {}, options?: { cause?: unknown }) {
    super(message, options);
    this.name = new.target.name;
    this.details = details;
  }
}

/** A broken invariant: a defect of the program, not of its input. Do not catch it. */
export class AssertionError extends CoreError<"ERR_ASSERTION"> {
  readonly code = "ERR_ASSERTION";
}

/** Throws an {@link AssertionError} when an invariant does not hold, in production as well. */
export function assert(condition: unknown, message: string, details?: ErrorDetails): asserts condition {
  if (!condition) throw new AssertionError(`invariant broken: ${message}`, details);
}

/** Throws. Use it in the default branch of a switch over a closed union, where the compiler proves that it is unreachable. */
export function unreachable(value: never, what = "value"): never {
  throw new AssertionError(`unreachable ${what}: ${String(value)}`);
}

/** Renders an error and its causes as one line: `outer: middle: inner`. */
export function formatErrorChain(error: unknown): string {
  const parts: string[] = [];
  for (let e: unknown = error, depth = 0; e !== undefined && depth < 8; depth++) {
    if (!isError(e)) {
      parts.push(typeof e === "string" ? e : (JSON.stringify(e) ?? "undefined"));
      break;
    }
    parts.push(e.message || messagesIn(e));
    e = e.cause;
  }
  return parts.join(": ");
}

/** Returns the messages of the errors in an `AggregateError`. Node's has none of its own when no address of a host accepts a connection. */
function messagesIn(error: object): string {
  if (!("errors" in error) || !Array.isArray(error.errors)) return "";
  return error.errors
    .filter(isError)
    .map(({ message }) => message)
    .join(", ");
}

/**
 * Reports whether a value is an error, also of another JavaScript realm: under Jest, Node's errors are not instances of the `Error` that
 * a library sees.
 */
function isError(value: unknown): value is { readonly message: string; readonly cause?: unknown } {
  return typeof value === "object" && value !== null && "message" in value && typeof value.message === "string";
}
