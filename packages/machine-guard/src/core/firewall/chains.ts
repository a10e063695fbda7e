// Follows the first packet of a connection through the chains of a firewall. A rule that is not understood may match or not, so a packet counts as
// stopped only if that is certain.

/** The packet comes from outside the machine. A `stranger` has an address that no rule names, while `somebody` has whichever one helps. */
export interface Packet {
  readonly family: "ip" | "ip6";
  readonly port: number;
  readonly sender: "stranger" | "somebody";
}

/** Whether a condition holds for a packet. */
export type Match = boolean | "maybe";

export type Verdict = "accept" | "drop" | "return" | { readonly chain: string; readonly isGoto: boolean };

export interface Rule {
  readonly matches: readonly Match[];
  readonly verdict: Verdict | undefined;
}

export interface Chain {
  /** Set for the chains at which incoming packets start. */
  readonly policy?: "accept" | "drop";
  readonly rules: Rule[];
}

export const negate = (match: Match): Match => (match === "maybe" ? match : !match);

export const matchAny = (matches: readonly Match[]): Match =>
  matches.includes(true) || (matches.includes("maybe") && "maybe");

/** Interfaces of the machine itself and of its containers carry no visitors. */
export const matchInterface = (name: string): Match => !/^(?:lo$|rkt)/.test(name) && "maybe";

/** `network` is an address, a network or the name of a set. */
export function matchSource({ sender }: Packet, network: string): Match {
  if (network.endsWith("/0")) return true;
  return sender === "somebody" && !/^(?:127\.|::1(?:\/|$)|fe80:)/.test(network) && "maybe";
}

/** Reports whether the packet, for which these chains of one table were read, may pass all of them. */
export function mayPass(chains: ReadonlyMap<string, Chain>): boolean {
  const known = new Map<string, ReadonlySet<"accept" | "return">>();
  // The kernel refuses loops.
  const follow = (name: string): ReadonlySet<"accept" | "return"> =>
    known.getOrInsertComputed(name, () => {
      const ends = new Set<"accept" | "return">();
      for (const { matches, verdict } of chains.get(name)?.rules ?? []) {
        if (verdict === undefined || matches.includes(false)) continue;
        const results = new Set(typeof verdict === "string" ? [verdict] : follow(verdict.chain));
        const comesBack = typeof verdict !== "string" && !verdict.isGoto && results.delete("return");
        for (const result of results) if (result !== "drop") ends.add(result);
        if (!comesBack && !matches.includes("maybe")) return ends;
      }
      return ends.add("return");
    });
  return [...chains].every(
    ([name, { policy }]) =>
      policy === undefined || follow(name).has("accept") || (policy === "accept" && follow(name).has("return")),
  );
}
