import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { judgeAdmission } from "../src/core/firewall/admission.ts";

const read = (name: string) => readFileSync(new URL(`testdata/${name}`, import.meta.url), "utf8");
const NONE = { nft: undefined, ip: "", ip6: "" };

const SHARED = [
  [80, "no rule for TCP", "nobody"],
  [22, "an open port", "everybody"],
  [82, "a rule for one network", "some"],
  [83, "a rule for one IPv6 address", "some"],
  [84, "a rule for one interface", "everybody"],
  [8050, "a port in a range", "everybody"],
  [8001, "a rejection before a range", "nobody"],
] as const;

describe("a ruleset of nftables", () => {
  const ruleset = { ...NONE, nft: JSON.parse(read("nftables.json")) };

  it.each([
    ...SHARED,
    [81, "a set of addresses that is still empty", "some"],
    [85, "a limit", "everybody"],
    [86, "a return for all addresses but one", "some"],
    [87, "a rule for 0.0.0.0/0", "everybody"],
    [88, "a map of verdicts", "everybody"],
  ] as const)("at port %d, with %s, admits %s", (port, _, expected) => {
    expect(judgeAdmission(ruleset, [port])).toBe(expected);
  });

  it("needs only one of several ports", () => {
    expect(judgeAdmission(ruleset, [80, 82])).toBe("some");
  });
});

describe("ufw", () => {
  const ruleset = { ...NONE, ip: read("ufw.iptables"), ip6: read("ufw.ip6tables") };

  it.each([...SHARED, [2222, "a limit", "everybody"]] as const)(
    "at port %d, with %s, admits %s",
    (port, _, expected) => {
      expect(judgeAdmission(ruleset, [port])).toBe(expected);
    },
  );
});

describe("iptables", () => {
  it.each([
    ["-p tcp -m multiport --dports 80,443 -j DROP", "nobody"],
    ["! -i lo -p tcp -m tcp --dport 80 -j REJECT --reject-with tcp-reset", "nobody"],
    ["-p tcp -m tcp ! --dport 22 -m state --state NEW -j DROP", "nobody"],
    ["! -s 10.0.1.0/24 -p tcp -m tcp --dport 80 -j DROP", "some"],
    ["-s 10.0.1.0/24 -j DROP", "everybody"],
    ["-m set --match-set banned src -j DROP", "everybody"],
    ["-p udp -j DROP", "everybody"],
    ["-j LOG", "everybody"],
  ])("with the one rule %s admits %s", (rule, expected) => {
    const ip = `*filter\n:INPUT ACCEPT [0:0]\n-A INPUT ${rule}\nCOMMIT\n`;
    expect(judgeAdmission({ ...NONE, ip }, [80])).toBe(expected);
  });
});

it("admits everybody if the rules cannot be read", () => {
  expect(judgeAdmission(NONE, [80])).toBe("everybody");
});
