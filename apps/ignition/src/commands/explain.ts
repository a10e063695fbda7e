import { EXIT } from "@keelson/cli";
import { configForMachine, explainConfig, explainSystemDisk, Report, readImageContents } from "@keelson/ignition";
import { Command } from "commander";
import { printFindings, readInput } from "../read-input.ts";

export function explainCommand(): Command {
  return new Command("explain")
    .summary("show what a machine with a configuration will look like")
    .description("Shows what a machine with this configuration will look like, in the order in which it happens.")
    .argument("[file]", "the configuration, - or nothing for the standard input")
    .option("-d, --files-dir <dir>", "folder of local files (default: the one of the configuration)")
    .option("--rootfs <dir>", "check against an image of your own, such as out/image/rootfs")
    .action(async (file: string | undefined, flags: { filesDir?: string; rootfs?: string }) => {
      const { config, findings, name } = await readInput(file, flags);
      const limits = new Report();
      if (config !== undefined) {
        const image = flags.rootfs === undefined ? undefined : readImageContents(flags.rootfs);
        const lines = [...explainSystemDisk(config), ...explainConfig(configForMachine(config, limits, image))];
        process.stdout.write(lines.length === 0 ? "nothing changes\n" : `${lines.join("\n")}\n`);
      }
      printFindings([...findings, ...limits.findings], name);
      if (config === undefined || limits.hasErrors) process.exitCode = EXIT.failed;
    });
}
