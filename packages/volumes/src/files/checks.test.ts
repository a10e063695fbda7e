import { mkdir, symlink } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { requireNoTwin } from "./checks.ts";

it("refuses a volume to which another one is a link", async () => {
  await using home = await tempDir();
  for (const name of ["disk", "volumes"]) await mkdir(home.join(name));
  const volume = { id: "v1", path: home.join("volumes/old") };
  await symlink(home.join("disk"), volume.path);
  await symlink(home.join("missing"), home.join("volumes/dangling"));
  await expect(requireNoTwin(volume, home.join("volumes"))).resolves.toBeUndefined();
  await symlink(home.join("disk"), home.join("volumes/new"));
  await expect(requireNoTwin(volume, home.join("volumes"))).rejects.toThrow("are the same directory");
});
