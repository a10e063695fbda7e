// Finds the rules of a firewall that would treat our containers differently from Docker's. These functions are pure.
import type { DockerNetwork } from "./inventory.ts";
import { describeNetworks, KEELSON } from "./sides.ts";

/** A rule of the administrator. Rules of one `chain` are compared with each other. */
export interface Rule {
  readonly chain: string;
  readonly text: string;
  /** Set for a rule of iptables. */
  readonly table?: string;
}

const JUMP = "-A FORWARD -j DOCKER-USER";
/** A rule without conditions, behind which no other has an effect. */
const LAST_RULE = /^-A \S+ -j (?:RETURN|ACCEPT|DROP|REJECT)(?: |$)/;
/** Tables that Docker and Keelson write, and those for IPv6. */
const FOREIGN_TABLE = /^(?:ip docker-bridges|\w+ (?:fleet|keelson)\S*|ip6 .*)$/;
/** The rules with which Docker passes packets on, and those with which it keeps its networks apart. */
const OF_DOCKER = [
  / -j (?:ACCEPT|DNAT|DOCKER)/,
  /^-A \S+(?: -i \S+)? -j RETURN$/,
  /^-A \S+(?: (?:! )?-i \S+| ! -s \S+)? (?:! )?-o \S+ -j DROP$/,
  /^-A \S+ ! -d \S+ -i \S+ -j DROP$/,
];

const removeComment = (line: string): string => line.replace(/ (?:-m comment --)?comment ("(?:\\.|[^"\\])*"|\S+)/, "");

const isChainOfDocker = (chain: string): boolean => /^DOCKER(?:-(?!USER$)|$)/.test(chain);

/** Reports whether forwarded packets pass the chain DOCKER-USER, as they do while Docker manages iptables. */
export const hasDockerChain = (iptables: string): boolean => iptables.split("\n").includes(JUMP);

/** Reports whether iptables lets all packets be forwarded. */
export const forwardsAll = (iptables: string): boolean =>
  !/^:FORWARD DROP|^-A FORWARD (?!.*-j ACCEPT$)/m.test(iptables);

/** Reports whether a line of iptables-save is a rule of the kind that Docker, Keelson or a CNI plugin writes. */
function isGenerated(table: string, chain: string, line: string): boolean {
  if (isChainOfDocker(chain)) return OF_DOCKER.some((shape) => shape.test(line));
  if (chain.startsWith("CNI-") || /^-A FORWARD -d \S+ ! -i rkt\+ .*-j DROP$/.test(line)) return true;
  if (table === "nat") return line.endsWith("-j MASQUERADE");
  return table === "raw" && /^-A PREROUTING -d \S+ ! -i \S+ .*-j DROP$/.test(line);
}

/** Returns the administrator's rules in the output of iptables-save, apart from those that no packet reaches. */
export function readIptablesRules(text: string): Rule[] {
  const rules: Rule[] = [];
  let table = "";
  // Neither Docker's packets nor ours reach the rules of FORWARD that come after the jump to DOCKER-USER.
  const ended = new Set(hasDockerChain(text) ? [] : ["filter FORWARD"]);
  for (const line of text.split("\n")) {
    if (line.startsWith("*")) table = line.slice(1);
    const chain = /^-A (\S+)/.exec(line)?.[1];
    if (chain === undefined || ended.has(`${table} ${chain}`)) continue;
    const rule = { table, chain, text: removeComment(line) };
    if (line !== JUMP && !isGenerated(table, chain, line)) rules.push(rule);
    if (line === JUMP || LAST_RULE.test(rule.text)) ended.add(`${table} ${chain}`);
  }
  return rules;
}

/** Returns the chains in the output of iptables-save, as nftables calls them. */
function listIptablesChains(text: string): Set<string> {
  const chains = new Set<string>();
  let table = "";
  for (const [, kind, name = ""] of text.matchAll(/^([*:])(\S+)/gm))
    if (kind === "*") table = name;
    else chains.add(`ip ${table} ${name}`);
  return chains;
}

/**
 * Returns the administrator's rules, and the elements of their sets, in the output of `nft --stateless list ruleset`.
 * @param iptables the output of iptables-save, whose chains are left out
 */
