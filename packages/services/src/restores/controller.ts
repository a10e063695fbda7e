// Carries out the restores of projects.

import { runDuties } from "@keelson/fleet/internal";
import type { Parts, Term } from "@keelson/service-records";
import { readRevision, readSavedService, reconcileLoop } from "@keelson/service-records";
import type { ProjectRestore } from "@keelson/service-records/schemas";
import { ServiceError } from "@keelson/service-records/schemas";
import type { UnitOption } from "@keelson/unit";
import { listOpenRestores } from "../backups/core/holds.ts";
import { draftRelease } from "../backups/core/saved.ts";
import { completeDraft } from "../backups/saved-releases.ts";
import { readSituation, type SituationContext } from "../backups/situation.ts";
import { listMembers } from "../core/history.ts";
import { readCurrentFiles } from "../data/current-files.ts";
import { planRelease, type ReleaseFiles } from "./core/release.ts";
import { markStuck, stepRestore } from "./core/step.ts";

/** Interval of the rounds while a restore is open, which bounds its wait for a job. */
const BUSY_MS = 15_000;

/** @throws ServiceError */
export async function readReleaseFiles(
  { view, registry }: Pick<Parts, "view" | "registry">,
  { project, release, services, keptServices = [] }: ProjectRestore,
): Promise<ReleaseFiles> {
  const record = view.get("saved", release ?? "");
  if (release !== undefined && record === undefined)
    throw new ServiceError(`the release ${release} is no longer saved`);
  const kept = [...draftRelease(view, project).services.values()].filter(({ name }) => keptServices.includes(name));
  const saved = [];
  for (const draft of kept) saved.push(await completeDraft({ view, registry }, draft));
  const isReturning = (name: string) => services.includes(name) && !kept.some((one) => one.name === name);
  for (const [name, { file }] of Object.entries(record?.services ?? {}))
    if (isReturning(name)) saved.push(await readSavedService(registry.store, view, file));
  const present = new Map<string, readonly UnitOption[]>();
  for (const { name, wanted } of listMembers(view, project))
    present.set(name, (await readRevision(registry.store, view, name, wanted.revision)).options);
  return { saved, present, current: await readCurrentFiles(registry.store, view, services) };
}

async function deployRelease(context: SituationContext, term: Term, restore: ProjectRestore): Promise<boolean> {
  const { view, clock } = context;
  const unchanged = view.unchanged("restore", restore.project);
  try {
    const files = await readReleaseFiles(context, restore);
    const { conditions, writes } = planRelease(readSituation(context), restore, files);
    return await term.commit([unchanged, ...conditions], writes);
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    const stuck = markStuck(
      restore,
      clock.wallMs(),
      `the data is in place, but its release was refused: ${error.message}`,
    );
    return await term.commit([unchanged], [view.put("restore", restore.project, stuck)]);
  }
}

export function controlProjectRestores(context: SituationContext, term: Term): Promise<void> {
  const { view, logger } = context;
  const step = async ({ project }: ProjectRestore) => {
    const restore = view.get("restore", project);
    if (restore === undefined || restore.end !== undefined) return;
    const { conditions, writes } = stepRestore(readSituation(context), restore);
    if (restore.phase === "releasing") await deployRelease(context, term, restore);
    else if (writes.length > 0) await term.commit(conditions, writes);
    const { id, phase, end } = view.get("restore", project) ?? restore;
    if (phase !== restore.phase || end !== undefined)
      logger.info("restore of a project has advanced", { id, project, phase, result: end?.message });
  };
  return reconcileLoop(context, "restore of projects", term.signal, async () => {
    await runDuties(listOpenRestores(view), step);
    return listOpenRestores(view).length > 0 ? BUSY_MS : Number.POSITIVE_INFINITY;
  });
}
