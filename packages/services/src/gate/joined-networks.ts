// A service that joins the network of another one answers at that one's hosts and ports, and relies on its lists. Their
// rollouts are separate, so the owner cannot wait for the new code before it opens something.
import { listEnclosing, resolveAccess } from "@keelson/proxy/core";
import { parseReplicaUnit, type ServiceRecord, type Ways } from "@keelson/service-records/schemas";
import { listStoredReleases, readOwn } from "../core/catalog.ts";
import { findRunningSpec } from "../core/progress.ts";
import { type Proposal, refusal } from "../core/proposal.ts";
import { isAlreadyOpen } from "../core/published-ports.ts";
import { findCode, findReleasedCode } from "../core/revisions.ts";
import { buildRules, formatPlace } from "../traffic/core/host-settings.ts";
import type { NextState } from "./next-state.ts";

/** Refuses to let earlier code answer where it has never been public. @throws ServiceError */
export function checkJoinedNetworks(next: NextState): void {
  if (next.consent.isForced === true) return;
  for (const proposal of next.proposals.values()) {
    const before = next.view.listedService(proposal.name);
    const running = before && findRunningSpec(before);
    const after = next.get(proposal.name);
    if (before === undefined || running === undefined || after.wanted.joinsNetwork !== true) continue;
    const present = findCode(before, running.revision);
    const wanted = findCode(after, after.wanted.revision);
    if (present === wanted || after.wanted.release === before.wanted.release) continue;
    for (const owner of listOwners(next, proposal)) {
      if (next.author === "deploy") checkDeploy(next, proposal, owner);
      else checkReturn(next, proposal, owner, wanted);
    }
  }
}

function listOwners(next: NextState, { options }: Proposal): ServiceRecord[] {
  const units = options.filter(({ name }) => name === "JoinsNamespaceOf").flatMap(({ value }) => value.split(/\s+/));
  return units.flatMap((unit) => next.find(parseReplicaUnit(unit)?.service ?? unit) ?? []);
}

/** @throws ServiceError */
function checkDeploy({ view }: NextState, proposal: Proposal, { name, wanted }: ServiceRecord): void {
  const present = view.listedService(name)?.wanted;
  if (present === undefined) return;
  const published = present.published && wanted.published?.find((one) => !isAlreadyOpen(one, present.published ?? []));
  const opened = findOpened(present.settings, wanted.settings) ?? (published && `port ${published.port}`);
  if (opened !== undefined)
    throw refusal(
      proposal,
      "",
      `the old version of ${proposal.name} would be public at ${opened}, because it shares the network of ${name}. Deploy its new version first, and change ${name} in a second deploy`,
    );
}

/** @throws ServiceError */
function checkReturn(next: NextState, proposal: Proposal, owner: ServiceRecord, code: string | undefined): void {
  const service = next.get(proposal.name);
  const release = listStoredReleases(next.view, proposal.runtime.project).findLast(
    ({ services }) => findReleasedCode(service, readOwn(services, service.name)) === code,
  );
  const earlier = release && readOwn(release.services, owner.name)?.settings;
  const opened = earlier && findOpened(earlier, owner.wanted.settings);
  if (opened !== undefined)
    throw refusal(
      proposal,
      "",
      `the earlier version of ${proposal.name} would be public at ${opened}, because it shares the network of ${owner.name}. Deploy the earlier files instead, or add --force`,
    );
}

/** Returns a path or a port that is open to everybody only in the second of two settings. */
function findOpened(earlier: Ways, later: Ways): string | undefined {
  const before = buildRules("", earlier);
  const after = buildRules("", later);
  const isPublic = (rules: typeof before, place: (typeof before)[number]) => {
    const { logins, allowedClients } = resolveAccess(rules, place);
    return logins === undefined && allowedClients === undefined;
  };
  // Another name for pages that were public opens nothing.
  const known = before.filter((rule) => isPublic(before, rule)).map(({ prefix }) => prefix);
  const served = before.filter((place) => listEnclosing(after, place).length > 0);
  const place = [...after, ...served].find((rule) => isPublic(after, rule) && !known.includes(rule.prefix));
  if (place !== undefined) return formatPlace(place);
  const listener = later.listeners.find(({ target }) => !earlier.listeners.some((one) => one.target === target));
  return listener && `port ${listener.port}`;
}
