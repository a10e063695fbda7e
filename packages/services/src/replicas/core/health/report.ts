// The health of a replica, as its agent publishes it. Routing, rollouts, repairs and conditions read only this report, on every machine.
import type { HealthReport } from "@keelson/fleet/internal";
import { findRecurringExit, isCrashLooping } from "./crashes.ts";
import { canFailOpen, type Readiness } from "./readiness.ts";
import type { Suspicion } from "./suspicion.ts";

/** Combines what the checks and the exits of a replica say with what follows from its requests. */
export function reportHealth(readiness: Readiness, suspicion: Suspicion | undefined): HealthReport {
  const { health, healthReason, lastExit, exitCode, end, crashes } = readiness;
  return {
    health,
    healthReason,
    lastExit,
    exitCode,
    end,
    isCrashLooping: isCrashLooping(crashes) || undefined,
    recurringExit: findRecurringExit(crashes),
    isFallback: canFailOpen(readiness) || undefined,
    // A check that passes ends the suspicion at once.
    ...(isReady(readiness) ? {} : suspicion),
  };
}

type Report = Pick<HealthReport, "health" | "isFallback"> | undefined;

/** Reports whether a replica passes its checks. */
export const isReady = (report: Report): boolean => report?.health === "healthy";

/** Reports whether a replica has exited or fails its checks, as opposed to being started or stopped. */
export const isFaulty = (report: Report): boolean => report?.health === "unhealthy";

/** Reports whether a replica is ready, or would get traffic if its service fails open. */
export const mayHaveTraffic = (report: Report): boolean => isReady(report) || report?.isFallback === true;
