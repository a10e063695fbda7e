import { gauge } from "@keelson/fleet/internal";
import type { Parts } from "@keelson/service-records";
import type { ServiceEntity } from "../api/entities.ts";
import { hasSucceeded } from "../jobs/core/runs.ts";
import { certificateEntities } from "../traffic/certificates/describe.ts";
import { createDescriber } from "./describe.ts";

/** Returns the state of all services in the text format of Prometheus. */
export function serviceMetrics(parts: Parts): string {
  const services = parts.view
    .listedServices()
    .map(createDescriber(parts))
    .filter(({ phase }) => phase !== "destroying");
  const each = (name: string, help: string, valueOf: (service: ServiceEntity) => number | boolean | undefined) =>
    gauge(
      name,
      help,
      services.map((one) => [{ service: one.name, project: one.project }, valueOf(one)]),
    );
  const seconds = (ms: number | undefined) => ms && ms / 1_000;
  return [
    each("fleet_service_replicas_wanted", "Replicas that a service should have.", ({ job, wanted }) =>
      job ? undefined : wanted,
    ),
    each("fleet_service_replicas_ready", "Replicas that get traffic, with the surge replica.", ({ job, replicas }) =>
      job ? undefined : replicas.filter(({ condition }) => condition === "ready").length,
    ),
    each(
      "fleet_service_revision",
      "The last revision that was deployed completely; 0 before the first.",
      ({ goodRevision = 0 }) => goodRevision,
    ),
    each(
      "fleet_service_deploying",
      "Whether a deploy or a revert is under way.",
      ({ phase }) => phase === "deploying" || phase === "reverting",
    ),
    each("fleet_service_deploy_failed", "Whether the last deploy has failed.", ({ failure }) => failure !== undefined),
    each(
      "fleet_job_failed",
      "Whether the last run that has ended has failed.",
      ({ job }) => job && job.runs.findLast(({ end }) => end)?.end?.failure !== undefined,
    ),
    each("fleet_job_last_success_timestamp_seconds", "End of the last successful run.", ({ job }) =>
      seconds(job?.runs.findLast(hasSucceeded)?.end?.atMs),
    ),
    each("fleet_job_next_run_timestamp_seconds", "Next time of the schedule.", ({ job }) => seconds(job?.nextMs)),
    gauge(
      "fleet_certificate_expiry_timestamp_seconds",
      "End of a certificate of the ingress; 0 before the first.",
      certificateEntities(parts.view).map(({ host, untilMs = 0 }) => [{ host }, seconds(untilMs)]),
    ),
    gauge(
      "fleet_certificate_lifetime_seconds",
      "Time from the issuance of a certificate to its end.",
      certificateEntities(parts.view).map(({ host, fromMs = 0, untilMs = 0 }) => [{ host }, seconds(untilMs - fromMs)]),
    ),
  ].join("");
}
