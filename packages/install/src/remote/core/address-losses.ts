// The addresses of a running system that the machine will not have, although their interfaces are kept.
import type { Link } from "./survey.ts";

/** The end of an IPv6 address that is derived from a MAC address, as the machine's automatic ones are. */
const FROM_MAC = /ff:fe[\da-f]{2}:[\da-f]{1,4}$/;
/** No program generates a link-local address that is this short. */
const CHOSEN_LINK_LOCAL = /^fe80::(?:[\da-f]+:)?[\da-f]+$/;
const SLAAC_PREFIX_BITS = 64;

/** Describes the addresses of an interface that the translation drops. */
export function listAddressLosses({ ifname, addr_info: addresses }: Link): string[] {
  const losses: string[] = [];
  for (const { family, local, prefixlen, scope, dynamic, temporary } of addresses) {
    if (scope === "link") {
      const isChosen = family === "inet" || CHOSEN_LINK_LOCAL.test(local);
      if (isChosen) losses.push(`the link-local address ${local} of ${ifname}`);
      continue;
    }
    const isAnnounced = family === "inet6" && dynamic === true && prefixlen === SLAAC_PREFIX_BITS;
    if (isAnnounced && temporary !== true && !FROM_MAC.test(local))
      losses.push(`the automatic address ${local} of ${ifname}. The machine derives another one from its MAC address`);
  }
  return losses;
}
