import { assert } from "@keelson/types";
import type { Command } from "commander";

/** Lets a command accept the former name of a flag, which its help does not show. */
export function addFlagAlias(command: Command, former: string, current: string): Command {
  const option = command.options.find(({ long }) => long === `--${current}`);
  assert(option !== undefined, `${command.name()} has --${current}`);
  const alias = command.createOption(option.flags.replace(/^.*--[\w-]+/, `--${former}`)).hideHelp();
  if (option.parseArg !== undefined) alias.argParser(option.parseArg);
  // Both flags set one value.
  alias.attributeName = () => option.attributeName();
  return command.addOption(alias);
}
