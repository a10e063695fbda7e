import { mayPass, type Packet } from "./chains.ts";
import { readIptables } from "./iptables.ts";
import { readNftables } from "./nftables.ts";

/** The rules of a machine, as nft prints them in JSON, and as iptables-save and ip6tables-save print them. */
export interface Ruleset {
  readonly nft: unknown;
  readonly ip: string;
  readonly ip6: string;
}

export type Admission = "everybody" | "some" | "nobody";

const passes = (ruleset: Ruleset, packet: Packet): boolean =>
  [...readNftables(ruleset.nft, packet), ...readIptables(ruleset[packet.family], packet)].every(mayPass);

/** Reports whether everybody may connect to a TCP port over IPv4, or over IPv6. In doubt, they may. */
export const admitsStrangers = (ruleset: Ruleset, family: Packet["family"], port: number): boolean =>
  passes(ruleset, { family, sender: "stranger", port });

/** Tells who may connect to at least one of some TCP ports. In doubt, more are admitted. */
export function judgeAdmission(ruleset: Ruleset, ports: readonly number[]): Admission {
  const admits = (family: Packet["family"], sender: Packet["sender"]) =>
    ports.some((port) => passes(ruleset, { family, sender, port }));
  if (admits("ip", "stranger")) return "everybody";
  // A load balancer may connect over IPv6. But if IPv6 is open to everybody, the firewall merely ignores it.
  return admits("ip", "somebody") || (admits("ip6", "somebody") && !admits("ip6", "stranger")) ? "some" : "nobody";
}
