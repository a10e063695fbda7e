// `status`, `history` and `rollback` for all services of a project.
import { formatAgo, spacedTable } from "@keelson/cli";
import { formatCondition, plainText } from "@keelson/fleet/client";
import type { ReleaseEntity, ServiceEntity } from "@keelson/services/client";
import { formatAccess } from "../access-text.ts";
import { describeFailure, type Following, follow } from "../deploy/follow.ts";
import type { Context } from "../io.ts";
import { hasLastRunFailed } from "../job-text.ts";
import type { ProjectTarget } from "../resolve.ts";
import { describePhase } from "../service-text.ts";
import { findHiddenProblems } from "./conditions.ts";
import { EXIT_NOT_ACTIVE } from "./inspect.ts";

const findRelease = ({ release, history, revision }: ServiceEntity): number =>
  release ?? history.find((entry) => entry.revision === revision)?.release ?? 0;

/** Runs `fleetctl status` for a project. */
export async function showProject(
  context: Context,
  { name, services }: ProjectTarget,
  isJson: boolean,
): Promise<number> {
  const found = await Promise.all(services.map((service) => findHiddenProblems(context, service)));
  const release = Math.max(...services.map(findRelease));
  const rows = services.map((one) => [
    one.name,
    one.job === undefined ? `${one.ready} of ${one.wanted}` : hasLastRunFailed(one.job) ? "run failed" : "job",
    `${describePhase(one)}, revision ${one.revision}`,
    String(findRelease(one)),
    one.endpoints.join(", ") || "-",
  ]);
  const notes = new Set([
    ...services.flatMap((one) => (one.failure === undefined ? [] : `${one.name}: ${describeFailure(one)}\n`)),
    ...found.flat().map((problem) => `Problem: ${plainText(formatCondition(problem))}\n`),
  ]);
  const table = spacedTable([["SERVICE", "READY", "STATE", "RELEASE", "ENDPOINTS"], ...rows]);
  context.io.out(
    isJson
      ? `${JSON.stringify({ project: name, release, services }, null, 2)}\n`
      : `● ${name}, release ${release}\n${table}${formatAccess(services.flatMap(({ access = [] }) => access))}${notes.size === 0 ? "" : "\n"}${[...notes].join("")}`,
  );
  const isDown = services.some(({ ready, wanted, job }) => ready < wanted || hasLastRunFailed(job));
  return isDown || found.flat().some(({ kind }) => kind === "service") ? EXIT_NOT_ACTIVE : 0;
}

interface HistoryRow {
  readonly release: number;
  readonly service: string;
  readonly revision?: number;
  readonly createdMs: number;
  readonly state: string;
  readonly cause: string;
  readonly image?: string;
}

function listRows({ release, createdMs, phase, changes, orphans }: ReleaseEntity): HistoryRow[] {
  const rows = [...changes, ...orphans.map((service) => ({ service, state: phase, cause: "removed by --prune" }))];
  const shown = rows.length > 0 ? rows : [{ service: "-", state: phase, cause: "no service changed" }];
  return shown.map((row) => ({ release, createdMs, ...row }));
}

/** A fleetd of release 0.5.0 stores no releases, but numbers the revisions. */
function listOlderRows({ name: service, history, goodRevision, requested, phase }: ServiceEntity): HistoryRow[] {
  return history.map(({ release = 0, revision, createdMs, cause, image, outcome }) => {
    const state = revision === goodRevision ? "current" : (outcome ?? (revision === requested ? phase : "superseded"));
    return { release, service, revision, createdMs, state, cause, image };
  });
}

/** Runs `fleetctl history` for a project. Release 0 stands for everything that Keelson 0.4.0 has deployed. */
export async function showReleases(
  { io, services }: Context,
  project: ProjectTarget,
  isJson: boolean,
): Promise<number> {
  const releases = await services.releases(project.name);
  const entries =
    releases?.flatMap(listRows) ?? project.services.flatMap(listOlderRows).sort((a, b) => a.release - b.release);
  const rows = entries.map(({ release, createdMs, service, revision, state, cause }, i) => [
    ...(entries[i - 1]?.release === release ? ["", ""] : [String(release), formatAgo(Date.now() - createdMs)]),
    service,
    String(revision ?? "-"),
    state,
    cause,
  ]);
  const header = ["RELEASE", "CREATED", "SERVICE", "REVISION", "STATE", "CHANGE"];
  io.out(isJson ? `${JSON.stringify(entries, null, 2)}\n` : spacedTable([header, ...rows]));
  return 0;
}

export interface RollbackFlags extends Following {
  readonly forgetData?: readonly string[];
  readonly skipsBackup?: boolean;
  readonly isForced?: boolean;
}

/** Runs `fleetctl rollback` for a project. */
export async function rollBackProject(
  context: Context,
  { name }: ProjectTarget,
  release: number | undefined,
  { forgetData, skipsBackup, isForced, ...following }: RollbackFlags,
): Promise<number> {
  const request = { release, forgetData: forgetData?.slice(), skipsBackup, isForced };
  const started = await context.services.call("rollbackProject", request, name);
  if (started.changes.length === 0) context.io.out(`${name}: no service has to change\n`);
  return await follow(context, started, following);
}
