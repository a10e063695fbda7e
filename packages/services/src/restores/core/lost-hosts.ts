// A restore destroys the services that were added later, and only a deploy can give their hosts to other services.
import { listEnclosing } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { SavedService, ServiceRecord } from "@keelson/service-records/schemas";
import { buildRules, formatPlace, listWantedRules } from "../../traffic/core/host-settings.ts";

export interface LostHosts {
  /** The hosts and paths that have a service now, and would have none. */
  readonly places: readonly string[];
  /** A service that had hosts in the restored release, and would answer at none of today's. */
  readonly stranded: string | undefined;
}

/** `restored` are the services as the restore would leave them, and `destroyed` the names of those that it destroys. */
export function findLostHosts(
  view: ServiceView,
  saved: readonly SavedService[],
  restored: readonly ServiceRecord[],
  destroyed: readonly string[],
): LostHosts {
  const present = listWantedRules(view.listedServices());
  const untouched = present.filter(({ service }) => !destroyed.includes(service));
  const remaining = [...untouched, ...listWantedRules(restored)];
  const places = present.filter((rule) => listEnclosing(remaining, rule).length === 0).map(formatPlace);
  const isStranded = ({ name, wanted }: ServiceRecord) =>
    saved.some((one) => one.name === name && one.settings.hosts.length > 0) &&
    buildRules(name, wanted.settings).every((rule) => listEnclosing(present, rule).length === 0);
  return { places, stranded: places.length === 0 ? undefined : restored.find(isStranded)?.name };
}
