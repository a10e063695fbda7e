import { hashOptions, isInstance, parseUnitName, REPLICA_SECTION, type UnitOption } from "@keelson/unit";
import { ApiError } from "../errors.ts";
import type { UnitRecord } from "../registry/records.ts";
import type { RegistryView } from "../registry/view.ts";
import type { ApiRequest, FleetAction, Rights } from "./http.ts";

/** The rights of every client of an API without `ApiAccess`. */
export const ALL_RIGHTS: Rights = () => undefined;

/** Instances are put into command lines by `%i` and `%I`, where an escape such as `\x3b` would be new text. */
const PLAIN_INSTANCE = /^[^@]+@[A-Za-z0-9][\w.:-]*$/;

/** @throws ApiError 403 */
export function demand({ rights }: Pick<ApiRequest, "rights">, action: FleetAction): void {
  const why = rights(action);
  if (why !== undefined) throw new ApiError(403, why);
}

/** Returns what every client may see of a unit file: where it may run, and whether it is a replica. The rest may have passwords. */
export function publicOptions(options: readonly UnitOption[]): UnitOption[] {
  return options.filter(
    ({ section, name }) =>
      section === "X-Fleet" || (section === REPLICA_SECTION && (name === "FleetRevision" || name === "Job")),
  );
}

/** Returns the template of an instance that a client may create and destroy without bringing in text. */
export function templateOf(view: RegistryView, name: string): UnitRecord | undefined {
  const info = parseUnitName(name);
  return isInstance(info) && PLAIN_INSTANCE.test(name) ? view.unit(info.template ?? "") : undefined;
}

/** Reports whether options are those of a unit, whole or as far as they were shown. */
export function isTextOf(unit: UnitRecord, options: readonly UnitOption[]): boolean {
  const hash = hashOptions(options);
  return hash === unit.hash || hash === hashOptions(publicOptions(unit.options));
}
