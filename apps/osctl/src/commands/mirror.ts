import { describeCommand } from "@keelson/cli";
import { keepDisk, planReplace, replaceDisk, yieldToOtherDisk } from "@keelson/install";
import { Command, Option } from "commander";
import { DISK_HELP } from "../help/disks.ts";
import type { Io } from "../io.ts";
import { showPlan } from "./install.ts";

/** Creates the commands that change the mirror of this machine. fleetd runs them for `osctl disks`. */
export function mirrorCommand(io: Io): Command {
  const say = (message: string) => io.out(`${message}\n`);
  const replace = describeCommand(new Command("replace").argument("<disk>"), DISK_HELP.localReplace)
    .option("-y, --yes", "do not ask for confirmation")
    .option("--dry-run", "show the plan without changing the disk")
    .addOption(new Option("--quiet", "do not show the plan again").hideHelp())
    .action(async (choice: string, flags: { yes?: boolean; dryRun?: boolean; quiet?: boolean }) => {
      const plan = await planReplace(choice);
      const answered = { ...flags, yes: flags.yes === true || plan.work === "nothing" };
      if (!(flags.quiet && flags.yes) && !(await showPlan(plan.description, "Continue?", answered, io))) return;
      await replaceDisk(plan, { log: say, signal: io.signal });
      if (plan.work === "everything") say("the disk has joined the mirror, and the kernel is copying the data to it");
    });
  const keep = describeCommand(new Command("keep").argument("<disk>"), DISK_HELP.localKeep)
    .addOption(
      new Option("--known-epoch <n>", "the highest epoch that the cluster has seen")
        .argParser(Number)
        .default(0)
        .hideHelp(),
    )
    .action(async (choice: string, flags: { knownEpoch: number }) => say(await keepDisk(choice, flags.knownEpoch)));
  return describeCommand(new Command("mirror"), DISK_HELP.mirror)
    .addCommand(replace)
    .addCommand(keep)
    .addCommand(new Command("yield").action(yieldToOtherDisk), { hidden: true });
}
