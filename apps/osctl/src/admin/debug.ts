import { AdminError } from "@keelson/admin-client";
import { FlagError } from "@keelson/cli";
import { attachSession, type SessionInput } from "@keelson/host/exec-session";
import type { Command } from "commander";
import { MACHINE_HELP } from "../help/machines.ts";
import type { Io } from "../io.ts";
import { chosen, command, openClient } from "./common.ts";

/** The exit code that shells report after Ctrl-C. */
const INTERRUPTED = 130;

/** Creates `osctl debug`. */
export function debugCommand(io: Io): Command {
  return command("debug <machine> <image> [command...]", MACHINE_HELP.debug)
    .option("-t, --tty", "allocate a terminal (default: only if standard input and output are terminals)")
    .option("-T, --no-tty", "do not allocate a terminal")
    .action(async (name: string, image: string, argv: string[], { tty }: { readonly tty?: boolean }) => {
      const client = await openClient(io);
      const [machine, another] = chosen(client, { nodes: name });
      if (machine === undefined || another !== undefined)
        throw new FlagError("a debug container runs on a single machine. Name one machine.");
      const exitCode = await attachSession(
        process,
        { hasTerminal: tty, term: process.env["TERM"] },
        (terminal, input) => client.to(machine).stream("debug", { image, argv, ...terminal }, encodeLines(input)),
      ).catch((error: unknown) => (io.signal.aborted ? INTERRUPTED : Promise.reject(error)));
      if (exitCode === undefined)
        throw new AdminError("the connection closed before the container reported its exit code");
      process.exitCode = exitCode;
    });
}

async function* encodeLines(messages: AsyncIterable<SessionInput>): AsyncGenerator<Uint8Array> {
  for await (const message of messages) yield Buffer.from(`${JSON.stringify(message)}\n`);
}
