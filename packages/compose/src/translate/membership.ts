// Reads which networks a service is in.
import type { Node } from "../node.ts";
import type { Project } from "../read/project.ts";
import type { Output } from "./output.ts";
import { identityOf } from "./secrets.ts";

const NETWORK_NAME = /^\w[\w.-]{0,127}$/;
/** Options of Docker's bridge driver that decide who reaches whom. */
const ACCESS_OPTION = /\.(?:enable_icc|enable_ip_masquerade|host_binding_ipv4|inhibit_ipv4|gateway_mode_ipv4)$/;
/** The values that those options have anyway. */
const USUAL_VALUE = /\.(?:enable_\w+=true|host_binding_ipv4=0\.0\.0\.0|inhibit_ipv4=false|gateway_mode_ipv4=nat)$/;

/** A network as one service uses it. */
export interface Membership {
  /** The name that Docker gives the network. */
  readonly name: string;
  readonly isInternal: boolean;
  readonly isExternal: boolean;
  /** The entry in the `networks` of the service, if it has one. */
  readonly use: Node | undefined;
}

/** Returns the networks of a service. It has none if `network_mode` gives it no network of its own. */
export function readMemberships({ project, service }: Output): Membership[] {
  const [mode, uses] = [service.get("network_mode"), service.get("networks")?.fields ?? new Map<string, Node>()];
  if (mode?.text && uses.size > 0) mode.refuse("cannot be used together with networks: remove one of them");
  // Docker's own bridge is none of the project's networks.
  if (/^(?:bridge|default)$/.test(mode?.text ?? ""))
    return [{ name: `${project.name}_docker0`, isInternal: false, isExternal: false, use: undefined }];
  if (mode?.text) return [];
  const all =
    uses.size === 0
      ? [readNetwork(project, "default", undefined)]
      : [...uses].map(([key, use]) => readNetwork(project, key, use));
  return all.filter(({ name }, i) => all.findIndex((other) => other.name === name) === i);
}

/** Reports whether all networks of a service are internal. */
export function isConfined(out: Output): boolean {
  const networks = readMemberships(out);
  return networks.length > 0 && networks.every(({ isInternal }) => isInternal);
}

/** Reports whether two services have a network in common. */
export function shareNetwork(a: Output, b: Output): boolean {
  const names = readMemberships(a).map(({ name }) => name);
  return readMemberships(b).some(({ name }) => names.includes(name));
}

/** Returns what the top-level `networks` say about a network. */
export function describeNetwork(project: string, key: string, definition: Node | undefined): Omit<Membership, "use"> {
  const { isExternal = false, name: given } = definition === undefined ? {} : identityOf(definition);
  const name = given || (isExternal ? key : `${project}_${key}`);
  return { name, isInternal: definition?.get("internal")?.isTrue ?? false, isExternal };
}

function readNetwork({ root, name: project }: Project, key: string, use: Node | undefined): Membership {
  const definition = root.get("networks")?.fields.get(key);
  if (definition === undefined && key !== "default")
    use?.refuse(`is not defined: add ${key} to the networks: at the top level`);
  const network = describeNetwork(project, key, definition);
  const { name } = network;
  if (!NETWORK_NAME.test(name)) definition?.refuse("needs a name of letters, digits and _ . -");
  if (name === "host" || name === "none")
    definition?.refuse(`cannot be Docker's network ${name}: write network_mode: ${name}`);
  if (definition !== undefined) checkDefinition(definition);
  if (use !== undefined) checkUse(use);
  return { ...network, use };
}

function checkDefinition(network: Node): void {
  const [driver, ipv6] = [network.get("driver"), network.get("enable_ipv6")];
  if (!/^(?:bridge|overlay)$/.test(driver?.text ?? ""))
    driver?.refuse("is not supported: remove it, and use ports or network_mode: host");
  for (const [key, option] of network.get("driver_opts")?.fields ?? [])
    if (ACCESS_OPTION.test(key) && !USUAL_VALUE.test(`${key}=${option.text}`))
      option.refuse("cannot be enforced: use internal: true, separate networks, or an address in each entry of ports");
  if (ipv6?.isTrue) ipv6.warn("has no effect: containers have only IPv4, and so cannot call hosts that have only IPv6");
  network.ignore(
    "ipam driver_opts attachable enable_ipv4 labels",
    "the cluster chooses the addresses and the interfaces",
  );
}

function checkUse(use: Node): void {
  for (const key of ["ipv4_address", "ipv6_address", "link_local_ips"])
    use.get(key)?.refuse("cannot be fixed: remove it, and call the service by its name");
  use.get("aliases");
  use.ignore(
    "priority gw_priority mac_address driver_opts interface_name",
    "a container has one interface for all its networks",
  );
}
