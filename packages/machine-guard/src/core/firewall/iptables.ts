// Reads the output of iptables-save. ufw writes such rules, and nft cannot show most of their conditions.
import { type Chain, type Match, matchInterface, matchSource, negate, type Packet, type Rule } from "./chains.ts";

/** Returns the chains of each table, as they treat a packet. */
export function readIptables(text: string, packet: Packet): Map<string, Chain>[] {
  return text.split(/^\*/m).flatMap((table) => {
    // Only connections that are translated meet its chains' policies.
    if (table.startsWith("nat")) return [];
    const chains = new Map<string, Chain>();
    for (const [, name = "", policy] of table.matchAll(/^:(\S+) (\S+)/gm)) {
      const isStart = name === "INPUT" || name === "PREROUTING";
      chains.set(name, { policy: isStart ? (policy === "DROP" ? "drop" : "accept") : undefined, rules: [] });
    }
    for (const [, name = "", words = ""] of table.matchAll(/^-A (\S+) (.*)/gm))
      chains.get(name)?.rules.push(readRule(words.replaceAll(/"(?:\\.|[^"\\])*"/g, "text"), packet, chains));
    return [chains];
  });
}

function readRule(words: string, packet: Packet, chains: ReadonlyMap<string, Chain>): Rule {
  const [conditions = "", how, target = ""] = words.split(/(?:^| )-([jg]) (\S+)/);
  const matches = [...conditions.matchAll(/(?:^| )(! )?(-\S+)(?: ([^-!]\S*))?/g)].map(
    ([, not, flag = "", value = ""]) => {
      const match = matchFlag(flag, value, packet);
      return not === undefined ? match : negate(match);
    },
  );
  if (chains.has(target)) return { matches, verdict: { chain: target, isGoto: how === "g" } };
  if (["ACCEPT", "NFQUEUE", "QUEUE", "SYNPROXY"].includes(target)) return { matches, verdict: "accept" };
  if (target === "DROP" || target === "REJECT") return { matches, verdict: "drop" };
  return { matches, verdict: target === "RETURN" ? "return" : undefined };
}

function matchFlag(flag: string, value: string, packet: Packet): Match {
  const list = value.split(",");
  switch (flag) {
    case "-m":
      return ["tcp", "multiport", "conntrack", "state", "comment"].includes(value) || "maybe";
    case "--comment":
      return true;
    case "-p":
      return value === "tcp";
    case "-i":
      return matchInterface(value);
    case "-s":
    case "--src-range":
      return matchSource(packet, value);
    case "--state":
    case "--ctstate":
      return list.includes("NEW") || (list.includes("UNTRACKED") && "maybe");
    case "--dport":
    case "--dports":
      return list.some((range) => {
        const [first = 0, last = first] = range.split(":").map(Number);
        return packet.port >= first && packet.port <= last;
      });
    default:
      return "maybe";
  }
}
