import { overlaps, parseSubnet } from "@keelson/quadlet/internal";

export type Family = "ipv4" | "ipv6";

export const familyOf = (address: string): Family => (address.includes(":") ? "ipv6" : "ipv4");

/** Adds the prefix length that NetworkManager and cloud-init assume, and systemd-networkd does not. */
export const withDefaultPrefix = (address: string): string =>
  address.includes("/") ? address : `${address}/${familyOf(address) === "ipv6" ? 64 : 24}`;

/** Reports whether a host is in the subnet of one of these addresses. */
export function isInSubnets(host: string, addresses: readonly string[]): boolean {
  const single = `${host}/${familyOf(host) === "ipv6" ? 128 : 32}`;
  return addresses.some((address) => {
    try {
      return overlaps(parseSubnet("gateway", single), parseSubnet("address", withDefaultPrefix(address)));
    } catch {
      // systemd-networkd reports what is no address.
      return false;
    }
  });
}
