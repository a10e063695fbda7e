// Checks the networks of a deploy against the rest of the cluster.
import { FEATURES, type Finding, WHOLE_CLUSTER } from "@keelson/fleet/internal";
import { DOMAIN } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { explainOutdated } from "@keelson/service-records/core";
import {
  dependsOnNetworks,
  isOwnNetwork,
  listNetworks,
  type ServiceRecord,
  shareNetwork,
} from "@keelson/service-records/schemas";
import { listQualifiedNames } from "../../core/names.ts";
import { type Proposed, refusal } from "../../core/proposal.ts";

/** `records` are all services after the deploy. @throws ServiceError */
export function checkNetworks(
  view: ServiceView,
  records: readonly ServiceRecord[],
  changes: readonly Proposed[],
): void {
  const all = records.map(({ wanted }) => wanted);
  if (all.every(({ settings }) => settings.networks === undefined)) return;
  const owners = Map.groupBy(
    all.flatMap((spec) => {
      const { project } = spec.runtime;
      return listNetworks(spec).flatMap((one) => (isOwnNetwork(project, one) ? { name: one.name, project } : []));
    }),
    ({ name }) => name,
  );
  const outdated = explainOutdated(view, "networks");
  for (const { proposal } of changes) {
    const { runtime, settings } = proposal;
    if (settings.networks !== undefined && runtime.network !== "bridge")
      throw refusal(proposal, "Networks=", "needs a container with a network of its own");
    if (outdated !== undefined && dependsOnNetworks(proposal, all)) throw refusal(proposal, "", outdated);
    // `shop_eu_default` can be a network of `shop` and of `shop_eu`. Neither has asked to share it.
    for (const { name } of listNetworks(proposal).filter((one) => isOwnNetwork(runtime.project, one))) {
      const rival = owners.get(name)?.find(({ project }) => project !== runtime.project);
      if (rival !== undefined)
        throw refusal(
          proposal,
          "",
          `the network ${name} belongs to the project ${rival.project}: choose another name, or mark it as external to join it`,
        );
    }
  }
}

/** A deploy of some services may separate them from others of their project, which are only waiting for the same networks. */
function warnOfCuts(view: ServiceView, { name, wanted }: ServiceRecord, named: readonly string[]): string[] {
  const before = view.get("service", name)?.wanted;
  if (before === undefined || (before.settings.networks ?? wanted.settings.networks) === undefined) return [];
  const lost = view
    .listedServices()
    .filter((other) => !named.includes(other.name) && other.wanted.runtime.project === wanted.runtime.project)
    .filter((other) => shareNetwork(before, other.wanted) && !shareNetwork(wanted, other.wanted))
    .map((other) => other.name);
  if (lost.length === 0) return [];
  return [
    `${name} no longer shares a network with ${lost.join(", ")}. If that is not what you want, deploy the whole project`,
  ];
}

/** Docker refuses an external network that does not exist. Here the first member creates it, so a wrong name would go unnoticed. */
function warnOfSolitude(view: ServiceView, { name, wanted }: ServiceRecord): string[] {
  const has = (record: ServiceRecord | undefined, network: string) =>
    record !== undefined && listNetworks(record.wanted).some((one) => one.name === network);
  const isOther = (other: ServiceRecord) => other.wanted.runtime.project !== wanted.runtime.project;
  return listNetworks(wanted)
    .filter((network) => network.isExternal === true && !has(view.get("service", name), network.name))
    .filter((network) => !view.listedServices().some((other) => isOther(other) && has(other, network.name)))
    .map(
      (network) =>
        `no other project is in the external network ${network.name} yet. Containers that Docker runs are not part of it`,
    );
}

/** The names with a dot that other members of a network have hide public domains, if an admin has deployed them. */
function warnOfDomains(view: ServiceView, { name, wanted }: ServiceRecord): string[] {
  if (wanted.settings.networks === undefined) return [];
  const before = view.get("service", name)?.wanted;
  const joined = view
    .listedServices()
    .filter((other) => other.wanted.runtime.project !== wanted.runtime.project && !other.wanted.runtime.isJob)
    .filter((other) => shareNetwork(wanted, other.wanted))
    .filter((other) => before === undefined || !shareNetwork(before, other.wanted));
  const warnings: string[] = [];
  for (const other of joined) {
    const shared = listNetworks(other.wanted).filter((one) =>
      listNetworks(wanted).some((own) => own.name === one.name),
    );
    const chosen = [...(other.wanted.settings.localNames ?? []), ...shared.flatMap(({ aliases = [] }) => aliases)];
    const qualified = listQualifiedNames(other.name, other.wanted);
    const dotted = [...chosen.filter((one) => one.includes(".")), ...qualified];
    const isApproved = (one: string) =>
      other.approvedNames?.includes(qualified.includes(one) ? `${one}.${DOMAIN}` : one) ?? true;
    // The first qualified name is that of the service itself, which the user expects.
    const shown = dotted.filter((one) => isApproved(one) && one !== qualified[0]).join(", ");
    const withheld = dotted.filter((one) => !isApproved(one)).join(", ");
    if (shown !== "") warnings.push(`in the containers of ${name}, ${shown} will lead to ${other.name}`);
    if (withheld !== "")
      warnings.push(
        `in the containers of ${name}, ${withheld} will not lead to ${other.name} until an admin deploys ${other.name}, because a project's credential has chosen them`,
      );
  }
  return warnings;
}

/** `named` are the services that the command deploys or leaves out on purpose. */
export function warnAboutNetworks(view: ServiceView, changes: readonly Proposed[], named: readonly string[]): string[] {
  const warnings = changes.flatMap(({ record }) => [
    ...warnOfCuts(view, record, named),
    ...warnOfSolitude(view, record),
    ...warnOfDomains(view, record),
  ]);
  return [...new Set(warnings)];
}

/** Returns a problem for each machine that has joined or returned with a version that ignores the networks in force. */
export function listNetworkFindings(view: ServiceView): Finding[] {
  const outdated = view.fleet.listOutdated("networks");
  const all = outdated.length === 0 ? [] : view.listedServices().map(({ wanted }) => wanted);
  const affected = all.find((spec) => spec.settings.networks !== undefined && dependsOnNetworks(spec, all));
  if (affected === undefined) return [];
  return outdated.map((id) => ({
    ...WHOLE_CLUSTER,
    type: "MachineOutdated",
    detail: `${id}/networks`,
    severity: "problem",
    message: `${view.nameOf(id)} does not separate the networks of ${affected.runtime.project}, because it has version ${view.fleet.versionOf(id)}; drain it, or upgrade it to ${FEATURES.networks.since} or later`,
  }));
}
