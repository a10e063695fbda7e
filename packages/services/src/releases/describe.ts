// Describes the releases of a project, and what their deployments mean for a service.

import type { ServiceView } from "@keelson/service-records/core";
import type { DeploymentRecord, ServiceRecord } from "@keelson/service-records/schemas";
import type { ReleaseEntity, ServiceEntity } from "../api/entities.ts";
import { findDeployment, isOpen, readOwn } from "../core/catalog.ts";
import { listMembers, listReleases, type PastRelease } from "../core/history.ts";
import { findOlderFallback, observeOlderAtomic } from "../core/older-versions.ts";
import { explainIrreversible } from "./core/undo.ts";

/** `GET /projects/<name>/releases`. */
export function describeReleases(view: ServiceView, project: string): ReleaseEntity[] {
  const members = listMembers(view, project);
  return listReleases(view, project).map((release) => {
    const { number, createdMs, cause, deployment, hasSucceeded } = release;
    const describeCrash = (crash: DeploymentRecord["failure"]) =>
      crash && { ...crash, machine: crash.machineId && view.nameOf(crash.machineId) };
    const isUnderway = deployment !== undefined && isOpen(deployment);
    return {
      release: number,
      createdMs,
      cause,
      phase: deployment?.phase ?? (hasSucceeded ? "deployed" : "failed"),
      isUnderway,
      changes: listChanges(release, members),
      orphans: Object.keys(deployment?.orphans ?? {}),
      suspect: describeCrash(deployment?.suspect),
      failure: describeCrash(deployment?.failure),
    };
  });
}

function listChanges({ number, deployment }: PastRelease, members: readonly ServiceRecord[]): ReleaseEntity["changes"] {
  return members.flatMap(({ name: service, history, good, requested, phase, wanted }) => {
    const own = readOwn(deployment?.services ?? {}, service);
    const older = history.filter(({ release = 0, origin }) => origin === undefined && release === number);
    return [...older, ...(own === undefined ? [] : [own])].map(({ revision, cause }) => {
      const { image, outcome } = history.find((entry) => entry.revision === revision) ?? {};
      const isWanted = own === undefined ? revision === requested : wanted.release === number;
      const isCurrent =
        own === undefined ? revision === good?.revision && good.release === undefined : good?.release === number;
      const past = deployment?.failure?.service === service || deployment?.phase === "reverted" ? "failed" : outcome;
      const state = isCurrent ? "current" : isWanted && outcome !== "failed" ? phase : (past ?? "superseded");
      return { service, revision, cause, image, state };
    });
  });
}

/** Returns whether an atomic deploy may still revert a service, and what that deploy is waiting for. */
export function describeAtomicDeploy(
  view: ServiceView,
  record: ServiceRecord,
): Pick<ServiceEntity, "isUnderway" | "waitsFor"> {
  const older = findOlderFallback(record);
  if (older !== undefined)
    return { isUnderway: observeOlderAtomic(view, record).isOpen && !explainIrreversible(view, record, older) };
  const deployment = findDeployment(view, record);
  if (deployment?.isAtomic !== true || !isOpen(deployment) || record.wanted.release !== deployment.release) return {};
  const { phase, services, observeMs } = deployment;
  if (phase === "pruning" || explainIrreversible(view, record, readOwn(services, record.name)?.before)) return {};
  // A replica that is still starting on its volume may take hours, and the client has reported that.
  const isPaused = Object.keys(services).some((name) => view.get("service", name)?.phase === "paused");
  return {
    isUnderway: phase === "reverting" || !isPaused,
    waitsFor: phase === "observing" && observeMs !== undefined ? `${observeMs / 1_000} s without a crash` : undefined,
  };
}
