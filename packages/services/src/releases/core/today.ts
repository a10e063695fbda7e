// A rollback and a restore bring back code and its settings. Whatever is kept beside those stays as it is today.

import { listEnclosing, resolveAccess } from "@keelson/proxy/core";
import { isReadable, readContainerFacts, type ServiceView } from "@keelson/service-records/core";
import {
  contentsOf,
  type Exposure,
  type PublishedPort,
  ServiceError,
  type ServiceRecord,
  Settings,
  type Spec,
  specsOf,
} from "@keelson/service-records/schemas";
import { isPartOf } from "../../core/catalog.ts";
import { listPrerequisites } from "../../core/dependencies.ts";
import { type Proposal, refusal } from "../../core/proposal.ts";
import { formatPortWord, isAlreadyOpen, parsePortWord } from "../../core/published-ports.ts";
import { hasRun, isMigration } from "../../core/revisions.ts";
import { mergeCopies, NO_AMENDMENTS } from "../../gate/amendments.ts";
import { claimHost } from "../../gate/claims.ts";
import { guardPlace, recallExposure } from "../../gate/exposure.ts";
import { findLastExposure } from "../../gate/returning.ts";
import { keepSpelling } from "../../traffic/core/access/spelling.ts";
import { listHostRules } from "../../traffic/core/host-rules.ts";
import { buildRules, isSamePlace } from "../../traffic/core/host-settings.ts";
import { findPruned, listReplaced } from "./creation.ts";
import { listYielded, moveToHosts } from "./earlier-settings.ts";
import { findPutAside } from "./fallback.ts";
import type { Peers } from "./revealed-pages.ts";
import { hashUnitFile } from "./spec.ts";

/** Returns an earlier state of a service with today's secrets, replicas, host names and ports. @throws ServiceError */
export function adaptToToday(view: ServiceView, earlier: Proposal, peers: Peers): Proposal {
  const { name, runtime } = earlier;
  // A controller of version 0.5.0 does not keep the files of pruned services.
  if (contentsOf({ ...runtime, secrets: [] }).some((id) => view.get("content", id) === undefined))
    throw new ServiceError(`the cluster no longer has the files of ${name}: deploy the earlier files instead`);
  return keepPlace(view, refreshSecrets(view, earlier), peers);
}

/** Returns an earlier state of a service with today's replicas, host names and published ports. */
export const keepPlace = (view: ServiceView, earlier: Proposal, peers: Peers = [earlier]): Proposal =>
  keepPublishedPorts(view, keepHostsAndReplicas(view, earlier, peers), peers);

/** Returns the id of the current value of a secret. @throws ServiceError */
export function findSecretContent(
  view: ServiceView,
  user: Pick<Proposal, "name" | "places">,
  name: string,
  setting = `the secret ${name}`,
): string {
  const content = view.get("secret", name)?.content;
  if (content !== undefined && isReadable(view, content)) return content;
  const problem = content === undefined ? "does not exist" : "cannot be decrypted because its key is lost";
  throw refusal(user, setting, `${problem}: fleetctl secret set ${name} < FILE`);
}

/** Gives a stored revision today's secrets. @throws ServiceError */
export function refreshSecrets(view: ServiceView, proposal: Proposal): Proposal {
  const secrets = proposal.runtime.secrets.map(({ name }) => ({
    name,
    content: findSecretContent(view, proposal, name),
  }));
  return { ...proposal, runtime: { ...proposal.runtime, secrets } };
}

/** Gives a stored revision today's secrets, unless one of them is gone or a migration would run again. */
export function renewSecrets(view: ServiceView, stored: Proposal): Proposal {
  const contents = stored.runtime.secrets.map(({ name }) => view.get("secret", name)?.content);
  const areReadable = contents.every((content) => content !== undefined && isReadable(view, content));
  return areReadable && !isMigration(stored) ? refreshSecrets(view, stored) : stored;
}

/**
 * A revert returns to the earlier values of secrets, and today's follow when it has ended. Returns a stored revision
 * with those, for a command that comes first. It stays as it is if they have already failed.
 */
export function renewRevertedSecrets(view: ServiceView, stored: Proposal): Proposal {
  const record = view.listedService(stored.name);
  if (record?.isReverted !== true || awaitsSecrets(view, record)) return stored;
  const renewed = renewSecrets(view, stored);
  return hasFailedWith(record, renewed) ? stored : renewed;
}

