// Pairs each of Docker's mounts with a mount of a replica. They are matched by mount point, because names can differ.
// These functions are pure.
import { posix } from "node:path";
import { nameOf } from "@keelson/compose";
import { overlap } from "@keelson/services/definition";
import { isBelow, isWithin, VOLUME_DIRECTORY } from "@keelson/volumes/copy";
import type { DockerContainer, DockerMount, Inventory } from "./inventory.ts";
import type { Replica, ReplicaMount } from "./replicas.ts";

/** The two places of the same data. */
export interface Pair {
  /** What the user calls it. */
  readonly name: string;
  readonly ofDocker: string;
  /** See `DockerMount.realSource`. */
  readonly realSource?: string | undefined;
  readonly ofKeelson: string;
}

/** A container of Docker, and the replica that replaces it. */
export interface Succession<R extends Replica = Replica> {
  readonly container: DockerContainer;
  readonly replica: R;
  /** Set if Docker has more containers than the file has replicas. `replica` is then the first one. */
  readonly isSurplus: boolean;
}

/** A mount of Docker that no pair covers. */
export interface OtherMount extends Succession {
  readonly mount: DockerMount;
  /** What the replica has at the same mount point. */
  readonly counterpart: ReplicaMount | undefined;
}

/** Each mount of a container that has a successor is either in a pair, or among the others. */
export interface Matching {
  /** A pair inside another one is left out if a copy of the outer one includes it. The outer ones come first. */
  readonly pairs: readonly Pair[];
  readonly others: readonly OtherMount[];
  /** Directories of ours for which Docker has several different ones. */
  readonly conflicts: readonly (readonly Pair[])[];
}

/** Reports whether a path is in Keelson's own directory, as opposed to one that the user has chosen. */
export const isOfCluster = (path: string): boolean => isWithin(path, posix.dirname(VOLUME_DIRECTORY));

/** Reports whether a container runs now, or will after the next boot. */
export const mayRun = ({ isRunning, restart }: DockerContainer): boolean => isRunning || restart === "always";

/** Returns what the user calls a mount. */
export const nameMount = (container: DockerContainer, { name, target, isVolume }: DockerMount): string =>
  isVolume && /^[\da-f]{64}$/.test(name) ? `${container.name}:${target}` : name;

/** Returns the containers of each service in the order of their numbers, without those of `docker compose run`. */
export function groupByService(containers: readonly DockerContainer[]): Map<string, DockerContainer[]> {
  const regular = containers.filter(({ isOneOff }) => !isOneOff).toSorted((a, b) => a.number - b.number);
  return Map.groupBy(regular, (container) => nameOf(container.service));
}

/** @param containers those of the project */
export function listSuccessions<R extends Replica>(
  replicas: readonly R[],
  containers: readonly DockerContainer[],
): Succession<R>[] {
  const successions: Succession<R>[] = [];
  for (const [service, own] of groupByService(containers)) {
    const ours = replicas.filter((replica) => replica.service === service);
    for (const [i, container] of own.entries()) {
      const replica = ours[i] ?? ours[0];
      if (replica !== undefined) successions.push({ container, replica, isSurplus: i >= ours.length });
    }
  }
  return successions;
}

/** @param containers those of the project */
export function matchData(
  replicas: readonly Replica[],
  containers: readonly DockerContainer[],
  volumes: Inventory["volumes"],
): Matching {
  const found: Pair[] = [];
  const others: OtherMount[] = [];
  for (const succession of listSuccessions(replicas, containers)) {
    const { container, replica, isSurplus } = succession;
    for (const mount of container.mounts) {
      const counterpart = replica.mounts.find(({ target }) => target === mount.target);
      const { source, realSource } = mount;
      if (source !== undefined && counterpart?.kind === "data" && !isSurplus)
        found.push({ name: nameMount(container, mount), ofDocker: source, realSource, ofKeelson: counterpart.path });
      else others.push({ ...succession, mount, counterpart });
    }
  }
  // A service without replicas has no container, and a job has no unit between its runs. Their volumes still have
  // names.
  for (const [name, source] of volumes) {
    const path = `${VOLUME_DIRECTORY}/${name}`;
    const isUsed = replicas.some(({ mounts }) => mounts.some((mount) => mount.path === path));
    if (isUsed && source !== undefined && !found.some(({ ofKeelson }) => ofKeelson === path))
      found.push({ name, ofDocker: source, ofKeelson: path });
  }
  const distinct = [...new Map(found.map((pair) => [`${pair.ofKeelson}\0${pair.ofDocker}`, pair])).values()];
  const isCovered = (other: OtherMount) => found.some((pair) => covers(pair, other));
  return {
    pairs: leaveOutIncluded(distinct),
    others: others.filter((other) => !isCovered(other)),
    conflicts: [...Map.groupBy(distinct, ({ ofKeelson }) => ofKeelson).values()].filter(({ length }) => length > 1),
  };
}

