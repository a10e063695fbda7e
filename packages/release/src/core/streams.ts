import { assert } from "@keelson/types";
import {
  addRelease,
  architectureOf,
  encodeReleases,
  type Release,
  type Rollout,
  type StreamReleases,
  withdrawReleases,
} from "@keelson/update/release";
import type { State } from "./state.ts";

export const DAY_S = 86_400;
const VALIDITY_S = 7 * DAY_S;

/** Canaries follow `testing`, which gets each version first. */
export interface Streams {
  readonly testing: StreamReleases;
  readonly stable: StreamReleases;
}

/** Returns the releases that machines can install, oldest first. */
export function offered({ releases, updates }: StreamReleases): Release[] {
  const versions = new Set(updates.filter(({ rollout, barrier }) => rollout ?? barrier).map(({ version }) => version));
  return releases.filter(({ version }) => versions.has(version));
}

/** Returns the newest release that is offered. Without one, machines run the first. */
export function newestOf(stream: StreamReleases): Release {
  const release = offered(stream).at(-1) ?? stream.releases[0];
  assert(release !== undefined, `the stream ${stream.stream} is empty`);
  return release;
}

/** Returns the versions of a stream, oldest first. Each has a release for every flavor. */
export function versionsOf({ releases }: StreamReleases): string[] {
  return [...new Set(releases.map(({ version }) => version))];
}

/** Returns the releases of `testing` after the newest one of their flavor in `stable`. */
export function unpromoted({ testing, stable }: Streams): Release[] {
  const order = versionsOf(testing);
  const newest = new Map(stable.releases.map((release) => [architectureOf(release), order.indexOf(release.version)]));
  return testing.releases.filter(
    (release) => order.indexOf(release.version) > (newest.get(architectureOf(release)) ?? -1),
  );
}

/** Returns a stream with what follows from the state and from the other stream. If nothing does, that is the same object. */
export function reconcile(
  name: keyof Streams,
  streams: Streams,
  { withdrawn, pending, held, lookedAt }: State,
): StreamReleases {
  const before = streams[name];
  const stream = name === "testing" ? withStable(streams) : before;
  const waiting = name === "stable" ? unpromoted(streams).flatMap(({ fixes = [] }) => fixes) : [];
  // Only while the archives can be read, so that machines report a stale mirror, too.
  const isDue = lookedAt !== undefined && (stream.expires ?? 0) <= lookedAt + VALIDITY_S - DAY_S;
  const after = {
    ...withdrawReleases(stream, Object.keys(withdrawn)),
    expires: isDue ? lookedAt + VALIDITY_S : stream.expires,
    pending: [...new Set([...waiting, ...pending, ...held.flatMap(({ openCves }) => openCves)])].toSorted(),
  };
  return encodeReleases(after) === encodeReleases(before) ? before : after;
}

/** Adds the versions that were published to `stable` by hand, so that any machine can become a canary. */
function withStable({ testing, stable }: Streams): StreamReleases {
  if (testing.releases.length === 0) return { ...stable, stream: testing.stream };
  const keyOf = (release: Pick<Release, "version" | "architecture">) => `${release.version} ${architectureOf(release)}`;
  const known = new Set([...testing.releases, ...(testing.retired ?? [])].map(keyOf));
  const added = stable.releases.filter((release) => !known.has(keyOf(release)));
  const isNew = ({ version }: { readonly version: string }) =>
    added.some((each) => each.version === version) && !testing.updates.some((each) => each.version === version);
  const releases = [...testing.releases];
  for (const release of added)
    releases.splice(releases.findLastIndex(({ timestamp }) => timestamp <= release.timestamp) + 1, 0, release);
  return { ...testing, releases, updates: [...testing.updates, ...stable.updates.filter(isNew)] };
}

/** Returns `stable` with a release of `testing`. It gets the fixes of those that it skips; barriers are not skipped. */
export function promoted(streams: Streams, version: string, rollout: Rollout): StreamReleases {
  let { stable } = streams;
  // By architecture: whether the last release that names an id has closed it.
  const skipped = new Map<string, Map<string, boolean>>();
  const waiting = unpromoted(streams);
  for (const release of waiting.slice(0, waiting.findLastIndex((each) => each.version === version) + 1)) {
    const fixes = skipped.getOrInsert(architectureOf(release), new Map());
    for (const id of release.fixes ?? []) fixes.set(id, true);
    for (const id of release.reopens ?? []) fixes.set(id, false);
    const listIds = (isClosed: boolean) => [...fixes.keys()].filter((id) => fixes.get(id) === isClosed).toSorted();
    const update = streams.testing.updates.find((each) => each.version === release.version);
    if (release.version !== version && update?.barrier === undefined) continue;
    stable = addRelease(
      stable,
      { ...release, fixes: listIds(true), reopens: listIds(false) },
      { ...update, version: release.version, rollout },
    );
    fixes.clear();
  }
  const later = new Set(unpromoted({ ...streams, stable }).flatMap((each) => each.fixes ?? []));
  const closed = new Set(waiting.flatMap((each) => each.fixes ?? [])).difference(later);
  return { ...stable, pending: stable.pending?.filter((id) => !closed.has(id)) };
}

/**
 * Makes the rollout of a version end no later than `wanted` would, and likewise the rollouts of the barriers on the way to it. No machine loses
 * an offer that it has. Returns the same object if nothing changes.
 */
export function hastenRollout(stream: StreamReleases, version: string, wanted: Rollout): StreamReleases {
  const endOf = ({ start_epoch = 0, duration_minutes = 0 }: Rollout) => start_epoch + 60 * duration_minutes;
  const order = versionsOf(stream);
  const updates = stream.updates.map((update) => {
    const { rollout, barrier } = update;
    const isOnTheWay = barrier !== undefined && order.indexOf(update.version) < order.indexOf(version);
    if (update.version !== version && !isOnTheWay) return update;
    if (rollout === undefined) return barrier === undefined ? { ...update, rollout: wanted } : update;
    const isPaused = rollout.duration_minutes === undefined && (rollout.start_percentage ?? 1) < 1;
    if (!isPaused && endOf(rollout) <= endOf(wanted)) return update;
    const start_epoch = Math.min(rollout.start_epoch ?? 0, wanted.start_epoch ?? 0);
    const duration_minutes = wanted.duration_minutes && Math.floor((endOf(wanted) - start_epoch) / 60);
    return { ...update, rollout: { ...rollout, start_epoch, duration_minutes } };
  });
  return updates.every((update, i) => update === stream.updates[i]) ? stream : { ...stream, updates };
}

/** Returns `BASE+DAY.N`, with the base of the newest version and the first number that is free. */
export function nextVersion(stream: StreamReleases, day: string): string {
  const { releases, retired = [] } = stream;
  const [base] = (versionsOf(stream).at(-1) ?? "").split("+");
  const taken = new Set([...releases, ...retired].map(({ version }) => version));
  let number = 1;
  while (taken.has(`${base}+${day}.${number}`)) number++;
  return `${base}+${day}.${number}`;
}
