// Checks of files that apply in both directions.
import { existsSync } from "node:fs";
import { posix } from "node:path";
import { OF_MACHINE, type Project } from "@keelson/compose";
import { quoteShellWord } from "@keelson/types";
import { isBelow, isWithin, PROJECT_DIRECTORY } from "@keelson/volumes/copy";
import { THIS_MACHINE } from "./computer.ts";
import type { Findings } from "./findings.ts";
import { type DockerContainer, isInDataRoot } from "./inventory.ts";
import { isOnlyRead, listSuccessions, type Pair } from "./matching.ts";
import { hasSameFiles, type Likeness, probe } from "./paths.ts";
import { listReadFiles } from "./read-files.ts";
import type { Comparison } from "./situation.ts";

/** Further paths that describe each server, and so differ between two of them. */
const OF_SERVER = /^\/(?:var\/log|etc\/(?:timezone|hostname|os-release)|var\/lib\/docker)(?:\/|$)/;

/** People also keep projects, sites and settings below /usr. */
const OF_USER = /^\/usr\/(?!(?:s?bin|lib|share\/zoneinfo)(?:\/|$))/;

/** Reports whether a path belongs to the operating system, and so is not expected to be the same on another server. */
export const isOfSystem = (path: string): boolean =>
  OF_SERVER.test(path) || (OF_MACHINE.test(path) && !OF_USER.test(path));

/** Devices, sockets and settings, which files often mount without `:ro`. */
const NEVER_DATA = /^\/(?:$|(?:dev|proc|sys|run|var\/run|etc|lib\/modules)(?:\/|$))/;

/** Returns the path in the project here that corresponds to a path in Docker's project. */
export const locateHere = (project: Project, { directory }: DockerContainer, path: string): string =>
  directory === undefined ? path : posix.resolve(project.directory, posix.relative(directory, path));

/**
 * Refuses a file or directory that is not copied, unless both sides have the same. An outdated file may contain a
 * revoked password.
 */
export async function checkSame(
  { site, forgetData }: Comparison,
  theirs: string,
  ours: string,
  findings: Findings,
  likeness: Likeness = {},
) {
  if ((site.address === undefined && theirs === ours) || forgetData.includes(theirs)) return;
  if (!(await hasSameFiles(site.docker, theirs, ours, likeness)))
    findings.refuse(
      `Docker's ${theirs} on ${site.docker.name} differs from ${ours} here. Copy the current one over the other with rsync -a, which keeps owners, times and links, or delete one that is left over. If they are meant to differ, add --forget-data ${quoteShellWord(theirs)}`,
    );
}

/** Compares the files that containers only read, and those that a deploy sends. */
export async function checkReadFiles(comparison: Comparison, pairs: readonly Pair[], findings: Findings) {
  const { project, docker, replicas } = comparison;
  const carried = pairs.filter((pair) => !isOnlyRead(pair, docker.containers));
  for (const { container, replica } of listSuccessions(replicas, docker.containers)) {
    const named = listReadFiles(project, container.service);
    for (const [target, path] of named)
      if (!container.mounts.some((mount) => mount.target === target))
        findings.refuse(
          `the files here mount ${path} at ${target}, but ${container.name} does not. Give Docker the same files and choices, such as -f, and recreate the container with docker compose`,
        );
    for (const { source, target, isVolume, isWritable } of container.mounts) {
      if (source === undefined || isInDataRoot(source)) continue;
      if (isOfSystem(source)) continue;
      const counterpart = replica.mounts.find((one) => one.target === target);
      if (counterpart === undefined || counterpart.kind === "temporary") continue;
      const { kind, path } = counterpart;
      // A volume may stand for a directory of the host. Other checks judge one that becomes something else.
      if (isVolume && path === undefined) continue;
      const isData = isWritable || carried.some(({ ofDocker }) => isWithin(source, ofDocker));
      if (isData && kind !== "sent") continue;
      const likeness = { isMounted: kind !== "sent", isBulk: kind === "machine" };
      const ours = path ?? named.get(target) ?? locateHere(project, container, source);
      await checkSame(comparison, source, ours, findings, likeness);
    }
  }
}

