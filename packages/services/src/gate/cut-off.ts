// A deploy can change networks and remove services. Earlier code may then be cut off from those that it has worked with.
import { type Networked, ServiceError, type ServiceRecord, shareNetwork } from "@keelson/service-records/schemas";
import { findRelease, readOwn } from "../core/catalog.ts";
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

const isRunning = (record: ServiceRecord): boolean => !record.wanted.runtime.isJob && wantsReplicas(record);

function getsNewCode(record: ServiceRecord): boolean {
  const { wanted, good } = record;
  return good !== undefined && findCode(record, good.revision) !== findCode(record, wanted.revision);
}

/** A deploy without replicas prunes at once, although its code may still fail and be reverted. @throws ServiceError */
export function checkUntriedPruning(next: NextState): void {
  const orphans = next.listOrphans().map(({ name }) => name);
  for (const { name } of orphans.length === 0 ? [] : (next.consent.together ?? [])) {
    const { lastRun, wanted, mayRevert } = next.find(name) ?? {};
    if (lastRun === undefined || lastRun.revision === wanted?.revision || !mayRevert) continue;
    const release = findRelease(next.view, lastRun.runtime.project, lastRun.release ?? 0);
    const needed = readOwn(release?.services ?? {}, name)?.dependsOn ?? [];
    const orphan = needed.find((one) => orphans.includes(one) && isRunning(next.get(one)));
    if (orphan !== undefined)
      throw new ServiceError(
        `${name} has no replicas to try its new version, and the version that it would return to needs ${orphan}. Leave out --prune until ${name} has run, or destroy ${orphan} yourself`,
      );
  }
}
