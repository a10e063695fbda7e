import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { probeAcceleration, qemuArguments } from "@keelson/cluster/qemu";
import { ensureImage, imagePaths } from "@keelson/image-builder";
import { freePort } from "@keelson/log/system";
import { eventually, runProcess, startProcess } from "@keelson/testkit";
import { BUTANE, runAsTyped, scriptWith, writePageFiles } from "./machines-page.ts";
import { ROOT } from "./tools.ts";

const LOGIN_MS = 600_000;

/**
 * Boots the first machine of docs/guides/configure.md from the disks that the commands of the page make, with a key of its own, and returns the output of a command over SSH.
 */
export async function runOnFirstMachine(command: string, directory: string): Promise<string> {
  await using image = await ensureImage({ repository: ROOT });
  const { disk, kernel } = imagePaths(image.directory);
  await writePageFiles(directory, disk);
  const key = join(directory, "key");
  await runProcess("ssh-keygen", ["-q", "-N", "", "-t", "ed25519", "-f", key]);
  const text = BUTANE.get("first.bu") ?? "";
  const publicKey = (await readFile(`${key}.pub`, "utf8")).trim();
  await writeFile(join(directory, "first.bu"), text.replace(/ssh-ed25519 .*/, publicKey));
  const made = await runAsTyped(scriptWith("boot first"), directory);
  if (made.code !== 0) throw new Error(made.stderr);

  return await runOverSsh(command, directory, { kernel, disk: "first.qcow2", disc: "first.iso", key });
}

/** Boots a qcow2 disk with the disc of its configuration, and returns the output of a command of `core`. Paths are relative to the directory. */
export async function runOverSsh(
  command: string,
  directory: string,
  { kernel, disk, disc, key }: Readonly<Record<"kernel" | "disk" | "disc" | "key", string>>,
): Promise<string> {
  const port = await freePort();
  const args = qemuArguments({
    acceleration: await probeAcceleration("qemu-system-x86_64", kernel),
    cpus: 2,
    memoryMiB: 2048,
    firmware: { kind: "bios" },
    disk: { file: disk, format: "qcow2" },
    extra: [
      ["-drive", `if=none,id=cidata,file=${disc},format=raw`, "-device", "virtio-blk-pci,drive=cidata"],
      ["-netdev", `user,id=lan,restrict=on,hostfwd=tcp:127.0.0.1:${port}-:22`, "-device", "virtio-net-pci,netdev=lan"],
      ["-serial", "file:console.log"],
    ].flat(),
  });
  await using _machine = startProcess("qemu-system-x86_64", args, { cwd: directory });
  const options = ["StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "ConnectTimeout=30", "BatchMode=yes"];
  const login = ["-i", key, "-p", String(port), ...options.flatMap((one) => ["-o", one]), "core@127.0.0.1", command];
  try {
    return await eventually(
      async () => {
        const { code, stdout } = await runProcess("ssh", login, { cwd: directory });
        return code === 0 && stdout;
      },
      { what: "a login", timeoutMs: LOGIN_MS },
    );
  } catch (cause) {
    throw new Error(`console: ${await readFile(join(directory, "console.log"), "utf8")}`, { cause });
  }
}
