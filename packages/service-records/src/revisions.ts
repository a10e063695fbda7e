import type { FleetStore } from "@keelson/fleet";
import { forEachParallel, parseJsonObject } from "@keelson/types";
import { readContainerFacts } from "./core/container-facts.ts";
import { ServiceError } from "./core/errors.ts";
import { SavedService } from "./core/releases.ts";
import type { Revisions } from "./core/service.ts";
import { RevisionRecord } from "./core/service.ts";
import type { ServiceView } from "./core/view.ts";

const READS_MAX = 8;

/** Versions before 0.6.0 stored no facts about the container, so those are read from the unit file. */
function parseRevision(text: string): RevisionRecord | undefined {
  const { data } = RevisionRecord.safeParse(parseJsonObject(text));
  return data && { ...data, container: data.container ?? readContainerFacts(data.options) };
}

/** Reads the unit file of a revision. @throws ServiceError */
export async function readRevision(
  store: FleetStore,
  view: ServiceView,
  name: string,
  revision: number,
): Promise<RevisionRecord> {
  const [entry] = (await store.read([{ key: view.dataKey(`revisions/${name}/${revision}`) }])).entries;
  const data = parseRevision(entry?.value ?? "");
  if (data === undefined) throw new ServiceError(`${name} has no revision ${revision} (see: fleetctl history ${name})`);
  return data;
}

/** Reads all revisions of some services. */
export async function readAllRevisions(
  store: FleetStore,
  view: ServiceView,
  names: readonly string[],
): Promise<Revisions> {
  const revisions = new Map<string, Map<number, RevisionRecord>>();
  await forEachParallel(names, READS_MAX, async (name) => {
    const prefix = view.dataKey(`revisions/${name}/`);
    const own = revisions.getOrInsert(name, new Map());
    for (const { key, value } of (await store.read([{ prefix }])).entries) {
      const data = parseRevision(value);
      if (data !== undefined) own.set(Number(key.slice(prefix.length)), data);
    }
  });
  return revisions;
}

/** Reads a service of a saved release. @throws ServiceError */
export async function readSavedService(store: FleetStore, view: ServiceView, file: string): Promise<SavedService> {
  const key = view.dataKey(`saved/${file}`);
  const [entry] = (await store.read([{ key }])).entries;
  const { data } = SavedService.safeParse(parseJsonObject(entry?.value ?? ""));
  if (data === undefined) throw new ServiceError(`${key} is missing in etcd, or a later version has written it`);
  return data;
}
