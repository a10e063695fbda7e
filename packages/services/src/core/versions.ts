import type { MachineId } from "@keelson/types";
import { ServiceError } from "./errors.ts";
import type { ServiceView } from "./view.ts";

/** Matches the releases up to 0.4, whose controllers drop the fields that they do not know. */
const OUTDATED = /^0\.[0-4]\./;

/** Returns the machines that run 0.4.0 or an earlier release, and the offline servers that have never run a later one. */
export function outdatedMachines(view: ServiceView): MachineId[] {
  const online = view.fleet.machines().flatMap(({ record }) => (OUTDATED.test(record.version) ? record.id : []));
  const offline = [...view.all("holder")].flatMap(([id, { version }]) =>
    version === undefined && view.fleet.machine(id) === undefined ? id : [],
  );
  return [...online, ...offline];
}

/** Explains which machines must be upgraded before a feature works. Returns undefined if there are none. */
export function explainOutdated(view: ServiceView, feature: string): string | undefined {
  const names = outdatedMachines(view).map((id) => view.nameOf(id));
  return names.length === 0
    ? undefined
    : `${feature} needs Keelson 0.5.0 or later on all machines: upgrade ${names.sort().join(", ")}`;
}

/** Refuses a feature whose records a machine of the cluster would misread. @throws ServiceError */
export function requireUpgraded(view: ServiceView, feature: string): void {
  const problem = explainOutdated(view, feature);
  if (problem !== undefined) throw new ServiceError(problem);
}