export function readNftablesRules(text: string, iptables = ""): Rule[] {
  const shown = listIptablesChains(iptables);
  const rules: Rule[] = [];
  let table = "";
  let chain = "";
  for (const line of text.split("\n").map((one) => one.trim())) {
    const [, kind, name = ""] = /^(table|chain|set|map) (.*) \{$/.exec(line) ?? [];
    if (kind === "table") table = name;
    else if (kind !== undefined) chain = `${table} ${name}`;
    else if (!FOREIGN_TABLE.test(table) && !shown.has(chain)) rules.push({ chain, text: removeComment(line) });
  }
  return rules;
}

/** A rule that treats Docker's containers and ours differently, and which of them it applies to. */
export interface UnevenRule extends Rule {
  readonly side: "docker" | "a part of docker" | "keelson";
}

/**
 * Returns the rules that name containers, unless they and their twins include all containers of both sides. Twins
 * differ only in the containers that they name. A rule for a part of Docker's has no twin, because no interface or
 * range stands for the same part of ours.
 */
export function listUnevenRules(rules: readonly Rule[], networks: readonly DockerNetwork[]): UnevenRule[] {
  if (networks.length === 0) return [];
  const docker = describeNetworks(networks);
  const isEven = (words: readonly string[]) => docker.covers(words) && KEELSON.covers(words);
  const isSided = (word: string) => (docker.names(word) || KEELSON.names(word)) && !isEven([word]);
  const split = ({ text }: Rule) => text.split(/[\s",{}]+/);
  const generalize = (rule: Rule) => [rule.chain, ...split(rule).map((word) => (isSided(word) ? "@" : word))].join(" ");
  const uneven: UnevenRule[] = [];
  for (const twins of Map.groupBy(rules, generalize).values()) {
    const words = twins.flatMap(split).filter(isSided);
    if (words.length === 0 || isEven(words)) continue;
    const ofDocker = twins.filter((rule) => split(rule).filter(isSided).some(docker.names));
    const side = docker.covers(words) ? "docker" : "a part of docker";
    if (ofDocker.length > 0) uneven.push(...ofDocker.map((rule) => ({ ...rule, side }) as const));
    else uneven.push(...twins.map((rule) => ({ ...rule, side: "keelson" }) as const));
  }
  return uneven;
}

/** Returns the rules of the chain DOCKER-USER, and those of the chains to which it leads. */
export function listGuards(rules: readonly Rule[]): Rule[] {
  const chains = new Set(["DOCKER-USER"]);
  // The loop also visits the chains that it adds.
  for (const name of chains)
    for (const { text } of rules.filter(({ chain }) => chain === name)) {
      const target = / -[jg] (\S+)/.exec(text)?.[1];
      if (target !== undefined) chains.add(target);
    }
  return rules.filter(({ chain, text }) => chains.has(chain) && text !== `-A ${chain} -j RETURN`);
}

/** Reports whether a rule of iptables drops packets, or leads to a chain that does. iptables allows no loops. */
function mayDrop({ table, text }: Rule, rules: readonly Rule[]): boolean {
  const target = / -[jg] (\S+)/.exec(text)?.[1];
  if (target === "DROP" || target === "REJECT") return !/state invalid/i.test(text);
  return rules.some((rule) => rule.table === table && rule.chain === target && mayDrop(rule, rules));
}

/**
 * Returns the rules of iptables that depend on Docker's own: those inside its chains, and those that work only
 * because they come before it.
 */
export function listFragileRules(rules: readonly Rule[]): Rule[] {
  return rules.filter((rule) => {
    const { table, chain, text } = rule;
    if (table === "nat" && chain === "PREROUTING") return / -j (?:RETURN|ACCEPT)$/.test(text);
    if (table === "filter" && chain === "FORWARD") return mayDrop(rule, rules);
    return isChainOfDocker(chain) && !/ -j LOG\b/.test(text);
  });
}

/** Returns the rules outside of DOCKER-USER that can keep clients from a published port. */
export function listOtherGuards(iptables: readonly Rule[], nftables: readonly Rule[]): Rule[] {
  const early = iptables.filter((rule) => /^(?:PREROUTING|FORWARD)$/.test(rule.chain) && mayDrop(rule, iptables));
  const hooks = nftables.filter(({ text }) => /^type .* hook (?:prerouting|forward) /.test(text));
  const chains = new Set(hooks.map(({ chain }) => chain));
  // The loop also visits the chains that it adds.
  for (const name of chains)
    for (const { text } of nftables.filter(({ chain }) => chain === name))
      for (const [, target = ""] of text.matchAll(/\b(?:jump|goto) ([\w.-]+)/g))
        chains.add(name.replace(/\S+$/, target));
  const dropping = nftables.filter(({ chain, text }) => chains.has(chain) && /\b(?:drop|reject)\b/.test(text));
  // After this rule, neither the later ones nor the policy of the chain apply to a published port.
  const findOpening = ({ chain }: Rule) =>
    nftables.findIndex((rule) => rule.chain === chain && rule.text === "ct status dnat accept");
  const guards = dropping.filter((rule) => {
    const opening = findOpening(rule);
    return opening < 0 || (!hooks.includes(rule) && nftables.indexOf(rule) < opening);
  });
  return [...new Set([...early, ...listFragileRules(iptables), ...guards])].filter(
    ({ text }) => !/state invalid/i.test(text),
  );
}

/** Reports whether the rules in DOCKER-USER certainly admit every client to a TCP port. */
export function admitsEverybody(rules: readonly Rule[], port: number): boolean {
  const follow = (chain: string): "accept" | "return" | "restrict" => {
    for (const { text } of rules.filter((rule) => rule.chain === chain)) {
      const [, conditions = "", target] = /^-A \S+(.*?)(?: -[jg] (\S+).*)?$/.exec(text) ?? [];
      if (target === undefined || target === "LOG" || isForOthers(conditions, port)) continue;
      const isForAll =
        conditions.replaceAll(/ -p tcp| -m (?:tcp|multiport|conntrack)| --\w*d(?:st)?ports? \S+/g, "") === "";
      if (target === "ACCEPT" && isForAll) return "accept";
      if (target === "RETURN" && isForAll) return "return";
      if (target === "ACCEPT" || target === "RETURN") continue;
      const result = target === "DROP" || target === "REJECT" ? "restrict" : follow(target);
      if (result === "restrict" || (result === "accept" && isForAll)) return result;
    }
    return "return";
  };
  return follow("DOCKER-USER") !== "restrict";
}

function isForOthers(conditions: string, port: number): boolean {
  if (/(?<!!) (?:-p udp|--ctstate INVALID)(?: |$)/.test(conditions)) return true;
  const ranges = /(?<!!) --\w*d(?:st)?ports? (\S+)/.exec(conditions)?.[1]?.split(",");
  const contains = (range: string) => {
    const [first = 0, last = first] = range.split(":").map(Number);
    return first <= port && port <= last;
  };
  return ranges !== undefined && !ranges.some(contains);
}
