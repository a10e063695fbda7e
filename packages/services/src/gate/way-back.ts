// A controller has no user whom it could ask. It returns a service to an earlier spec only if the gate will accept that.
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord, Spec } from "@keelson/service-records/schemas";
import { readPublished } from "../core/older-versions.ts";
import { isAlreadyOpen } from "../core/published-ports.ts";
import { explainMisfit } from "./fit.ts";
import {
  combinePorts,
  describeWiderNetwork,
  findHiddenTarget,
  hasPort,
  hasTarget,
  hasUnknownPorts,
  listDeclaredPorts,
  listOpenPorts,
  listTargets,
  losesPort,
  losesTarget,
  type OpenPort,
  readNetworkMode,
} from "./open-ports.ts";

/** Returns why a service whose rollout has completed could not return to an earlier spec, or undefined if it could. */
export function explainNoWayBack(view: ServiceView, service: ServiceRecord, earlier: Spec): string | undefined {
  const open = readPublished(view, service.name, service.wanted);
  const closed =
    (open && earlier.published?.find((port) => !isAlreadyOpen(port, open))) ?? findNeededPort(view, service, earlier);
  if (closed !== undefined) return `the earlier revision would open port ${closed.port} again`;
  const widening = describeWiderNetwork(earlier, [readNetworkMode(service.wanted)]);
  if (widening !== undefined) return `the earlier revision would ${widening}`;
  const isMisfit = explainMisfit(view, service, earlier.revision) !== undefined;
  return isMisfit ? "the earlier revision may not understand the migrated data" : undefined;
}

/** Returns a port of an earlier spec that the gate would keep closed, although visitors could not do without it. */
function findNeededPort(view: ServiceView, service: ServiceRecord, earlier: Spec): OpenPort | undefined {
  const { name, wanted, good = wanted, isRolledBack } = service;
  if (isRolledBack) return undefined;
  const present = [good, wanted].flatMap((spec) => listOpenPorts(view, name, spec));
  const ports = listOpenPorts(view, name, earlier);
  const targets = [good, wanted].flatMap((spec) => listTargets(view, name, spec));
  const hidden = findHiddenTarget(listTargets(view, name, earlier), targets, listDeclaredPorts(wanted.runtime));
  if (hidden !== undefined) return hidden;

  const listening = combinePorts([...good.settings.listeners, ...wanted.settings.listeners]);
  const listeners = combinePorts(earlier.settings.listeners);
  const staying = listening.filter((one) => hasPort(listeners, one) || hasTarget(listeners, one));
  const result = [
    ...staying,
    ...listeners.filter((one) => hasPort(staying, one)),
    ...combinePorts([], earlier.published),
  ];
  const isReachable = present.length + wanted.settings.hosts.length > 0 || hasUnknownPorts(wanted);
  if (isReachable && result.length + earlier.settings.hosts.length === 0) return ports[0];
  return ports.find((one) => losesPort(one, present, result) || losesTarget(one, present, result));
}
