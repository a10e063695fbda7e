// A controller has no user whom it could ask. It returns a service to an earlier spec only if the gate will accept that.
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { readPublished } from "../core/older-versions.ts";
import { isAlreadyOpen } from "../core/published-ports.ts";
import { explainMisfit } from "./fit.ts";

/** Returns why a service whose rollout has completed could not return to an earlier spec, or undefined if it could. */
export function explainNoWayBack(view: ServiceView, service: ServiceRecord, earlier: Spec): string | undefined {
  const open = readPublished(view, service.name, service.wanted);
  const closed =
    (open && earlier.published?.find((port) => !isAlreadyOpen(port, open))) ?? findOnlyWayIn(service, earlier);
  if (closed !== undefined) return `the earlier revision would open port ${closed.port} again`;
  const isMisfit = explainMisfit(view, service, earlier.revision) !== undefined;
  return isMisfit ? "the earlier revision may not understand the migrated data" : undefined;
}

/** Returns a port of an earlier spec that is closed now, if the service could not be reached without it. */
function findOnlyWayIn(service: ServiceRecord, { settings }: Spec): { port: number } | undefined {
  const { wanted, good = wanted, isRolledBack } = service;
  if (isRolledBack) return undefined;
  const present = [good, wanted].flatMap((spec) => spec.settings.listeners);
  const isOpen = ({ port, target }: (typeof present)[number]) =>
    present.some((one) => one.port === port || one.target === target);
  const isReachable = present.length + wanted.settings.hosts.length > 0;
  return isReachable && settings.hosts.length === 0 && !settings.listeners.some(isOpen)
    ? settings.listeners[0]
    : undefined;
}
