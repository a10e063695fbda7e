// Decides what the way back copies to Docker, and refuses what would lose data or change access.
// It changes no data, but creates a file for a moment to find out whether two servers share a directory.
import { statSync } from "node:fs";
import { nameOf, nameVolume } from "@keelson/compose";
import type { VolumeEntity } from "@keelson/services/client";
import { serviceName } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { isWithin, PROJECT_DIRECTORY, VOLUME_DIRECTORY } from "@keelson/volumes/copy";
import { checkReturningGuards, checkReturningPorts } from "./access.ts";
import { checkBusyPorts } from "./busy-ports.ts";
import { THIS_MACHINE } from "./computer.ts";
import { checkImages } from "./deployed-images.ts";
import { checkLayers, checkPrivateCopies } from "./deployed-layers.ts";
import { listDeployedReplicas } from "./deployed-replicas.ts";
import { checkDeployed, checkProjectFiles } from "./deployed-settings.ts";
import { Findings } from "./findings.ts";
import { checkOwnHostNames } from "./identity.ts";
import { checkLinkedTargets } from "./linked-targets.ts";
import {
  isOfCluster,
  isOnlyRead,
  listReaders,
  listSources,
  listUsers,
  listWriters,
  matchData,
  type Pair,
} from "./matching.ts";
import { checkOwnAddresses } from "./named-addresses.ts";
import { checkSharedNetworks, checkSharedPaths } from "./neighbours.ts";
import { hasFiles, hasSameFiles, isSharedWith, probe, probeVolume } from "./paths.ts";
import { checkProxyFiles } from "./proxies.ts";
import { listReadFiles } from "./read-files.ts";
import { checkOwnMounts } from "./replaced-mounts.ts";
import { checkLinks, checkReadFiles, checkServerDirectories, checkShared } from "./same-files.ts";
import { checkSentFiles } from "./sent-files.ts";
import { checkSettings } from "./settings.ts";
import type { Return } from "./situation.ts";
import {
  checkClosedPorts,
  checkFileServers,
  checkInlineFiles,
  checkInternalNetworks,
  checkSubpaths,
  checkVolumeNames,
} from "./stale-containers.ts";
import { checkRunningServices, checkStoppedServices } from "./stopped-services.ts";
import type { Copy } from "./transfer.ts";

const isDirectory = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

/** @throws CommandError with all problems */
export async function planReturn(situation: Return): Promise<Copy[]> {
  const { context, site, project, docker, services, earlier } = situation;
  const findings = new Findings();
  const { volumes } = await context.services.call("listVolumes", {});
  const stored = volumes.filter(({ state }) => state !== "removed");
  const units = await context.client.units();
  const definitions = await checkDeployed(situation, findings);
  const activeNames = situation.active.map((key) => serviceName(project.name, nameOf(key)));
  const starting = definitions.filter(({ name }) => activeNames.includes(name));
  checkStoppedServices(starting, services, situation.forgetData, findings);
  checkRunningServices(situation, findings);
  const cluster = { services, units, definitions, volumes: stored, isDirectory };
  const replicas = listDeployedReplicas(project.name, cluster, docker.containers);
  const { pairs, others } = matchData(replicas, docker.containers, docker.volumes);
  const running = docker.containers.find(({ isRunning }) => isRunning);
  if (running !== undefined)
    findings.refuse(`Docker is running ${running.name}, whose data would be replaced. Stop the project there first`);
  for (const { name } of listWriters(docker.others, listSources(pairs)))
    findings.refuse(`${name} can write to the same data. Stop that container first`);
  checkVolumes(situation, stored, pairs, findings);
  await checkLayers(situation, findings);
  checkPrivateCopies(others, situation.forgetData, findings);
  // docker compose up does not start the containers of services that have left the file.
  const containers = docker.containers.filter(({ service }) => project.services.has(service));
  const comparison = { ...situation, docker: { ...docker, containers }, replicas };
  await checkReturningPorts(situation, docker.containers, units, findings);
  const copies = new Map(earlier.map((copy) => [copy.from, copy]));
  for (const pair of pairs) {
    if (staysApart(situation, pair)) continue;
    const copy = await planCopy(situation, pair, findings);
    if (copy === undefined) continue;
    copies.set(copy.from, copy);
    await checkLinks(comparison, pair, findings);
    if (!earlier.some(({ to }) => to === copy.to)) await checkOwnFiles(situation, pair, findings);
  }
  const planned = [...copies.values()];
  const { images } = await context.services.call("listImages", {});
  await checkImages(comparison, services, images, findings);
  checkReturningGuards(comparison, findings);
  await checkSettings(comparison, findings);
  await checkInlineFiles(comparison, findings);
  await checkReadFiles(comparison, pairs, findings);
  await checkSentFiles(comparison, findings);
  await checkProxyFiles(comparison, findings);
  await checkProjectFiles(comparison, planned, findings);
  checkVolumeNames(comparison, findings);
  checkFileServers(comparison, findings);
  checkSubpaths(comparison, findings);
  checkInternalNetworks(comparison, findings);
  checkClosedPorts(comparison, findings);
  const all = await context.services.services();
  checkSharedNetworks(project.name, all, situation.forgetData, findings);
  const ingress = await context.services.call("getIngress", {});
  const isIngress = ingress.machines.some(({ name }) => name === site.machine.name);
  const here = units.filter(({ machineID }) => machineID === site.machine.id);
  await checkBusyPorts(comparison, { services: all, units: here, isIngress }, findings);
  const own = here.filter((unit) => services.some(({ name }) => unit.name.startsWith(`${name}@`)));
  await checkOwnMounts(own, situation.forgetData, findings);
  const leaving = planned.map(({ from, link }) => link ?? from);
  const replaced = site.address === undefined ? planned.map(({ to }) => to) : [];
  checkSharedPaths(services, units, [...leaving, ...replaced], situation.forgetData, findings);
  checkPathsOfCluster(comparison, planned, findings);
  await checkLinkedTargets(comparison, findings);
  await checkShared(comparison, pairs, findings);
  await checkServerDirectories(comparison, findings);
  await checkOwnHostNames(comparison, findings);
  await checkOwnAddresses(comparison, findings);
  for (const { name, from } of earlier)
    if ((await probe(THIS_MACHINE, from)).kind === "missing")
      findings.refuse(`${name} is no longer at ${from}. Bring it back to this machine (see: fleetctl volume list)`);
  checkDestinations(planned, findings);
  findings.check();
  return planned;
}

