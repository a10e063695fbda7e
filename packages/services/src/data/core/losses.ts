import { type Layout, parseReplicaUnit } from "@keelson/service-records/schemas";
import { containerMounts, parseUnitName, unnamedVolumeTarget } from "@keelson/unit";
import type { Proposal } from "../../core/proposal.ts";
import { isWithin, listUnnamedTargets, listVolumes, overlap, type StoredVolume } from "./volumes.ts";

export type Revision = Pick<Proposal, "options" | "image" | "imageConfig" | "dataDirectory">;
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

function explainChangedMounts(volume: Volume, before: Layout | undefined, after: Revision): string | undefined {
  const unnamed = unnamedVolumeTarget(volume.path);
  if (unnamed !== undefined)
    return explainLostUnnamed(volume, unnamed, before, after) ?? explainCover(volume, unnamed, before, after);

  const { unit, path } = volume;
  const uses = listVolumes(after.options, unit).filter((use) => isWithin(path, use.path));
  if (uses.length === 0) return "would be left behind";
  const from = before?.volumes.find((one) => one.path === path)?.target;
  const targets = uses.flatMap((use) => (use.target === undefined ? [] : use.target + path.slice(use.path.length)));
  if (from === undefined || targets.length === 0) return undefined;
  if (targets.includes(from))
    return explainChangedImage(volume, from, before, after) ?? explainCover(volume, from, before, after);

  // A new version of a program may move its data directory. But if the old path is still a volume, the program probably
  // looks there and finds it empty.
  const isDeclared = (target: string) => after.imageConfig?.volumes.includes(target) === true;
  const mounts = containerMounts(after.options, parseUnitName(unit));
  const isStillUsed = isDeclared(from) || mounts.some(({ target }) => overlap(target, from));
  const isSameProgram = after.image !== undefined && after.image === before?.image && !targets.some(isDeclared);
  return isStillUsed || isSameProgram
    ? `would move from ${from} to ${targets.join(" and ")}, so the service may not find its files`
    : undefined;
}

function explainLostUnnamed({ unit }: Volume, target: string, before: Layout | undefined, after: Revision) {
  const mount = containerMounts(after.options, parseUnitName(unit)).find((one) => one.target === target);
  if (mount !== undefined) return mount.source === "" ? undefined : `would be hidden by ${mount.source}`;
  const wasInFile = before?.targets.includes(target) === true;
  // If the registry was not asked, the image is assumed to declare the same volumes.
  const isKept = after.imageConfig?.volumes.includes(target) ?? !wasInFile;
  return isKept ? undefined : `would be left behind, since the new revision has no volume at ${target}`;
}

const listUnmounted = ({ unit }: Volume, revision: Revision): string[] =>
  listUnnamedTargets({ ...revision, name: parseReplicaUnit(unit)?.service ?? unit });

/** As between PostgreSQL 17 and 18: the image would create an empty database next to the old one. */
function explainChangedImage(volume: Volume, from: string, before: Layout | undefined, after: Revision) {
  const was = new Set(before?.declared);
  const is = new Set(after.imageConfig?.volumes);
  const dropped = [...was.difference(is)].find((one) => overlap(one, from));
  if (dropped === undefined) return undefined;
  const unmounted = listUnmounted(volume, after);
  const added = [...is.difference(was)].find((one) => overlap(one, dropped) || unmounted.includes(one));
  return added && `may not be found, since the image now keeps its data in ${added} instead of ${dropped}`;
}

/** Returns which new mount would hide a part of a volume that stays at `from`. */
function explainCover(volume: Volume, from: string, before: Layout | undefined, after: Revision) {
  if (before === undefined) return undefined;
  const { unit, path } = volume;
  const isNewInside = (target: string) => target !== from && isWithin(target, from) && !before.targets.includes(target);
  const cover = listVolumes(after.options, unit).find(
    ({ target = from, path: source }) => isNewInside(target) && source !== path + target.slice(from.length),
  );
  if (cover !== undefined) return `would be partly hidden by ${cover.path} at ${cover.target}`;
  const mounts = containerMounts(after.options, parseUnitName(unit));
  const temporary = mounts.filter(({ source }) => source === "tmpfs").map(({ target }) => target);
  const unnamed = before.image === after.image ? [] : listUnmounted(volume, after);
  const empty = [...temporary, ...unnamed.filter((target) => !before.declared.includes(target))].find(isNewInside);
  return empty && `would be partly hidden by an empty volume at ${empty}`;
}
