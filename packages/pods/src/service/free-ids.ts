import { createHash } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { AUTOMATIC_SIZE, FIRST_AUTOMATIC_ID as FIRST, LAST_AUTOMATIC_ID as LAST } from "../core/user-namespace.ts";
import { isThere } from "./files.ts";
import type { PodStore } from "./pod-store.ts";

const RANGES = (LAST + 1 - FIRST) / AUTOMATIC_SIZE;

/** A range of IDs that is reserved until the pod's plan, which then shows who uses it, is written. */
export interface IdReservation extends AsyncDisposable {
  readonly firstId: number;
}

/** Options of {@link reserveIds}. */
export interface IdOptions {
  /** Directory of the reservations. It ends with the boot, so a killed process blocks a range no longer than that. */
  readonly directory: string;
  /** As in systemd-nspawn, the search begins at a hash of the key, so a unit usually has the same range each time. */
  readonly key: string;
  /** Name of the unit whose previous pod gives up its range. */
  readonly unit: string | undefined;
}

/** Reserves a range of IDs that no other pod uses, also when several processes prepare pods at the same time. */
export async function reserveIds(pods: PodStore, { directory, key, unit }: IdOptions): Promise<IdReservation> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const used = await usedRanges(pods, unit);
  const start = createHash("sha256").update(key).digest().readUInt32BE() % RANGES;
  for (let i = 0; i < RANGES; i++) {
    const range = (start + i) % RANGES;
    const path = join(directory, String(range));
    if (used.has(range) || !(await isCreated(path))) continue;
    const release = async () => await rm(path, { recursive: true, force: true });
    // Another process may have written its plan and released the range since the plans were read.
    if (!(await usedRanges(pods, unit)).has(range))
      return { firstId: FIRST + range * AUTOMATIC_SIZE, [Symbol.asyncDispose]: release };
    await release();
  }
  throw new RangeError("all ranges of IDs for containers are used");
}

/** Creates a directory. Returns false when it exists. */
async function isCreated(path: string): Promise<boolean> {
  try {
    await mkdir(path);
    return true;
  } catch (error) {
    if (isThere(error)) return false;
    throw error;
  }
}

async function usedRanges(pods: PodStore, unit: string | undefined): Promise<Set<number>> {
  const replaced = unit === undefined ? undefined : await pods.named(unit);
  const used = new Set<number>();
  for (const place of await pods.list()) {
    if (place.uuid === replaced || place.phase.endsWith("garbage")) continue;
    // A pod without a plan is being prepared or damaged, and does not run.
    const users = (await pods.intactPlan(place))?.users;
    for (const { containerID, hostID, size } of [...(users?.uids ?? []), ...(users?.gids ?? [])]) {
      // The machine's own IDs, as with keep-id.
      if (containerID === hostID) continue;
      for (let range = rangeOf(hostID); range <= rangeOf(Math.min(hostID + size - 1, LAST)); range++) used.add(range);
    }
  }
  return used;
}

function rangeOf(id: number): number {
  return Math.floor((id - FIRST) / AUTOMATIC_SIZE);
}
