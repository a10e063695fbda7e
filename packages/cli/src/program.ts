import { VERSION } from "@keelson/types";
import { type Command, Help, type Option } from "commander";
import { commanderWords, isBoolOption } from "./commander.ts";
import { COMPLETION_SHELLS, type Completion, type CompletionModel, completionScript } from "./core/completion.ts";
import { FlagError } from "./core/errors.ts";
import { flagOfSetting, type SettingTable, type SettingTexts } from "./core/settings.ts";

/** Exit codes of programs that do not replace one of upstream, beside 0. */
export const EXIT = { failed: 1, usage: 2 } as const;

export interface StandardOptions {
  /** Output of `--version` and `version`, without the last newline. */
  readonly version?: string;
  /** Flags of `--version`, where `-V` means something else. */
  readonly versionFlags?: string;
}

const QUERIES = new WeakMap<Command, string>();

/** Makes the shell complete the arguments of a command with the lines that a shell command prints. Returns the command. */
export function completeWith(command: Command, query: string): Command {
  QUERIES.set(command, query);
  return command;
}

/** Adds `--version` and the commands `version` and `completion`, which every program has. */
export function addStandardCommands(program: Command, options: StandardOptions = {}): Command {
  const name = program.name();
  const { version = `${name} version ${VERSION}`, versionFlags = "-V, --version" } = options;
  const write = (text: string) => program.configureOutput().writeOut?.(text);
  program.version(version, versionFlags, "print the version");
  program.configureHelp({ ...program.configureHelp(), formatHelp: commandsFirst });
  program
    .command("version")
    .summary("print the version")
    .action(() => write(`${version}\n`));
  program
    .command("completion")
    .summary(`print a completion script for ${listOf(COMPLETION_SHELLS)}`)
    .argument("[shell]", COMPLETION_SHELLS.join(", "))
    .addHelpText("after", `\nExample:\n  source <(${name} completion bash)`)
    .action((shell = "") => write(completionOf(shell, completionModel(program))));
  return program;
}

/** Adds a flag for each setting of a program. Its help names the default. */
export function addSettingOptions(program: Command, table: SettingTable): Command {
  for (const [name, { kind, help, fallback = "", ignored }] of Object.entries(table)) {
    const value = kind === "bool" ? "[bool]" : `<${kind === "string" ? "value" : kind}>`;
    const suffix = fallback === "" ? "" : ` (default ${fallback})`;
    // The flag does not show where the dots of a name in the configuration file are.
    const text = name.includes(".") ? `${name}: ${help}` : help;
    const option = program.createOption(`--${flagOfSetting(name)} ${value}`, text + suffix);
    program.addOption(ignored === undefined ? option : option.hideHelp());
  }
  return program;
}

/** Returns the settings that were given as flags. A boolean flag without a value is `true`. */
export function settingsOfFlags(program: Command, table: SettingTable): SettingTexts {
  const texts = new Map<string, string>();
  for (const name of Object.keys(table)) {
    const option = program.options.find(({ long }) => long === `--${flagOfSetting(name)}`);
    if (option === undefined || program.getOptionValueSource(option.attributeName()) !== "cli") continue;
    texts.set(name, String(program.getOptionValue(option.attributeName())));
  }
  return texts;
}

/** Formats a help text with the commands before the flags. */
function commandsFirst(command: Command, helper: Help): string {
  const text = Help.prototype.formatHelp.call(helper, command, helper);
  const [, before = text, options = "", commands = ""] =
    /^(.*?)(^Options:.*?)(^[A-Z][\w ]*[cC]ommands:.*|^Commands:.*)$/ms.exec(text) ?? [];
  return `${before}${commands === "" ? "" : `${commands}\n`}${options.trimEnd()}\n`;
}

/** Returns the completion script for a shell. @throws {FlagError} for an unknown one */
export function completionOf(shell: string, model: CompletionModel): string {
  const script = completionScript(shell, model);
  if (script !== undefined) return script;
  const given = JSON.stringify(shell);
  throw new FlagError(`invalid argument ${given} for "${model.program} completion": ${listOf(COMPLETION_SHELLS)}`);
}

/** Parses the command line and runs its command. Resolves with the exit code for an invalid one, else with 0. */
export async function runCommander(
  program: Command,
  argv: readonly string[],
  usage: number = EXIT.usage,
): Promise<number> {
  const write = (text: string) => program.configureOutput().writeErr?.(text);
  try {
    await program.parseAsync(commanderWords(program, argv), { from: "user" });
    return 0;
  } catch (error) {
    const { code, exitCode } = error as { readonly code?: unknown; readonly exitCode?: unknown };
    if (error instanceof FlagError) write(`error: ${error.message}\n`);
    else if (typeof code !== "string" || !code.startsWith("commander.")) throw error;
    else if (exitCode === 0) return 0;
    write(`Run '${program.name()} --help' for usage.\n`);
    return usage;
  }
}

function completionModel(program: Command): CompletionModel {
  const help = program.createHelp();
  const commands = new Map<string, Completion>();
  const valueFlags = new Set<string>();
  const visit = (command: Command, path: string, inherited: readonly Option[]) => {
    const options = [...inherited, ...command.options.filter((option) => !option.hidden)];
    for (const option of options.filter((each) => !isBoolOption(each))) {
      for (const flag of [option.long, option.short]) if (flag !== undefined && flag !== null) valueFlags.add(flag);
    }
    const children = help.visibleCommands(command).filter((child) => command.commands.includes(child));
    const flags = options.flatMap(({ long }) => long ?? []);
    const query = QUERIES.get(command);
    commands.set(path, {
      words: [...children.map((child) => child.name()), ...new Set(flags), "--help"],
      query,
    });
    for (const child of children) visit(child, `${path} ${child.name()}`.trim(), options);
  };
  visit(program, "", []);
  return { program: program.name(), commands, valueFlags: [...valueFlags] };
}

function listOf(names: readonly string[]): string {
  return `${names.slice(0, -1).join(", ")} or ${names.at(-1)}`;
}
