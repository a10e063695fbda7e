import { mkdir, symlink } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { THIS_MACHINE } from "./computer.ts";
import { Findings } from "./findings.ts";
import { checkLinkedTargets } from "./linked-targets.ts";
import { containerOf, mountOf } from "./testing.ts";

it.for<[string[], number]>([
  [["/app/data", "/persistent"], 1],
  [["/app/data", "/app/relative"], 1],
  [["/app/data/inner", "/persistent"], 1],
  [["/app", "/persistent"], 1],
  [["/app", "/persistent/inner"], 0],
  [["/app", "/app/data"], 0],
  [["/other", "/persistent"], 0],
])("for mounts at %j, finds %i problems", async ([targets, count]) => {
  await using root = await tempDir("image");
  await mkdir(root.join("app/data"), { recursive: true });
  await symlink("/app/data", root.join("persistent"));
  await symlink("../app/./data", root.join("app/relative"));
  const mounts = targets.map((target, i) => mountOf(`volume${i}`, target));
  const findings = new Findings();
  await checkLinkedTargets(THIS_MACHINE, containerOf("web", { mounts }), root.path, findings);
  expect(findings.problems).toHaveLength(count);
});
