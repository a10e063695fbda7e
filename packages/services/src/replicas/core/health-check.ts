// The timing of health checks. The proxy checks each replica that has traffic, so that traffic does not depend on fleetd. The agent checks the others,
// and those about which the proxy is in doubt.
import type { FailedCheck } from "@keelson/proxy";
import { DEFAULT_HEALTH_CHECK, type HealthCheck, type ProxiedService } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { hasCurrentDefaults, replicaInfo } from "@keelson/service-records/core";
import type { ServiceRecord, Settings, Spec } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import type { Readiness } from "./health/readiness.ts";

/** The interval of the first checks after a start, and their number. */
const [STARTING_MS, STARTING_CHECKS] = [200, 50];
/** The default interval for a port without `HealthPath=`, once it has answered. */
const PORT_MS = 3_000;

type HealthSettings = Pick<Settings, "healthIntervalMs" | "healthTimeoutMs" | "healthRetries">;

/** Fills in the defaults. */
export function resolveHealthCheck(settings: HealthSettings): HealthCheck {
  return {
    intervalMs: settings.healthIntervalMs ?? DEFAULT_HEALTH_CHECK.intervalMs,
    timeoutMs: settings.healthTimeoutMs ?? DEFAULT_HEALTH_CHECK.timeoutMs,
    retries: settings.healthRetries ?? DEFAULT_HEALTH_CHECK.retries,
  };
}

/** Returns the settings for a replica whose unit file has this hash. Old replicas keep the good ones, so a bad revision cannot take them out of traffic. */
export function findHealthSettings(view: ServiceView, name: UnitName, hash: string): HealthSettings {
  const record = view.listedService(parseReplicaUnit(name)?.service ?? "");
  if (record === undefined) return {};
  const { wanted, good = wanted } = record;
  const unit = view.fleet.unit(name);
  const isWanted = unit?.hash === hash && replicaInfo(unit.options)?.revision === wanted.revision;
  return (isWanted ? wanted : good).settings;
}

/** Reports whether the unhealthy replicas of a service get traffic while it has no healthy one. */
export const failsOpen = (record: ServiceRecord | undefined): boolean =>
  record?.wanted.settings.failOpen ?? hasCurrentDefaults(record);

/**
 * Returns the proxy's check, which covers all replicas of a service. While two revisions disagree, the more tolerant value applies. If the service
 * fails open, a false alarm costs no request. By default, the proxy then avoids a hung replica after one timeout instead of three.
 */
export function mergeHealthChecks(specs: readonly Spec[], isFailingOpen: boolean): HealthCheck {
  const checks = specs.map(({ settings }) =>
    resolveHealthCheck(
      !isFailingOpen || settings.failOpen === false
        ? settings
        : { ...settings, healthRetries: settings.healthRetries ?? 1 },
    ),
  );
  const findLargest = (field: keyof HealthCheck) => Math.max(...checks.map((check) => check[field]));
  return {
    intervalMs: findLargest("intervalMs"),
    timeoutMs: findLargest("timeoutMs"),
    retries: findLargest("retries"),
  };
}

/** The result of the proxy's check of a replica. */
export interface ProxyVerdict {
  readonly isPassing: boolean;
  /** The number of failed checks that the agent need not repeat. */
  readonly failures: number;
}

export const PASSING: ProxyVerdict = { isPassing: true, failures: 0 };

/** Returns the proxy's result for a replica, or undefined if the proxy does not check it, or is more tolerant than the agent. */
export function judgeByProxy(
  { slots, healthPath, healthCheck: ofProxy = DEFAULT_HEALTH_CHECK }: ProxiedService,
  own: { readonly index: number; readonly address: string; readonly healthPath?: string; readonly check: HealthCheck },
  failed: FailedCheck | undefined,
): ProxyVerdict | undefined {
  const isAsStrict = (["intervalMs", "timeoutMs", "retries"] as const).every((key) => ofProxy[key] <= own.check[key]);
  if (slots[own.index]?.local?.address !== own.address || healthPath !== own.healthPath || !isAsStrict)
    return undefined;
  if (failed === undefined) return PASSING;
  // The agent checks at once, which repeats the proxy's last check. After a timeout, however, it is already time for the next one.
  const counted = { refused: 0, error: ofProxy.retries - 1, timeout: ofProxy.retries }[failed];
  return { isPassing: false, failures: Math.min(counted, own.check.retries - 1) };
}

/** Returns the time until the agent's next check, after `count` earlier ones. A long interval never delays a replica that is not ready. */
export function calculateCheckDelayMs(
  { healthIntervalMs }: HealthSettings,
  { health, failures }: Pick<Readiness, "health" | "failures">,
  { count, hasPath }: { count: number; hasPath: boolean },
): number {
  const { intervalMs } = DEFAULT_HEALTH_CHECK;
  if (health === "healthy") return healthIntervalMs ?? (hasPath || failures > 0 ? intervalMs : PORT_MS);
  return Math.min(healthIntervalMs ?? intervalMs, count < STARTING_CHECKS ? STARTING_MS : intervalMs);
}
