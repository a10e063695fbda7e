import { expect, it } from "vitest";
import {
  admitsEverybody,
  hasDockerChain,
  listFragileRules,
  listGuards,
  listOtherGuards,
  listUnevenRules,
  readIptablesRules,
  readNftablesRules,
} from "./firewall-rules.ts";
import { NETWORK } from "./testing.ts";

const { bridge } = NETWORK;

/** Returns the rules of Docker 26 and 28, with those of an administrator. */
const save = (...rules: readonly string[]) => `*raw
-A PREROUTING -d 172.18.0.2/32 ! -i ${bridge} -j DROP
*filter
-A FORWARD -j DOCKER-USER
-A FORWARD -o ${bridge} -j DOCKER
-A DOCKER -d 172.18.0.2/32 ! -i ${bridge} -o ${bridge} -p tcp -m tcp --dport 80 -j ACCEPT
${rules.map((rule) => `-A ${rule}`).join("\n")}
*nat
-A POSTROUTING -s 172.18.0.0/16 ! -o ${bridge} -j MASQUERADE
`;

const PART = "a part of docker";

it.for<[string[], string[]]>([
  [[], []],
  [["DOCKER-USER -i eth0 -p tcp -m conntrack --ctorigdstport 8080 -j DROP"], []],
  [["DOCKER-USER -d 172.16.0.0/12 -j DROP", "INPUT -i docker0 -j ACCEPT"], []],
  [['INPUT -m comment --comment "not 172.18.0.1" -j ACCEPT'], []],
  [["DOCKER-USER -s 172.16.0.0/12 -d 172.18.0.2/32 -j DROP"], [PART]],
  [["DOCKER-USER -d 172.18.0.2/32 -j ACCEPT", "DOCKER-USER -d 172.16.0.0/16 -j ACCEPT"], [PART]],
  [
    ["DOCKER-USER -o br-+ -j DROP", "ufw-user-input -s 172.18.0.0/16 -j ACCEPT"],
    ["docker", "docker"],
  ],
  [["DOCKER-USER -o br-+ -j DROP", "DOCKER-USER -o rkt+ -j DROP"], []],
  [["DOCKER-USER -o br-+ -j DROP", "DOCKER-USER -j RETURN", "DOCKER-USER -o rkt+ -j DROP"], ["docker"]],
  [["INPUT -s 172.18.0.0/16 -j ACCEPT", "INPUT -s 172.16.0.0/16 -j ACCEPT"], []],
  [
    ["DOCKER-USER -o rkt+ -j DROP", "DOCKER-USER -d 172.16.64.2/32 -j DROP"],
    ["keelson", "keelson"],
  ],
  [["DOCKER-USER -d 172.19.0.0/16 -j ACCEPT", "DOCKER-USER -d 172.16.0.0/16 -j ACCEPT"], ["keelson"]],
])("finds among %j rules that apply only to %j", ([rules, sides]) => {
  expect(listUnevenRules(readIptablesRules(save(...rules)), [NETWORK]).map(({ side }) => side)).toEqual(sides);
});

it("accepts a twin only if the rules include every network of the project", () => {
  const networks = [NETWORK, { ...NETWORK, bridge: "br-back", subnets: ["172.19.0.0/16"] }];
  const list = (...seconds: number[]) => {
    const rules = seconds.map((second) => `DOCKER-USER -d 172.${second}.0.0/16 -j ACCEPT`);
    return listUnevenRules(readIptablesRules(save(...rules)), networks);
  };
  expect(list(16, 18)).toMatchObject([{ side: PART }]);
  expect(list(16, 18, 19)).toEqual([]);
});

it.for<[string, string, number]>([
  ["inet filter", 'oifname "br-*" drop', 1],
  ["inet filter", 'iifname { "br-*", "rkt*" } accept', 0],
  ["inet filter", "ip daddr 172.18.0.2-172.18.0.9 drop", 1],
  ["ip filter", 'oifname "br-*" drop', 1],
  ["ip mangle", 'oifname "br-*" drop', 0],
])("finds in the table %s with %s %i rules that apply only to Docker", ([table, rule, count]) => {
  const text = `table ${table} {\n\tchain forward {\n\t\t${rule}\n\t}\n}\n`;
  const iptables = "*filter\n:FORWARD DROP [0:0]\n*mangle\n:forward - [0:0]\n";
  expect(listUnevenRules(readNftablesRules(text, iptables), [NETWORK])).toHaveLength(count);
});

const UFW_DOCKER = ["DOCKER-USER -j ufw-user-forward", "DOCKER-USER -d 172.16.0.0/12 -j deny", "deny -j DROP"];

