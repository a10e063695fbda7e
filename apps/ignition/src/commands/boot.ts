import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { Bootlog, PARTITION_NAMES, SectorFile } from "@keelson/boot";
import { EXIT } from "@keelson/cli";
import { configureMachine } from "@keelson/ignition";
import { Command } from "commander";
import { readMetadataAddresses } from "../metadata-addresses.ts";

/** The command of keelson-configure.service. */
export function bootCommand(): Command {
  return new Command("boot")
    .summary("configure this machine at its first boot")
    .description(
      "Finds the configuration of this machine and applies it. The first boot of Keelson OS runs this before everything else.",
    )
    .action(async () => {
      try {
        const from = await configureMachine({ addresses: readMetadataAddresses(), log });
        log(from === undefined ? "this machine has no configuration" : "this machine is configured");
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        await recordReason(reason).catch((problem: unknown) =>
          log(`the boot log cannot be written: ${String(problem)}`),
        );
        tell(`this machine is not configured, and does not start:\n${reason}`);
        tell("correct the configuration and restart the machine: it tries again");
        if (existsSync("/dev/disk/by-partlabel/keelson-config"))
          tell("to replace the one on this disk, use osctl install or osctl image again");
        process.exitCode = EXIT.failed;
      }
    });
}

const log = (message: string) => void process.stderr.write(`ignition: ${message}\n`);

/** Logs a message, and prints it on the other consoles of the kernel command line. The last one shows the log of this service. */
function tell(message: string): void {
  log(message);
  for (const name of readFileSync("/sys/class/tty/console/active", "utf8").trim().split(" ").slice(0, -1))
    writeFileSync(`/dev/${name}`, `\r\n${message.replaceAll("\n", "\r\n")}\r\n`);
}

/** Writes to the log of boot attempts, where the reason is found without the machine's console. */
async function recordReason(reason: string): Promise<void> {
  const [, entry = "none"] = /(?:^|\s)keelson\.entry=(\S+)/.exec(readFileSync("/proc/cmdline", "utf8")) ?? [];
  const bootlog = new Bootlog(new SectorFile(`/dev/disk/by-partlabel/${PARTITION_NAMES.bootlog}`));
  await bootlog.record(entry, "switch-root", `not configured: ${reason}`);
}
