import { writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { describeMissingMounts, mountsCheck } from "./mounts.ts";

const { signal } = new AbortController();

it("reports every missing mount, but fails a trial boot only for disks", async () => {
  await using work = await tempDir("mounts");
  const file = work.join("required");
  expect(describeMissingMounts(file)).toBeUndefined();

  await writeFile(file, "local /proc\nremote /var/no share\n");
  expect(describeMissingMounts(file)).toContain("nothing is mounted at /var/no share,");
  expect(await mountsCheck(file).look(signal)).toMatchObject({ outcome: "passed" });

  await writeFile(file, "local /proc\nlocal /var/no-disk\n");
  expect(await mountsCheck(file).look(signal)).toMatchObject({ outcome: "failed", parts: ["/var/no-disk"] });
});
