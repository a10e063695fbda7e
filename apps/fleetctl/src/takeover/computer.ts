// The two ends of a takeover: this machine, and the computer on which Docker runs. They may be the same.
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { type RunOptions, run } from "@keelson/host/command";
import { formatErrorChain, quoteShellWord } from "@keelson/types";
import type { Remote } from "@keelson/volumes/copy";
import { CommandError } from "../io.ts";

/** The default context of root may lead to another computer, whose paths would mean nothing here. */
export const DOCKER = "docker --host=unix:///var/run/docker.sock";

/** sudo and SSH may leave out the directories of the firewall's programs, and that of Docker's snap. */
const SEARCH_PATH = "PATH=$PATH:/usr/sbin:/sbin:/snap/bin";

const ADDRESS = /^(?:ssh:\/\/)?((?:\w[\w.-]*@)?(?:\w[\w.-]*|\[[\da-f:]+\]))(?::(\d+))?$/i;

export const joinWords = (words: readonly string[]): string => words.map(quoteShellWord).join(" ");

/** A computer on which this process has root's rights. */
export class Computer {
  /** What messages call it. */
  readonly name: string;
  readonly remote: Remote | undefined;

  constructor(name: string, remote?: Remote) {
    this.name = name;
    this.remote = remote;
  }

  /** Returns the command line that runs a shell script there. */
  command(script: string, args: readonly string[] = []): [string, ...string[]] {
    const argv: [string, ...string[]] = ["sh", "-c", `${SEARCH_PATH}\n${script}`, "sh", ...args];
    return this.remote?.wrap(argv) ?? argv;
  }

  /** Runs a shell script there, and returns its output. It has no timeout, since it may handle any amount of data. @throws CommandError */
  async run(script: string, args: readonly string[] = [], options: RunOptions = {}): Promise<string> {
    const { exitCode, stdout, stderr, truncated } = await run(this.command(`set -e\n${script}`, args), {
      timeoutMs: Number.POSITIVE_INFINITY,
      maxOutputBytes: 256 * 2 ** 20,
      ownGroup: true,
      check: false,
      ...options,
    });
    if (exitCode === 0 && !truncated) return stdout;
    throw new CommandError(`on ${this.name}: ${stderr.trim() || `a command failed with exit code ${exitCode}`}`);
  }
}

export const THIS_MACHINE = new Computer("this machine");

/** Connects to `[USER@]HOST[:PORT]` until `parts` is disposed. All commands share the connection, so ssh asks for a password only once. @throws CommandError */
export async function connect(parts: AsyncDisposableStack, address: string): Promise<Computer> {
  const [, host, port] = ADDRESS.exec(address) ?? [];
  if (host === undefined) throw new CommandError(`${address} is not [USER@]HOST[:PORT], such as root@old.example.com`);
  const directory = parts.adopt(await mkdtemp("/run/fleetctl-ssh-"), (path) => rm(path, { recursive: true }));
  const options = [`ControlPath=${join(directory, "socket")}`, "ConnectTimeout=30", "ServerAliveInterval=10"];
  const ssh = [...options.map((option) => `-o${option}`), "-T", ...(port === undefined ? [] : [`-p${port}`])];
  const destination = host.replaceAll(/[[\]]/g, "");
  const first = ["-oControlMaster=yes", "-oControlPersist=120", destination, "id -u; date +%s"];
  const answer = await run(["ssh", ...ssh, ...first], { timeoutMs: 600_000 }).catch((error: unknown) => {
    throw new CommandError(`cannot connect to ${address}: ${formatErrorChain(error)}`);
  });
  parts.defer(async () => {
    await run(["ssh", ...ssh, "-Ostop", destination], { check: false });
  });
  const [uid, seconds] = answer.stdout.trim().split("\n").slice(-2);
  const clockOffsetMs = 1_000 * Number(seconds) - Date.now();
  const sudo = uid === "0" ? [] : ["sudo", "-n"];
  // Without the shared connection, a command must fail instead of asking for a password.
  const later = [...ssh, "-oBatchMode=yes"];
  const computer = new Computer(address, {
    wrap: (argv) => ["ssh", ...later, destination, joinWords([...sudo, ...argv])],
    rsyncFlags: [
      // rsync passes the name `remote` first, which becomes $0.
      `--rsh=sh -c 'exec ssh ${later.join(" ")} ${destination} "$@"'`,
      `--rsync-path=${[...sudo, "rsync"].join(" ")}`,
      "--protect-args",
    ],
    nowMs: () => Date.now() + clockOffsetMs,
  });
  await computer.run("command -v rsync >/dev/null || { echo rsync is not installed >&2; exit 1; }").catch((error) => {
    const remedy = sudo.length > 0 ? ". The user must be root, or be allowed to use sudo without a password" : "";
    throw new CommandError(`${formatErrorChain(error)}${remedy}`);
  });
  return computer;
}
