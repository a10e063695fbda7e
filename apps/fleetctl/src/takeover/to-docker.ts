// `fleetctl destroy --to-docker`, the way back. It makes a new plan on each attempt, and leaves alone what is used in
// place.
import { posix } from "node:path";
import { nameOf, nameVolume, type Project, type ProjectOptions } from "@keelson/compose";
import type { ServiceEntity, VolumeEntity } from "@keelson/services/client";
import { serviceName } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { isWithin, VOLUME_DIRECTORY } from "@keelson/volumes/copy";
import { awaitStop } from "../commands/stop-start.ts";
import { CommandError, type Context } from "../io.ts";
import { checkReturningGuards, checkReturningPorts } from "./access.ts";
import { THIS_MACHINE } from "./computer.ts";
import { checkImages, readDeployedImages } from "./deployed-images.ts";
import { listDeployedReplicas } from "./deployed-replicas.ts";
import { checkDeployed, checkProjectFiles } from "./deployed-settings.ts";
import { Findings } from "./findings.ts";
import { finishReturn, handBack } from "./hand-back.ts";
import { checkOwnHostNames } from "./identity.ts";
import { explainLooseFiles, listLayerFiles, readTimes } from "./loose-files.ts";
import { isOnlyRead, listWriters, matchData, type Pair } from "./matching.ts";
import { checkSharedNetworks, checkSharedPaths } from "./neighbours.ts";
import { probe } from "./paths.ts";
import { hasRunSince, readRecord, type TakeoverRecord } from "./record.ts";
import { checkLinks, checkReadFiles, checkShared } from "./same-files.ts";
import { checkSettings } from "./settings.ts";
import { lockMachine, openSite, readDockerProject, type Site } from "./site.ts";
import type { Comparison } from "./situation.ts";
import { checkClosedPorts, checkInlineFiles, checkVolumeNames } from "./stale-containers.ts";
import type { Copy } from "./transfer.ts";

interface Situation extends Omit<Comparison, "replicas"> {
  readonly context: Context;
  /** The options with which the project was read. */
  readonly options: ProjectOptions;
  readonly services: readonly ServiceEntity[];
  /** The copies of an interrupted attempt. The units that say where the data belongs may be gone by now. */
  readonly earlier: readonly Copy[];
  /** Whether such an attempt has begun to destroy the services, so that their settings can no longer be compared. */
  readonly isRepeated: boolean;
  /** The volumes that the takeover has filled. */
  readonly takenOver: readonly string[];
}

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
  // The container of a service that was removed or renamed since must not start at the next boot.
  const current = before?.containers.filter(({ service }) => project.services.has(service)) ?? [];
  const containers = current.map((container) => ({ ...container, isRunning: false }));
  const docker = await readDockerProject(site);
  const isDeployed = services.length > 0;
  // Without services, the cluster has the newer data only if Docker has not run since the takeover.
  const isDockerOutdated = before?.phase === "done" && !hasRunSince(before, docker.containers);
  if (!isDeployed && !isRepeated && !isDockerOutdated)
    throw new CommandError(
      `the cluster has no services of ${project.name}. If its data is newer than Docker's, deploy it again first`,
    );
  if (before?.phase === "returned" && !isDeployed)
    await finishReturn(context, site, project, { ...before, containers });
  else {
    const earlier = before?.phase === "returning" ? before.copies : [];
    const takenOver = before?.paths ?? [];
    const situation = { context, options, site, project, docker, services, earlier, takenOver, isRepeated, forgetData };
    const record: TakeoverRecord = {
      version: 1,
      phase: "returning",
      address: site.address,
      containers,
      copies: await planReturn(situation),
      paths: takenOver,
      services: services.map(({ name }) => name),
      origin: before?.origin,
    };
    await handBack(context, site, project, record, () => stopAndCheck(situation));
  }
  warnBeforeComposeUp(context, services);
  context.io.out(
    `Docker on ${site.docker.name} has the current data of ${project.name}. To start it, run: docker compose up -d\n`,
  );
  return 0;
}

/** Warns of the stopped services, which `docker compose up` would start. */
function warnBeforeComposeUp({ io }: Context, services: readonly ServiceEntity[]): void {
  const isAllStopped = services.every(({ stopped }) => stopped !== undefined);
  if (isAllStopped) return;
  for (const { name } of services.filter(({ stopped }) => stopped))
    io.err(`WARNING: ${name} was stopped, but docker compose up starts it unless you name the other services`);
}

