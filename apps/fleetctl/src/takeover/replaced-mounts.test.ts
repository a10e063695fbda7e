import { expect, it } from "vitest";
import { Findings } from "./findings.ts";
import { checkLateDisks } from "./replaced-mounts.ts";
import { containerOf, mountOf } from "./testing.ts";

it.for([
  [mountOf("bound", "/data", { source: "/srv/disk" }), ["/", "/data"], 0],
  [mountOf("bound", "/data", { source: "/srv/disk" }), ["/", "/data", "/data"], 1],
  [mountOf("/srv/disk", "/data"), ["/", "/data", "/data"], 0],
] as const)("for the mount %j and the mount points %j, finds %i late disks", ([mount, points, count]) => {
  const findings = new Findings();
  checkLateDisks(containerOf("web", { mounts: [mount] }), points, findings);
  expect(findings.problems).toHaveLength(count);
});
