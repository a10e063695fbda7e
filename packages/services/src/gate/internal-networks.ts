// A network is internal while one of its members declares that. The others must not reach the internet merely because
// the declaring service has left.
import { listNetworks, type ServiceRecord, type Spec } from "@keelson/service-records/schemas";
import { refusal } from "../core/proposal.ts";
import { amend, amendBoth } from "./amendments.ts";
import { type Difference, isLive, type NextState } from "./next-state.ts";

/** Keeps a network internal for its other members when the last service that declares it goes. @throws ServiceError */
export function keepNetworksInternal(next: NextState, differences: readonly Difference[]): void {
  for (const { before, after } of differences) {
    if (!isLive(before)) continue;
    const remaining = isLive(after) ? listNetworks(after.wanted).map(({ name }) => name) : [];
    const left = listInternal([before]).filter((name) => !remaining.includes(name));
    if (left.length > 0) passOn(next, before, left);
  }
  if (next.author !== "deploy") return;
  checkHeirs(next);
  checkListeners(next);
}

function listInternal(records: readonly ServiceRecord[]): string[] {
  const memberships = records.flatMap(({ wanted }) => listNetworks(wanted));
  return memberships.filter(({ isInternal }) => isInternal).map(({ name }) => name);
}

function passOn(next: NextState, leaver: ServiceRecord, declared: readonly string[]): void {
  const staying = next.list().filter(isLive);
  const stillInternal = listInternal(staying);
  const abandoned = declared.filter((network) => !stillInternal.includes(network));
  for (const record of staying) {
    const isDeployed = isInDeploy(next, record, leaver);
    const amended = amendBoth(record, (spec) => declareInternal(spec, abandoned, isDeployed));
    if (amended !== record) next.put(amended);
  }
}

/** Reports whether the deploy that takes a service away has also applied another one's file. */
function isInDeploy(next: NextState, { name, wanted }: ServiceRecord, leaver: ServiceRecord): boolean {
  if (next.author === "deploy") return next.consent.together?.some((one) => one.name === name) === true;
  // The controller prunes the orphans when the deploy has succeeded.
  return next.author === "controller" && wanted.runtime.project === leaver.wanted.runtime.project;
}

/** If a service has just been deployed, its file decides about the networks that it defines itself. */
function declareInternal(spec: Spec, names: readonly string[], isDeployed: boolean): Spec {
  const joined = listNetworks(spec).filter(
    ({ name, isExternal }) => names.includes(name) && (isExternal || !isDeployed),
  );
  if (joined.length === 0) return spec;
  const networks = listNetworks(spec).map((one) =>
    joined.includes(one) ? { ...one, isInternal: true as const } : one,
  );
  return amend(spec, { ...spec.settings, networks }, { kept: ["networks"] });
}

/** A file that only joins a network does not say that it should be opened. @throws ServiceError */
function checkHeirs(next: NextState): void {
  for (const proposal of next.proposals.values()) {
    const present = next.view.listedService(proposal.name);
    if (!isLive(present)) continue;
    const confining = listNetworks(present.wanted).filter(({ isInternal, isExternal }) => isInternal && isExternal);
    for (const { name } of confining) {
      const isJoined = listNetworks(proposal).some((one) => one.name === name && one.isExternal && !one.isInternal);
      if (!isJoined || isDefined(next, name)) continue;
      throw refusal(
        proposal,
        "",
        `the internal network ${name} would be opened, because the project that defined it has gone. Define the network in this file instead of joining it as external, with or without internal: true`,
      );
    }
  }
}

/** Docker publishes no port of a confined container, but a file does not show that an external network is internal. */
function checkListeners(next: NextState): void {
  for (const proposal of next.proposals.values()) {
    const { runtime, settings } = proposal;
    const port = settings.listeners[0]?.port;
    if (runtime.compose === undefined || port === undefined || settings.networks === undefined) continue;
    const internal = listInternal(next.list().filter(isLive));
    if (!settings.networks.every(({ name }) => internal.includes(name))) continue;
    throw refusal(
      proposal,
      "Listen=",
      `would open port ${port}, which Docker keeps closed because all networks of the service are internal. Remove the port, or add a network that is not internal`,
    );
  }
}

/** Reports whether any service says what kind of network it is. */
function isDefined(next: NextState, network: string): boolean {
  const memberships = next
    .list()
    .filter(isLive)
    .flatMap(({ wanted }) => listNetworks(wanted));
  return memberships.some(({ name, isExternal, isInternal }) => name === network && (isInternal || !isExternal));
}
