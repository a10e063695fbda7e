import { chmod, chown, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { UPDATE_CONF } from "@keelson/locksmith";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const at = (path: string) => join(import.meta.dirname, "..", path);

it("reads the same update.conf files in its unit and in the program, in the same order", async () => {
  const unit = await readFile(at("systemd/locksmithd.service"), "utf8");
  expect(Array.from(unit.matchAll(/^EnvironmentFile=-(.*\.conf)$/gm), ([, path]) => path)).toEqual(UPDATE_CONF);
});

it("warns users on their own terminals with the capabilities of its unit", async ({ skip }) => {
  skip(process.getuid?.() !== 0, "only root can run a program with other capabilities");
  await using dir = await tempDir("locksmithd-unit");
  // The owner and the mode that sshd gives a terminal.
  const terminal = dir.join("tty");
  await writeFile(terminal, "");
  await chown(terminal, 1_000, 5);
  await chmod(terminal, 0o620);
  const unit = await readFile(at("systemd/locksmithd.service"), "utf8");
  const names = /^CapabilityBoundingSet=(.*)$/m.exec(unit)?.[1]?.split(" ").filter(Boolean) ?? [];
  const kept = ["-all", ...names.map((name) => name.toLowerCase().replace("cap_", "+"))].join(",");
  const code = `
    import { broadcast } from ${JSON.stringify(at("src/daemon/broadcast.ts"))};
    console.log(await broadcast([${JSON.stringify(terminal)}], "System reboot in 5 minutes!", "now"));
  `;
  const node = [process.execPath, "--input-type=module", "-e", code];
  const { stdout } = await runProcess("setpriv", ["--bounding-set", kept, "--inh-caps", "-all", ...node]);
  expect(stdout).toBe("1\n");
});
