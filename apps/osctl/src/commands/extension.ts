import { stat } from "node:fs/promises";
import { formatBytes } from "@keelson/cli";
import { buildExtension } from "@keelson/image-builder";
import { Command } from "commander";
import type { Io } from "../io.ts";

export function extensionCommand(io: Io): Command {
  const build = new Command("build")
    .summary("build an extension from programs")
    .argument("<file>", "the extension to write, NAME.raw")
    .argument("<sources...>", "programs for /usr/bin, and directories with usr in them")
    .addHelpText("after", "\nExample:\n  osctl extension build kubernetes.raw kubelet kubeadm kubectl")
    .action(async (file: string, sources: string[]) => {
      await buildExtension(file, sources);
      const { size } = await stat(file);
      io.out(`wrote ${file}, ${formatBytes(size)}. Next: osctl build --extension ${file}\n`);
    });
  return new Command("extension").summary("add programs to /usr of machines (systemd-sysext)").addCommand(build);
}
