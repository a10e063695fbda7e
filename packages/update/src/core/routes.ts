import { type Graph, type GraphNode, KEY } from "./graph-node.ts";
import {
  architectureOf,
  DEFAULT_ARCHITECTURE,
  type Release,
  type ReleaseUpdate,
  type StreamReleases,
} from "./release.ts";

/** Number of edges from each node of a complete graph: to the newest target, and to others in case it is denied. */
export const EDGES_PER_NODE = 4;
/** Number of targets for a machine that names its commit. It exceeds the 200 versions that an agent can deny. */
const TARGETS_MAX = 256;

/** A release and its possible targets. */
export interface Place {
  readonly node: GraphNode;
  /** Targets come after this position in {@link Routes.places}. For a retired release it is that of its last predecessor there. */
  readonly position: number;
  /** Index in {@link Routes.stretches}; undefined for a dead end. */
  readonly stretch: number | undefined;
}

/**
 * Update paths between the releases of a stream for one architecture. Barriers divide the releases into stretches: a machine can update to
 * every later release of its stretch, which ends with the next barrier. Memory use is linear in the number of releases.
 */
export interface Routes {
  /** Releases that are not retired, oldest first. */
  readonly places: readonly Place[];
  /** Releases by commit, including retired ones. */
  readonly byCommit: ReadonlyMap<string, Place>;
  /** Positions of the releases that are offered in each stretch, oldest first. */
  readonly stretches: readonly (readonly number[])[];
}

/** Targets of a response. Equal selections from the same routes produce equal graphs. */
export interface Selection {
  /** Release of the machine; undefined selects the complete graph. */
  readonly from: Place | undefined;
  /** Positions of the newest offered releases, newest first: of each stretch, or only of the machine's. */
  readonly offered: readonly (readonly number[])[];
}

/** Computes the update paths of a stream, by the rules of fedora-coreos-cincinnati `commons/src/graph.rs`. */
export function layOutRoutes(stream: StreamReleases, architecture: string = DEFAULT_ARCHITECTURE): Routes {
  const isOurs = (release: Pick<Release, "architecture">) => architectureOf(release) === architecture;
  const updates = new Map(stream.updates.map((update) => [update.version, update]));
  const retired = Map.groupBy(stream.retired?.filter(isOurs) ?? [], (release) => release.next);
  const places: Place[] = [];
  const byCommit = new Map<string, Place>();
  const stretches: number[][] = [[]];
  let age = 0;
  const add = (place: Place) => void byCommit.getOrInsert(place.node.payload, place);
  for (const release of stream.releases.filter(isOurs)) {
    const position = places.length;
    for (const { version, commit } of retired.get(release.version) ?? []) {
      const node = toNode({ version, commit }, age++);
      add({ node, position: position - 1, stretch: stretches.length - 1 });
    }
    const update = updates.get(release.version);
    if (update?.rollout !== undefined || update?.barrier !== undefined) stretches.at(-1)?.push(position);
    if (update?.barrier !== undefined) stretches.push([]);
    const stretch = update?.deadend === undefined ? stretches.length - 1 : undefined;
    const place = { node: toNode(release, age++, update), position, stretch };
    places.push(place);
    add(place);
  }
  return { places, byCommit, stretches };
}

/**
 * Places a release that the stream does not list, by its version: after the last release that does not have a higher one. Barriers after that
 * place apply as usual.
 */
export function placeUnlisted({ places }: Routes, release: Pick<Release, "version" | "commit">): Place {
  const position = places.findLastIndex(({ node }) => !isHigher(node.version, release.version));
  const stretch = places.slice(0, position + 1).filter(({ node }) => node.metadata[KEY.barrier] === "true").length;
  return { node: toNode(release, -1), position, stretch };
}

/** Compares versions with their numbers by value. `1.0.0-rc1` is below `1.0.0`, and `1.0.0+20270301.1` above it. */
function isHigher(version: string, other: string): boolean {
  const toKey = (text: string) =>
    `${text.replaceAll(/\d+/g, (digits) => digits.padStart(64, "0")).replaceAll(/[-~]/g, "!")}#`;
  return toKey(version) > toKey(other);
}

/** Selects the newest offered targets for a machine on a release or, without one, for all. */
export function selectTargets(
  routes: Routes,
  from: Place | undefined,
  isOffered: (node: GraphNode) => boolean = () => true,
): Selection {
  const newest = (stretch: readonly number[], after: number, countMax: number): number[] => {
    const found: number[] = [];
    for (let i = stretch.length - 1; i >= 0 && found.length < countMax; i--) {
      const position = stretch[i] as number;
      if (position <= after) break;
      if (isOffered((routes.places[position] as Place).node)) found.push(position);
    }
    return found;
  };
  if (from === undefined) return { from, offered: routes.stretches.map((s) => newest(s, -1, EDGES_PER_NODE)) };
  const stretch = from.stretch === undefined ? [] : (routes.stretches[from.stretch] ?? []);
  return { from, offered: [newest(stretch, from.position, TARGETS_MAX)] };
}

/** Returns the graph of a selection: the machine's release with its targets, or all releases with the newest targets of each. */
export function selectedGraph({ places }: Routes, { from, offered }: Selection): Graph {
  if (from !== undefined) {
    const targets = (offered[0] ?? []).toReversed().map((position) => (places[position] as Place).node);
    return { nodes: [from.node, ...targets], edges: targets.map((_, i) => [0, i + 1]) };
  }
  const edges: [number, number][] = [];
  for (const { position, stretch } of places) {
    const ahead = stretch === undefined ? [] : (offered[stretch] ?? []);
    for (const to of ahead.toReversed()) if (to > position) edges.push([position, to]);
  }
  const targets = new Set(offered.flat());
  return { nodes: places.map(({ node, position }) => (targets.has(position) ? node : withoutRollout(node))), edges };
}

/** Omits the rollout of releases without an incoming edge, which halves the size of a long graph. */
function withoutRollout(node: GraphNode): GraphNode {
  const {
    [KEY.rollout]: _rollout,
    [KEY.startEpoch]: _epoch,
    [KEY.startValue]: _value,
    [KEY.durationMinutes]: _minutes,
    ...metadata
  } = node.metadata;
  return { ...node, metadata };
}

function toNode(
  release: Pick<Release, "version" | "commit" | "metadata">,
  age: number,
  { rollout, barrier, deadend }: Omit<ReleaseUpdate, "version"> = {},
): GraphNode {
  const share = rollout?.start_percentage ?? (rollout?.duration_minutes === undefined ? 1 : 0);
  return {
    version: release.version,
    payload: release.commit,
    metadata: {
      ...release.metadata,
      [KEY.scheme]: "checksum",
      [KEY.ageIndex]: String(age),
      ...(rollout === undefined
        ? {}
        : {
            [KEY.rollout]: "true",
            [KEY.startEpoch]: String(rollout.start_epoch ?? 0),
            [KEY.startValue]: String(share),
          }),
      ...(rollout?.duration_minutes === undefined ? {} : { [KEY.durationMinutes]: String(rollout.duration_minutes) }),
      ...(barrier === undefined ? {} : { [KEY.barrier]: "true", [KEY.barrierReason]: barrier.reason }),
      ...(deadend === undefined ? {} : { [KEY.deadend]: "true", [KEY.deadendReason]: deadend.reason }),
    },
  };
}