/** @throws CommandError with all problems */
async function planReturn(situation: Situation): Promise<Copy[]> {
  const { context, site, project, docker, services, earlier } = situation;
  const findings = new Findings();
  const { volumes } = await context.services.call("listVolumes", {});
  const stored = volumes.filter(({ state }) => state !== "removed");
  const units = await context.client.units();
  const replicas = listDeployedReplicas(project, services, units, docker.containers, stored);
  const { pairs } = matchData(replicas, docker.containers, docker.volumes);
  const running = docker.containers.find(({ isRunning }) => isRunning);
  if (running !== undefined)
    findings.refuse(`Docker is running ${running.name}, whose data would be replaced. Stop the project there first`);
  for (const { name } of listWriters(docker.others, pairs))
    findings.refuse(`${name} can write to the same data. Stop that container first`);
  checkVolumes(situation, stored, pairs, findings);
  await checkLayers(situation, findings);
  // docker compose up does not start the containers of services that have left the file.
  const containers = docker.containers.filter(({ service }) => project.services.has(service));
  const comparison = { ...situation, docker: { ...docker, containers }, replicas };
  await checkReturningPorts(site, docker.containers, units, findings);
  const copies = new Map(earlier.map((copy) => [copy.from, copy]));
  for (const pair of pairs) {
    if (site.address !== undefined && isOnlyRead(pair, docker.containers)) continue;
    const copy = await planCopy(site, pair, findings);
    if (copy === undefined) continue;
    copies.set(copy.from, copy);
    await checkLinks(comparison, pair, findings);
  }
  const planned = [...copies.values()];
  if (!situation.isRepeated) {
    await checkDeployed(context, situation.options, comparison, services, findings);
    await checkImages(comparison, await readDeployedImages(context, project.name, services), findings);
    checkReturningGuards(comparison, findings);
    await checkSettings(comparison, findings);
    await checkInlineFiles(comparison, findings);
    await checkReadFiles(comparison, pairs, findings);
    await checkProjectFiles(comparison, planned, findings);
  }
  checkVolumeNames(comparison, findings);
  checkClosedPorts(comparison, findings);
  checkSharedNetworks(project.name, await context.services.services(), situation.forgetData, findings);
  const leaving = planned.map(({ from, link }) => link ?? from);
  checkSharedPaths(services, units, leaving, situation.forgetData, findings);
  await checkShared(comparison, pairs, findings);
  await checkOwnHostNames(comparison, findings);
  for (const { name, from } of earlier)
    if ((await probe(THIS_MACHINE, from)).kind === "missing")
      findings.refuse(`${name} is no longer at ${from}. Bring it back to this machine (see: fleetctl volume list)`);
  checkDestinations(planned, findings);
  findings.check();
  return planned;
}

/** One copy would replace another that goes to the same place. */
function checkDestinations(copies: readonly Copy[], findings: Findings): void {
  for (const [to, sources] of Map.groupBy(copies, (copy) => copy.to))
    if (sources.length > 1)
      findings.refuse(
        `${sources.map(({ from }) => from).join(" and ")} would both be copied to ${to}. Run docker compose create --force-recreate`,
      );
}

/** Reports whether the takeover has copied data to a path, or the file names it as a volume. */
function isOfProject({ site, project, takenOver }: Situation, path: string): boolean {
  const isUsedInPlace = site.address === undefined && !isWithin(path, posix.dirname(VOLUME_DIRECTORY));
  if (takenOver.includes(path)) return !isUsedInPlace;
  const definitions = project.root.peek("volumes")?.fields ?? [];
  return [...definitions].some(([key, node]) => path === `${VOLUME_DIRECTORY}/${nameVolume(project.name, key, node)}`);
}

