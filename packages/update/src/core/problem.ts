import type { StatusView } from "./status.ts";

/** Number of failed checks in a row from which they are a problem: with the default delays, half an hour. */
const FAILURES_MIN = 10;

/** Returns why a machine that should update itself may lack updates. It affects neither its health nor its workloads. */
export function updateProblem(
  { agent, release, lastCheck, held, state, note }: StatusView,
  nowS: number,
): string | undefined {
  if (!agent.enabled) return undefined;
  if (held !== null) return held;
  if (release?.problem !== undefined) return release.problem;
  if (lastCheck.failures >= FAILURES_MIN) return `cannot check for updates: ${lastCheck.error}`;
  if (release?.expires !== undefined && release.expires < nowS)
    return `no fresh release data: it expired ${Math.floor((nowS - release.expires) / 3_600)} h ago; check the builder and the update server`;
  return state === "abandoned" ? `cannot install an update: ${note}` : undefined;
}
