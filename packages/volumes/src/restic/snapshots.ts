import { parseJsonObject } from "@keelson/types";
import * as z from "zod";
import { type Repository, type ResticContext, runRestic } from "./run.ts";

const StoredSnapshot = z.object({
  id: z.string(),
  original: z.string().optional(),
  time: z.string(),
  tags: z.array(z.string()).nullish(),
});
type StoredSnapshot = z.infer<typeof StoredSnapshot>;

/** A clock that shows the local time instead of UTC is wrong by less than this. */
const CLOCK_ERROR_MS_MAX = 86_400_000;

export const isMisdated = ({ time }: Pick<StoredSnapshot, "time">, nowMs: number): boolean =>
  Date.parse(time) > nowMs + CLOCK_ERROR_MS_MAX;

/**
 * A snapshot that a wrong clock has dated to the future comes last. Otherwise it would hide all that were made after
 * it.
 */
export function sortNewestFirst<T extends Pick<StoredSnapshot, "time">>(snapshots: readonly T[], nowMs: number): T[] {
  const rank = (snapshot: T) => Number(isMisdated(snapshot, nowMs));
  return snapshots.toSorted((a, b) => rank(a) - rank(b) || Date.parse(b.time) - Date.parse(a.time));
}

/** Returns the snapshots of a repository, the newest first. It writes nothing there. */
export async function listSnapshots(repository: Repository, context: ResticContext): Promise<StoredSnapshot[]> {
  let json = "[]";
  await runRestic(repository, ["snapshots", "--json", "--no-lock"], context, {
    onLine(line) {
      if (line.startsWith("[{")) json = line;
    },
  });
  return sortNewestFirst(z.array(StoredSnapshot).parse(JSON.parse(json)), Date.now());
}

/** Reports whether a snapshot is the recorded one, or a copy of it. restic 0.14 reports only the first eight digits of a new id. */
export function matchesId({ id, original }: Pick<StoredSnapshot, "id" | "original">, recorded: string): boolean {
  return id.startsWith(recorded) || original?.startsWith(recorded) === true;
}

/** Returns the ids that the copies of some snapshots have in a repository. @throws Error if one is missing */
export async function findCopies(
  repository: Repository,
  recorded: readonly string[],
  context: ResticContext,
): Promise<string[]> {
  const snapshots = await listSnapshots(repository, context);
  return recorded.map((id) => {
    const copy = snapshots.find((snapshot) => matchesId(snapshot, id));
    if (copy !== undefined) return copy.id;
    throw new Error(`${repository.label} does not contain the snapshot ${id.slice(0, 8)}. Choose another backup`);
  });
}

/** Returns the number and the total size of the regular files in a snapshot. */
export async function countFiles(
  repository: Repository,
  id: string,
  context: ResticContext,
): Promise<{ files: number; sizeBytes: number }> {
  const found = { files: 0, sizeBytes: 0 };
  await runRestic(repository, ["ls", "--json", "--no-lock", "--", id], context, {
    onLine(line) {
      const { type, size = 0 } = parseJsonObject(line) ?? {};
      if (type !== "file") return;
      found.files++;
      found.sizeBytes += Number(size);
    },
  });
  return found;
}
