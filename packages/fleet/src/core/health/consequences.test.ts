import { expect, it } from "vitest";
import { type Finding, isProblem } from "../conditions.ts";
import { describeAbsence } from "./absences.ts";
import { markConsequences } from "./consequences.ts";

it.each([
  [["DiskPressure m1", "AgentDown m1 etcd", "NoQuorum m1"], ["DiskPressure"]],
  [
    ["AgentDown m1 updated", "NoQuorum m1", "ProxyFailing m1"],
    ["AgentDown", "NoQuorum", "ProxyFailing"],
  ],
  [["AgentDown m1 fleet-proxy", "Unresponsive m1 fleet-proxy", "ProxyFailing m1", "PeerUnreachable"], ["AgentDown"]],
])("finds the causes among %j", (texts, causes) => {
  const findings = texts.map((text): Finding => {
    const [type = "", machineId, detail] = text.split(" ");
    return { kind: "machine", name: "m1", type, machineId, detail, severity: "problem", message: "" };
  });
  expect(
    markConsequences(findings)
      .filter((one) => isProblem(one) && one.graceMs === undefined)
      .map(({ type }) => type),
  ).toEqual(causes);
});

it.each([
  [
    "unknown",
    "m1",
    { graceMs: 0, message: "it is down. Likely cause: m1: it is lost, because it sends no heartbeats" },
  ],
  ["planned", "m1", { graceMs: 900_000 }],
  ["planned", "m2", { graceMs: 0, message: "it is down" }],
] as const)("keeps the problem of a service during an %s absence, if it runs on %s", (reason, machineId, expected) => {
  const down = { kind: "service", name: "db", type: "ServiceDown", severity: "problem", graceMs: 0 } as const;
  const lost = describeAbsence({ name: "m1", machineId: "m1", reason });
  expect(markConsequences([{ ...down, machineId, message: "it is down" }, lost])[0]).toMatchObject({
    severity: "problem",
    ...expected,
  });
});
