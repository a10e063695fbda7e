// A deploy can change networks. Earlier code may then be cut off from the services that it has worked with.
import { type Networked, ServiceError, type ServiceRecord, shareNetwork } from "@keelson/service-records/schemas";
import { findDependencies } from "../core/dependencies.ts";
import { listMembers } from "../core/history.ts";
import { wantsReplicas } from "../core/progress.ts";
import { findCode } from "../core/revisions.ts";
import type { NextState, Requested } from "./next-state.ts";

/** Refuses a command that would start such code, and a deploy whose failure would leave it running. @throws ServiceError */
export function checkNotCutOff(next: NextState): void {
  if (next.author === "command") checkReturn(next);
  if (next.author === "deploy") checkWayBack(next);
}

/** Returns a peer that a service needs and loses. If it loses all of them, it is taken to need the first. */
function findLostPeer(
  peers: readonly string[],
  dependsOn: readonly string[],
  isCut: (peer: string) => boolean,
): string | undefined {
  const cut = peers.filter(isCut);
  return cut.find((peer) => dependsOn.includes(peer)) ?? (cut.length === peers.length ? cut[0] : undefined);
}

function checkReturn(next: NextState): void {
  const all = (next.consent.together ?? []).filter(({ name }) => next.find(name) !== undefined);
  for (const service of all) {
    const { name, dependsOn = [] } = service;
    const { wanted } = next.get(name);
    const isPeer = (other: Requested) => other !== service && shareNetwork(service, other);
    const peers = all.filter(isPeer).map((other) => other.name);
    const lost = findLostPeer(peers, dependsOn, (peer) => !shareNetwork(wanted, next.get(peer).wanted));
    if (lost === undefined) continue;
    if (dependsOn.includes(lost) || wanted.amendments?.kept.includes("networks") === true)
      throw new ServiceError(
        `${name} would share no network with ${lost}, because only a deploy changes networks. Deploy the earlier files instead`,
      );
  }
}

function checkWayBack(next: NextState): void {
  const deployed = [...next.proposals.keys()].map((name) => next.get(name));
  if (!deployed.some(({ mayRevert }) => mayRevert)) return;
  // A large deploy takes several transactions, so the state may not have all of its networks yet.
  const readWanted = (name: string): Networked =>
    next.consent.together?.find((one) => one.name === name) ?? next.get(name).wanted;
  for (const { name } of [...deployed.filter(getsNewCode), ...next.listOrphans()]) {
    const present = next.view.listedService(name);
    if (present?.good === undefined || !isRunning(present)) continue;
    const { wanted } = present;
    const isPeer = (other: ServiceRecord) =>
      other.name !== name && isRunning(other) && shareNetwork(wanted, other.wanted);
    const peers = listMembers(next.view, wanted.runtime.project)
      .filter(isPeer)
      .map((other) => other.name);
    const isCut = (peer: string) => !shareNetwork(readWanted(name), readWanted(peer));
    const lost = findLostPeer(peers, findDependencies(next.view, name) ?? [], isCut);
    if (lost !== undefined)
      throw new ServiceError(
        `if this deploy fails, the running version of ${name} cannot reach ${lost}, because they would share no network. Keep them in a common network until the new version runs, or add --no-revert to accept the risk`,
      );
  }
}

export const isRunning = (record: ServiceRecord): boolean => !record.wanted.runtime.isJob && wantsReplicas(record);

export function getsNewCode(record: ServiceRecord): boolean {
  const { wanted, good } = record;
  return good !== undefined && findCode(record, good.revision) !== findCode(record, wanted.revision);
}
