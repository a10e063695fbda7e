// Decides for each of Docker's mounts whether it is copied, used in place, left out or refused.
import { readMountTable } from "@keelson/host/proc";
import { overlap } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { isScratchPath, unnamedVolumeTarget } from "@keelson/unit";
import { isBelow, isWithin, VOLUME_DIRECTORY } from "@keelson/volumes/copy";
import { THIS_MACHINE } from "./computer.ts";
import { placeCopy } from "./disks.ts";
import type { Findings } from "./findings.ts";
import { checkInactiveServices } from "./inactive-services.ts";
import { type DockerContainer, isInDataRoot } from "./inventory.ts";
import {
  isOfCluster,
  isOnlyRead,
  listReaders,
  listSources,
  listSuccessions,
  listWriters,
  matchData,
  nameMount,
  type OtherMount,
  type Pair,
} from "./matching.ts";
import { checkOtherProjects } from "./other-projects.ts";
import { hasFiles, type Probe, probe, probeVolume } from "./paths.ts";
import { checkPrivateParents } from "./private-parents.ts";
import { locateBackups, readRecords } from "./record.ts";
import {
  checkCopiedInputs,
  checkLinks,
  checkReadFiles,
  checkServerDirectories,
  checkShared,
  isOfSystem,
} from "./same-files.ts";
import { checkWrittenSecrets } from "./sent-files.ts";
import type { Situation } from "./situation.ts";
import type { Copy } from "./transfer.ts";

export interface DataPlan {
  readonly copies: readonly Copy[];
  /** The copies that are kept of what the services will write to in place. */
  readonly backups: readonly Copy[];
  /** Our directories that will have Docker's data, as copies or in place. */
  readonly paths: readonly string[];
}

const UPDATE = "Run docker compose up -d first, so that the containers match the file";

export async function planData(situation: Situation, findings: Findings): Promise<DataPlan> {
  const { docker, replicas } = situation;
  const { pairs, others, conflicts } = matchData(replicas, docker.containers, docker.volumes);
  const { copies, inPlace } = await planPairs(situation, pairs, findings);
  await checkReadFiles(situation, pairs, findings);
  await checkShared(situation, pairs, findings);
  checkOtherProjects(situation, pairs, await readRecords(), findings);
  await checkServerDirectories(situation, findings);
  await checkInactiveServices(situation, pairs, findings);
  for (const { ofKeelson } of inPlace) findings.plan(`use ${ofKeelson} where it is`);
  await checkVolumesByPath(situation, inPlace, findings);
  const backups = situation.skipsBackup === true ? [] : await planBackups(situation, inPlace, findings);
  await checkOtherMounts(situation, findings);
  for (const rivals of conflicts)
    findings.refuse(
      `${rivals.map(({ name }) => name).join(" and ")} would both become ${rivals[0]?.ofKeelson}. ${UPDATE}`,
    );
  const used = [...listSources(pairs), ...listReadElsewhere(situation, others)];
  for (const { name } of listWriters(docker.others, used))
    findings.refuse(`${name} belongs to another project, but can write to the same data. Stop that container first`);
  const copied = pairs.filter((pair) => !inPlace.includes(pair));
  checkReaders(situation, copied, others, findings);
  checkNewMounts(situation, findings);
  checkWrittenSecrets(situation, findings);
  checkCopiedInputs(situation, copied, findings);
  return { copies, backups, paths: pairs.map(({ ofKeelson }) => ofKeelson) };
}

/** Returns the paths of another server that the services will read here. Later changes there would not reach them. */
function listReadElsewhere({ site, forgetData }: Situation, others: readonly OtherMount[]): string[] {
  if (site.address === undefined) return [];
  const paths: string[] = [];
  for (const { mount, counterpart } of others) {
    const { source, realSource } = mount;
    if (source === undefined || counterpart?.kind !== "machine") continue;
    if (!isOfSystem(source) && !forgetData.includes(source)) paths.push(source, realSource ?? source);
  }
  return paths;
}

/** Reports whether both sides of a pair are paths that the user has chosen, rather than volumes. */
const isBetweenHostPaths = ({ name, ofKeelson }: Pair): boolean => name.startsWith("/") && !isOfCluster(ofKeelson);

/** Reports whether Docker's side of a pair is a volume that was created with `o=bind`. */
const isBoundVolume = ({ ofDocker }: Pair, containers: readonly DockerContainer[]): boolean =>
  containers.some(({ mounts }) => mounts.some(({ driverOptions }) => driverOptions?.["device"] === ofDocker));

