import { VERSION } from "@keelson/types";
import { Command } from "commander";
import { describe, expect, it } from "vitest";
import { addStandardCommands, completeWith, runCommander } from "./program.ts";

/** Runs a program that is a daemon with one command, and returns its exit code and output. */
async function run(line: string): Promise<[code: number, out: string, err: string]> {
  const text = { out: "", err: "" };
  const program = new Command("toold")
    .exitOverride()
    .configureOutput({ writeOut: (out) => (text.out += out), writeErr: (err) => (text.err += err) })
    .allowExcessArguments(false)
    .option("-e, --endpoint <url>")
    .option("--debug [bool]")
    .action(() => void (text.out += "runs\n"));
  program.command("job").option("--wait").argument("[name]");
  for (const job of program.commands.filter((one) => one.name() === "job")) completeWith(job, "toold jobs");
  addStandardCommands(program);
  const code = await runCommander(program, line.split(" ").filter(Boolean));
  return [code, text.out, text.err];
}

it.each([
  ["", "runs\n"],
  ["--version", `toold version ${VERSION}\n`],
  ["-V", `toold version ${VERSION}\n`],
  ["version", `toold version ${VERSION}\n`],
])("`toold %s` prints %j", async (line, out) => expect(await run(line)).toEqual([0, out, ""]));

it("prints its help with --help, -h and help", async () => {
  const [code, help] = await run("--help");
  expect([code, help]).toEqual([0, expect.stringMatching(/^Usage: toold/)]);
  expect([(await run("-h"))[1], (await run("help"))[1]]).toEqual([help, help]);
});

it.each([
  ["--nosuch", "error: unknown option '--nosuch'\n"],
  ["jbo", "error: unknown command 'jbo'\n(Did you mean job?)\n"],
  ["frobnicate", "error: unknown command 'frobnicate'\n"],
  ["completion csh", 'error: invalid argument "csh" for "toold completion": bash, zsh, fish or powershell\n'],
])("`toold %s` is invalid", async (line, error) =>
  expect(await run(line)).toEqual([2, "", `${error}Run 'toold --help' for usage.\n`]),
);

describe("the completion script", () => {
  it("has the commands, flags and queries of each command", async () => {
    const [, script] = await run("completion bash");
    expect(script).toContain(
      `    "job"|"job "*) words="--endpoint --debug --version --wait --help $(toold jobs)" ;;\n`,
    );
    expect(script).toContain(`    "") words="job version completion --endpoint --debug --version --help" ;;\n`);
  });

  it("escapes the dollar signs of its patterns for fish", async () => {
    expect((await run("completion fish"))[1]).toContain(
      String.raw`-n "string match -qr -- '^job( |\$)' (__toold_path)"`,
    );
  });

  it("skips the values of flags, but not the word after a switch", async () => {
    expect((await run("completion bash"))[1]).toContain("        --endpoint|-e) skip=1 ;;\n");
  });
});
