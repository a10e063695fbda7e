// The traffic that reaches a replica only on its own machine: UDP by the name of its service, and IPv6 on its published ports.
import { locateReplica, type ProxiedService, type Relay, type Table } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit, replicaUnit, type ServiceRecord } from "@keelson/service-records/schemas";
import type { MachineId, UnitName } from "@keelson/types";
import { instancesOf } from "../../core/units.ts";

type LocalReplicas = ReadonlyMap<UnitName, { readonly address: string; readonly usesUdp?: boolean }>;

/** Returns where datagrams go. Most containers use no UDP, and their starts should not have to change the packet filter. */
export function listUdpRoutes(service: ProxiedService, replicas: LocalReplicas): ProxiedService["udpRoutes"] {
  const users = service.slots.flatMap((slot, i) => {
    const replica = replicas.get(replicaUnit(service.name, i));
    return replica?.usesUdp === true ? { slot, address: locateReplica(service, i), container: replica.address } : [];
  });
  if (users.length === 0) return undefined;
  const serving = users.find(({ slot }) => slot.local) ?? users.find(({ slot }) => slot.fallback?.local);
  return [
    ...(serving === undefined ? [] : [{ address: service.address, container: serving.container }]),
    ...users.flatMap(({ address, container }) => (address === undefined ? [] : { address, container })),
  ];
}

/** A new port waits for the end of its rollout, so that it never leads to the old version. */
function listOpenIpv6Ports({ wanted, good = wanted }: ServiceRecord) {
  const { ipv6Ports = [] } = wanted.settings;
  const earlier = good.settings.ipv6Ports ?? [];
  return ipv6Ports.filter(({ port, target }) => earlier.some((one) => one.port === port && one.target === target));
}

/** Returns the ports of `PublishIPv6=` for the replicas that are scheduled to this machine. Those of the ingress come first. */
export function listRelays(
  view: ServiceView,
  records: readonly ServiceRecord[],
  machineId: MachineId,
  ingress: Table["ingress"],
): Table["relays"] {
  const relays = new Map<number, Relay>();
  for (const record of records)
    for (const { port, target } of listOpenIpv6Ports(record)) {
      const { name } = record;
      const unit = [...instancesOf(view, name)].find((one) => one.target === machineId && one.desired === "launched");
      const slot = parseReplicaUnit(unit?.name ?? "")?.index;
      if (slot !== undefined) relays.getOrInsert(port, { port, service: name, slot, target });
    }
  for (const { port } of ingress?.listeners ?? []) relays.delete(port);
  for (const port of ingress?.hosts.length ? [80, 443] : []) relays.delete(port);
  return relays.size === 0 ? undefined : [...relays.values()];
}
