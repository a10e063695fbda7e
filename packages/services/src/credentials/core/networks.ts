// The credential of a project may arrange the project's own networks. It joins a network that other projects can be in
// only if an admin has brought the project there. names.ts decides which names it may have in that network.
import type { ServiceView } from "@keelson/service-records/core";
import { isOwnNetwork, listNetworks, type Membership, type ServiceRecord } from "@keelson/service-records/schemas";

type Networked = Parameters<typeof listNetworks>[0];

const findMembership = ({ wanted }: ServiceRecord, network: Membership): Membership | undefined =>
  listNetworks(wanted).find(({ name }) => name === network.name);

/** Returns the networks of a service that other projects can be in. `others` are the services of those projects. */
export function listSharedNetworks(service: Networked, others: readonly ServiceRecord[]): Membership[] {
  return listNetworks(service).filter(
    (network) =>
      !isOwnNetwork(service.runtime.project, network) || others.some((other) => findMembership(other, network)),
  );
}

/** Returns the network that a credential may not deploy, or undefined. */
export function explainNetworks(
  candidate: Networked,
  { own, others }: { readonly own: readonly ServiceRecord[]; readonly others: readonly ServiceRecord[] },
): string | undefined {
  for (const network of listSharedNetworks(candidate, others)) {
    const isSame = (one: Membership | undefined) =>
      one !== undefined && one.isInternal === network.isInternal && one.isExternal === network.isExternal;
    if (!own.some((record) => isSame(findMembership(record, network))))
      return `the network ${network.name}, which other projects can share`;
  }
  return undefined;
}

/**
 * Returns the internal network of another project's service that a change would open, or undefined. A network is
 * internal only while one of its members declares that.
 *
 * @param settings undefined if the service is to be destroyed
 */
export function explainInternalNetworks(
  view: ServiceView,
  name: string,
  settings: Networked["settings"] | undefined,
): string | undefined {
  const record = view.listedService(name);
  // A one-off command only repeats the networks of its service.
  if (record === undefined || record.phase === "destroying" || record.isOneOff === true) return undefined;
  const others = view.listedServices().filter(({ wanted }) => wanted.runtime.project !== record.wanted.runtime.project);
  for (const network of listNetworks(record.wanted).filter(({ isInternal }) => isInternal)) {
    if (settings?.networks?.some((one) => one.name === network.name && one.isInternal)) continue;
    const memberships = others.map((other) => findMembership(other, network));
    if (memberships.some((one) => one !== undefined && one.isInternal !== true))
      return `the internal network ${network.name}, which confines a service of another project`;
  }
  return undefined;
}
