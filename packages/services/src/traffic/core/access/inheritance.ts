// The services of one file can protect each other's paths. This finds what a deploy of only some of them would open.
import {
  ACCESS_KINDS,
  type AccessKind,
  findGuard,
  type HostRule,
  listEnclosing,
  resolveAccess,
} from "@keelson/proxy/core";
import type { Ways } from "@keelson/service-records/schemas";
import { listPlaces } from "../host-rules.ts";
import { buildRules, formatPlace, isSamePlace } from "../host-settings.ts";
import { dropOpenList, isWider } from "./access-lists.ts";

/** Who reaches a service at a place in the cluster. The place is written as `HOST[/PREFIX]`. */
export interface DeployedPlace {
  readonly service: string;
  readonly place: string;
  readonly users?: readonly string[] | undefined;
  readonly networks?: readonly string[] | undefined;
}

/** A place at which a service would admit visitors whom its file refuses. */
export interface Gap {
  readonly service: string;
  readonly place: string;
  readonly kind: AccessKind;
  /** Whether the file gives the place to that service. Otherwise it gives it to `missing`. */
  readonly isOwn: boolean;
  /** Whether the cluster refuses some of those visitors now. */
  readonly isOpening: boolean;
  /** The service whose part of the file the cluster lacks. */
  readonly missing: string;
}

function toRule({ service, place, users, networks }: DeployedPlace): HostRule {
  const [host = place] = place.split("/");
  const logins = users?.map((user) => ({ user, hash: "" }));
  return { service, host, prefix: place.slice(host.length), logins, allowedClients: networks, lifts: ACCESS_KINDS };
}

/** The cluster reports the names of users, but not their passwords. */
const withoutPasswords = (rule: HostRule): HostRule => ({
  ...rule,
  logins: rule.logins?.map(({ user }) => ({ user, hash: "" })),
});

/** Compares the whole file with the cluster as it would be after a deploy of the `sent` services. */
export function listGaps(
  file: ReadonlyMap<string, Ways>,
  sent: readonly string[],
  deployed: readonly DeployedPlace[],
): Gap[] {
  const isSent = ({ service }: HostRule) => sent.includes(service);
  const whole = [...file].flatMap(([name, settings]) => buildRules(name, settings)).map(withoutPasswords);
  const own = whole.filter(isSent);
  const present = deployed.map(toRule);
  const staying = present.filter((rule) => !isSent(rule) && !own.some((one) => isSamePlace(one, rule)));
  const coming = [...own, ...staying];

  const gaps: Gap[] = [];
  for (const place of listPlaces(whole)) {
    const [owner] = listEnclosing(coming, place);
    const [meant] = listEnclosing(whole, place);
    if (owner === undefined || meant === undefined || !isSent(owner) || owner.redirect !== undefined) continue;
    const access = resolveAccess(coming, place);
    const limit = dropOpenList(resolveAccess(whole, place));
    const isOwn = meant.service === owner.service;
    const answersNow = listEnclosing(present, place)[0]?.service === owner.service;
    for (const kind of ACCESS_KINDS.filter((one) => isWider(access, limit, one))) {
      const missing = isOwn ? findGuard(whole, place, kind) : meant;
      const isOpening = isWider(access, resolveAccess(present, place), kind);
      // A path that the service is going to give up may stay as open as it is.
      const isUnchanged = !isOwn && answersNow && !isOpening;
      if (missing === undefined || isSent(missing) || isUnchanged) continue;
      gaps.push({
        service: owner.service,
        place: formatPlace(place),
        kind,
        isOwn,
        isOpening,
        missing: missing.service,
      });
    }
  }
  return gaps;
}
