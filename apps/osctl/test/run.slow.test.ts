import { existsSync } from "node:fs";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runProcess, type TempDir, tempDir } from "@keelson/testkit";
import { expect, it, onTestFinished, vi } from "vitest";
import { runCommand } from "../src/commands/run.ts";

const hasOvmf = existsSync("/usr/share/OVMF/OVMF_CODE_4M.fd");
if (!hasOvmf) process.stderr.write("skipped: osctl run --firmware uefi: OVMF is not installed\n");
const MAIN = join(import.meta.dirname, "../src/main.ts");

/** Creates an image that has only a manifest, and a QEMU that runs `script`. Returns the PATH for it. */
async function fake(dir: TempDir, script: string): Promise<string> {
  await mkdir(dir.join("store"));
  await writeFile(
    dir.join("store/manifest.json"),
    JSON.stringify({ manifestVersion: 2, options: "ostree=/d entry=1" }),
  );
  await symlink("store", dir.join("image"));
  await writeFile(dir.join("qemu-system-x86_64"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return `${dir.path}:${process.env["PATH"]}`;
}

/** Runs `osctl run` with a QEMU that prints its arguments. */
async function qemuArguments(...args: string[]): Promise<string> {
  await using dir = await tempDir("osctl-run");
  const env = { ...process.env, PATH: await fake(dir, 'echo "$@"') };
  const command = [MAIN, "run", "--output", dir.join("image"), ...args];
  const { code, stdout, stderr } = await runProcess(process.execPath, command, { env });
  expect(code, `osctl failed: ${stderr}`).toBe(0);
  return stdout;
}

it("boots the kernel directly with the arguments of the boot entry", async () => {
  expect(await qemuArguments()).toMatch(/ -kernel \S+vmlinuz .*-append ostree=\/d entry=1 keelson.loader=direct /);
});

it("boots the disk through the firmware that --firmware names", async () => {
  expect(await qemuArguments("--firmware", "bios")).not.toMatch(/-kernel|pflash/);
});

it("boots nothing after an interrupt while it prepares the machine", async () => {
  await using dir = await tempDir("osctl-run");
  vi.stubEnv("PATH", await fake(dir, `echo > ${dir.join("booted")}`));
  onTestFinished(() => void vi.unstubAllEnvs());
  const signal = AbortSignal.abort(new Error("interrupted by SIGINT"));
  const command = runCommand({ repository: dir.path, signal, out() {}, err() {} });
  await expect(command.parseAsync(["--output", dir.join("image")], { from: "user" })).rejects.toThrow("interrupted");
  expect(existsSync(dir.join("booted"))).toBe(false);
});

it.skipIf(!hasOvmf)("boots the disk through OVMF with --firmware uefi", async () => {
  expect(await qemuArguments("--firmware", "uefi")).toMatch(/^(?!.*-kernel).*if=pflash.*OVMF_CODE/);
});
