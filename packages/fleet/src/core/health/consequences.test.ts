import { expect, it } from "vitest";
import { type Finding, isProblem } from "../conditions.ts";
import { markConsequences } from "./consequences.ts";

it.each([
  [["MachineLost m1", "ServiceDown m1", "ServiceErrors"], ["MachineLost"]],
  [
    ["MachineLost m1", "CrashLooping m2"],
    ["MachineLost", "CrashLooping"],
  ],
  [["DiskPressure m1", "AgentDown m1 etcd", "NoQuorum m1"], ["DiskPressure"]],
  [
    ["AgentDown m1 updated", "NoQuorum m1", "ProxyFailing m1"],
    ["AgentDown", "NoQuorum", "ProxyFailing"],
  ],
  [["AgentDown m1 fleet-proxy", "Unresponsive m1 fleet-proxy", "ProxyFailing m1", "PeerUnreachable"], ["AgentDown"]],
])("finds the causes among %j", (texts, causes) => {
  const findings = texts.map((text): Finding => {
    const [type = "", machineId, detail] = text.split(" ");
    return { kind: "service", name: "web", type, machineId, detail, severity: "problem", message: "" };
  });
  expect(
    markConsequences(findings)
      .filter((one) => isProblem(one) && one.graceMs === undefined)
      .map(({ type }) => type),
  ).toEqual(causes);
});
