// The saved release of a project is what it runs now. Backups name it, and it outlives the project's history for as long as they do.

import type { ServiceView } from "@keelson/service-records/core";
import type { SavedRelease, SavedService, ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { contentsOf } from "@keelson/service-records/schemas";
import { findHash, listStoredReleases, readOwn } from "../../core/catalog.ts";
import { listMembers } from "../../core/history.ts";
import { isWaitingForData } from "../../core/progress.ts";
import { findProject, findSpecOfData, hashCode, hashValue } from "./code.ts";
import { listOpenRestores } from "./holds.ts";

/** The part of a `SavedService` that the view has. The rest is in its revision. */
export type ServiceDraft = Omit<SavedService, "options" | "container"> & { readonly revision: number };

export interface ReleaseDraft {
  readonly name: string;
  readonly release: SavedRelease;
  /** By file. */
  readonly services: ReadonlyMap<string, ServiceDraft>;
}

const settingsHashes = new WeakMap<Spec, string>();

function draftService(record: ServiceRecord, spec: Spec, dependsOn: string[] | undefined) {
  const { name, history } = record;
  const { revision, runtime, settings } = spec;
  const { image, imageConfig, isImageConfined, entrypointWords, dataDirectory, archives } =
    history.find((entry) => entry.revision === revision) ?? {};
  const hash = findHash(record, revision) ?? "";
  const copied = spec.amendments?.copied;
  // Without copies, a file keeps the name under which earlier versions have saved it.
  const ofSettings = settingsHashes.getOrInsertComputed(spec, () => hashValue(copied ? [settings, copied] : settings));
  return {
    entry: {
      file: `${name}.${hashValue([hash, ofSettings, dependsOn])}`,
      hash,
      image,
      archives,
      contents: contentsOf(runtime),
    },
    draft: {
      name,
      revision,
      runtime,
      settings,
      image,
      imageConfig,
      isImageConfined,
      entrypointWords,
      dataDirectory,
      dependsOn,
      copied,
    },
    number: spec.release ?? 0,
  };
}

/** Returns what a project runs now. */
export function draftRelease(view: ServiceView, project: string, findSpec = findSpecOfData): ReleaseDraft {
  const declared = listStoredReleases(view, project).at(-1)?.services ?? {};
  const services = listMembers(view, project).flatMap((record) => {
    const spec = findSpec(view, record);
    return spec === undefined ? [] : draftService(record, spec, readOwn(declared, record.name)?.dependsOn);
  });
  const secrets = services.flatMap(({ draft: { runtime, settings } }) => {
    const { certificate: name = "" } = settings;
    const content = view.get("secret", name)?.content;
    return [...runtime.secrets, ...(content === undefined ? [] : [{ name, content }])];
  });
  const volumes = [...view.all("volume").values()].filter(
    (volume) => volume.scheduledMs !== undefined && findProject(view, volume) === project,
  );
  const release = {
    project,
    number: Math.max(0, ...services.map(({ number }) => number)),
    services: Object.fromEntries(services.map(({ draft, entry }) => [draft.name, entry])),
    secrets: Object.fromEntries(secrets.map(({ name, content }) => [name, content])),
    volumes: Object.fromEntries(volumes.map((volume) => [volume.id, hashCode(view, volume) ?? ""])),
  };
  return {
    name: `${project}.${hashValue(release)}`,
    release,
    services: new Map(services.map(({ draft, entry }) => [entry.file, draft])),
  };
}

/** Returns the name of the saved release that a project runs now, once it is stored. */
export function findSavedRelease(view: ServiceView, project: string): string | undefined {
  const { name } = draftRelease(view, project);
  return view.get("saved", name) === undefined ? undefined : name;
}

/** New code that is still starting on a volume may have migrated it. A backup is from before that, but the volume is not. */
const findSpecOfFiles = (view: ServiceView, record: ServiceRecord): Spec | undefined =>
  isWaitingForData(record) ? record.wanted : findSpecOfData(view, record);

/** Like `findSavedRelease`, for the files that a restore sets aside, and to which an undo returns. */
export function findReleaseOfFiles(view: ServiceView, project: string): string | undefined {
  const { name } = draftRelease(view, project, findSpecOfFiles);
  return view.get("saved", name) === undefined ? undefined : name;
}

/** Returns the present state of each project that has backups turned on, or is being restored. */
export function listCurrentDrafts(view: ServiceView): ReleaseDraft[] {
  const projects = [...view.all("volume").values()].flatMap(
    (volume) => (volume.scheduledMs === undefined ? undefined : findProject(view, volume)) ?? [],
  );
  const restored = listOpenRestores(view).map(({ project }) => project);
  const drafts = Array.from(new Set([...projects, ...restored]), (project) => draftRelease(view, project));
  const ofFiles = restored.map((project) => draftRelease(view, project, findSpecOfFiles));
  return [...drafts, ...ofFiles.filter(({ name }) => !drafts.some((one) => one.name === name))];
}

/** Returns the saved releases that nothing needs any more. */
export function listUnusedReleases(view: ServiceView, current: readonly ReleaseDraft[]): string[] {
  const stamps = [
    ...[...view.all("volume").values()].flatMap(({ backups }) => backups.map(({ stamp }) => stamp)),
    ...[...view.all("operation").values()].flatMap(({ plan, end }) => (end ? [] : Object.values(plan?.stamps ?? {}))),
  ];
  const used = new Set([
    ...current.map(({ name }) => name),
    ...stamps.map((stamp) => stamp?.release),
    ...[...view.all("timeline").values()].flatMap(({ periods }) => periods.map(({ release }) => release)),
    ...[...view.all("volume").values()].flatMap(({ oldCopies, incoming }) =>
      [...oldCopies, incoming?.leaves].map((copy) => copy?.release),
    ),
    ...[...view.all("restore").values()].flatMap(({ release, previous, earlier }) => [
      release,
      previous,
      earlier?.previous,
    ]),
  ]);
  return [...view.all("saved").keys()].filter((name) => !used.has(name));
}
