// A crash-consistent copy of volumes that are in use. README.md explains the steps.
import { lstat, mkdir, realpath } from "node:fs/promises";
import { join, relative } from "node:path";
import type { Tasks, VolumeRef } from "../core/index.ts";
import { isBelow, isWithin, keepOutermost } from "../core/paths.ts";
import type { Work } from "../worker/work.ts";
import { runBackupCommand } from "./backup-command.ts";
import { DisturbedError, Freezer, PauseLimitError } from "./freezer.ts";
import { findCopy, resetScratch } from "./layout.ts";
import { isUnchanged, type Listing, listFiles } from "./listing.ts";
import { canClone, cloneFiles } from "./reflinks.ts";
import { NoRoomError, requireRoom, whileRoom } from "./room.ts";
import { copyChanges, preCopy } from "./rsync.ts";
import { removeTree, syncFileSystems } from "./tools.ts";
import { bindMount, openView, type View } from "./view.ts";

const ATTEMPTS = 3;
/** Errors of a disk on which no staging directory can be created. */
const UNWRITABLE = ["ENOSPC", "EDQUOT", "EROFS"];
const REMEDIES =
  "Use BackupLive= for files that are written only once, use BackupCommand= to let the application make the copy, or put /var/lib/rkt/volumes on XFS";

interface Source {
  readonly volume: VolumeRef;
  readonly view: View;
  /** Contains the copy, which is called `data`. The host deletes it after the operation, so that no deploy has to wait for that. */
  readonly staging: string;
}

/**
 * Calls `read` for each volume with a path that shows it as it was at one instant. If no such copy can be made, the path shows the volume
 * itself, and a volume that changes meanwhile is listed in `inconsistencies`. `original` always shows the volume itself. The kernel
 * follows no links below either path.
 */
export async function withConsistentCopy(
  { volumes, users, skipsCopy }: Pick<Tasks["backup"], "volumes" | "users" | "skipsCopy">,
  work: Work,
  read: (volume: VolumeRef, path: string, original: string) => Promise<void>,
): Promise<{ pauseMs: number; inconsistencies: Record<string, string> }> {
  await using stack = new AsyncDisposableStack();
  const livePaths = users.flatMap((user) => user.livePaths);
  const sources: Source[] = [];
  for (const volume of volumes) sources.push(await openSource(stack, volume, livePaths, work));
  const staged = new Set(sources.filter(({ volume }) => !livePaths.some((path) => isWithin(volume.path, path))));
  let pending = [...staged];
  for (const user of users) {
    const filled = await runBackupCommand(
      user,
      pending.flatMap(({ volume, view }) => (view.isFile ? [] : volume)),
      work,
    );
    pending = pending.filter(({ volume }) => !filled.includes(volume));
  }
  const isPending = (path: string) =>
    pending.some(({ volume }) => isWithin(path, volume.path) || isWithin(volume.path, path));
  const writers = users.filter(({ mounts }) => mounts.length === 0 || mounts.some(({ path }) => isPending(path)));
  const freezer = new Freezer(
    writers.map(({ unit }) => unit),
    work.signal,
  );
  let obstacle = skipsCopy ? "the disk has no room for a temporary copy" : undefined;
  if (pending.length > 0) obstacle ??= await tryStaging(pending, freezer, work);
  const watched = new Map<Source, Listing>();
  for (const source of obstacle === undefined ? [] : pending) {
    staged.delete(source);
    await removeTree(source.staging, work.signal);
    watched.set(source, await listFiles(source.view, work.signal));
    await syncFileSystems(source.view.mounts, work.signal);
  }
  for (const source of sources)
    await read(source.volume, staged.has(source) ? await showCopy(stack, source) : source.view.path, source.view.path);
  const inconsistencies: Record<string, string> = {};
  for (const [{ volume, view }, listing] of watched)
    if (!(await isUnchanged(view, listing, work.signal)))
      inconsistencies[volume.id] =
        `files changed while they were read, and no consistent copy could be made: ${obstacle}. ${REMEDIES}`;
  return { pauseMs: freezer.pauseMs, inconsistencies };
}

