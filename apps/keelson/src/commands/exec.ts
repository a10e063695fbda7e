import { type ChildProcess, spawn } from "node:child_process";
import { fstatSync } from "node:fs";
import { constants } from "node:os";
import { ControlClient, type HostShell, type MachineInfo } from "@keelson/cluster";
import { quoteShellWord } from "@keelson/types";
import type { Command } from "commander";
import { exitCodeOf } from "../child.ts";
import type { Io } from "../io.ts";

/** Exit code of a command whose output has no reader any more. */
const EXIT_BROKEN_PIPE = 128 + constants.signals.SIGPIPE;

/** Completes `keelson exec`, which runs a shell command on a machine and exits with its code. */
export function execCommand(command: Command, io: Io): Command {
  return command
    .argument("<machine>", "machine name")
    .argument("<command...>", "the command")
    .passThroughOptions()
    .action(async (machine: string, words: string[], opts: { readonly name: string }) => {
      const line = shellLine(words.slice(words[0] === "--" ? 1 : 0));
      const client = new ControlClient(opts.name);
      const { kind, machines } = await client.info();
      const found = machines.find(({ name, machineId }) => name === machine || machineId === machine);
      if (found?.shell === undefined) process.exitCode = await runOverHost(client, machine, line, io);
      else process.exitCode = await runIn(found.shell, line, kind === "process" ? serversOf(found, line) : {});
    });
}

/** Returns the shell command for the words of a command line: several reach the command as they were typed, a single one is a script. */
export function shellLine(words: readonly string[]): string {
  const [script = "", ...others] = words;
  if (others.length === 0) return script;
  return words.map(quoteShellWord).join(" ");
}

/**
 * Returns variables that name the machine's servers to the tools. Machines made of processes share the host's loopback, where another
 * server may listen at a tool's default address.
 */
function serversOf({ etcdUrl, fleetUrl }: MachineInfo, line: string): Readonly<Record<string, string>> {
  // etcdctl refuses its flag beside its variable.
  if (/\s--?endpoints?\b/.test(line)) return {};
  return { ETCDCTL_ENDPOINTS: etcdUrl, FLEETCTL_ENDPOINT: fleetUrl, LOCKSMITHCTL_ENDPOINT: etcdUrl };
}

/** Runs a command with the terminal or pipes of this program. */
async function runIn(
  { argv: [file, ...args], env, cwd }: HostShell,
  line: string,
  servers: Readonly<Record<string, string>>,
): Promise<number> {
  const { TERM } = process.env;
  const output = fstatSync(1).isSocket() ? "pipe" : "inherit";
  const child = spawn(file, [...args, line], {
    stdio: ["inherit", output, output],
    env: { ...env, ...servers, ...(TERM === undefined ? {} : { TERM }) },
    cwd,
  });
  if (output === "pipe") copyOutput(child);
  const exitCode = await exitCodeOf(child);
  // `keelson exec m1 'cat log' | head -1` is not a failure, as with the other commands.
  return exitCode === EXIT_BROKEN_PIPE ? 0 : exitCode;
}

/**
 * Copies the output of a command to a socket, which is what Node gives its children as a pipe. If a socket's reader has gone, a command would
 * report "Connection reset by peer" instead of ending quietly by SIGPIPE.
 */
function copyOutput(child: ChildProcess): void {
  process.stdout.once("error", () => process.exit());
  child.stdout?.pipe(process.stdout);
  child.stderr?.pipe(process.stderr);
}

/** Runs a command through the host's process, which returns the output when the command has ended. */
async function runOverHost(client: ControlClient, machine: string, line: string, io: Io): Promise<number> {
  const { exitCode, stdout, stderr } = await client.exec(machine, line);
  io.out(stdout);
  process.stderr.write(stderr);
  return exitCode;
}