/** Each volume of the project must be here, and must have a place under Docker. */
function checkVolumes(
  situation: Situation,
  stored: readonly VolumeEntity[],
  pairs: readonly Pair[],
  findings: Findings,
): void {
  const { site, docker, services, earlier, forgetData } = situation;
  const mounted = docker.containers.flatMap(({ mounts }) => mounts.map(({ source }) => source));
  const places = [...pairs.map(({ ofKeelson }) => ofKeelson), ...earlier.map(({ from, link }) => link ?? from)];
  const hasPlace = (path: string) => places.some((place) => isWithin(path, place));
  const shared = stored.filter(({ path }) => hasPlace(path));
  const isHere = (path: string) => shared.some((one) => one.path === path && one.machine === site.machine.name);
  const isUsedInPlace = (path: string) => site.address === undefined && mounted.includes(path);
  const ofServices = services.flatMap((service) => service.volumes ?? []);
  const onlyElsewhere = shared.filter(({ path }) => !isHere(path));
  const unused = stored.filter(({ path, usedBy }) => usedBy.length === 0 && isOfProject(situation, path));
  for (const { name, path } of unused)
    if (!hasPlace(path) && !forgetData.includes(name))
      findings.refuse(
        `Docker has no place for ${name}. Run docker compose create with the current file and all of its profiles first. To leave that data in the cluster, add --forget-data ${quoteShellWord(name)}`,
      );
  for (const { name, path, machine } of [...ofServices, ...onlyElsewhere])
    if (machine !== site.machine.name)
      findings.refuse(`${name} is on ${machine}. Bring it here first: fleetctl move SERVICE ${site.machine.name}`);
    else if (!hasPlace(path) && !isUsedInPlace(path))
      findings.refuse(
        `Docker has no place for ${name}. Run docker compose create with the current file first. If that file no longer uses it, delete it with fleetctl volume rm`,
      );
  for (const unit of shared.flatMap(({ usedBy }) => usedBy))
    if (!services.some(({ name }) => unit.startsWith(`${name}@`)))
      findings.refuse(`${unit} belongs to another project, but uses the same data. Destroy its service first`);
}

/** Returns the paths at which a service gets volumes, secrets and configs. */
function listTargets({ project, docker }: Situation, name: string): string[] {
  const isOwn = (key: string) => serviceName(project.name, nameOf(key)) === name;
  const [, service] = project.services.entries().find(([key]) => isOwn(key)) ?? [];
  const items = ["volumes", "secrets", "configs"].flatMap((key) => service?.peek(key)?.items ?? []);
  const mounts = docker.containers.filter((one) => isOwn(one.service)).flatMap((one) => one.mounts);
  const declared = items
    .map((item) => (item.peek("target") ?? item.peek("source"))?.text)
    .filter((path) => path !== undefined);
  return [...declared.map((path) => posix.join("/", path)), ...mounts.map(({ target }) => target)];
}

/** Destroying a service deletes what its containers have changed outside of their volumes, even if it is stopped. */
async function checkLayers(situation: Situation, findings: Findings): Promise<void> {
  const { context, site, project, docker, services, forgetData } = situation;
  const hasOtherMachines = (await context.client.machines()).length > 1;
  for (const { name, replicas, stopped, job } of services) {
    if (job !== undefined || forgetData.includes(name)) continue;
    const container = docker.containers.find((one) => serviceName(project.name, nameOf(one.service)) === name);
    const readOriginals = async () => (container === undefined ? new Map() : await readTimes(site.docker, container));
    const files = await listLayerFiles(name, listTargets(situation, name), readOriginals);
    const isElsewhere = replicas.some(({ machine = site.machine.name }) => machine !== site.machine.name);
    // A stopped service that has no layer on this machine may have left one on another.
    const mayHaveRunElsewhere = files === undefined && stopped !== undefined && hasOtherMachines;
    if (files !== undefined && files.length > 0)
      findings.refuse(explainLooseFiles(name, files, "fleetctl cp while the service runs"));
    else if (isElsewhere || mayHaveRunElsewhere)
      findings.refuse(
        `${name} may have changed files outside of its volumes on another machine, where this command cannot look. If it keeps no data there, add --forget-data ${quoteShellWord(name)}`,
      );
  }
}

/** The copy may have taken hours, and a program may also write files when it stops. @throws CommandError */
async function stopAndCheck(situation: Situation): Promise<void> {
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

async function planCopy(
  site: Site,
  { name, ofDocker, ofKeelson }: Pair,
  findings: Findings,
): Promise<Copy | undefined> {
  const from = await probe(THIS_MACHINE, ofKeelson);
  const to = await probe(site.docker, ofDocker);
  const isHere = site.address === undefined;
  if (isHere && from.path === to.path) return undefined;
  if (isHere && !isWithin(ofKeelson, posix.dirname(VOLUME_DIRECTORY)))
    findings.refuse(
      `Docker would mount ${ofDocker}, but the data is in ${ofKeelson}. Run docker compose create in the project's original directory`,
    );
  if (from.kind === "missing" || from.kind === "other") return undefined;
  if (to.isMountPoint)
    findings.refuse(`${to.path} is a mount point, and cannot be replaced. Use a directory inside it`);
  const link = from.path === ofKeelson ? undefined : ofKeelson;
  return { name, from: from.path, to: to.path, isFile: from.kind === "file", link };
}
