// Decides what a takeover copies, and refuses one that would lose or mix data. It changes nothing.
import { posix, resolve } from "node:path";
import { nameOf, type Project } from "@keelson/compose";
import type { VolumeEntity } from "@keelson/services/client";
import { quoteShellWord } from "@keelson/types";
import { isBelow, isWithin, PROJECT_DIRECTORY } from "@keelson/volumes/copy";
import { CommandError } from "../io.ts";
import { THIS_MACHINE } from "./computer.ts";
import {
  leaveOutIncluded,
  listNeighbours,
  listWriters,
  type Matching,
  matchData,
  type Pair,
  type Replica,
} from "./matching.ts";
import type { DockerProject, Site } from "./site.ts";
import { type Copy, probe } from "./transfer.ts";

export interface Situation {
  readonly site: Site;
  readonly project: Project;
  readonly docker: DockerProject;
  readonly replicas: readonly Replica[];
  /** The volumes of the cluster. */
  readonly volumes: readonly VolumeEntity[];
  /** The paths that an earlier takeover of this project has filled. */
  readonly earlier: readonly string[];
  readonly forgetData: readonly string[];
}

export interface Plan {
  readonly copies: readonly Copy[];
  /** Directories of this machine that Docker has mounted by the same path. */
  readonly inPlace: readonly string[];
  /** Our directories that will have Docker's data, in either way. */
  readonly paths: readonly string[];
}

/** @throws CommandError with all problems */
export async function planTakeover(situation: Situation): Promise<Plan> {
  const { site, docker, replicas } = situation;
  const matching = matchData(replicas, docker.containers, docker.volumes);
  const pairs = leaveOutIncluded([...matching.pairs, ...listUnmounted(situation, matching.pairs)]);
  const [sources, targets] = await Promise.all([
    probe(
      site.docker,
      pairs.map(({ ofDocker }) => ofDocker),
    ),
    probe(
      THIS_MACHINE,
      pairs.map(({ ofKeelson }) => ofKeelson),
    ),
  ]);
  const problems = [...explainMismatches(situation, matching), ...explainContainers(situation, pairs)];
  const [copies, inPlace, paths]: [Copy[], string[], string[]] = [[], [], []];
  for (const [i, { name, ofKeelson }] of pairs.entries()) {
    const [from, to] = [sources[i], targets[i]];
    if (from === undefined || to === undefined || from.kind === "missing" || from.kind === "other") continue;
    paths.push(ofKeelson);
    if (site.address === undefined && from.path === to.path) {
      inPlace.push(ofKeelson);
      continue;
    }
    copies.push({ name, from: from.path, to: to.path, isFile: from.kind === "file" });
    const users = situation.volumes
      .filter(({ path }) => isWithin(path, ofKeelson) || isWithin(ofKeelson, path))
      .flatMap(({ usedBy }) => usedBy);
    if (users.length > 0) problems.push(`${name} would replace ${ofKeelson}, which ${users.join(" and ")} uses`);
    else if (to.isMountPoint)
      problems.push(`${name} cannot replace ${ofKeelson}, which is a mount point. Use a directory inside it`);
    else if (to.kind !== "missing" && to.kind !== "empty directory" && !situation.earlier.includes(ofKeelson))
      problems.push(
        `${name} would replace ${ofKeelson}, which already has files. Move them away, or delete them with fleetctl volume rm`,
      );
  }
  if (docker.containers.length === 0 && paths.length === 0) problems.push(explainNothing(situation));
  if (problems.length > 0) throw new CommandError(problems.join("\n"));
  return { copies, inPlace, paths };
}

/** On the same server, a directory such as `./data` has Docker's data even if its container is gone. */
function listUnmounted({ site, project, replicas }: Situation, pairs: readonly Pair[]): Pair[] {
  if (site.address !== undefined) return [];
  const base = `${PROJECT_DIRECTORY}/${project.name}`;
  const paths = new Set(replicas.flatMap(({ mounts }) => mounts.flatMap(({ path }) => path ?? [])));
  return [...paths]
    .filter((path) => isWithin(path, base) && !pairs.some(({ ofKeelson }) => isWithin(path, ofKeelson)))
    .map((ofKeelson) => {
      const relative = posix.relative(base, ofKeelson).replaceAll(/(?<=^|\/)_parent(?=\/|$)/g, "..");
      const ofDocker = resolve(project.directory, relative);
      return { name: ofDocker, ofDocker, ofKeelson };
    });
}

const REMEDIES = {
  mount: "the file mounts nothing there. Add the mount to the file",
  replica: "the file has fewer replicas than Docker has containers. Raise deploy.replicas",
};

function explainMismatches({ forgetData }: Situation, { unmatched, conflicts }: Matching): string[] {
  return [
    ...unmatched
      .filter(({ mount }) => !forgetData.includes(mount.name))
      .map(
        ({ container, mount, lacks }) =>
          `${container.name} has ${mount.name} at ${mount.target}, but ${REMEDIES[lacks]}. To leave that data behind, add --forget-data ${quoteShellWord(mount.name)}`,
      ),
    ...conflicts.map(
      (pairs) =>
        `${pairs.map(({ name }) => name).join(" and ")} would both be copied to ${pairs[0]?.ofKeelson}. Run docker compose up -d first, so that the containers match the file`,
    ),
  ];
}

function explainContainers({ project, docker, replicas }: Situation, pairs: readonly Pair[]): string[] {
  const isKnown = (key: string) => project.leftOut.has(key) || replicas.some(({ service }) => service === nameOf(key));
  return [
    ...docker.containers
      .filter(({ isRunning, isOneOff, service }) => isRunning && (isOneOff || !isKnown(service)))
      .map(({ name, isOneOff, service }) =>
        isOneOff
          ? `${name} is still running a command of docker compose run. Wait for it, or stop it`
          : `Docker runs ${name}, but this deploy has no service ${service}. Add its file or its --profile, or stop that container`,
      ),
    ...listNeighbours(docker.containers, docker.others).map(
      ({ container, network, other }) =>
        `${container.name} shares the network ${network} with ${other.name}, which would stay with Docker and could no longer reach it. Stop that container, or accept this with: docker network disconnect ${network} ${container.name}`,
    ),
    ...listWriters(docker.others, pairs).map(
      ({ name }) => `${name} belongs to another project, but can write to the same data. Stop that container first`,
    ),
  ];
}

function explainNothing({ site, docker }: Situation): string {
  const projects = [...new Set(docker.others.flatMap(({ project }) => project ?? []))];
  const remedy =
    projects.length === 0 ? "" : ` It has these projects, which you can name with -p: ${projects.join(", ")}`;
  return `Docker on ${site.docker.name} has no containers or volumes of the Compose project ${site.project}.${remedy}`;
}

/** Returns the paths that a replica mounts and that will have Docker's data. */
export function listAdopted({ mounts }: Replica, paths: readonly string[]): string[] {
  const own = mounts.flatMap(({ path }) => path ?? []);
  return [...new Set(own.filter((path) => paths.some((one) => one === path || isBelow(path, one))))];
}
