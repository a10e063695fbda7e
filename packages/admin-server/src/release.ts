import { readFileSync } from "node:fs";
import type { Status } from "@keelson/admin-client/calls";
import { ignoreMissing } from "@keelson/host/optional";
import { type Reading, Registry } from "@keelson/types/metrics";
import { type StatusView, updateProblem } from "@keelson/update/client";

/** Reading this file does not wait for the agent, which is busy during an update. */
const STATUS_FILE = "/run/keelson/update-status.json";

/** Returns what the update agent knows about the running version, or undefined while none runs. */
export function releaseStatus(): Status["release"] {
  const status = readStatus();
  return status && summaryOf(status);
}

/** Returns the same in the text format of Prometheus. */
export function releaseMetrics(): string {
  const status = readStatus();
  if (status === undefined) return "";
  const { stream = "", openCves, problem } = summaryOf(status);
  const registry = new Registry();
  const gauge = (name: string, help: string, value: Reading | undefined) =>
    registry.gauge(`keelson_os_${name}`, help, () => value ?? []);
  gauge("info", "The running version and its stream.", [[{ version: status.booted.version, stream }, 1]]);
  gauge("published_timestamp_seconds", "Publication of the running version.", status.release?.publishedAt);
  gauge(
    "metadata_expiry_timestamp_seconds",
    "Expiry of the newest verified release metadata.",
    status.release?.expires,
  );
  gauge("open_cves", "CVE ids that newer versions close.", openCves);
  gauge(
    "update_problem",
    "Whether the machine may lack updates; osctl status has the reason.",
    Number(problem !== undefined),
  );
  return registry.render();
}

function summaryOf(status: StatusView): NonNullable<Status["release"]> {
  const { publishedAt, openCves } = status.release ?? {};
  return {
    stream: status.agent.enabled ? status.server.stream : undefined,
    publishedMs: publishedAt && 1_000 * publishedAt,
    openCves: openCves?.length,
    problem: updateProblem(status, Date.now() / 1_000),
  };
}

function readStatus(): StatusView | undefined {
  try {
    return JSON.parse(readFileSync(STATUS_FILE, "utf8")) as StatusView;
  } catch (error) {
    // The directory can be closed to the fleetd of a user.
    return (error as NodeJS.ErrnoException).code === "EACCES" ? undefined : ignoreMissing(error);
  }
}
