import { type Layout, parseReplicaUnit } from "@keelson/service-records/schemas";
import { containerMounts, parseUnitName, unnamedVolumeTarget } from "@keelson/unit";
import type { Proposal } from "../../core/proposal.ts";
import { isWithin, listUnnamedTargets, listVolumes, overlap, type StoredVolume } from "./volumes.ts";

export type Revision = Pick<Proposal, "options" | "imageConfig" | "dataDirectory"> & Partial<Pick<Proposal, "image">>;
type Volume = Pick<StoredVolume, "unit" | "path">;

export function readLayout({ options, image, imageConfig, dataDirectory }: Revision, unit: string): Layout {
  const written = listVolumes(options, unit).filter(({ isWritable }) => isWritable);
  return {
    image,
    volumes: written.map(({ path, target }) => ({ path, target })),
    targets: containerMounts(options, parseUnitName(unit)).map(({ target }) => target),
    declared: imageConfig?.volumes.slice() ?? [],
    dataDirectory,
  };
}

/**
 * Returns why a revision would not find the data in a volume, as the end of a sentence. Returns undefined if it would find the data.
 *
 * @param before how the volume has been used so far, if that is known
 */
export function explainLoss(volume: Volume, before: Layout | undefined, after: Revision): string | undefined {
  return explainChangedMounts(volume, before, after) ?? explainMovedDatabase(volume, before, after);
}

function explainMovedDatabase({ unit, path }: Volume, before: Layout | undefined, after: Revision): string | undefined {
  const was = before?.dataDirectory;
  const is = after.dataDirectory;
  const from = unnamedVolumeTarget(path) ?? before?.volumes.find((volume) => volume.path === path)?.target;
  if (was === undefined || is === undefined || from === undefined || !isWithin(was, from)) return undefined;
  const to = listVolumes(after.options, unit).find((volume) => volume.path === path)?.target ?? from;
  const database = to + was.slice(from.length);
  return is === database ? undefined : `would not be found, since it is in ${database}, but PGDATA is now ${is}`;
}

function explainChangedMounts({ unit, path }: Volume, before: Layout | undefined, after: Revision): string | undefined {
  const mounts = containerMounts(after.options, parseUnitName(unit));
  const unnamed = unnamedVolumeTarget(path);
  if (unnamed !== undefined) {
    const mount = mounts.find(({ target }) => target === unnamed);
    if (mount !== undefined) return mount.source === "" ? undefined : `would be hidden by ${mount.source}`;
    const wasInFile = before?.targets.includes(unnamed) === true;
    // If the registry was not asked, the image is assumed to declare the same volumes.
    return (after.imageConfig?.volumes.includes(unnamed) ?? !wasInFile)
      ? undefined
      : `would be left behind, since the new revision has no volume at ${unnamed}`;
  }

  const uses = listVolumes(after.options, unit).filter((volume) => isWithin(path, volume.path));
  if (uses.length === 0) return "would be left behind";
  const from = before?.volumes.find((volume) => volume.path === path)?.target;
  const targets = uses.flatMap((use) => (use.target === undefined ? [] : use.target + path.slice(use.path.length)));
  if (from === undefined || targets.length === 0) return undefined;
  const isDeclared = (target: string) => after.imageConfig?.volumes.includes(target) === true;
  if (targets.includes(from)) {
    // As between PostgreSQL 17 and 18: the image would create an empty database next to the old one.
    const was = new Set(before?.declared);
    const is = new Set(after.imageConfig?.volumes);
    const dropped = [...was.difference(is)].find((one) => overlap(one, from));
    const unmounted = listUnnamedTargets({ ...after, name: parseReplicaUnit(unit)?.service ?? unit });
    const added = dropped && [...is.difference(was)].find((one) => overlap(one, dropped) || unmounted.includes(one));
    if (added) return `may not be found, since the image now keeps its data in ${added} instead of ${dropped}`;
    const known = before?.targets ?? [];
    const isNewImage = before?.image !== after.image;
    const inner = unmounted.find((one) => isWithin(one, from) && !known.includes(one) && !was.has(one));
    if (isNewImage && inner !== undefined) return `would be partly hidden by an empty volume at ${inner}`;
    const cover = listVolumes(after.options, unit).find(
      ({ target = "", path: source }) =>
        isWithin(target, from) && !known.includes(target) && source !== path + target.slice(from.length),
    );
    return cover && `would be partly hidden by ${cover.path} at ${cover.target}`;
  }
  // A program may move its data directory. But if the old path is still a volume, the program probably looks there and finds it empty.
  const isStillUsed = isDeclared(from) || mounts.some(({ target }) => overlap(target, from));
  return isStillUsed
    ? `would move from ${from} to ${targets.join(" and ")}, so the service may not find its files`
    : undefined;
}
