import type { Graph, GraphNode } from "./graph-node.ts";
import { architectureOf, type Release, type StreamReleases } from "./release.ts";
import { layOutRoutes, placeUnlisted, type Routes, selectedGraph, selectTargets } from "./routes.ts";
import { isOffered, openShare, type ThrottleInput } from "./throttle.ts";

// What a machine concludes from the signed metadata of its stream. The graph has no signature, so it only decides when an update is installed.

/** Time after the end of a rollout within which all copies of a server have the release. */
const COPY_S = 3_600;

/** The release that a machine runs. */
export interface Running {
  readonly commit: string;
  readonly architecture: string;
}

/** A machine that checks for updates. */
interface Asking extends Running, Omit<ThrottleInput, "nowS"> {
  readonly version: string;
}

interface Checked {
  readonly graph: Graph;
  readonly problem?: string;
}

/** Returns the updates of a graph that the metadata offers, too, and how the graph contradicts the metadata. */
export function checkGraph(graph: Graph, stream: StreamReleases, running: Asking, nowS: number): Checked {
  const routes = layOutRoutes(stream, running.architecture);
  const from = routes.byCommit.get(running.commit);
  if (from === undefined) return offerToUnlisted(routes, stream.stream, running, nowS);
  const offered = graph.edges.flatMap(([start, end]) =>
    graph.nodes[start]?.payload === running.commit ? (graph.nodes[end] ?? []) : [],
  );
  const among = (nodes: readonly GraphNode[], { payload }: GraphNode) => nodes.some((node) => node.payload === payload);
  const checked = selectedGraph(
    routes,
    selectTargets(routes, from, (node) => among(offered, node)),
  );

  const forged = offered.find((node) => !among(checked.nodes, node));
  if (forged !== undefined)
    return {
      graph: checked,
      problem: `the update server offers ${forged.version}, which the signed metadata does not`,
    };

  const settled = new Set(
    stream.releases.filter(({ timestamp }) => timestamp < nowS - COPY_S).map(({ commit }) => commit),
  );
  const isDue = (node: GraphNode) => settled.has(node.payload) && openShare(node, nowS - COPY_S) >= 1;
  const due = selectedGraph(routes, selectTargets(routes, from, isDue))
    .nodes.slice(1)
    .at(-1);
  if (due !== undefined && offered.length === 0)
    return { graph: checked, problem: `the update server withholds ${due.version}` };
  return { graph: checked };
}

/**
 * Returns the updates for a version that the stream lacks, as after the loss of a builder. The server has no graph for it, so the machine applies
 * the rollouts itself. The pull still refuses a commit that is not newer than the running one.
 */
function offerToUnlisted(routes: Routes, stream: string, running: Asking, nowS: number): Checked {
  const from = placeUnlisted(routes, running);
  const graph = selectedGraph(
    routes,
    selectTargets(routes, from, (node) => isOffered(node, { ...running, nowS })),
  );
  if (graph.edges.length > 0) return { graph };
  const problem =
    routes.places.length === 0
      ? `the stream ${stream} has no version for its flavor (${running.architecture}); publish one with osctl publish --flavor`
      : `its version is not in the stream ${stream}, so it gets no updates until a higher version is offered`;
  return { graph: { nodes: [], edges: [] }, problem };
}

/** Returns why metadata with a valid signature must not replace what a machine has accepted before. */
export function whyRefused(name: string, got: StreamReleases, known: StreamReleases | undefined): string | undefined {
  if (got.stream !== name) return `it is that of the stream ${got.stream}`;
  const [serial, highest] = [got.serial ?? 0, known?.serial ?? 0];
  return serial < highest ? `its serial ${serial} is below ${highest}, which this machine has seen` : undefined;
}

/** CVE ids that a stream names, as they concern one release. */
export interface Fixes {
  /** Those that it lacks, each with the newest version that names it; undefined while no release has the fix. */
  readonly open: ReadonlyMap<string, string | undefined>;
  /** Those that it or an earlier release has closed. An id is also open if its first fix was incomplete. */
  readonly closed: ReadonlyMap<string, string>;
}

/** Returns the fixes that a release has and lacks, or undefined if the stream does not have the release. */
export function fixesOf(stream: StreamReleases, running: Running): Fixes | undefined {
  const retired = Map.groupBy(stream.retired ?? [], ({ next }) => next);
  const isOurs = (release: Pick<Release, "architecture">) => architectureOf(release) === running.architecture;
  const all = stream.releases
    .filter(isOurs)
    .flatMap((release) => [...(retired.get(release.version) ?? []).filter(isOurs), release]);
  const own = all.findIndex(({ commit }) => commit === running.commit);
  if (own < 0) return undefined;
  const open = new Map<string, string | undefined>();
  const closed = new Map<string, string>();
  for (const { version, fixes = [], reopens = [] } of all.slice(0, own + 1)) {
    for (const id of fixes) {
      closed.set(id, version);
      open.delete(id);
    }
    for (const id of reopens) {
      closed.delete(id);
      open.set(id, undefined);
    }
  }
  const later = all.slice(own + 1);
  // A later release that closes these again only restores what this one has.
  const restored = new Set(later.flatMap(({ reopens = [] }) => reopens.filter((id) => closed.has(id))));
  for (const id of stream.pending ?? []) if (!restored.has(id)) open.set(id, undefined);
  for (const { version, fixes = [] } of later) for (const id of fixes) if (!restored.has(id)) open.set(id, version);
  return { open, closed };
}

/** Whether a machine has the fix for a CVE id. `unknown`: the notes of no release name it. */
export interface CveState {
  readonly state: "open" | "fixed" | "unknown";
  /** The version with the fix, if the machine's stream has one. */
  readonly version?: string;
}

export function cveState(fixes: Fixes | undefined, id: string): CveState {
  if (fixes?.open.has(id)) return { state: "open", version: fixes.open.get(id) };
  return fixes?.closed.has(id) ? { state: "fixed", version: fixes.closed.get(id) } : { state: "unknown" };
}
