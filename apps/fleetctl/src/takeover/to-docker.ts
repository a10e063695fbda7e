// `fleetctl destroy --to-docker`, the way back. It makes a new plan on each attempt, and leaves alone what is used in
// place.
import { type Project, type ProjectOptions } from "@keelson/compose";
import { readProject } from "@keelson/deploy";
import { awaitStop } from "../commands/stop-start.ts";
import { CommandError, type Context } from "../io.ts";
import { formatComposeUp } from "./compose-command.ts";
import { checkLayers } from "./deployed-layers.ts";
import { Findings } from "./findings.ts";
import { finishReturn, giveUp, handBack } from "./hand-back.ts";
import { isDockerNewer, keepsDockerData, listChanged } from "./newer-data.ts";
import { readRecord, type TakeoverRecord } from "./record.ts";
import { planReturn } from "./return-plan.ts";
import { lockMachine, openSite, readDockerProject, type Site } from "./site.ts";
import type { Return } from "./situation.ts";

/** @param address of Docker's computer. Default: the one from which the project was taken over, or else this machine. @throws CommandError */
export async function returnToDocker(
  context: Context,
  project: Project,
  options: ProjectOptions,
  address?: string,
  forgetData: readonly string[] = [],
): Promise<number> {
  await using parts = new AsyncDisposableStack();
  const local = await lockMachine(parts, context, project.name, "--to-docker");
  const before = await readRecord(project.name);
  const isRepeated = before?.phase === "returning" || before?.phase === "returned";
  const site = await openSite(parts, local, isRepeated ? before.address : (address ?? before?.address));
  const services = (await context.services.services()).filter((one) => one.project === project.name);
  const active = [...readProject({ ...context.io, warn: () => {} }, context.env, options).services.keys()];
  // The container of a service that was removed, renamed or given a profile since must not start at the next boot.
  const current = before?.containers.filter(({ service }) => active.includes(service)) ?? [];
  const containers = current.map((container) => ({ ...container, isRunning: false }));
  const docker = await readDockerProject(site);
  const isDeployed = services.length > 0;
  // Without services, the cluster has the newer data only if Docker has not run since the takeover.
  const isDockerOutdated = async () =>
    before?.phase === "done" && !(await isDockerNewer(site.docker, before, docker.containers));
  if (before?.phase === "returned" && !isDeployed)
    await finishReturn(context, site, project, { ...before, containers }, { isUndo: false });
  else if (before !== undefined && (await keepsDockerData(site, before, forgetData)))
    await giveUp(context, site, project, { ...before, containers });
  else if (!isDeployed && !isRepeated && !(await isDockerOutdated()))
    throw new CommandError(
      `the cluster has no services of ${project.name}. If its data is newer than Docker's, deploy it again first`,
    );
  else {
    const history = await readHistory(site, before);
    const situation = { context, options, site, project, active, docker, services, forgetData, ...history };
    const record: TakeoverRecord = {
      version: 1,
      phase: "returning",
      address: site.address,
      containers,
      copies: await planReturn(situation),
      paths: history.takenOver,
      services: services.map(({ name }) => name),
      origin: before?.origin,
    };
    const isUndo = before?.phase === "switched";
    await handBack(context, site, project, record, { isUndo, confirm: () => stopAndCheck(situation) });
  }
  const command = formatComposeUp(project, options);
  context.io.out(
    `Docker on ${site.docker.name} has the current data of ${project.name}. To start it, run: ${command}\n`,
  );
  return 0;
}

type History = Pick<Return, "earlier" | "takenOver" | "copied" | "changed">;

/** Returns what the takeover, or an interrupted way back, has done. @throws CommandError */
async function readHistory(site: Site, record: TakeoverRecord | undefined): Promise<History> {
  const nothing = { earlier: [], takenOver: record?.paths ?? [], copied: [], changed: [] };
  if (record === undefined || record.phase === "returned") return nothing;
  if (record.phase === "returning") return { ...nothing, earlier: record.copies };
  const copied = record.copies.map(({ to, link }) => link ?? to);
  const changed = record.phase === "done" ? await listChanged(site.docker, record) : [];
  return { ...nothing, copied, changed: changed.map(({ to }) => to) };
}

/** The copy may have taken hours, and a program may also write files when it stops. @throws CommandError */
async function stopAndCheck(situation: Return): Promise<void> {
  const { context, project } = situation;
  const running = situation.services.filter((one) => !one.stopped && !one.isOneOff && one.phase !== "destroying");
  const services = running.map(({ name }) => name);
  if (services.length === 0) return;
  await context.services.call("stopProject", { services }, project.name);
  try {
    await awaitStop(context, services, { isBlocking: true, attempts: 0 });
    const findings = new Findings();
    await checkLayers(situation, findings);
    findings.check();
  } catch (error) {
    context.io.err(
      `${project.name} stays on Keelson. If it does not start again, run: fleetctl start ${services.join(" ")}`,
    );
    await context.services.call("startProject", { services }, project.name);
    throw error;
  }
}