/** Reports whether a service shares a secret with one that it needs, such as its database, which lacks today's value. */
export function awaitsSecrets(view: ServiceView, { name, wanted }: ServiceRecord): boolean {
  const needed = listPrerequisites(view, name).flatMap((other) => view.listedService(other) ?? []);
  const specs = needed.flatMap(specsOf).filter(({ runtime }) => !runtime.isJob);
  const outdated = specs
    .flatMap(({ runtime }) => runtime.secrets)
    .filter((secret) => view.get("secret", secret.name)?.content !== secret.content);
  return outdated.some((secret) => wanted.runtime.secrets.some((own) => own.name === secret.name));
}

/** Reports whether a rollout of the same revision with the same secrets has failed. */
export function hasFailedWith({ history }: ServiceRecord, proposal: Proposal): boolean {
  const hash = hashUnitFile(proposal);
  return history.some((entry) => entry.hash === hash && entry.outcome === "failed");
}

function keepHostsAndReplicas(view: ServiceView, earlier: Proposal, peers: Peers): Proposal {
  const { name, runtime } = earlier;
  const service = view.listedService(name);
  if (service === undefined || !isPartOf(service, runtime.project))
    return keepLastHosts(view, keepLastReplicas(view, earlier, peers), peers);
  // The hosts that an unfinished or untried deploy adds or removes are not today's yet.
  const { wanted, good = wanted } = service;
  // If the earlier code is untried as well, it has no claim to the hosts of what has last run.
  const isUntried = earlier.code !== undefined && !hasRun(service, earlier.code);
  const lastRun = isUntried ? undefined : findPutAside(view, service);
  const { settings: present, amendments } = lastRun ?? (good.release === wanted.release ? wanted : good);
  const others = listHostRules(view.listedServices()).filter((rule) => rule.service !== name);
  const backup = chooseBackup(earlier.settings.backup, present.backup);
  const moved = { ...moveToHosts(earlier.settings, present, others), replicas: wanted.settings.replicas, backup };
  // The schema puts the fields into the order in which settings are compared.
  const settings = Settings.parse(keepSpelling(name, moved, present, others));
  const hosts =
    amendments?.hosts.filter((place) => !earlier.settings.hosts.some((one) => isSamePlace(one, place))) ?? [];
  // A later service may be a gateway with a login of its own. Even if a restore destroys it, its hosts do not return.
  const ofLater = others.filter((rule) => !peers.some((peer) => peer.name === rule.service));
  const moves = earlier.settings.hosts.filter((place) => ofLater.some((rule) => isSamePlace(rule, place)));
  const untried = lastRun ? wanted.settings.hosts.filter((one) => listEnclosing(settings.hosts, one).length === 0) : [];
  const closed = [...moves, ...untried].map((place) => claimHost(place).subject);
  const copied = mergeCopies(amendments?.copied, earlier.amendments?.copied);
  const limits = [...(listYielded(earlier.settings, settings) ?? []), ...(lastRun ? listLimits(lastRun) : [])];
  const yielded = limits.length === 0 ? undefined : limits;
  const isAmended = hosts.length + closed.length > 0 || (copied ?? yielded) !== undefined;
  const noted = { ...(earlier.amendments ?? NO_AMENDMENTS), hosts, closed, copied, yielded };
  return { ...earlier, settings, amendments: isAmended ? noted : undefined };
}

/** Only a deploy turns backups off. Without a setting, named volumes have backups and paths of the host do not. */
function chooseBackup(earlier: Settings["backup"], present: Settings["backup"]): Settings["backup"] {
  if (present !== undefined && present !== false) return present;
  return earlier === false ? present : earlier;
}

/** Earlier code may be unable to write a log, so `BackupLog=` cannot stay as `Backup=` does. Returns the warning about that. */
export function describeEndOfLog(view: ServiceView, { name, settings }: Pick<Proposal, "name" | "settings">): string[] {
  const present = view.listedService(name)?.good?.settings.backupLog;
  if (present === undefined || settings.backupLog !== undefined) return [];
  return [
    `${name} had no BackupLog= then, so a disaster will lose everything since its last backup until you deploy that setting again`,
  ];
}

