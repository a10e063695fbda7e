import type { FleetStore } from "@keelson/fleet";
import { parseJsonObject } from "@keelson/types";
import { ServiceError } from "./core/errors.ts";
import { RevisionRecord } from "./core/schemas.ts";
import type { ServiceView } from "./core/view.ts";

/** Reads the unit file of a revision. @throws ServiceError */
export async function readRevision(
  store: FleetStore,
  view: ServiceView,
  name: string,
  revision: number,
): Promise<RevisionRecord> {
  const [entry] = (await store.read([{ key: view.dataKey(`revisions/${name}/${revision}`) }])).entries;
  const { data } = RevisionRecord.safeParse(parseJsonObject(entry?.value ?? ""));
  if (data === undefined) throw new ServiceError(`${name} has no revision ${revision} (see: fleetctl history ${name})`);
  return data;
}
