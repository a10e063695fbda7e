import { expect, it } from "vitest";
import type { Admission } from "./admission.ts";
import { describeListeners, describeWebsites, updateVerdict, type Verdict } from "./findings.ts";

const listeners = [25, 993, 5432].map((port) => ({ port, service: port === 5432 ? "db" : "mail", target: port }));
const INGRESS = { listeners, trusted: [] };

/** Returns the verdict after some tests in which the stand-in has not reached a port. */
function observe(port: number, ...admissions: Admission[]): Verdict | undefined {
  let verdict: Verdict | undefined;
  for (const admission of admissions) verdict = updateVerdict(verdict, { admission, ports: [port] }, 0);
  return verdict;
}

function describePorts(results: Record<number, Admission[]>, trusted: string[] = []) {
  const verdicts = new Map<number, Verdict>();
  for (const { port } of listeners) {
    const verdict = observe(port, ...(results[port] ?? []));
    if (verdict !== undefined) verdicts.set(port, verdict);
  }
  return describeListeners({ listeners, trusted }, verdicts);
}

it("names all blocked listeners, their services and the missing rule in one problem", () => {
  expect(describePorts({ 25: ["nobody", "nobody"], 5432: ["nobody", "nobody"] })).toEqual({
    type: "IngressBlocked",
    detail: "listeners",
    severity: "problem",
    message:
      'the firewall lets no client reach port 25 of mail, port 5432 of db: run "ufw allow 25,5432/tcp", or add this nftables rule to its input chain: tcp dport { 25, 5432 } accept',
  });
});

it.each<[string, Admission[]]>([
  ["was blocked in only one test", ["everybody", "nobody"]],
  ["has been opened", ["nobody", "nobody", "everybody"]],
  ["is open to some addresses", ["some", "some"]],
])("reports nothing for a listener that %s", (_, admissions) => {
  expect(describePorts({ 25: admissions })).toBeUndefined();
});

it.each([
  ["a tunnel", "127.0.0.1/32", "notice"],
  ["a load balancer", "10.0.0.0/8", "problem"],
])("rates a blocked listener behind %s", (_, network, severity) => {
  expect(describePorts({ 25: ["nobody", "nobody"] }, [network])?.severity).toBe(severity);
});

it("tests a port rarely only after it has twice been found restricted", () => {
  expect(observe(25, "some")?.dueMs).toBe(0);
  expect(observe(25, "nobody", "nobody")?.dueMs).toBe(0);
  expect(observe(25, "some", "some")?.dueMs).toBe(180_000);
});

it("reports restricted websites only if the ingress knows of no load balancer", () => {
  const restricted = observe(443, "some", "some");
  expect(describeWebsites(INGRESS, restricted)?.type).toBe("IngressRestricted");
  expect(describeWebsites({ trusted: ["10.0.0.0/8"] }, restricted)).toBeUndefined();
  expect(describeWebsites(INGRESS, observe(443, "nobody", "nobody"))?.type).toBe("IngressBlocked");
});