/** Returns the lists with which code has last run. An untried deploy has lifted them only for its own code. */
function listLimits({ settings, amendments }: Spec): Exposure["hosts"] {
  const own = buildRules("", settings);
  const limits = own.map((rule) => guardPlace(rule, resolveAccess(own, rule)));
  const all = [...(amendments?.yielded ?? []), ...limits];
  return all.some(({ logins, allowedClients }) => (logins ?? allowedClients) !== undefined) ? all : [];
}

/** A service may have been scaled to 0 only to make way for its successor, whose replicas it then takes over. */
function keepLastReplicas(view: ServiceView, earlier: Proposal, peers: Peers): Proposal {
  const last = findPruned(view, earlier)?.wanted.settings.replicas ?? earlier.settings.replicas;
  const ofSuccessors = listReplaced(view, earlier, peers).map(({ wanted }) => wanted.settings.replicas);
  const replicas = last > 0 ? last : Math.max(0, ...ofSuccessors);
  return { ...earlier, settings: { ...earlier.settings, replicas } };
}

/**
 * Gives a service that returns the hosts and paths that it had last, except for later ones that another service has
 * or gets.
 */
function keepLastHosts(view: ServiceView, earlier: Proposal, peers: Peers): Proposal {
  const { name, runtime, settings } = earlier;
  const last = recallExposure(view, runtime.project, name);
  if (last === undefined) return earlier;
  const inForce = listHostRules(view.listedServices()).filter((rule) => rule.service !== name);
  const others = [...inForce, ...peers.flatMap((peer) => peer.settings.hosts)];
  const isIn = (places: Settings["hosts"], place: Settings["hosts"][number]) =>
    places.some((one) => isSamePlace(one, place));
  const places = last.hosts.map(({ host, prefix }) => ({ host, prefix }));
  const hosts = places.filter((place) => isIn(settings.hosts, place) || !isIn(others, place));
  const lost = settings.hosts.filter((place) => listEnclosing(hosts, place).length === 0);
  if (lost.length === 0 && hosts.every((place) => isIn(settings.hosts, place))) return earlier;
  const redirects = last.redirects?.filter(({ scope }) => scope === undefined || isIn(hosts, scope));
  const present = { ...settings, hosts, redirects, stripPrefixes: last.stripPrefixes };
  return {
    ...earlier,
    settings: Settings.parse(moveToHosts(settings, present, inForce)),
    amendments: { ...NO_AMENDMENTS, ...earlier.amendments, closed: lost.map((place) => claimHost(place).subject) },
  };
}

/** Removes the ports that are closed now from the container's command. One that was renumbered keeps its present number. */
function keepPublishedPorts(view: ServiceView, earlier: Proposal, peers: Peers): Proposal {
  const { container, amendments = NO_AMENDMENTS } = earlier;
  const open = findLastExposure(view, earlier, peers)?.published;
  if (container === undefined || open === undefined) return earlier;
  const ports = container.words.map(({ raw }) => parsePortWord(raw)).filter((port) => port !== undefined);
  const closed = ports.filter((port) => !isAlreadyOpen(port, open));
  if (closed.length === 0) return earlier;

  const isRenumbered = (one: PublishedPort): one is Required<PublishedPort> =>
    closed.some(({ target }) => target === one.target) && !ports.some(({ port }) => port === one.port);
  // Earlier code that was published on one address gets no others.
  const keepAddress = (one: Required<PublishedPort>) => {
    const earlier = closed.find(({ target }) => target === one.target)?.port;
    const address = one.port.includes(":") ? undefined : earlier?.match(/.*:/)?.[0];
    return address === undefined ? one : { ...one, port: address + one.port };
  };
  const renumbered = new Set(open.filter(isRenumbered).map(keepAddress).map(formatPortWord));
  const isClosed = (word: string) => closed.some(({ port }) => port === parsePortWord(word)?.port);
  const words = container.words.map(({ raw }) => raw);
  const command = container.command.length === 0 ? [] : ["--", ...container.command];
  const replaced = words.toSpliced(words.findIndex(isClosed), 0, ...renumbered).filter((word) => !isClosed(word));
  const value = [...replaced, ...command].join(" ");
  const options = earlier.options.map((option, line) => (line === container.line ? { ...option, value } : option));
  const subjects = closed.map(({ port }) => `port ${port.replace("/tcp", "")}`);
  const noted = { ...amendments, closed: [...amendments.closed, ...subjects] };
  return { ...earlier, options, container: readContainerFacts(options), amendments: noted };
}
