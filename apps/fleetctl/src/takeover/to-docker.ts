// `fleetctl destroy --to-docker`, the way back. It makes a new plan on each attempt, and leaves alone what is used in place.
import { posix } from "node:path";
import type { Project } from "@keelson/compose";
import type { ServiceEntity, VolumeEntity } from "@keelson/services/client";
import { isWithin, VOLUME_DIRECTORY } from "@keelson/volumes/copy";
import { CommandError, type Context } from "../io.ts";
import { checkReturningPorts } from "./access.ts";
import { THIS_MACHINE } from "./computer.ts";
import { listDeployedReplicas } from "./deployed-replicas.ts";
import { Findings } from "./findings.ts";
import { finishReturn, handBack } from "./hand-back.ts";
import { explainLooseFiles, listLayerFiles } from "./loose-files.ts";
import { listWriters, matchData, type Pair } from "./matching.ts";
import { probe } from "./paths.ts";
import { hasRunSince, readRecord } from "./record.ts";
import { type DockerProject, lockMachine, openSite, readDockerProject, type Site } from "./site.ts";
import type { Copy } from "./transfer.ts";

interface Situation {
  readonly context: Context;
  readonly site: Site;
  readonly project: Project;
  readonly docker: DockerProject;
  readonly services: readonly ServiceEntity[];
  /** The copies of an interrupted attempt. The units that say where the data belongs may be gone by now. */
  readonly earlier: readonly Copy[];
  readonly forgetData: readonly string[];
}

/** @param address of Docker's computer. Default: the one from which the project was taken over, or else this machine. @throws CommandError */
export async function returnToDocker(
  context: Context,
  project: Project,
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
  // Without services, the cluster has the newer data only if Docker has not run since the takeover.
  const isNewer =
    services.length > 0 || isRepeated || (before?.phase === "done" && !hasRunSince(before, docker.containers));
  if (before?.phase === "returned" && services.length === 0)
    await finishReturn(context, site, project, { ...before, containers });
  else if (!isNewer)
    throw new CommandError(
      `the cluster has no services of ${project.name}. If its data is newer than Docker's, deploy it again first`,
    );
  else {
    const earlier = before?.phase === "returning" ? before.copies : [];
    await handBack(context, site, project, {
      version: 1,
      phase: "returning",
      address: site.address,
      containers,
      copies: await planReturn({ context, site, project, docker, services, earlier, forgetData }),
      paths: before?.paths ?? [],
      services: services.map(({ name }) => name),
      origin: before?.origin,
    });
  }
  for (const { name } of services.filter(({ history, image }) => history?.some((one) => one.image !== image)))
    context.io.err(
      `WARNING: ${name} has changed its image. Pull or build it first, so that Docker starts no older one`,
    );
  context.io.out(
    `Docker on ${site.docker.name} has the current data of ${project.name}. To start it, run: docker compose up -d\n`,
  );
  return 0;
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
  await checkReturningPorts(site, docker.containers, units, findings);
  const copies = new Map(earlier.map((copy) => [copy.from, copy]));
  for (const pair of pairs) {
    const copy = await planCopy(site, pair, findings);
    if (copy !== undefined) copies.set(copy.from, copy);
  }
  for (const { name, from } of earlier)
    if ((await probe(THIS_MACHINE, from)).kind === "missing")
      findings.refuse(`${name} is no longer at ${from}. Bring it back to this machine (see: fleetctl volume list)`);
  findings.check();
  return [...copies.values()];
}

/** Each volume of the services must be here, and must have a place under Docker. */
function checkVolumes(
  situation: Situation,
  stored: readonly VolumeEntity[],
  pairs: readonly Pair[],
  findings: Findings,
): void {
  const { site, docker, services, earlier } = situation;
  const mounted = docker.containers.flatMap(({ mounts }) => mounts.map(({ source }) => source));
  const places = [...pairs.map(({ ofKeelson }) => ofKeelson), ...earlier.map(({ from, link }) => link ?? from)];
  const hasPlace = (path: string) => places.some((place) => isWithin(path, place));
  const shared = stored.filter(({ path }) => hasPlace(path));
  const isHere = (path: string) => shared.some((one) => one.path === path && one.machine === site.machine.name);
  const own = [...services.flatMap((service) => service.volumes ?? []), ...shared.filter(({ path }) => !isHere(path))];
  for (const { name, path, machine } of own)
    if (machine !== site.machine.name)
      findings.refuse(`${name} is on ${machine}. Bring it here first: fleetctl move SERVICE ${site.machine.name}`);
    else if (!hasPlace(path) && !(site.address === undefined && mounted.includes(path)))
      findings.refuse(
        `Docker has no place for ${name}. Run docker compose create with the current file first. If that file no longer uses it, delete it with fleetctl volume rm`,
      );
  for (const unit of shared.flatMap(({ usedBy }) => usedBy))
    if (!services.some(({ name }) => unit.startsWith(`${name}@`)))
      findings.refuse(`${unit} belongs to another project, but uses the same data. Destroy its service first`);
}

/** Destroying a service deletes what its containers have written outside of their volumes. */
async function checkLayers({ services, forgetData }: Situation, findings: Findings): Promise<void> {
  for (const { name, replicas } of services.filter((service) => !forgetData.includes(service.name)))
    for (const { unit } of replicas) {
      const files = await listLayerFiles(unit);
      if (files.length > 0) findings.refuse(explainLooseFiles(name, files, "fleetctl cp"));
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
