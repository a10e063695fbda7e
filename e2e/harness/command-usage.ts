import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProcess } from "@keelson/testkit";
import { wordsOf } from "./documented-commands.ts";
import { ROOT } from "./tools.ts";

const { scripts, bin } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as {
  scripts: Record<string, string>;
  bin: Record<string, string>;
};
/** Scripts whose arguments are resolved by a dry run. */
const DRY = ["verify", "test", "sim", "bench"];

const HAS_COMMANDS = /^(?:Available )?Commands:|\[command\]|<command>/im;

const helps = new Map<string, Promise<string>>();

/** Returns the help of a program or subcommand; empty if there is none. */
function helpOf(path: readonly string[]): Promise<string> {
  const [program = "", ...rest] = path;
  const key = path.join(" ");
  const known = helps.get(key);
  if (known !== undefined) return known;
  // Most of the time of a help is loading modules.
  const env = { ...process.env, NODE_COMPILE_CACHE: join(tmpdir(), "keelson-compile-cache") };
  const help = runProcess(join(ROOT, "bin", program), [...rest, "--help"], { env, timeoutMs: 60_000 }).then(
    ({ code, stdout, stderr }) => (code === 0 ? stdout + stderr : ""),
  );
  helps.set(key, help);
  return help;
}

/** Checks the subcommands and flags of a command against the help of its program. Returns what is wrong. */
async function usageFault([program = "", ...args]: readonly string[]): Promise<string | undefined> {
  const path = [program];
  let help = await helpOf(path);
  let all = help;
  if (help === "") return `${program} has no help`;
  for (const [i, word] of args.entries()) {
    if (!/^[a-z][a-z0-9-]+$/.test(word)) break;
    if (!new RegExp(`^\\s+${word}\\b`, "m").test(help)) {
      if (HAS_COMMANDS.test(help)) return `${path.join(" ")} has no ${word}`;
      if (path.length > 1) break; // An argument.
      if ((await helpOf([program, word])) === "") return `${program} has no ${word}`;
    }
    path.push(word);
    if (i === args.length - 1) break;
    help = await helpOf(path);
    all += help;
  }
  const own = args.includes("--") ? args.slice(0, args.indexOf("--")) : args;
  for (const flag of own.filter((word) => /^--?[a-z]/.test(word) && word !== "--help")) {
    const name = flag.replace(/^-+/, "").replace(/=.*/, "");
    if (!new RegExp(`(?:^|[\\s,[])--?${name}(?![\\w-])`, "m").test(all)) return `${path.join(" ")} has no ${flag}`;
  }
  return undefined;
}

async function npmFault([verb = "", ...rest]: readonly string[]): Promise<string | undefined> {
  if (verb === "install") return undefined;
  const [name = "", ...args] = verb === "run" ? rest.filter((word) => word !== "-s") : [verb, ...rest];
  if (scripts[name] === undefined) return `package.json has no script ${name}`;
  const own = args[0] === "--" ? args.slice(1) : args;
  if (name === "keelson") return await usageFault(["keelson", ...own]);
  if (name === "start") return await usageFault(["keelson", "cluster", "up", ...own]);
  if (!DRY.includes(name) || own.length === 0) return undefined;
  const env = { ...process.env, KEELSON_DRY_RUN: "1" };
  const { code, stderr } = await runProcess(process.execPath, [join(ROOT, `scripts/${name}.ts`), ...own], { env });
  // A test that only printed its command reports no results, which is exit code 1.
  return code === 2 ? stderr.trim() : undefined;
}

/** Returns what is wrong with a command: its program, script, subcommand, flags or paths; undefined if all of them exist. */
export async function commandFault(command: string): Promise<string | undefined> {
  const [program = "", ...args] = wordsOf(command);
  const name = program.replace(/^bin\//, "");
  if (name === "git") return undefined;
  if (name === "npm") return await npmFault(args);
  if (name === "node" && args[0]?.endsWith(".mjs") === true) return undefined;
  // In a project that has installed this repository.
  if (name === "npx" && bin[args[0] ?? ""] !== undefined) return await usageFault(args);
  if (["node", "npx", "pnpm"].includes(name)) return `${name} may be missing or too old on the host: use npm`;
  return await usageFault([name, ...args]);
}