async function openSource(
  stack: AsyncDisposableStack,
  volume: VolumeRef,
  livePaths: readonly string[],
  work: Work,
): Promise<Source> {
  const view = await openView(stack, volume, work.runtimeDirectory);
  const staging = findCopy("staging", volume, work.assignment.operation);
  const excluded: string[] = [];
  for (const { path } of keepOutermost([...new Set(livePaths)].map((one) => ({ path: one })))) {
    if (!isBelow(path, volume.path)) continue;
    const inView = join(view.path, relative(volume.path, path));
    // A live path that is missing or is not a real directory is copied like everything else.
    const [found, real] = await Promise.allSettled([lstat(inView), realpath(inView)]);
    const isDirectory = found.status === "fulfilled" && found.value.isDirectory();
    if (isDirectory && real.status === "fulfilled" && isBelow(real.value, view.path))
      excluded.push(relative(view.path, inView));
  }
  return { volume, view: { ...view, excluded }, staging };
}

/** Fills the staging directories. Returns why that is impossible, or undefined after a success. */
async function tryStaging(sources: readonly Source[], freezer: Freezer, work: Work): Promise<string | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      await stage(sources, freezer, work);
      return undefined;
    } catch (error) {
      work.signal.throwIfAborted();
      if (error instanceof DisturbedError && attempt < ATTEMPTS) continue;
      const { code = "", message } = error as NodeJS.ErrnoException;
      if (
        [DisturbedError, PauseLimitError, NoRoomError].some((kind) => error instanceof kind) ||
        UNWRITABLE.includes(code)
      )
        return message;
      throw error;
    }
  }
}

async function stage(sources: readonly Source[], freezer: Freezer, work: Work): Promise<void> {
  const { signal, report } = work;
  await using stack = new AsyncDisposableStack();
  report({ activity: "copying" });
  const listings = new Map<Source, Listing>();
  for (const source of sources) {
    const { volume, view, staging } = source;
    await resetScratch("staging", volume, work);
    await bindMount(stack, staging, staging, "rw");
    if (await canClone(view, staging)) continue;
    const listing = await listFiles(view, signal);
    await requireRoom(staging, listing.diskBytes);
    listings.set(source, listing);
  }
  // write(2) sets the ctime when it begins, so the writes that are under way must end before the pre-copy reads.
  if (listings.size > 0) await freezer.pause(async () => {});
  // Reflinks are quicker without dirty pages.
  for (const { view } of sources.filter((source) => !listings.has(source))) await syncFileSystems(view.mounts, signal);
  for (const [{ view, staging }, listing] of listings) {
    const onBytes = (doneBytes: number) => report({ activity: "copying", doneBytes, totalBytes: listing.sizeBytes });
    await whileRoom(staging, signal, (limited) =>
      preCopy(view, { path: join(staging, "data"), onBytes }, listing, limited),
    );
  }
  await freezer.pause(async (paused) => {
    for (const source of sources) {
      const [path, baseline] = [join(source.staging, "data"), listings.get(source)?.baseline];
      await whileRoom(source.staging, paused, async (limited) => {
        await (baseline === undefined
          ? cloneFiles(source.view, path, limited)
          : copyChanges(source.view, { path }, baseline, limited));
      });
    }
  });
}

/** Mounts the live directories into a copy, and returns its path. */
async function showCopy(stack: AsyncDisposableStack, { view, staging }: Source): Promise<string> {
  const path = join(staging, "data");
  await bindMount(stack, staging, staging, "rw");
  for (const live of view.excluded) {
    // The result of BackupCommand= may lack the mount point.
    await mkdir(join(path, live), { recursive: true });
    await bindMount(stack, join(view.path, live), join(path, live), "ro");
  }
  return path;
}
