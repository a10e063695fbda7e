import { expect, it } from "vitest";
import { checkPrivateCopies } from "./deployed-layers.ts";
import { Findings } from "./findings.ts";
import { matchData } from "./matching.ts";
import { containerOf, mountOf } from "./testing.ts";

it.for([
  [true, [], 1],
  [true, ["/srv/list"], 0],
  [false, [], 0],
] as const)("judges a sent file (writable: %s) with --forget-data %j", ([isWritable, forgetData, count]) => {
  const replica = { service: "web", index: 1, mounts: [{ target: "/list", kind: "sent" } as const] };
  const container = containerOf("web", { mounts: [mountOf("/srv/list", "/list", { isWritable })] });
  const findings = new Findings();
  checkPrivateCopies(matchData([replica], [container], new Map()).others, forgetData, findings);
  expect(findings.problems).toHaveLength(count);
});
