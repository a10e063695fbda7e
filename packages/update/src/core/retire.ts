import { FormatError } from "./errors.ts";
import { architectureOf, type Release, type RetiredRelease, type StreamReleases } from "./release.ts";
import { layOutRoutes } from "./routes.ts";
import { openShare } from "./throttle.ts";

/** Result of {@link retireReleases}: the stream, and the releases that were retired. */
export interface Retirement {
  readonly stream: StreamReleases;
  readonly retired: readonly Release[];
}

/**
 * Retires the releases of each architecture except the newest `keep`. These stay as well: barriers, since older machines must pass through
 * them; dead ends, since their machines show the reason; and the newest release that is open to all machines, with all newer ones.
 * Machines on a retired release still get updates.
 *
 * @throws FormatError when `keep` is less than 1
 */
export function retireReleases(stream: StreamReleases, keep: number, nowS: number): Retirement {
  if (!Number.isSafeInteger(keep) || keep < 1) throw new FormatError("at least one release must be kept");
  const staying = new Set<Release>();
  for (const [architecture, releases] of Map.groupBy(stream.releases, architectureOf)) {
    const first = Math.min(releases.length - keep, newestForAll(stream, architecture, nowS));
    for (const release of releases.slice(Math.max(0, first))) staying.add(release);
  }
  const marked = stream.updates.filter(({ barrier, deadend }) => barrier !== undefined || deadend !== undefined);
  const needed = new Set(marked.map(({ version }) => version));
  for (const release of stream.releases) if (needed.has(release.version)) staying.add(release);
  const releases = stream.releases.filter((release) => staying.has(release));
  const versions = new Set(releases.map(({ version }) => version));
  const updates = stream.updates.filter(({ version }) => versions.has(version));
  const retired = linkToNext(stream, staying);
  return {
    stream: { ...stream, releases, updates, ...(retired.length === 0 ? {} : { retired }) },
    retired: stream.releases.filter((release) => !staying.has(release)),
  };
}

/** Returns the position of the newest release that is open to all machines, or 0 without one, so that none is retired. */
function newestForAll(stream: StreamReleases, architecture: string, nowS: number): number {
  const { places, stretches } = layOutRoutes(stream, architecture);
  const isOpen = (position: number) => {
    const place = places[position];
    return place !== undefined && openShare(place.node, nowS) >= 1;
  };
  return stretches.flat().findLast(isOpen) ?? 0;
}

/** Returns all retired releases, each with the next release that is not retired. */
function linkToNext(stream: StreamReleases, staying: ReadonlySet<Release>): RetiredRelease[] {
  const keyOf = (version: string, release: Pick<Release, "architecture">) => `${version} ${architectureOf(release)}`;
  const earlier = Map.groupBy(stream.retired ?? [], (release) => keyOf(release.next, release));
  const retired: RetiredRelease[] = [];
  const waiting = new Map<string, Omit<RetiredRelease, "next">[]>();
  for (const release of stream.releases) {
    const { version, architecture } = release;
    const before = waiting.getOrInsertComputed(architectureOf(release), () => []);
    before.push(...(earlier.get(keyOf(version, release)) ?? []));
    if (!staying.has(release)) {
      before.push(release);
      continue;
    }
    const named = architecture === undefined ? {} : { architecture };
    for (const old of before.splice(0)) {
      retired.push({
        version: old.version,
        commit: old.commit,
        ...named,
        next: version,
        fixes: old.fixes,
        reopens: old.reopens,
      });
    }
  }
  return retired;
}