it.for<[string[], boolean]>([
  [["DOCKER-USER -j RETURN"], true],
  [["DOCKER-USER -p tcp -m conntrack --ctorigdstport 5432 -j DROP"], true],
  [["DOCKER-USER -s 192.0.2.0/24 -j RETURN", "DOCKER-USER -i eth0 -p tcp -m multiport --dports 80,443 -j DROP"], false],
  [["DOCKER-USER -p tcp -m tcp ! --dport 22 -j DROP"], false],
  [UFW_DOCKER, false],
  [[...UFW_DOCKER, "ufw-user-forward -p tcp -m tcp --dport 80 -j ACCEPT"], true],
])("tells whether %j admit everybody to port 80: %s", ([rules, isOpen]) => {
  expect(admitsEverybody(readIptablesRules(save(...rules)), 80)).toBe(isOpen);
});

it("counts the chains to which DOCKER-USER leads among its rules", () => {
  const rules = readIptablesRules(save(...UFW_DOCKER, "DOCKER-USER -j RETURN", "INPUT -j DROP"));
  expect(listGuards(rules).map(({ text }) => text.slice("-A ".length))).toEqual(UFW_DOCKER);
});

it("notices a Docker that does not manage iptables", () => {
  expect(hasDockerChain(save())).toBe(true);
  expect(hasDockerChain("*filter\n:FORWARD DROP [0:0]\n:DOCKER-USER - [0:0]\n")).toBe(false);
});

const RESTRICTION = "meta l4proto tcp ct original proto-dst 5432 ip saddr != 192.0.2.7 drop";
const DENY = "type filter hook forward priority filter; policy drop;";

it.for<[string[], string[]]>([
  [[DENY, "ct state invalid drop", "ct status dnat accept"], []],
  [[DENY, RESTRICTION, "ct status dnat accept"], [RESTRICTION]],
  [[DENY, "ct status dnat accept", RESTRICTION], []],
  [[DENY, "ip saddr 192.0.2.7 ct status dnat accept"], [DENY]],
  [[DENY, "jump banned", "ct status dnat accept"], ["ip saddr 192.0.2.9 reject"]],
  [["type filter hook input priority filter; policy drop;", "tcp dport 5432 drop"], []],
])("finds in the chain %j of nftables the guards %j", ([lines, expected]) => {
  const text = `table inet own {\nchain main {\n${lines.join("\n")}\n}\nchain banned {\nip saddr 192.0.2.9 reject\n}\n}\n`;
  expect(listOtherGuards([], readNftablesRules(text)).map((rule) => rule.text)).toEqual(expected);
});

it("counts a rule that drops packets before they are translated", () => {
  const rule = "-A PREROUTING ! -s 192.0.2.7/32 -p tcp -m tcp --dport 5432 -j DROP";
  expect(listOtherGuards(readIptablesRules(`${save()}*mangle\n${rule}\n`), [])).toEqual([
    { table: "mangle", chain: "PREROUTING", text: rule },
  ]);
});

it("follows a rule into the administrator's own chains", () => {
  const text = "*raw\n-A PREROUTING -j GUARD\n-A PREROUTING -j COUNT\n-A GUARD -j DROP\n*filter\n-A COUNT -j DROP\n";
  expect(listOtherGuards(readIptablesRules(text), []).map((rule) => rule.text)).toEqual(["-A PREROUTING -j GUARD"]);
});

it.for<[string, string, boolean]>([
  ["filter", "DOCKER ! -s 192.0.2.7/32 -i eth0 -j DROP", true],
  ["filter", "DOCKER -i eth0 -p tcp -m tcp --dport 80 -j REJECT", true],
  ["filter", "FORWARD ! -s 192.0.2.7/32 -p tcp -j DROP", true],
  ["nat", "DOCKER -i eth0 -p tcp -m tcp --dport 80 -j RETURN", true],
  ["nat", "PREROUTING -i eth0 -p tcp -m tcp --dport 80 -j RETURN", true],
  ["raw", "PREROUTING ! -s 192.0.2.7/32 -j DROP", false],
  ["filter", "FORWARD -m conntrack --ctstate INVALID -j DROP", false],
  ["filter", "FORWARD -d 172.16.0.2/32 ! -i rkt+ -m conntrack ! --ctstate DNAT -j DROP", false],
  ["filter", `DOCKER ! -i ${bridge} -o ${bridge} -j DROP`, false],
  ["filter", `DOCKER-FORWARD -i ${bridge} -o ${bridge} -j DROP`, false],
  ["filter", `DOCKER-ISOLATION-STAGE-1 ! -s 172.18.0.0/16 -o ${bridge} -j DROP`, false],
  ["filter", `DOCKER-ISOLATION-STAGE-1 ! -d 172.18.0.0/16 -i ${bridge} -j DROP`, false],
  ["filter", `DOCKER-ISOLATION-STAGE-2 -o ${bridge} -j DROP`, false],
  ["filter", "DOCKER-ISOLATION-STAGE-2 -j RETURN", false],
  ["nat", `DOCKER -i ${bridge} -j RETURN`, false],
])("tells whether the rule in %s, %s, depends on Docker's own: %s", ([table, rule, isFragile]) => {
  const rules = readIptablesRules(`*${table}\n-A ${rule}\n${save()}`);
  expect(listFragileRules(rules)).toHaveLength(isFragile ? 1 : 0);
});
