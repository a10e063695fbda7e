// Reads the output of `nft --json list ruleset`. See libnftables-json(5).
import { isJsonObject } from "@keelson/types";
import {
  type Chain,
  type Match,
  matchAny,
  matchInterface,
  matchSource,
  negate,
  type Packet,
  type Rule,
  type Verdict,
} from "./chains.ts";

type Fields = Readonly<Record<string, unknown>>;

const toFields = (value: unknown): Fields => (isJsonObject(value) ? value : {});
const toList = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [value]);
const toText = (value: unknown): string => (typeof value === "string" ? value : "");

/** Statements that neither decide nor prevent anything. */
const NEUTRAL = ["counter", "log"];

/** Returns the chains of each table, as they treat a packet. */
export function readNftables(ruleset: unknown, packet: Packet): Map<string, Chain>[] {
  const objects = toList(toFields(ruleset)["nftables"])
    .flatMap((one) => Object.entries(toFields(one)))
    .map(([kind, value]) => ({ kind, fields: toFields(value) }))
    .filter(({ fields }) => fields["family"] === "inet" || fields["family"] === packet.family);
  const tables = Map.groupBy(objects, ({ fields }) => JSON.stringify([fields["family"], fields["table"]]));
  return [...tables.values()].map((table) => {
    const list = (...kinds: string[]) => table.filter(({ kind }) => kinds.includes(kind)).map(({ fields }) => fields);
    const sets = new Map(list("set", "map").map(({ name, elem = [] }) => [`@${toText(name)}`, toList(elem)]));
    const chains = new Map<string, Chain>();
    for (const { name, type, hook, policy } of list("chain")) {
      const isStart = type === "filter" && (hook === "input" || hook === "prerouting");
      chains.set(toText(name), { policy: isStart ? (policy === "drop" ? "drop" : "accept") : undefined, rules: [] });
    }
    for (const { chain, expr } of list("rule"))
      chains.get(toText(chain))?.rules.push(...readRule(toList(expr).map(toFields), packet, sets));
    return chains;
  });
}

/** A map of verdicts gives one rule for each of its elements. */
function readRule(
  statements: readonly Fields[],
  packet: Packet,
  sets: ReadonlyMap<string, readonly unknown[]>,
): Rule[] {
  const expand = (value: unknown) => sets.get(toText(value)) ?? toList(toFields(value)["set"] ?? value);
  const matches: Match[] = [];
  for (const statement of statements) {
    const verdict = readVerdict(statement);
    if (verdict !== undefined) return [{ matches, verdict }];
    const { op, left, right } = toFields(statement["match"]);
    const { key, data } = toFields(statement["vmap"]);
    if (key !== undefined)
      return expand(data)
        .map(toList)
        .map(([value, then]) => ({
          matches: [...matches, compare(key, [value], packet)],
          verdict: readVerdict(toFields(then)),
        }));
    if (op === "==" || op === "in") matches.push(compare(left, expand(right), packet));
    else if (op === "!=") matches.push(negate(compare(left, expand(right), packet)));
    else if (!NEUTRAL.some((name) => name in statement)) matches.push("maybe");
  }
  return [];
}

function readVerdict(statement: Fields): Verdict | undefined {
  if (["accept", "queue", "synproxy"].some((name) => name in statement)) return "accept";
  if ("drop" in statement || "reject" in statement) return "drop";
  if ("return" in statement) return "return";
  const chain = toFields(statement["jump"] ?? statement["goto"])["target"];
  return typeof chain === "string" ? { chain, isGoto: "goto" in statement } : undefined;
}

/** Compares a property of the packet with some values. */
function compare(property: unknown, values: readonly unknown[], packet: Packet): Match {
  const { payload, meta, ct } = toFields(property);
  const { protocol = "", field, key = field } = toFields(payload ?? meta ?? ct);
  if (!["", "th", "tcp", packet.family].includes(toText(protocol))) return false;
  // An element may have a comment or a timeout.
  const bare = values.map((value) => toFields(toFields(value)["elem"])["val"] ?? value);
  const name = `${ct === undefined ? "" : "ct "}${toText(key)}`;
  // Another program may add its clients to an empty set at any time.
  if (name === "saddr" && bare.length === 0) return matchSource(packet, "");
  return matchAny(bare.map((value) => compareOne(name, value, packet)));
}

function compareOne(name: string, value: unknown, packet: Packet): Match {
  const { range, prefix } = toFields(value);
  switch (name) {
    case "dport": {
      const [first, last = first] = toList(range ?? value);
      return typeof first === "number" && typeof last === "number"
        ? packet.port >= first && packet.port <= last
        : "maybe";
    }
    case "saddr": {
      const { addr = value, len } = toFields(prefix);
      return matchSource(packet, `${toText(addr)}${len === 0 ? "/0" : ""}`);
    }
    case "l4proto":
    case "nexthdr":
    case "protocol":
      return value === "tcp" || value === 6 || value === packet.family;
    case "nfproto":
      return value === (packet.family === "ip" ? "ipv4" : "ipv6");
    case "iif":
    case "iifname":
      return matchInterface(toText(value));
    case "ct state":
      return value === "new" || (value === "untracked" && "maybe");
    case "ct status":
      return false;
    default:
      return "maybe";
  }
}
