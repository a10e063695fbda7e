// A revert keeps open what its deploy was to close, since visitors are using it. That does not hold if the earlier version
// has no replica, for example because the user has stopped it to close a hole. A revert would then open that again.
import { listEnclosing } from "@keelson/proxy/core";
import { replicaInfo } from "@keelson/service-records/core";
import type { ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { readPublished } from "../core/older-versions.ts";
import { isAlreadyOpen } from "../core/published-ports.ts";
import { instancesOf } from "../core/units.ts";
import type { NextState } from "./next-state.ts";

/** Lets the deploy of such a service pause if it fails. */
export function keepWaysClosed(next: NextState): void {
  for (const name of next.proposals.keys()) {
    const record = next.get(name);
    const { phase, good, served = good } = record;
    if (phase !== "deploying" || served === undefined || !isDown(next, name, served)) continue;
    if (closesWay(next, record, served)) next.update(name, { mayRevert: false });
  }
}

/** A service stays down if the deploy that has lifted its stop is paused. */
function isDown({ view }: NextState, name: string, { revision }: Spec): boolean {
  const present = view.listedService(name);
  if (present?.isStopped === true) return true;
  const hasReplica = [...instancesOf(view, name)].some(({ options }) => replicaInfo(options)?.revision === revision);
  return present?.phase === "paused" && !hasReplica;
}

/** Reports whether an earlier spec has a host or a port that no service is to have any more. */
function closesWay(next: NextState, { name, wanted }: ServiceRecord, earlier: Spec): boolean {
  const all = next.list().map((record) => record.wanted.settings);
  const hosts = all.flatMap((settings) => settings.hosts);
  const ports = all.flatMap(({ listeners }) => listeners.map(({ port }) => port));
  const published = readPublished(next.view, name, earlier) ?? [];
  return (
    earlier.settings.hosts.some((place) => listEnclosing(hosts, place).length === 0) ||
    earlier.settings.listeners.some(({ port }) => !ports.includes(port)) ||
    published.some((port) => !isAlreadyOpen(port, wanted.published ?? []))
  );
}