const keepApart = (name: string): string => `${name}:apart`;

/** Reports whether each side keeps its own files for a pair. */
function staysApart({ site, docker, forgetData }: Return, pair: Pair): boolean {
  if (forgetData.includes(keepApart(pair.name))) return true;
  return site.address !== undefined && isOnlyRead(pair, docker.containers);
}

/** Reports whether a pair is a volume of Docker that only this project has used. */
function isOwnVolume({ project, docker }: Pick<Return, "project" | "docker">, pair: Pair): boolean {
  const { name } = pair;
  if (name.startsWith("/") || listUsers(docker.others, listSources([pair])).length > 0) return false;
  const definitions = [...(project.root.peek("volumes")?.fields ?? [])];
  const definition = definitions.find(([key, node]) => nameVolume(project.name, key, node) === name)?.[1];
  const external = definition?.peek("external");
  return external === undefined || external.text === "false";
}

/** Data that the takeover has not copied, or that has changed since, may have newer files on either side. */
export async function checkOwnFiles(
  situation: Pick<Return, "site" | "project" | "docker" | "copied" | "changed" | "forgetData">,
  pair: Pair,
  findings: Findings,
): Promise<void> {
  const { site, copied, changed, forgetData } = situation;
  const { name, ofDocker, ofKeelson } = pair;
  const theirs = await probe(site.docker, ofDocker);
  if (!hasFiles(theirs) || forgetData.includes(name)) return;
  // Docker fills a new volume with the files of its image.
  const wasOutdated = isOwnVolume(situation, pair) || copied.some((path) => isWithin(ofKeelson, path));
  if (wasOutdated && !changed.some((path) => isWithin(theirs.path, path))) return;
  if (await hasSameFiles(site.docker, ofDocker, ofKeelson, { isBulk: true })) return;
  findings.refuse(
    `the cluster's ${ofKeelson} would replace ${name} on ${site.docker.name}, which has other files that may be newer. If each side is to keep its own, add --forget-data ${quoteShellWord(keepApart(name))}. Otherwise copy what you need from there into the first, and then add --forget-data ${quoteShellWord(name)}`,
  );
}

