// After a rollback or a restore, the earlier ports stay closed and the present ones go. That can lock out all visitors.
import type { ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import type { Proposal } from "../../core/proposal.ts";
import { parsePortWord } from "../../core/published-ports.ts";
import { isLive } from "../../gate/next-state.ts";
import {
  combinePorts,
  hasUnknownPorts,
  listOpenPorts,
  losesPort,
  losesTarget,
  type OpenPort,
} from "../../gate/open-ports.ts";

type Earlier = Pick<Proposal, "name" | "runtime" | "settings" | "container">;

/**
 * Says how a service would lose a port that it has both now and in an earlier state, or its last way in.
 *
 * @param result the services as the return to that state would leave them
 */
export function explainLostWayIn(
  view: ServiceView,
  { name, runtime, settings, container }: Earlier,
  result: readonly ServiceRecord[],
): string | undefined {
  const published = container?.words.flatMap(({ raw }) => parsePortWord(raw) ?? []);
  const ports = combinePorts(settings.listeners, published);
  const isMember = (record: ServiceRecord) => isLive(record) && record.wanted.runtime.project === runtime.project;
  const before = view.listedServices().filter(isMember);
  const after = result.filter(isMember);
  const ownBefore = before.filter((record) => record.name === name);
  const ownAfter = after.filter((record) => record.name === name);
  const listPorts = (records: readonly ServiceRecord[]) =>
    records.flatMap((record) => listOpenPorts(view, record.name, record.wanted));

  // A port may have moved to another service of the project, or may have got another number.
  const isClosing = (one: OpenPort) => losesPort(one, listPorts(before), listPorts(after));
  const isCutOff = (one: OpenPort) => losesTarget(one, listPorts(ownBefore), listPorts(ownAfter));
  const lost = ports.find((one) => isClosing(one) || isCutOff(one));
  if (lost !== undefined)
    return `port ${lost.port} would be closed, because only a deploy can open it for the earlier version of ${name}`;

  const isReachable = (records: readonly ServiceRecord[]) =>
    listPorts(records).length > 0 ||
    records.some(({ wanted }) => wanted.settings.hosts.length > 0 || hasUnknownPorts(wanted));
  const wayIn = ports[0] === undefined ? settings.hosts[0]?.host : `port ${ports[0].port}`;
  if (wayIn === undefined || !isReachable(ownBefore) || isReachable(ownAfter)) return undefined;
  return `${name} would have no port left, because only a deploy can open ${wayIn} again`;
}
