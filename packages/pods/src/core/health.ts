import type { ImageConfig } from "@keelson/oci";
import * as z from "zod";
import { RequestError } from "../errors.ts";
import type { UnitSetting } from "./unit-names.ts";

const command = z.array(z.string()).min(1);
const time = z.int().positive();

/** Schema of an app's health check in its plan. */
export const healthPlan = z.strictObject({
  command,
  intervalMs: time,
  timeoutMs: time,
  /** Number of consecutive failures after which the app is unhealthy. */
  retries: z.int().positive(),
  /** Time after the start in which failures do not count. */
  startPeriodMs: z.int().min(0),
  /** Interval in that time, until the first success. */
  startIntervalMs: time,
  onFailure: z.enum(["none", "kill", "restart", "stop"]),
  /** Whether the service is started when the app is healthy. */
  isNotifying: z.boolean(),
  /** Check that must succeed before the regular one begins. */
  startup: z
    .strictObject({
      command,
      intervalMs: time,
      timeoutMs: time,
      /** Number of failures after which the app restarts. 0: never. */
      retries: z.int().min(0),
      successes: z.int().positive(),
    })
    .optional(),
});

/** Default interval and timeout, as in podman and Docker. */
export const HEALTH_MS = 30_000;

/** An app's health check. */
export type HealthPlan = z.infer<typeof healthPlan>;

/** The requested health check. Absent values come from the image or are defaults. */
export interface HealthRequest {
  readonly command?: readonly string[] | "none";
  /** 0: the check is disabled. */
  readonly intervalMs?: number;
  readonly timeoutMs?: number;
  readonly retries?: number;
  readonly startPeriodMs?: number;
  readonly onFailure: HealthPlan["onFailure"];
  readonly isNotifying: boolean;
  readonly startup?: HealthPlan["startup"];
}

/** Returns an app's health check, which the request and the image define together. @throws RequestError */
export function makeHealth(
  request: HealthRequest | undefined,
  image: ImageConfig["run"]["healthcheck"],
): HealthPlan | undefined {
  const test = request?.command ?? image?.command ?? "none";
  const intervalMs = request?.intervalMs ?? image?.intervalMs ?? HEALTH_MS;
  if (test === "none" || intervalMs === 0) {
    if (request?.isNotifying === true)
      throw new RequestError("--health-notify waits for a health check, and there is none: set --health-cmd", {
        flag: "health-notify",
      });
    return undefined;
  }
  // Docker runs its first check after one interval, so images do not expect to pass before. Meanwhile we check more often, and count no failure.
  const usualPeriodMs = request?.command === undefined ? intervalMs : 0;
  return {
    command: [...test],
    intervalMs,
    timeoutMs: request?.timeoutMs ?? image?.timeoutMs ?? HEALTH_MS,
    retries: request?.retries ?? image?.retries ?? 3,
    startPeriodMs: request?.startPeriodMs ?? image?.startPeriodMs ?? usualPeriodMs,
    startIntervalMs: image?.startIntervalMs ?? 5000,
    onFailure: request?.onFailure ?? "none",
    isNotifying: request?.isNotifying ?? false,
    ...(request?.startup === undefined ? {} : { startup: request.startup }),
  };
}

/** Returns the settings of a service whose app has a health check: `systemctl status` then shows the result. */
export function healthSettings(health: { readonly isNotifying: boolean } | undefined): UnitSetting[] {
  if (health === undefined) return [];
  return [...(health.isNotifying ? [["Type", "notify"] as const] : []), ["NotifyAccess", "all"]];
}
