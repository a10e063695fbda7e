// Selects the specs of services that decide what a project holds against others, and what its credential may use.
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { listPossibleSpecs } from "../../core/history.ts";

/** Returns the specs that a service has, and those to which it may return without a deploy. */
export const listLiveSpecs = (view: ServiceView, record: ServiceRecord): Spec[] =>
  [...listPossibleSpecs(view, record), record.lastRun, record.served].filter((spec) => spec !== undefined);

/** Returns the specs whose hosts, ports and secrets the project of some services may use again. */
export const listGrantingSpecs = (view: ServiceView, records: readonly ServiceRecord[]): Spec[] =>
  records.filter(({ phase }) => phase !== "destroying").flatMap((record) => listPossibleSpecs(view, record));
