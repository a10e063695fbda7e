// The tag `until-<ms>` of a snapshot says up to which time its log has all commits. A recovery reads these tags from
// the storage itself, so it does not depend on what the saved state of the cluster knows.
import { type Location, LogEnd } from "../core/index.ts";
import { reachLocation } from "../restic/off-site.ts";
import { isFailure, type ResticContext } from "../restic/run.ts";
import { listSnapshots } from "../restic/snapshots.ts";

const END_PREFIX = "until-";
const isEndTag = (tag: string) => /^until-\d+$/.test(tag);

export const formatEndTag = (atMs: number): string => `${END_PREFIX}${atMs}`;

/** Returns the end of each series in an off-site repository, the newest first. It writes nothing there. */
export async function listLogEnds(
  location: Location,
  backupKey: string,
  repository: string,
  context: ResticContext,
): Promise<LogEnd[]> {
  const offSite = await reachLocation(location, backupKey, repository, context);
  const snapshots = await listSnapshots(offSite, context).catch((error: unknown) => {
    if (isFailure(error, "missing")) return [];
    throw error;
  });
  const ends = new Map<string, LogEnd>();
  for (const { id, original, tags } of snapshots) {
    const endTag = tags?.find(isEndTag);
    const series = tags?.find((tag) => !isEndTag(tag));
    if (endTag === undefined || series === undefined || ends.has(series)) continue;
    const atMs = Number(endTag.slice(END_PREFIX.length));
    // Only the id of the original also finds the copy that `fetch` makes of this snapshot.
    const { data: end } = LogEnd.safeParse({ series, snapshot: original ?? id, atMs });
    if (end !== undefined) ends.set(series, end);
  }
  return [...ends.values()];
}