/** Decides for each pair whether its data is copied, is used in place, or needs neither. */
async function planPairs(situation: Situation, pairs: readonly Pair[], findings: Findings) {
  const { site, docker, forgetData } = situation;
  const copies: Copy[] = [];
  const inPlace: Pair[] = [];
  for (const pair of pairs) {
    const { name, ofDocker, ofKeelson } = pair;
    const from = await probe(site.docker, ofDocker);
    const to = await probeVolume(ofKeelson);
    const isMounted = docker.containers.some((one) => one.isRunning && one.mounts.some((m) => m.source === ofDocker));
    const isUsedInPlace = site.address === undefined ? from.path === to.path : isOnlyRead(pair, docker.containers);
    if (ofKeelson.includes("$"))
      findings.refuse(`${name} has $ in its path, with which Keelson cannot copy or back it up. Rename it first`);
    // Docker creates a missing directory when it first starts a container.
    else if (from.kind === "missing" && (isMounted || to.kind !== "missing"))
      findings.refuse(`${name} was moved or deleted after Docker had mounted it. Put it back`);
    else if (isUsedInPlace) inPlace.push(pair);
    else if (from.kind === "other") findings.refuse(`${name} is neither a directory nor a file. Remove its mount`);
    else if (from.kind === "missing") findings.plan(`create ${ofKeelson}, since ${name} does not exist yet`);
    else if (hasFiles(to) && forgetData.includes(name))
      findings.plan(`use the cluster's ${ofKeelson} in place of ${name}`);
    else if (site.address === undefined && isBetweenHostPaths(pair))
      findings.refuse(
        `Docker has mounted ${name}, but the file now means ${ofKeelson}. If that is because of ~ or a variable, write ${name} in the file. If you have changed the path, run docker compose up -d first`,
      );
    else if (site.address === undefined && isBoundVolume(pair, docker.containers))
      findings.refuse(
        `the volume ${name} stands for ${ofDocker}, but the file does not say so, and the services would get a copy. Mount ${ofDocker} by its path instead, and run docker compose up -d`,
      );
    else {
      const copy = planCopy(situation, pair, from, to, findings);
      copies.push(copy);
      await checkPrivateParents(situation, copy, findings);
      await checkLinks(situation, pair, findings);
    }
  }
  return { copies, inPlace };
}

/** Refuses to use a directory in place if it has files that disappear with Docker. */
async function checkVolumesByPath({ site, docker }: Situation, inPlace: readonly Pair[], findings: Findings) {
  const { dataRoot } = docker;
  const ofVolumes = [...docker.volumes.values()].filter((path) => path !== undefined).filter(isInDataRoot);
  for (const { name, ofDocker } of inPlace) {
    const real = (await probe(site.docker, ofDocker)).path;
    if (ofVolumes.some((path) => overlap(path, ofDocker) || overlap(path, real)))
      findings.refuse(
        `${name} is mounted by its path, but has files of Docker's volumes, which disappear with Docker. Mount the volume by its name, and run docker compose up -d`,
      );
    else if (dataRoot !== undefined && (isWithin(ofDocker, dataRoot) || isWithin(real, dataRoot)))
      findings.refuse(
        `${name} is inside ${dataRoot}, which disappears with Docker. Stop the project, move that data to a place such as /srv, write the new path in the file, and run docker compose up -d`,
      );
  }
}

/** Refuses if a container would keep reading Docker's side of a copy after the takeover. */
function checkReaders(
  { docker, forgetData }: Situation,
  copied: readonly Pair[],
  others: readonly OtherMount[],
  findings: Findings,
): void {
  const sources = listSources(copied);
  // A service may also read Docker's volumes by their paths, as many backup programs do.
  const own = others.filter(({ counterpart }) => counterpart?.kind === "machine");
  const readers = [...docker.others, ...own.map(({ container, mount }) => ({ ...container, mounts: [mount] }))];
  for (const { name } of listReaders(readers, sources).filter((reader) => !forgetData.includes(reader.name)))
    findings.refuse(
      `${name} reads data that is copied, and would keep seeing Docker's old copy. Stop it and run docker update --restart=no ${quoteShellWord(name)}, or remove that mount. If it does not need the current data, add --forget-data ${quoteShellWord(name)}`,
    );
}

/** What is used in place has no second copy, so the takeover makes one of everything that a container may write to. */
async function planBackups({ site, docker }: Situation, inPlace: readonly Pair[], findings: Findings): Promise<Copy[]> {
  const store = locateBackups(site.project);
  const backups = new Map<string, Copy>();
  for (const { source, isWritable } of docker.containers.flatMap(({ mounts }) => mounts)) {
    if (source === undefined || !isWritable || !inPlace.some(({ ofDocker }) => isWithin(source, ofDocker))) continue;
    const found = await probe(THIS_MACHINE, source);
    if (isWithin(store, found.path))
      findings.refuse(`${source} contains Keelson's own files, and so cannot be backed up first. Add --no-backup`);
    else if (hasFiles(found))
      backups.set(found.path, {
        name: source,
        from: found.path,
        to: store + found.path,
        isFile: found.kind === "file",
      });
  }
  return [...backups.values()].filter(({ from }) => !backups.keys().some((other) => isBelow(from, other)));
}

