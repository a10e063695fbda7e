import type { Attempt } from "./attempts.ts";

/** Returns an attempt that has passed on a day of January, at the commit `new`, on the host `here`. */
export function attempt(part: string, day: number, more: Partial<Attempt> = {}): Attempt {
  return {
    part,
    commit: "new",
    isClean: true,
    host: "here",
    startedAt: new Date(Date.UTC(2027, 0, day)).toISOString(),
    result: "passed",
    seconds: 600,
    retries: [],
    failures: [],
    ...more,
  };
}
