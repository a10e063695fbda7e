// Converts between the services of a release and their differences from a baseline.
import type { Baseline, ReleaseDelta, ReleasedService } from "@keelson/service-records/schemas";

type Services = Baseline["services"];
type Differences = Pick<ReleaseDelta, "changed" | "removed" | "previousCodes">;

const formatWithoutCode = (service: ReleasedService): string => JSON.stringify({ ...service, previousCode: undefined });

/** Returns what {@link applyDifferences} needs to turn `baseline` into `services`. */
export function findDifferences(baseline: Services, services: Services): Differences {
  const known = new Map(Object.entries(baseline));
  const changed: Differences["changed"] = {};
  const previousCodes: Differences["previousCodes"] = {};
  for (const [name, service] of Object.entries(services)) {
    const before = known.get(name);
    const { previousCode } = service;
    const isSame = before !== undefined && formatWithoutCode(before) === formatWithoutCode(service);
    if (isSame && before.previousCode === previousCode) continue;
    if (isSame && previousCode !== undefined) previousCodes[name] = previousCode;
    else changed[name] = service;
  }
  const removed = [...known.keys()].filter((name) => !Object.hasOwn(services, name));
  return { changed, removed, previousCodes };
}

/** Returns the services of a release, sorted by name. */
export function applyDifferences(baseline: Services, { changed, removed, previousCodes }: Differences): Services {
  const services = new Map(Object.entries({ ...baseline, ...changed }));
  for (const name of removed) services.delete(name);
  for (const [name, previousCode] of Object.entries(previousCodes)) {
    const service = services.get(name);
    if (service !== undefined) services.set(name, { ...service, previousCode });
  }
  return Object.fromEntries([...services].sort(([a], [b]) => (a < b ? -1 : 1)));
}

export const countDifferences = ({ changed, removed, previousCodes }: Differences): number =>
  Object.keys(changed).length + removed.length + Object.keys(previousCodes).length;
