// A restore leaves the volumes alone that have no backups. If a migration has changed one since, the earlier code may
// not understand it.

import type { ServiceView } from "@keelson/service-records/core";
import type { ProjectRestore, ServiceRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { findProject, findSpecOfData, listOwners, listWithClients } from "../../backups/core/code.ts";
import { formatName } from "../../backups/core/usage.ts";
import { findHash, readOwn } from "../../core/catalog.ts";
import type { Proposal } from "../../core/proposal.ts";
import { isMigration } from "../../core/revisions.ts";
import { overlap } from "../../data/core/volumes.ts";
import { listWrites } from "../../data/core/writers.ts";

type File = Pick<Proposal, "name" | "options" | "runtime">;

/** A volume that a restore leaves alone, and the services that use it. */
interface Unsaved {
  readonly name: string;
  readonly owners: readonly ServiceRecord[];
}

/** Returns a sentence for each such volume. `saved` has the services of the release that returns. */
export function describeMigratedSince(view: ServiceView, restore: ProjectRestore, saved: readonly File[]): string[] {
  const { project, release = "", atMs, choices, kind } = restore;
  if (kind === "undo") return [];
  const { services = {} } = view.get("saved", release) ?? {};
  const isRestoredServer = ({ name, wanted }: ServiceRecord) => Object.hasOwn(services, name) && !wanted.runtime.isJob;
  const stays = (volume: VolumeRecord) =>
    (volume.unscheduledMs ?? Infinity) <= atMs &&
    !volume.isOnlyRead &&
    !choices.some((choice) => choice.volume === volume.id) &&
    findProject(view, volume) === project &&
    listOwners(view, volume).some(isRestoredServer);
  const hasRunSince = (record: ServiceRecord) => {
    const spec = findSpecOfData(view, record);
    if (spec === undefined || !isMigration(spec)) return false;
    return findHash(record, spec.revision) !== readOwn(services, record.name)?.hash;
  };
  const recorded = [...view.all("volume").values()].filter(stays);
  const unsaved: Unsaved[] = [
    ...recorded.map((volume) => ({ name: formatName(volume), owners: listOwners(view, volume) })),
    ...saved.flatMap((file) => listUnrecorded(view, file)),
  ];
  const sentences = unsaved.flatMap(({ name, owners }) => {
    const migration = listWithClients(view, owners).find(hasRunSince);
    if (migration === undefined) return [];
    return `the volume ${name} has no backup of that time, and the earlier code may not understand what ${migration.name} has done to it since`;
  });
  return [...new Set(sentences)];
}

/** A volume on shared storage or with `Pin=false` is on no particular machine, and has no record. */
function listUnrecorded(view: ServiceView, file: File): Unsaved[] {
  const owner = view.listedService(file.name);
  if (owner === undefined || file.runtime.isJob) return [];
  const records = [...view.all("volume").values()];
  const paths = listWrites(file).filter((path) => !records.some((volume) => overlap(volume.path, path)));
  return paths.map((path) => ({ name: formatName({ path }), owners: [owner] }));
}

/** A volume that several projects write to is in the restore points of only one. Returns a sentence for each other case. */
export function describeForeignVolumes(view: ServiceView, restore: ProjectRestore, saved: readonly File[]): string[] {
  const { project, choices, kind } = restore;
  if (kind === "undo") return [];
  const paths = saved.filter(({ runtime }) => !runtime.isJob).flatMap(listWrites);
  const written = [...view.all("volume").values()].filter(({ path, isRemoved }) => !isRemoved && paths.includes(path));
  const leftOut = written.filter(({ id }) => !choices.some((choice) => choice.volume === id));
  return leftOut.flatMap((volume) => {
    const projects = listOwners(view, volume).map(({ wanted }) => wanted.runtime.project);
    const other = projects.find((one) => one !== project);
    if (other === undefined) return [];
    return `the volume ${formatName(volume)} would keep today's data, because it is backed up with the project ${other}`;
  });
}
