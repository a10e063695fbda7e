import { isPushed } from "@keelson/images/cluster-sources";
import { formatReference, ImageReferenceError, parseReference } from "@keelson/oci";
import type { ServiceView } from "@keelson/service-records/core";
import { listOpen, listSavedUnits, replicaInfo } from "@keelson/service-records/core";
import type { HistoryEntry, ServiceRecord } from "@keelson/service-records/schemas";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import { hashOptions } from "@keelson/unit";

interface ImageName {
  /** A short hash of `name`, which keeps the servers' reports small. */
  readonly id: string;
  /** The full name. */
  readonly name: string;
  /** The name as the service's file has it. */
  readonly image: string;
}

/** An image that was pushed or that a retained revision uses, with the newest such revision, if any. */
export interface RetainedImage extends ImageName {
  readonly service: string;
  readonly revision: number;
  readonly deployedMs: number;
  /** The services that run it, or would run it after one rollback. It is empty if only older revisions use the image. */
  readonly neededBy: readonly string[];
  /** Set if only restore points use it: the file of the saved service, which has no revision. They go back for months, and must not fill a disk. */
  readonly savedFile?: string;
}

/** Returns a short hash of a text. */
export const hashName = (value: string): string =>
  hashOptions([{ section: "Container", name: "Image", value }]).slice(0, 16);

type User = Pick<HistoryEntry, "image" | "archives">;

const names = new WeakMap<User, ImageName[]>();

/** Returns the image of a revision, and those with its large files. */
const nameImages = (user: User): ImageName[] =>
  names.getOrInsertComputed(user, ({ image, archives = [] }) => [image, ...archives].flatMap(nameImage));

/** Returns nothing for an image that exists only on the machines, or whose name contains a variable. */
function nameImage(image: string | undefined): ImageName[] {
  if (image === undefined || image.startsWith("localhost/")) return [];
  try {
    const name = formatReference(parseReference(image));
    return [{ id: hashName(name), name, image }];
  } catch (error) {
    if (error instanceof ImageReferenceError) return [];
    throw error;
  }
}

function listNeededRevisions({ wanted, good, history }: ServiceRecord): (number | undefined)[] {
  // Restarts and new secrets make revisions too, but a rollback goes back to another deploy.
  const { revision: deployed = 0 } =
    history.findLast(({ revision, origin = "deploy" }) => revision <= wanted.revision && origin === "deploy") ?? {};
  const previous = history.findLast(({ revision, outcome }) => revision < deployed && outcome === "deployed");
  return [wanted.revision, good?.revision, previous?.revision];
}

/** Reports whether a server must not delete an image to make room. No registry could bring back a pushed one. */
export const isNeeded = ({ name, neededBy, savedFile }: RetainedImage): boolean =>
  neededBy.length > 0 || (isPushed(name) && savedFile === undefined);

/** Returns the saved releases that a restore can return to, with the last time of each, the newest first. */
function listRestorable(view: ServiceView): [release: string, atMs: number][] {
  const backups = [...view.all("volume").values()].flatMap((volume) => volume.backups);
  const periods = [...view.all("timeline").values()].flatMap((timeline) => timeline.periods);
  const uses = [
    ...backups.map(({ stamp, atMs }) => ({ release: stamp?.release, atMs })),
    ...periods.map(({ release, fromMs, untilMs = fromMs }) => ({ release, atMs: untilMs })),
  ];
  const last = new Map<string, number>();
  for (const { release, atMs } of uses.sort((a, b) => b.atMs - a.atMs))
    if (release !== undefined) last.getOrInsert(release, atMs);
  return [...last];
}

/** Returns the pushed images and those of all retained revisions and restore points by their full names: first the needed ones, and within each group the newest. */
export function listRetainedImages(view: ServiceView): Map<string, RetainedImage> {
  const images = new Map<string, RetainedImage>();
  for (const record of [...view.listedServices(), ...view.all("pruned").values()]) {
    const needed = record === view.get("pruned", record.name) ? [] : listNeededRevisions(record);
    for (const entry of record.history)
      for (const named of nameImages(entry)) {
        const own = { ...named, service: record.name, revision: entry.revision, deployedMs: entry.createdMs };
        const other = images.get(named.name);
        const neededBy = new Set(other?.neededBy);
        if (needed.includes(entry.revision)) neededBy.add(record.name);
        images.set(named.name, {
          ...(other && other.deployedMs > own.deployedMs ? other : own),
          neededBy: [...neededBy],
        });
      }
  }
  for (const pushed of view.all("pushed").values())
    for (const named of nameImages(pushed))
      images.getOrInsert(named.name, { ...named, service: "", revision: 0, deployedMs: pushed.pushedMs, neededBy: [] });
  for (const [release, deployedMs] of listRestorable(view))
    for (const [service, entry] of Object.entries(view.get("saved", release)?.services ?? {}))
      for (const named of nameImages(entry))
        images.getOrInsert(named.name, {
          ...named,
          service,
          revision: 0,
          deployedMs,
          neededBy: [],
          savedFile: entry.file,
        });
  const rank = (image: RetainedImage) => Number(isNeeded(image));
  return new Map([...images].sort(([, a], [, b]) => rank(b) - rank(a) || b.deployedMs - a.deployedMs));
}

/** Returns the images of the replicas that are scheduled to a machine, are moving there with their volumes, or run there on a backup. */
export function listScheduledImages(view: ServiceView, machineId: MachineId): ImageName[] {
  const arriving = listOpen(view)
    .flatMap(({ plan }) => (plan?.targetId === machineId && plan.units) || [])
    .flatMap((unit) => view.fleet.unit(unit) ?? []);
  const saved = listSavedUnits(view, machineId).flatMap(nameImages);
  const scheduled = [...view.fleet.unitsFor(machineId), ...arriving].flatMap(({ name, options }) => {
    const { history = [] } = view.listedService(parseReplicaUnit(name)?.service ?? "") ?? {};
    const entry = history.find(({ revision }) => revision === replicaInfo(options)?.revision);
    return entry === undefined ? [] : nameImages(entry);
  });
  return [...scheduled, ...saved];
}