function planCopy(situation: Situation, pair: Pair, from: Probe, to: Probe, findings: Findings): Copy {
  const { name, ofKeelson } = pair;
  const users = situation.volumes
    .filter(({ path }) => isWithin(path, ofKeelson) || isWithin(ofKeelson, path))
    .flatMap(({ usedBy }) => usedBy);
  if (users.length > 0)
    findings.refuse(
      `${name} would replace ${ofKeelson}, which ${users.join(" and ")} uses. To share that, and leave Docker's data behind, add --forget-data ${quoteShellWord(name)}`,
    );
  else if (to.isMountPoint)
    findings.refuse(`${name} cannot replace ${ofKeelson}, which is a mount point. Use a directory inside it`);
  else if (hasFiles(to))
    findings.refuse(
      `${name} would replace ${ofKeelson}, which already has files that may be newer. To keep those instead, add --forget-data ${quoteShellWord(name)}. Otherwise move them away, or delete them with fleetctl volume rm`,
    );
  const link = to.path === ofKeelson ? undefined : ofKeelson;
  const copy = { name, from: from.path, to: to.path, isFile: from.kind === "file", link };
  // Only a named volume can be a link. If its place exists, the user has chosen that.
  const isNew = to.kind === "missing" && isBelow(to.path, VOLUME_DIRECTORY) && !unnamedVolumeTarget(to.path);
  if (situation.site.address !== undefined || !isNew || !isInDataRoot(pair.ofDocker)) return copy;
  const place = placeCopy(readMountTable(), from.path, to.path);
  if (place === undefined)
    findings.refuse(
      `${name} is on a disk that has only Docker's directory, so its copy would move to another disk. Choose the place: create ${ofKeelson} as an empty directory, or as a link to one`,
    );
  return place === undefined || place === to.path ? copy : { ...copy, to: place, link: ofKeelson };
}

/** Judges the mounts that do not become volumes of the cluster. */
export async function checkOtherMounts(situation: Situation, findings: Findings): Promise<void> {
  const { docker, replicas } = situation;
  const { pairs, others } = matchData(replicas, docker.containers, docker.volumes);
  for (const other of others) await judgeOther(situation, other, pairs, findings);
}

async function judgeOther(
  { site, forgetData }: Situation,
  other: OtherMount,
  pairs: readonly Pair[],
  findings: Findings,
): Promise<void> {
  const { container, mount, counterpart } = other;
  const name = nameMount(container, mount);
  const place = `${name} at ${mount.target} of ${container.service}`;
  const refuse = (reason: string) => {
    if (forgetData.includes(mount.name) || forgetData.includes(name)) findings.plan(`leave ${place} behind`);
    else
      findings.refuse(
        `${container.name} has ${name} at ${mount.target}, but ${reason}. To go on without that data, add --forget-data ${quoteShellWord(name)}`,
      );
  };
  if (counterpart?.kind === "device" && mount.source === undefined)
    return findings.plan(`mount ${place} from its server`);
  if (mount.source === undefined)
    return refuse(
      `it is no directory of ${site.docker.name}. Stop the container, and bring the data along with: docker cp ${container.name}:${mount.target}/. - | fleetctl volume import VOLUME`,
    );
  const theirs = await probe(site.docker, mount.source);
  if (counterpart?.kind === "machine") {
    const ours = await probe(THIS_MACHINE, counterpart.path);
    const isMoved = site.address === undefined ? ours.path !== theirs.path : !hasFiles(ours);
    if (isMoved && hasFiles(theirs))
      return refuse(`the service would get ${counterpart.path} of this machine. Copy the files there`);
    return findings.plan(`use ${counterpart.path} where it is`);
  }
  if (counterpart?.kind === "sent" && mount.isVolume) return refuse("this deploy would send other files in its place");
  if (counterpart?.kind === "sent") return findings.plan(`send ${place} with each deploy`);
  const { source } = mount;
  if (pairs.some(({ ofDocker }) => isWithin(source, ofDocker)))
    return refuse(
      "the service would no longer share it. Add a mount to the file. If it comes with volumes_from, list that path among the volumes of the service that lends it",
    );
  if (!mount.isWritable || isScratchPath(mount.target) || !hasFiles(theirs)) return findings.plan(`leave out ${place}`);
  if (other.isSurplus) return refuse("the file has fewer replicas than Docker has containers. Raise deploy.replicas");
  refuse("the file keeps nothing there. Add a mount to the file");
}

/** A mount that only the file has would start empty, and would hide whatever the container has written there. */
function checkNewMounts({ docker, replicas }: Situation, findings: Findings): void {
  for (const { container, replica } of listSuccessions(replicas, docker.containers))
    for (const { target, kind, path } of replica.mounts) {
      if (kind !== "data" || isScratchPath(target) || unnamedVolumeTarget(path) !== undefined) continue;
      if (!container.mounts.some((mount) => mount.target === target))
        findings.refuse(
          `the file mounts ${path} at ${target}, but ${container.name} does not. Remove that mount until after the takeover, or save any files that the container has there and run docker compose up -d`,
        );
    }
}
