import { completionOf, didYouMean, FlagError, VERSION } from "@keelson/cli";
import { parseFlags } from "@keelson/pods";
import { CoreError, formatErrorChain } from "@keelson/types";
import { describeRun } from "./commands/run.ts";
import { COMMANDS, GLOBAL } from "./commands.ts";
import { completionModel, OTHER_COMMANDS } from "./completion.ts";
import { makeContext } from "./context.ts";
import { commandHelp, groupHelp, programHelp } from "./help.ts";
import { CommandError, FAILURE, type Io } from "./io.ts";

/** Runs a command line and resolves with its exit code, which is 254 for an error of rkt itself. */
export async function runProgram(argv: readonly string[], io: Io, isRoot: boolean): Promise<number> {
  const { globals, rest } = splitGlobals(argv);
  const isDebug = globals.includes("--debug");
  try {
    const [first] = rest;
    if (first === undefined || first === "help" || first === "--help" || first === "-h")
      return help(io, rest.slice(1), first === undefined);
    if (first === "version" || first === "--version") {
      io.out(`rkt Version: ${VERSION} (Keelson)\nPod plan: 1\nRuntime: crun, runtime-spec 1.1\nCNI: 1.0.0\n`);
      return 0;
    }
    if (first === "completion") {
      io.out(completionOf(rest[1] ?? "", completionModel()));
      return 0;
    }
    if (first.startsWith("-")) throw new CommandError(`unknown flag ${first} (see: rkt help)`);
    const { name, words } = findCommand(rest);
    const spec = COMMANDS[name];
    if (spec === undefined) {
      if (GROUPS.includes(first) && /^(-h|--help)$/.test(rest[1] ?? "")) return help(io, [first], false);
      const same = Object.hasOwn(PODMAN_COMMANDS, name) ? PODMAN_COMMANDS[name] : undefined;
      const similar = didYouMean(name, [...Object.keys(COMMANDS), ...OTHER_COMMANDS]).trim();
      const hint = same === undefined && similar !== "" ? similar : `(see: rkt ${same ?? "help"})`;
      throw new CommandError(`unknown command ${JSON.stringify(name.trim())} ${hint}`);
    }
    const end = spec.stopAtWords === undefined ? words.indexOf("--") : 0;
    if (words[0] === "--help" || words[0] === "-h" || words.slice(0, end === -1 ? undefined : end).includes("--help"))
      return help(io, name.split(" "), false);
    if (spec.isForAll !== true && !isRoot) throw new CommandError(`rkt ${name} has to be run as root`);
    const flags = parseFlags(spec.isRaw === true ? {} : spec.flags, spec.isRaw === true ? [] : words, spec.stopAtWords);
    return await spec.act(makeContext(io, isRoot, directoryOf(globals)), flags, words);
  } catch (error) {
    if (error instanceof FlagError) {
      io.err(`rkt: ${error.message}`);
      return FAILURE;
    }
    if (error instanceof CommandError) {
      io.err(`rkt: ${error.message}`);
      return error.exitCode;
    }
    if (io.signal.aborted) return 130;
    // Errors of system calls, as for a full disk, concern the machine. All others are faults of rkt, and Node prints where they are.
    if (!(error instanceof CoreError) && !(error instanceof Error && "syscall" in error)) throw error;
    io.err(`rkt: ${formatErrorChain(error)}`);
    if (isDebug && error.stack !== undefined) io.err(error.stack);
    return FAILURE;
  }
}

/** rkt's global flags stand before the command. */
function splitGlobals(argv: readonly string[]): { globals: string[]; rest: string[] } {
  const globals: string[] = [];
  let at = 0;
  for (; at < argv.length && /^--(dir|debug|insecure-options)\b/.test(argv[at] ?? ""); at++) {
    globals.push(argv[at] ?? "");
    if (argv[at] === "--dir" || argv[at] === "--insecure-options") globals.push(argv[++at] ?? "");
  }
  const rest = argv.slice(at);
  // Units for the original rkt have the flag before the command: `rkt --insecure-options=image run …`.
  const insecure = globals.findIndex((word) => word.startsWith("--insecure-options"));
  if (insecure !== -1 && ["run", "prepare", "fetch"].includes(rest[0] ?? "")) {
    const words =
      globals[insecure]?.includes("=") === true ? [globals[insecure] ?? ""] : globals.slice(insecure, insecure + 2);
    return { globals, rest: [rest[0] ?? "", ...words, ...rest.slice(1)] };
  }
  return { globals, rest };
}

function directoryOf(globals: readonly string[]): string | undefined {
  const at = globals.findIndex((word) => word.startsWith("--dir"));
  if (at === -1) return undefined;
  const word = globals[at] ?? "";
  return word.includes("=") ? word.slice(word.indexOf("=") + 1) : globals[at + 1];
}

/** Commands of podman and Docker, with those of rkt that do the same. */
const PODMAN_COMMANDS: Readonly<Record<string, string>> = {
  create: "prepare",
  images: "image list",
  inspect: "cat-manifest",
  kill: "stop --force",
  load: "fetch",
  ps: "list",
  pull: "fetch",
  rmi: "image rm",
};

/** First words of commands that have two. */
const GROUPS: readonly string[] = ["image", "network", "secret"];

/** Finds the command by its name or a unique prefix. */
function findCommand(words: readonly string[]): { name: string; words: readonly string[] } {
  const names = [...Object.keys(COMMANDS), ...OTHER_COMMANDS];
  const complete = (text: string) => {
    const found = names.filter((each) => each.startsWith(text));
    return names.includes(text) || found.length !== 1 ? text : (found[0] ?? text);
  };
  const [first = "", second = ""] = words;
  if (GROUPS.includes(first)) return { name: complete(`${first} ${second}`), words: words.slice(2) };
  return { name: complete(first), words: words.slice(1) };
}

function help(io: Io, words: readonly string[], isLost: boolean): number {
  const name = words.join(" ");
  const spec = COMMANDS[name];
  if (GROUPS.includes(name)) io.out(groupHelp(name, COMMANDS));
  else if (spec === undefined) {
    io.out(programHelp(COMMANDS, GLOBAL));
    // As in upstream, a missing command is a usage error.
    return isLost ? 2 : 0;
  } else io.out(commandHelp(spec, name === "run" || name === "prepare" ? describeRun(name) : undefined));
  return 0;
}
