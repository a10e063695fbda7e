import { expect, it } from "vitest";
import {
  admitsEverybody,
  hasDockerChain,
  listDockerOnly,
  listGuards,
  listKeelsonOnly,
  listMissingGuards,
  listOtherGuards,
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

it.for<[string[], number]>([
  [[], 0],
  [["DOCKER-USER -i eth0 -p tcp -m conntrack --ctorigdstport 8080 -j DROP"], 0],
  [["DOCKER-USER -d 172.16.0.0/12 -j DROP", "INPUT -i docker0 -j ACCEPT"], 0],
  [['INPUT -m comment --comment "not 172.18.0.1" -j ACCEPT'], 0],
  [["DOCKER-USER -s 172.16.0.0/12 -j RETURN", "DOCKER-USER -d 172.18.0.2/32 -j DROP"], 1],
  [["DOCKER-USER -o br-+ -j DROP", "ufw-user-input -s 172.18.0.0/16 -j ACCEPT"], 2],
  [["DOCKER-USER -o br-+ -j DROP", "DOCKER-USER -o rkt+ -j DROP"], 0],
  [["DOCKER-USER -o br-+ -j DROP", "DOCKER-USER -j RETURN", "DOCKER-USER -o rkt+ -j DROP"], 1],
  [["INPUT -s 172.18.0.0/16 -j ACCEPT", "INPUT -s 172.16.0.0/16 -j ACCEPT"], 0],
])("finds among %j %i rules that apply only to Docker", ([rules, count]) => {
  expect(listDockerOnly(readIptablesRules(save(...rules)), [NETWORK])).toHaveLength(count);
});

it.for<[string, string, number]>([
  ["inet filter", 'oifname "br-*" drop', 1],
  ["inet filter", 'iifname { "br-*", "rkt*" } accept', 0],
  ["inet filter", "ip daddr 172.18.0.2-172.18.0.9 drop", 1],
  ["ip filter", 'oifname "br-*" drop', 0],
])("finds in the table %s with %s %i rules that apply only to Docker", ([table, rule, count]) => {
  const text = `table ${table} {\n\tchain forward {\n\t\t${rule}\n\t}\n}\n`;
  expect(listDockerOnly(readNftablesRules(text), [NETWORK])).toHaveLength(count);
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

it.for<[string[], number]>([
  [["DOCKER-USER -d 172.16.0.0/12 -j DROP", "INPUT -i rkt+ -j ACCEPT"], 0],
  [["DOCKER-USER -o rkt+ -j DROP", "DOCKER-USER -d 172.16.64.2/32 -j DROP"], 2],
  [["DOCKER-USER -o rkt+ -j DROP", "DOCKER-USER -o br-+ -j DROP"], 0],
])("finds among %j %i restrictions that Docker would escape", ([rules, count]) => {
  expect(listKeelsonOnly(readIptablesRules(save(...rules)), [NETWORK])).toHaveLength(count);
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
    { chain: "PREROUTING", text: rule },
  ]);
});

const OFFICE = "DOCKER-USER -s 192.0.2.7/32 -j RETURN";
const dropOn = (name: string) => `DOCKER-USER -i ${name} -j DROP`;

it.for<[string[], number]>([
  [[OFFICE, dropOn("eth0"), "DOCKER-USER -j RETURN"], 0],
  [[OFFICE, dropOn("eth+")], 0],
  [[OFFICE, dropOn("ens3")], 1],
  [[dropOn("eth0"), OFFICE], 1],
  [["DOCKER-USER -j RETURN", OFFICE, dropOn("eth0")], 2],
])("finds that another server with %j lacks %i guards", ([rules, count]) => {
  const read = (lines: string[]) => listGuards(readIptablesRules(save(...lines)));
  expect(listMissingGuards(read([OFFICE, dropOn("ens3")]), read(rules), ["lo", "eth0"])).toHaveLength(count);
});
