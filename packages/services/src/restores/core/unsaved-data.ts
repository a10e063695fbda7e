// A restore leaves the volumes alone that have no backups. If a migration has changed one since, the earlier code may
// not understand it.

import type { ServiceView } from "@keelson/service-records/core";
import type { ProjectRestore, ServiceRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { findProject, findSpecOfData, listDependents, listOwners } from "../../backups/core/code.ts";
import { formatName } from "../../backups/core/usage.ts";
import { findHash, readOwn } from "../../core/catalog.ts";
import { isMigration } from "../../core/revisions.ts";

/** Returns a sentence for each such volume. */
export function describeMigratedSince(view: ServiceView, restore: ProjectRestore): string[] {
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
    const spec = findSpecOfData(record);
    if (spec === undefined || !isMigration(spec)) return false;
    return findHash(record, spec.revision) !== readOwn(services, record.name)?.hash;
  };
  return [...view.all("volume").values()].filter(stays).flatMap((volume) => {
    const migration = listDependents(view, volume).find(hasRunSince);
    if (migration === undefined) return [];
    return `the volume ${formatName(volume)} has no backup of that time, and the earlier code may not understand what ${migration.name} has done to it since`;
  });
}
