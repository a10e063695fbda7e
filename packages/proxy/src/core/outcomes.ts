// What became of the requests that a proxy has passed on. Everything that judges a replica or a service by its traffic reads these numbers.

/** A client that leaves sooner has probably changed its mind, as someone does who keeps typing into a search field. */
export const ABANDONED_MS = 2_000;

/** All numbers but `open` are totals, which start again when the proxy is reloaded. */
export interface Outcomes {
  /** The HTTP requests and TCP connections that have begun. */
  readonly requests: number;
  /** Those that got a status below 500. A TCP connection counts for its service once it is accepted, but never for a replica. */
  readonly answered: number;
  /** Those that got a status of 500 or more, or that reached no replica. */
  readonly failed: number;
  /** The HTTP requests whose clients waited for {@link ABANDONED_MS} or more, and then left without a response. */
  readonly abandoned: number;
  /** Those that are under way, including WebSockets. */
  readonly open: number;
  /** What replicas have sent. Bytes from clients prove nothing, since the kernel accepts them for a program that hangs. */
  readonly bytes: number;
}

export const NO_OUTCOMES: Outcomes = { requests: 0, answered: 0, failed: 0, abandoned: 0, open: 0, bytes: 0 };

const combine = (calculate: (field: keyof Outcomes) => number): Outcomes => ({
  requests: calculate("requests"),
  answered: calculate("answered"),
  failed: calculate("failed"),
  abandoned: calculate("abandoned"),
  open: calculate("open"),
  bytes: calculate("bytes"),
});

export const sumOutcomes = (all: readonly Partial<Outcomes>[]): Outcomes =>
  combine((field) => all.reduce((sum, one) => sum + (one[field] ?? 0), 0));

/** Returns what has happened between two readings, even across a reload. */
export function subtractOutcomes(now: Outcomes, before: Outcomes): Outcomes {
  const isReloaded = now.requests < before.requests;
  // A reload does not reset the abandoned requests, because fleetd counts them itself.
  const isTotal = (field: keyof Outcomes) => field === "abandoned" || (field !== "open" && !isReloaded);
  return combine((field) => (isTotal(field) ? Math.max(0, now[field] - before[field]) : now[field]));
}

/** Returns the beginning of a path without its query, and with a star for each part that looks like a number or a token. */
export function generalizePath(target: string): string {
  const parts = (target.split("?")[0] ?? "").split("/").slice(1, 4);
  return `/${parts.map((part) => (/^(?!\d+$)[\w.~-]{0,16}$/.test(part) ? part : "*")).join("/")}`;
}
