// Some volumes are named after their service: the unnamed ones, the anonymous ones of Compose, and `Volume=./data` in a
// `.container` file. They cannot follow a rename, so a service that is deployed under another name would start empty.

import type { ServiceView } from "@keelson/service-records/core";
import { isNameOfProject, nameInProject, parseReplicaUnit, replicaUnit } from "@keelson/service-records/schemas";
import { isScratchPath, unnamedVolumeTarget } from "@keelson/unit";
import type { Proposal } from "../../core/proposal.ts";
import { listUnnamedTargets, listVolumes, NAMED, type StoredVolume } from "./volumes.ts";

function isNamedAfter(project: string, service: string, path: string): boolean {
  const stems = [service, `${project}_${nameInProject(project, service)}`];
  return stems.some((stem) => path.startsWith(`${NAMED}${stem}.`));
}

function isPresent(view: ServiceView, service: string): boolean {
  const record = view.get("service", service);
  return record !== undefined && record.phase !== "destroying";
}

/** Returns the mount points at which a service gets such a volume, or would have got one from a takeover. */
function listOwnTargets(proposal: Proposal): string[] {
  const volumes = listVolumes(proposal.options, replicaUnit(proposal.name, 1));
  const own = volumes.filter(({ path }) => isNamedAfter(proposal.runtime.project, proposal.name, path));
  // Docker gives a volume of the image its own directory even inside a named volume.
  const ofImage = proposal.imageConfig?.volumes.filter((path) => !volumes.some(({ target }) => target === path)) ?? [];
  return [
    ...own.flatMap(({ target }) => target ?? []),
    ...listUnnamedTargets(proposal),
    ...ofImage.filter((path) => !isScratchPath(path)),
  ];
}

/**
 * Returns such volumes of the former services of a project that had the same mount point as a new one. Those are
 * destroyed, or are among the `orphans` that its file no longer has. `deployed` names all services of its command.
 */
export function listVolumesOfFormerNames(
  view: ServiceView,
  proposal: Proposal,
  { deployed, orphans }: { readonly deployed: readonly string[]; readonly orphans: readonly string[] },
): StoredVolume[] {
  const { project, isJob } = proposal.runtime;
  if (isJob) return [];
  const targets = listOwnTargets(proposal);
  const isDestroyed = (name: string) => isNameOfProject(project, name) && !isPresent(view, name);
  const isFormerMember = (name: string) => !deployed.includes(name) && (isDestroyed(name) || orphans.includes(name));
  const found: StoredVolume[] = [];
  for (const [unit, { created, machineId }] of targets.length === 0 ? [] : view.fleet.pins()) {
    const service = parseReplicaUnit(unit)?.service;
    if (service === undefined || !isFormerMember(service)) continue;
    for (const path of created) {
      const volume = { unit, path, machineId };
      const target = isNamedAfter(project, service, path) ? recallTarget(view, volume) : unnamedVolumeTarget(path);
      if (target !== undefined && targets.includes(target)) found.push(volume);
    }
  }
  return found;
}

function recallTarget(view: ServiceView, { unit, path }: StoredVolume): string | undefined {
  const writers = [...view.all("volume").values()].flatMap((one) => one.writers ?? []);
  const mounts = writers.filter((one) => one.unit === unit).flatMap(({ layout }) => layout.volumes);
  return mounts.find((one) => one.path === path)?.target;
}
