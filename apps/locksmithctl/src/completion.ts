import { COMPLETION_SHELLS, type Completion, type CompletionModel, type SettingTable } from "@keelson/cli";
import { COMMANDS } from "./commands.ts";
import { GLOBAL_FLAGS } from "./settings.ts";

/** Prints the current lock holders, for `unlock`. */
const HOLDERS = "locksmithctl status 2>/dev/null | sed '1,/^MACHINE ID/d'";

/** Prints the denied versions, for `allow`. */
const DENIED = "locksmithctl allow 2>/dev/null | sed '1d;s/[[:space:]].*//'";

const QUERIES: Readonly<Record<string, string>> = { allow: DENIED, unlock: HOLDERS };

/** Returns the commands and flags of locksmithctl, for the completion scripts. */
export function completionModel(): CompletionModel {
  const names = COMMANDS.map(({ name }) => name);
  const words: Readonly<Record<string, readonly string[]>> = {
    help: names,
    completion: COMPLETION_SHELLS,
    status: ["text", "wide", "json"],
  };
  const commands = new Map<string, Completion>([["", { words: [...names, ...flagsOf(GLOBAL_FLAGS)] }]]);
  for (const { name, flags } of COMMANDS) {
    const query = QUERIES[name];
    commands.set(name, {
      words: [...flagsOf(flags), ...(words[name] ?? [])],
      query,
    });
  }
  return { program: "locksmithctl", commands, valueFlags: valueFlagsOf(GLOBAL_FLAGS) };
}

/** Returns the flags with their dashes. */
export function flagsOf(flags: SettingTable): string[] {
  return Object.keys(flags).map((name) => (name.length === 1 ? `-${name}` : `--${name}`));
}

/** Returns the flags that take a value, with one dash and with two. */
export function valueFlagsOf(flags: SettingTable): string[] {
  const names = Object.entries(flags).filter(([, { kind }]) => kind !== "bool");
  return names.flatMap(([name]) => [`--${name}`, `-${name}`]);
}
