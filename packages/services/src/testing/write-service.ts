import type { Write } from "@keelson/coordination";
import type { AdmittedService, ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";

/** Returns a write that has not passed the gate, like those of an older server. */
export const writeService = (view: ServiceView, record: ServiceRecord): Write =>
  view.putService({ name: record.name, record } as AdmittedService);
