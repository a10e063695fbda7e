import { describeCommand } from "@keelson/cli";
import { type Command, Option } from "commander";
import {
  addReceiver,
  listReceivers,
  RECEIVER_TYPES,
  removeReceiver,
  resumeReceivers,
  testReceivers,
} from "./commands/notify.ts";
import type { Action, Add } from "./commands.ts";
import { prints, text } from "./flags.ts";
import { NOTIFY_HELP } from "./help/notify.ts";

const runAdd: Action = (c, a, f) =>
  addReceiver(c, a, { type: text(f["type"]), label: text(f["label"]), tokenFile: text(f["tokenFile"]) });

/** Adds `fleetctl notify`, with its flags and help. */
export function addNotifyCommands(add: Add, program: Command): void {
  const parent = describeCommand(program.command("notify"), NOTIFY_HELP.notify);
  add("add <name-and-url...>", NOTIFY_HELP.add, runAdd, parent)
    .addOption(new Option("--type <type>", "what the receiver expects").choices(RECEIVER_TYPES))
    .option("--token-file <path>", "file with a token to send in the header Authorization: Bearer")
    .option("--label <text>", "name of this cluster in the messages (default: Keelson)");
  prints(add("list", NOTIFY_HELP.list, (c, _, f) => listReceivers(c, f["output"] === "json"), parent)).alias("ls");
  add("test [names...]", NOTIFY_HELP.test, testReceivers, parent);
  add("rm <name>", NOTIFY_HELP.rm, removeReceiver, parent);
  add("resume", NOTIFY_HELP.resume, resumeReceivers, parent);
}
