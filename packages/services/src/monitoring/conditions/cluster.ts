// The conditions that follow from the records of services, volumes and certificates.
import { formatAge } from "@keelson/cli/quantities";
import { type Finding, WHOLE_CLUSTER } from "@keelson/fleet/internal";
import { listReceiverConditions } from "@keelson/notifications";
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import { memoize } from "@keelson/types";
import type { CertificateEntity } from "../../api/entities.ts";
import { listClusterProblems, listVolumeProblems, type Problem } from "../../backups/core/health.ts";
import { WEEK_MS } from "../../backups/core/policy.ts";
import { describeRescue } from "../../backups/core/rescue.ts";
import type { Situation } from "../../backups/core/transaction.ts";
import { formatName, listUsers, listVolumesOn } from "../../backups/core/usage.ts";
import { addDependencies } from "../../core/dependencies.ts";
import { listBarredFindings } from "../../machines/core/members.ts";
import { listNetworkFindings } from "../../releases/core/networks.ts";
import { certificateEntities } from "../../traffic/certificates/describe.ts";
import { listMaintenanceFindings } from "../maintenance.ts";
import { assessReplicas, isDown } from "./replicas.ts";

/** Time for the first order of a certificate. */
const ORDER_MS = 600_000;

/** Every machine lists the conditions every few seconds, so it assesses the services again only when the view has changed. */
const assessServices = memoize((view: ServiceView, _version: number) => {
  const services = [...view.all("service").values()].filter(
    ({ phase, isStopped }) => phase !== "destroying" && !isStopped,
  );
  const ofReplicas = services.flatMap((record) => assessReplicas(view, record));
  const down = ofReplicas.map(({ name }) => name).filter((name) => isDown(view, name));
  return {
    outcomes: services.flatMap((record) => assessOutcome(view, record)),
    replicas: ofReplicas.map((one) => nameDependencies(view, one, down)),
    certificates: certificateEntities(view),
    maintenance: listMaintenanceFindings(view),
  };
});

export function listClusterFindings(situation: Situation): Finding[] {
  const { view, nowMs } = situation;
  const { outcomes, replicas, certificates, maintenance } = assessServices(view, view.fleet.version);
  return [
    ...outcomes,
    ...replicas.map((one) => addRescue(situation, one)),
    ...certificates.flatMap((certificate) => assessCertificate(certificate, nowMs)),
    ...assessBackups(situation),
    ...listReceiverConditions(view),
    ...maintenance,
    ...listBarredFindings(view),
    ...listNetworkFindings(view),
  ];
}

/** Adds a likely cause to the finding of a service: those of the services that are `down` which it needs, directly or through others. */
function nameDependencies(view: ServiceView, finding: Finding, down: readonly string[]): Finding {
  const needed = addDependencies(view, [finding.name]);
  const causes = down.filter((name) => name !== finding.name && needed.has(name));
  if (causes.length === 0) return finding;
  const cause = `it needs ${causes.join(" and ")}, which ${causes.length === 1 ? "is" : "are"} down`;
  return { ...finding, message: `${finding.message}. Likely cause: ${cause}` };
}

/** Adds the way back to the finding of a service whose data is on a machine that is offline. */
function addRescue(situation: Situation, finding: Finding): Finding {
  const { view } = situation;
  const { machineId, name } = finding;
  if (machineId === undefined || view.fleet.machine(machineId) !== undefined) return finding;
  const isOwn = (unit: string) => parseReplicaUnit(unit)?.service === name;
  const volume = listVolumesOn(view, machineId).find((one) => !one.isLost && listUsers(view, one).some(isOwn));
  return volume === undefined
    ? finding
    : { ...finding, message: `${finding.message}. ${describeRescue(situation, volume)}` };
}

/** Returns the finding of a service whose last deploy or run has failed. */
function assessOutcome(view: ServiceView, { name, phase, failure, requested, good, runs }: ServiceRecord): Finding[] {
  const report = (type: string, message: string, severity: Finding["severity"] = "problem"): Finding[] => [
    { kind: "service", name, type, severity, message },
  ];
  const run = runs?.findLast(({ end }) => end !== undefined);
  if (run?.end?.failure !== undefined)
    return report(
      "JobFailed",
      `run ${run.number} ${run.end.failure}; read fleetctl journal ${name}, and then run or deploy the job again`,
    );
  if (failure === undefined || phase === "deploying" || phase === "deployed") return [];
  const place = failure.machineId === undefined ? "" : ` on ${view.nameOf(failure.machineId)}`;
  const cause = `${failure.unit === undefined ? "" : `${failure.unit.replace(/\.service$/, "")}${place} `}${failure.reason}`;
  const deploy = `the deploy of revision ${requested}`;
  if (phase === "paused") return report("DeployPaused", `${deploy} is paused: ${cause} (see: fleetctl status ${name})`);
  if (phase === "failed" || good === undefined)
    return report("DeployFailed", `${deploy} has failed: ${cause}; deploy a working version, or destroy the service`);
  return report("DeployReverted", `${deploy} was reverted: ${cause}; deploy a working version`, "notice");
}

export function assessCertificate({ host, fromMs = 0, untilMs, error }: CertificateEntity, nowMs: number): Finding[] {
  const finding = { kind: "certificate", name: host, type: "IngressCertificate", severity: "problem" } as const;
  const rest = `${error === undefined ? "" : `: ${error}`} (see: fleetctl ingress)`;
  if (untilMs === undefined)
    return [{ ...finding, message: `it has not been issued${rest}`, afterMs: error === undefined ? ORDER_MS : 20_000 }];
  const leftMs = untilMs - nowMs;
  if (leftMs <= 0) return [{ ...finding, message: `it has expired and must be renewed${rest}` }];
  // A short-lived certificate is overdue only in the last quarter of its life.
  if (leftMs < Math.min(WEEK_MS, (untilMs - fromMs) / 4))
    return [{ ...finding, message: `it expires in ${formatAge(leftMs)} and must be renewed${rest}` }];
  return error === undefined ? [] : [{ ...finding, severity: "notice", message: `it could not be renewed yet${rest}` }];
}

function assessBackups(situation: Situation): Finding[] {
  const settings = situation.view.single("backup");
  if (settings === undefined) return [];
  const ofVolumes = [...situation.view.all("volume").values()].flatMap((volume) => {
    const subject = { kind: "volume", name: formatName(volume), machineId: volume.machineId } as const;
    return convertProblems(subject, volume.id, listVolumeProblems(situation, volume));
  });
  return [...ofVolumes, ...convertProblems(WHOLE_CLUSTER, "state", listClusterProblems(situation, settings))];
}

/** Returns one problem for all errors of a subject, and a notice for each warning. */
function convertProblems(
  subject: Pick<Finding, "kind" | "name" | "machineId">,
  id: string,
  problems: readonly Problem[],
): Finding[] {
  const select = (wanted: Problem["severity"]) =>
    problems.flatMap(({ severity, message }) =>
      severity === wanted ? message.replace(`volume ${subject.name}: `, "") : [],
    );
  const errors = select("error").join("; ");
  const advice = select("warning").map(
    (message, i): Finding => ({ ...subject, type: "BackupAdvice", detail: `${id}/${i}`, severity: "notice", message }),
  );
  return errors === ""
    ? advice
    : [{ ...subject, type: "BackupFailing", detail: id, severity: "problem", message: errors }, ...advice];
}