/** Refuses a container that mounts one of our volumes by its path, which the way back sets aside. */
export function checkPathsOfCluster(
  { site, docker, forgetData }: Pick<Return, "site" | "docker" | "forgetData">,
  copies: readonly Copy[],
  findings: Findings,
): void {
  const retired = copies.filter(({ from, link = from }) => isOfCluster(link));
  const paths = retired.flatMap(({ from, link = from }) => [from, link]);
  const others = site.address === undefined ? listReaders(docker.others, paths) : [];
  for (const { name } of [...listUsers(docker.containers, paths), ...others])
    if (!forgetData.includes(`${name}:paths`))
      findings.refuse(
        `${name} mounts data of the cluster by its path, and would find nothing there afterwards. Mount the volume by its name, or remove that mount, and apply that change first. If it does not need the data, add --forget-data ${name}:paths`,
      );
}

/** One copy would replace another that goes to the same place. */
function checkDestinations(copies: readonly Copy[], findings: Findings): void {
  for (const [to, sources] of Map.groupBy(copies, (copy) => copy.to))
    if (sources.length > 1)
      findings.refuse(
        `${sources.map(({ from }) => from).join(" and ")} would both be copied to ${to}. Run docker compose create --force-recreate`,
      );
}

/** Reports whether the takeover has copied data to a path, or the project has it as a copy, a volume or a mount. */
export function isOfProject(
  { site, project, takenOver }: Pick<Return, "site" | "project" | "takenOver">,
  path: string,
): boolean {
  const isUsedInPlace = site.address === undefined && !isOfCluster(path);
  if (takenOver.includes(path)) return !isUsedInPlace;
  if (isWithin(path, `${PROJECT_DIRECTORY}/${project.name}`)) return true;
  const binds = [...project.services.keys()].map((key) => listReadFiles(project, key, { includesWritable: true }));
  if (site.address !== undefined && binds.some((files) => files.values().some((one) => one === path))) return true;
  const definitions = project.root.peek("volumes")?.fields ?? [];
  return [...definitions].some(([key, node]) => path === `${VOLUME_DIRECTORY}/${nameVolume(project.name, key, node)}`);
}

/** Each volume of the project must be here, and must have a place under Docker. */
function checkVolumes(
  situation: Return,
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
    else if (
      !hasPlace(path) &&
      !isUsedInPlace(path) &&
      !unused.some((one) => one.path === path) &&
      !forgetData.includes(name)
    )
      findings.refuse(
        `Docker has no place for ${name}. Run docker compose create with the current file first. If that file no longer uses it, leave it where it is with --forget-data ${quoteShellWord(name)}`,
      );
  for (const unit of shared.flatMap(({ usedBy }) => usedBy))
    if (!services.some(({ name }) => unit.startsWith(`${name}@`)))
      findings.refuse(`${unit} belongs to another project, but uses the same data. Destroy its service first`);
}

export async function planCopy(
  { site, forgetData }: Pick<Return, "site" | "forgetData">,
  { name, ofDocker, ofKeelson }: Pair,
  findings: Findings,
): Promise<Copy | undefined> {
  const from = await probeVolume(ofKeelson);
  const to = await probe(site.docker, ofDocker);
  const isHere = site.address === undefined;
  const isGone = from.kind === "missing" || (from.kind === "empty directory" && hasFiles(to));
  if (isGone && !forgetData.includes(ofKeelson))
    findings.refuse(
      `${ofKeelson} is missing or empty, so Docker might start without the current data. If its disk is not mounted, mount it. If the data is lost, restore it. To go on without it, add --forget-data ${quoteShellWord(ofKeelson)}`,
    );
  if (isHere && from.path === to.path) return undefined;
  const isOfHost = !isOfCluster(ofKeelson);
  if (!isHere && isOfHost && (await isSharedWith(site.docker, to, from))) return undefined;
  if (isHere && isOfHost)
    findings.refuse(
      `Docker would mount ${ofDocker}, but the data is in ${ofKeelson}. Run docker compose create --force-recreate in the project's original directory. If you have changed the device of a volume, first run docker compose down, and remove that volume with docker volume rm`,
    );
  if (from.kind === "missing" || from.kind === "other") return undefined;
  if (to.isMountPoint)
    findings.refuse(`${to.path} is a mount point, and cannot be replaced. Use a directory inside it`);
  if (from.isMountPoint && !isOfHost)
    findings.refuse(
      `${from.path} is a mount point, and cannot be set aside afterwards. Stop its service, mount that disk elsewhere, and make ${ofKeelson} a link to a directory on it that has the files`,
    );
  const link = from.path === ofKeelson ? undefined : ofKeelson;
  return { name, from: from.path, to: to.path, isFile: from.kind === "file", link };
}
