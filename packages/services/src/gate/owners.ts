// The rule: a host name and a port have one owner. Only new conflicts count, so that a user can resolve older ones.

import type { ServiceRecord } from "@keelson/service-records/schemas";
import { listPossibleSpecs } from "../core/history.ts";
import { type Proposal, refusal } from "../core/proposal.ts";
import { listHostRules, listListenerRules } from "../traffic/core/host-rules.ts";
import { listMoves, nameHost, namePort } from "../traffic/core/moves.ts";
import { type Claim, claimHost, findClaim, giveUp, listClaims, listContested } from "./claims.ts";
import { checkHandover } from "./handover.ts";
import { checkIngressPorts } from "./ingress-ports.ts";
import { finishReplacements, noteMoves, reinstate, undoFailedMoves } from "./moves.ts";
import { type Difference, isLive, type NextState } from "./next-state.ts";

/**
 * Refuses a command that claims what another service has. A revert takes it back instead, and so does the rollback of a
 * service that has not handed it over yet.
 *
 * @throws ServiceError
 */
export function keepOneOwner(next: NextState): void {
  const proposals = [...next.proposals.values()];
  noteMoves(next);
  for (const { name } of next.listOrphans()) dropUnmetClaims(next, name, proposals);
  for (const orphan of next.listOrphans()) makeWay(next, orphan, proposals);
  if (next.author !== "deploy") undoFailedMoves(next);
  finishReplacements(next);

  // If two files of one command ask for the same thing, the error names the later one.
  const gains = next.listDifferences().toReversed().flatMap(listGains);
  const holders = gains.length === 0 ? new Map<string, Set<string>>() : listHolders(next);
  for (const { name, claim } of gains)
    for (const holder of holders.get(claim.subject) ?? [])
      if (holder !== name && !isReplacing(next.get(name), holder, claim.subject)) settle(next, claim, name, holder);

  if (proposals.length === 0) return;
  for (const proposal of proposals) checkWebPorts(next, proposal);
  const changes = proposals.map((proposal) => ({ proposal, record: next.get(proposal.name) }));
  checkIngressPorts(next.view, next.list(), changes);
}

/** Reports whether a service takes a subject from one that `--prune` destroys, which may keep it until then. */
const isReplacing = (receiver: ServiceRecord, orphan: string, subject: string): boolean =>
  listMoves(receiver).some((move) => move.isReplacing === true && move.from === orphan && move.subject === subject);

/** An orphan need not make way for a host or a port at which another service answers. */
function dropUnmetClaims(next: NextState, orphan: string, proposals: readonly Proposal[]): void {
  const contested = proposals.flatMap((proposal) => listContested(next.view, next.get(orphan), proposal));
  if (contested.length === 0) return;
  const records = next.view.listedServices();
  const hosts = listHostRules(records);
  const isForeign = ({ service }: { readonly service: string }) => service !== orphan;
  const taken = [
    ...hosts.filter(isForeign).map(nameHost),
    ...listListenerRules(records, hosts).filter(isForeign).map(namePort),
  ];
  for (const subject of contested) if (taken.includes(subject)) giveUp(next, orphan, subject, []);
}

/** Destroys an orphan that has to go before another service can start. @throws ServiceError */
function makeWay(next: NextState, orphan: ServiceRecord, proposals: readonly Proposal[]): void {
  let isInTheWay = false;
  for (const proposal of proposals) {
    const contested = listContested(next.view, orphan, proposal);
    const subject = contested.find((one) => !isReplacing(next.get(proposal.name), orphan.name, one));
    if (subject === undefined) continue;
    checkHandover(next, orphan.name, proposal, subject);
    isInTheWay = true;
  }
  if (isInTheWay) next.prune(orphan.name);
}

/** Returns what a service begins to ask for. */
function listGains({ name, before, after }: Difference): { name: string; claim: Claim }[] {
  if (!isLive(after) || (isLive(before) && before.wanted === after.wanted)) return [];
  const known = new Set(isLive(before) ? listClaims(name, before.wanted).map(({ subject }) => subject) : []);
  const gained = listClaims(name, after.wanted).filter(({ subject }) => !known.has(subject));
  return gained.map((claim) => ({ name, claim }));
}

/** Returns the services that have each subject, or may return to it. Within one command, it can move between services. */
function listHolders(next: NextState): Map<string, Set<string>> {
  const holders = new Map<string, Set<string>>();
  for (const record of next.list().filter(isLive)) {
    const specs = next.proposals.has(record.name) ? [record.wanted] : listPossibleSpecs(next.view, record);
    for (const { subject } of specs.flatMap((spec) => listClaims(record.name, spec)))
      holders.getOrInsert(subject, new Set()).add(record.name);
  }
  return holders;
}

/** Decides between a service that gains a subject, and one that has it. @throws ServiceError */
function settle(next: NextState, claim: Claim, claimant: string, holder: string): void {
  const { subject, setting } = claim;
  const { wanted } = next.get(holder);
  const isOnlyKept = wanted.amendments?.hosts.some((place) => claimHost(place).subject === subject) === true;
  if (isOnlyKept) return giveUp(next, holder, subject, []);
  const isTakenBack =
    next.author === "controller" || (next.author === "command" && stillAnswers(next, claimant, claim));
  if (!isTakenBack) {
    const proposal = next.proposals.get(claimant) ?? { name: claimant };
    const remedy = next.author === "command" ? `. Deploy the earlier files instead, or destroy ${holder} first` : "";
    throw refusal(proposal, setting, `conflicts with the service ${holder}, which has ${subject}${remedy}`);
  }
  const undone = listMoves(next.get(holder)).find((move) => move.subject === subject && move.from === claimant);
  if (undone !== undefined) reinstate(next, undone);
  // No service can give up its own name.
  const isOwnName = findClaim(holder, wanted, subject)?.setting === "";
  giveUp(next, isOwnName ? claimant : holder, subject);
}

/** Reports whether a service has not handed a subject over yet, because its own deploy has not completed. */
function stillAnswers({ view }: NextState, name: string, { subject }: Claim): boolean {
  const record = view.listedService(name);
  return isLive(record) && record.good !== undefined && findClaim(name, record.good, subject) !== undefined;
}

/** The ingress needs ports 80 and 443 as soon as any service has a host. @throws ServiceError */
function checkWebPorts(next: NextState, proposal: Proposal): void {
  const isWebPort = ({ port }: { readonly port: number }) => port === 80 || port === 443;
  const all = next.list().filter(isLive);
  const withHost = all.find(({ wanted }) => wanted.settings.hosts.length > 0);
  const onWebPort = all.find(({ wanted }) => wanted.settings.listeners.some(isWebPort));
  const listener = proposal.settings.listeners.find(isWebPort);
  if (listener !== undefined && withHost !== undefined) {
    const text = `is a port that the ingress uses, because ${withHost.name} has Host=`;
    throw refusal(proposal, `Listen=${listener.port}`, text);
  }
  if (proposal.settings.hosts.length > 0 && onWebPort !== undefined)
    throw refusal(proposal, "Host=", `needs ports 80 and 443, but ${onWebPort.name} uses one of them in Listen=`);
}