/** A copy of a directory contains only the links in it, and so lacks the data of an inner mount that is a link. */
export async function checkLinks({ site, docker }: Comparison, { ofDocker, ofKeelson }: Pair, findings: Findings) {
  const mounts = docker.containers.flatMap((container) => container.mounts);
  const sources = mounts.map(({ source }) => source).filter((source) => source !== undefined);
  const sides = [
    [site.docker, ofDocker],
    [THIS_MACHINE, ofKeelson],
  ] as const;
  for (const source of new Set(sources.filter((path) => isBelow(path, ofDocker))))
    for (const [computer, outer] of sides) {
      const inner = source.slice(ofDocker.length);
      const { path } = await probe(computer, outer + inner);
      if (path !== (await probe(computer, outer)).path + inner)
        findings.refuse(
          `${outer}${inner} on ${computer.name} leads through a symbolic link to ${path}, so a copy of ${outer} would lack its data. Mount ${path} by its own path in the file, and apply that change first`,
        );
    }
}

/** Each pair is copied by itself. So two mounts of the same files would stop sharing them. */
export async function checkShared({ site }: Comparison, pairs: readonly Pair[], findings: Findings): Promise<void> {
  const resolved = await Array.fromAsync(pairs, async ({ ofDocker, ofKeelson }) => ({
    theirs: (await probe(site.docker, ofDocker)).path,
    ours: (await probe(THIS_MACHINE, ofKeelson)).path,
  }));
  for (const [i, outer] of resolved.entries()) {
    for (const [j, inner] of resolved.entries()) {
      const isInside = inner.theirs === outer.theirs ? j > i : isBelow(inner.theirs, outer.theirs);
      if (!isInside || inner.ours === outer.ours + inner.theirs.slice(outer.theirs.length)) continue;
      findings.refuse(
        `${outer.ours} and ${inner.ours} would be separate here, but they share their files on ${site.docker.name}, in ${inner.theirs}. Write both mounts in the same way and without symbolic links, and apply that change under Docker first`,
      );
    }
  }
}

/** The files of logs, caches and programs belong to each server, so neither direction copies them. */
export async function checkServerDirectories(comparison: Comparison, findings: Findings): Promise<void> {
  const { site, docker, replicas, forgetData } = comparison;
  if (site.address === undefined) return;
  for (const { container, replica } of listSuccessions(replicas, docker.containers))
    for (const { source, target, isWritable } of container.mounts) {
      if (source === undefined || !isWritable || NEVER_DATA.test(source) || forgetData.includes(source)) continue;
      if (replica.mounts.find((one) => one.target === target)?.kind !== "machine") continue;
      if ((await probe(site.docker, source)).kind === "other") continue;
      findings.refuse(
        `${container.name} can write to ${source}, which belongs to each server and is not copied. If that is data, move it to a place such as /srv first. Otherwise add --forget-data ${quoteShellWord(source)}`,
      );
    }
}

/** A file such as `.env` would exist twice if it is also in a mount that is copied from another server. */
export function checkCopiedInputs(comparison: Comparison, copied: readonly Pair[], findings: Findings): void {
  const { site, project, docker, forgetData } = comparison;
  const [container] = docker.containers;
  if (site.address === undefined || container === undefined) return;
  const moved = copied.filter(({ ofKeelson }) => isWithin(ofKeelson, PROJECT_DIRECTORY));
  const sources = moved.map(({ ofDocker }) => locateHere(project, container, ofDocker));
  const inputs = project.inputs.filter((path) => !project.paths.includes(path)).map((path) => posix.resolve(path));
  for (const input of inputs.filter((path) => sources.some((source) => isWithin(path, source))))
    if (existsSync(input) && !forgetData.includes(input))
      findings.refuse(
        `${input} would exist twice: deploys read it here, but the services mount a copy in ${PROJECT_DIRECTORY}. If you will make each change in both, add --forget-data ${quoteShellWord(input)}`,
      );
}
