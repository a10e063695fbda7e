// Finds out which directory of Docker has the data of which directory of ours. Mount points decide that, because names can differ. These functions are pure.
import { posix } from "node:path";
import { nameOf } from "@keelson/compose";
import { isScratchPath } from "@keelson/unit";
import { isBelow, isWithin, VOLUME_DIRECTORY } from "@keelson/volumes/copy";
import type { DockerContainer, DockerMount, Inventory } from "./inventory.ts";

/** A container of Keelson. */
export interface Replica {
  /** The name of its service within the project. */
  readonly service: string;
  readonly index: number;
  /** `path` is the directory or file of the machine. It is undefined where the deploy provides the content, or keeps none. */
  readonly mounts: readonly { readonly target: string; readonly path: string | undefined }[];
}

/** The two places of the same data. */
export interface Pair {
  /** What the user calls it. */
  readonly name: string;
  readonly ofDocker: string;
  readonly ofKeelson: string;
}

export interface Matching {
  /** A pair inside another one is left out if a copy of the outer one includes it. The outer ones come first. */
  readonly pairs: readonly Pair[];
  /** What a container of Docker writes to, while it has no replica, or its replica has no mount at that place. */
  readonly unmatched: readonly {
    readonly container: DockerContainer;
    readonly mount: DockerMount;
    readonly lacks: "mount" | "replica";
  }[];
  /** Directories of ours for which Docker has several different ones. */
  readonly conflicts: readonly (readonly Pair[])[];
}

/** @param containers those of the project */
export function matchData(
  replicas: readonly Replica[],
  containers: readonly DockerContainer[],
  volumes: Inventory["volumes"],
): Matching {
  const found: Pair[] = [];
  const unmatched: Matching["unmatched"][number][] = [];
  const regular = containers.filter(({ isOneOff }) => !isOneOff).toSorted((a, b) => a.number - b.number);
  for (const [service, own] of Map.groupBy(regular, (container) => nameOf(container.service))) {
    const ours = replicas.filter((replica) => replica.service === service);
    for (const [i, container] of ours.length === 0 ? [] : own.entries())
      for (const mount of container.mounts) {
        const { name, source, target, isVolume, isWritable } = mount;
        const counterpart = (ours[i] ?? ours[0])?.mounts.find((one) => one.target === target);
        if (source === undefined) continue;
        const isData = isWritable && !isScratchPath(target);
        if (counterpart === undefined && isData) unmatched.push({ container, mount, lacks: "mount" });
        if (counterpart?.path === undefined) continue;
        const label = isVolume && /^[\da-f]{64}$/.test(name) ? `${container.name}:${target}` : name;
        if (i < ours.length) found.push({ name: label, ofDocker: source, ofKeelson: counterpart.path });
        else if (isData) unmatched.push({ container, mount, lacks: "replica" });
      }
  }
  // After `docker compose down`, only the names of the volumes are left.
  for (const [name, source] of volumes) {
    const path = `${VOLUME_DIRECTORY}/${name}`;
    const isUsed = replicas.some(({ mounts }) => mounts.some((mount) => mount.path === path));
    if (isUsed && source !== undefined && !found.some(({ ofKeelson }) => ofKeelson === path))
      found.push({ name, ofDocker: source, ofKeelson: path });
  }
  const distinct = [...new Map(found.map((pair) => [`${pair.ofKeelson}\0${pair.ofDocker}`, pair])).values()];
  return {
    pairs: leaveOutIncluded(distinct),
    unmatched: unmatched.filter(({ mount }) => !found.some(({ ofDocker }) => isWithin(mount.source ?? "", ofDocker))),
    conflicts: [...Map.groupBy(distinct, ({ ofKeelson }) => ofKeelson).values()].filter(({ length }) => length > 1),
  };
}

export function leaveOutIncluded(pairs: readonly Pair[]): Pair[] {
  const includes = (outer: Pair, { ofDocker, ofKeelson }: Pair) =>
    isBelow(ofKeelson, outer.ofKeelson) &&
    ofDocker === posix.join(outer.ofDocker, posix.relative(outer.ofKeelson, ofKeelson));
  return pairs
    .filter((pair) => !pairs.some((outer) => includes(outer, pair)))
    .toSorted((a, b) => (a.ofKeelson < b.ofKeelson ? -1 : 1));
}

/** Returns the running containers that can write to some of the data. A mount of the whole computer, as monitoring programs have, does not count. */
export function listWriters(containers: readonly DockerContainer[], pairs: readonly Pair[]): DockerContainer[] {
  const touches = ({ source, isWritable }: DockerMount) =>
    isWritable &&
    source !== undefined &&
    source !== "/" &&
    pairs.some(({ ofDocker }) => isWithin(source, ofDocker) || isWithin(ofDocker, source));
  return containers.filter(({ isRunning, mounts }) => isRunning && mounts.some(touches));
}

/** Returns the running containers of a project that share a network with a running one of another project. A takeover would cut that connection. */
export function listNeighbours(own: readonly DockerContainer[], others: readonly DockerContainer[]) {
  return own.flatMap((container) =>
    container.networks.flatMap((network) => {
      const other = others.find(({ isRunning, networks }) => isRunning && networks.includes(network));
      return container.isRunning && other !== undefined ? { container, network, other } : [];
    }),
  );
}
