import { mkdir, symlink } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { describe, expect, it, vi } from "vitest";
import { Computer, DOCKER, THIS_MACHINE } from "./computer.ts";
import { Findings } from "./findings.ts";
import { checkLinkedTargets } from "./linked-targets.ts";
import type { Comparison } from "./situation.ts";
import { containerOf, mountOf } from "./testing.ts";

const isLinux = process.platform === "linux";
if (!isLinux) process.stderr.write("skipping the links in an image: they need GNU tar\n");

/** Returns a computer whose container has its files in a directory. */
function computerWith(root: string): Computer {
  const computer = new Computer("the server");
  vi.spyOn(computer, "run").mockImplementation((script, args = []) =>
    THIS_MACHINE.run(
      script.replace(`${DOCKER} export "$1"`, `cd ${root}; tar -cf - *`),
      args.map((arg) => arg.replace("/proc/7/root", root)),
    ),
  );
  return computer;
}

describe.skipIf(!isLinux).for([7, undefined])("a container whose process is %s", (pid) => {
  it.for<[string[], number]>([
    [["/app/data", "/persistent"], 1],
    [["/app/data", "/app/relative"], 1],
    [["/app/data/inner", "/persistent"], 1],
    [["/app", "/persistent"], 1],
    [["/app/data/inner", "tmpfs:/persistent"], 1],
    [["/app", "/persistent/inner"], 0],
    [["/app", "/app/data"], 0],
    [["/other", "/persistent"], 0],
  ])("with mounts at %j has %i problems", async ([targets, count]) => {
    await using root = await tempDir("image");
    await mkdir(root.join("app/data"), { recursive: true });
    await symlink("/app/data", root.join("persistent"));
    await symlink("../app/./data", root.join("app/relative"));
    const mounts = targets.filter((target) => target.startsWith("/")).map((target, i) => mountOf(`volume${i}`, target));
    const inMemory = targets.flatMap((target) => /^tmpfs:(.*)/.exec(target)?.[1] ?? []);
    const comparison = {
      site: { docker: computerWith(root.path) },
      docker: { containers: [containerOf("web", { mounts, inMemory, pid })] },
      replicas: [{ service: "web", index: 1, mounts: [] }],
      forgetData: [],
    };
    const findings = new Findings();
    await checkLinkedTargets(comparison as unknown as Comparison, findings);
    expect(findings.problems).toHaveLength(count);
  });
});
