import type { Fact } from "@keelson/fleet/internal";
import { explainUnreadable, type ServiceView } from "@keelson/service-records/core";
import { listRepairFacts } from "./repair-facts.ts";
import { listTrafficFacts } from "./traffic-facts.ts";

/** Returns the facts about deploys, runs and certificates, whose changes are events. */
export function* serviceFacts(view: ServiceView): Iterable<Fact> {
  yield* listRepairFacts(view);
  yield* listTrafficFacts(view);
  for (const name of view.unreadableServices())
    yield {
      id: "unreadable",
      kind: "service",
      name,
      reason: "Unreadable",
      message: explainUnreadable(name),
      isWarning: true,
    };
  for (const record of view.listedServices()) {
    const { name, requested, generation, failure, wanted, phase, history, runs = [] } = record;
    const fact = (id: string, reason: string, message: string, isWarning = false): Fact => ({
      id,
      kind: "service",
      name,
      reason,
      message,
      isWarning,
    });
    const on = (id: string | undefined) => (id === undefined ? "" : ` on ${view.nameOf(id)}`);
    yield {
      ...fact("", "Created", "was created"),
      end: { reason: "Destroyed", message: "was destroyed", isWarning: false },
    };
    yield fact(
      `revision ${requested}`,
      "Deploying",
      `deploys revision ${requested}: ${history.find(({ revision }) => revision === requested)?.cause}`,
    );
    if (record.isStopped)
      yield {
        ...fact("stopped", "Stopped", "was stopped"),
        end: { reason: "Started", message: "is no longer stopped", isWarning: false },
      };
    if (record.maintenance !== undefined)
      yield {
        ...fact("maintenance", "MaintenanceOn", "shows the maintenance page"),
        end: { reason: "MaintenanceOff", message: "no longer shows the maintenance page", isWarning: false },
      };
    for (const { number, claim, cause, end } of runs.slice(-3)) {
      if (claim !== undefined)
        yield {
          ...fact(`start ${number}`, "RunStarted", `run ${number} started${on(claim.machineId)} (${cause})`),
          machineId: claim.machineId,
        };
      if (end !== undefined)
        yield fact(
          `end ${number}`,
          end.failure === undefined ? "RunSucceeded" : "RunFailed",
          `run ${number} ${end.failure ?? "succeeded"}`,
          end.failure !== undefined,
        );
    }
    const culprit =
      failure?.unit === undefined ? "" : `${failure.unit.replace(/\.service$/, "")}${on(failure.machineId)} `;
    if (failure?.data === "starting")
      yield fact(
        `pause ${requested}`,
        "DeployPaused",
        `revision ${requested} is paused: ${culprit}${failure.reason}`,
        true,
      );
    else if (failure !== undefined)
      yield fact(
        `failure ${requested}`,
        "DeployFailed",
        `revision ${requested} failed: ${culprit}${failure.reason}`,
        true,
      );
    const count = wanted.runtime.isJob || wanted.runtime.isGlobal ? "" : ` with Replicas=${wanted.settings.replicas}`;
    if (phase === "deployed")
      yield fact(`outcome ${generation}`, "Deployed", `revision ${wanted.revision} is deployed${count}`);
    if (phase === "reverted")
      yield fact(`outcome ${generation}`, "Reverted", `was reverted to revision ${record.good?.revision ?? 0}`);
  }
  for (const { release, failure } of view.all("deployment").values())
    if (failure?.isLate === true && failure.service !== undefined)
      yield {
        id: `crash ${release}`,
        kind: "service",
        name: failure.service,
        reason: "DeployFailed",
        message: `release ${release} failed after its rollout: ${failure.unit?.replace(/\.service$/, "")} ${failure.reason}`,
        isWarning: true,
      };
  for (const [name, { issued, error }] of view.all("certificate")) {
    const subject = { kind: "certificate", name } as const;
    if (issued !== undefined)
      yield {
        ...subject,
        id: issued.content,
        reason: "Issued",
        message: `has a certificate that is valid until ${new Date(issued.untilMs).toISOString()}`,
        isWarning: false,
      };
    if (error !== undefined)
      yield {
        ...subject,
        id: "error",
        reason: "OrderFailed",
        message: `could not get a certificate: ${error.message}`,
        isWarning: true,
      };
  }
}
