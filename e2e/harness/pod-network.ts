import { fileEntry, type Vms } from "./hypervisors.ts";
import { NAMES } from "./updating-site.ts";

const podsOf = (name: string) => `10.244.${name.slice(1)}.0/24`;

/** Returns the files that take the place of a network plugin: a bridge on each machine, and routes to the others. */
export function podNetworkFiles(vms: Vms, name: string): string {
  const ipam = { type: "host-local", ranges: [[{ subnet: podsOf(name) }]] };
  const plugins = [{ type: "bridge", bridge: "cni0", isDefaultGateway: true, hairpinMode: true, ipam }];
  const routes = NAMES.filter((other) => other !== name).flatMap((other) => [
    "[Route]",
    `Destination=${podsOf(other)}`,
    `Gateway=${vms.addressOf(other)}`,
  ]);
  return (
    fileEntry("/etc/cni/net.d/10-pods.conflist", JSON.stringify({ cniVersion: "1.0.0", name: "pods", plugins })) +
    fileEntry("/etc/systemd/network/10-lan.network.d/pods.conf", ...routes)
  );
}