/**
 * Reports whether a replica gets the data of a mount through a pair. A path of the machine has that data only if it is
 * the same place in our side of the pair.
 */
function covers({ ofDocker, ofKeelson }: Pair, { mount: { source }, counterpart }: OtherMount): boolean {
  if (source === undefined || !isWithin(source, ofDocker)) return false;
  if (counterpart === undefined || counterpart.kind === "temporary") return false;
  return counterpart.kind !== "machine" || counterpart.path === ofKeelson + source.slice(ofDocker.length);
}

function leaveOutIncluded(pairs: readonly Pair[]): Pair[] {
  const includes = (outer: Pair, { ofDocker, ofKeelson }: Pair) =>
    isBelow(ofKeelson, outer.ofKeelson) &&
    ofDocker === posix.join(outer.ofDocker, posix.relative(outer.ofKeelson, ofKeelson));
  return pairs
    .filter((pair) => !pairs.some((outer) => includes(outer, pair)))
    .toSorted((a, b) => (a.ofKeelson < b.ofKeelson ? -1 : 1));
}

/** Reports whether one of some containers may write to a path, or to a part of it. */
export const isWritten = (path: string, containers: readonly DockerContainer[]): boolean =>
  containers.some(({ mounts }) =>
    mounts.some(({ source, isWritable }) => isWritable && source && source !== "/" && overlap(source, path)),
  );

/** Reports whether a pair is the user's own files, which containers only read. They are compared, and never copied. */
export const isOnlyRead = ({ ofDocker, ofKeelson }: Pair, containers: readonly DockerContainer[]): boolean =>
  !isOfCluster(ofKeelson) && !isWritten(ofDocker, containers);

/** Reports whether a mount has files in common with some paths. A monitoring program's mount of `/` is ignored. */
function touches({ source, realSource }: DockerMount, paths: readonly string[]): boolean {
  if (source === undefined || source === "/") return false;
  return paths.some((path) => overlap(source, path) || overlap(realSource ?? source, path));
}

/** Returns Docker's side of some pairs, both as Docker writes it and without links. */
export const listSources = (pairs: readonly Pair[]): string[] =>
  pairs.flatMap(({ ofDocker, realSource }) => [ofDocker, realSource ?? ofDocker]);

/** Returns the running containers that can write to a part of some paths. */
export function listWriters(containers: readonly DockerContainer[], sources: readonly string[]): DockerContainer[] {
  const canWrite = (mount: DockerMount) => mount.isWritable && touches(mount, sources);
  return containers.filter(({ isRunning, mounts }) => isRunning && mounts.some(canWrite));
}

/** Returns the containers that mount a part of some paths, even if they are stopped. */
export function listUsers(containers: readonly DockerContainer[], sources: readonly string[]): DockerContainer[] {
  return containers.filter(({ mounts }) => mounts.some((mount) => touches(mount, sources)));
}

/** Returns the containers that would go on reading Docker's side of some copies, now or after the next boot. */
export function listReaders(containers: readonly DockerContainer[], sources: readonly string[]): DockerContainer[] {
  return listUsers(containers, sources).filter(mayRun);
}

/** Returns those of some containers that share a network with a running one of another project. A takeover would cut that connection. */
export function listNeighbours(own: readonly DockerContainer[], others: readonly DockerContainer[]) {
  return own.flatMap((container) =>
    container.networks.flatMap((network) => {
      const other = others.find(({ isRunning, networks }) => isRunning && networks.includes(network));
      return other === undefined ? [] : { container, network, other };
    }),
  );
}
