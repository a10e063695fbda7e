import { addLoginFlags, describeCommand, type LoginFlags, readLogin } from "@keelson/cli";
import type { Command } from "commander";
import { PROJECT_HELP } from "./help/projects.ts";
import { CommandError, type Context, type Io } from "./io.ts";

/** Adds `fleetctl login`, which needs no connection to fleetd. */
export function addLoginCommand(program: Command, env: Context["env"], io: Io): void {
  const command = describeCommand(program.command("login").argument("[file]").exitOverride(), PROJECT_HELP.login);
  // The prompt for a passphrase has no line end.
  const write = (text: string) =>
    io.streams === undefined ? io.err(text.trimEnd()) : void io.streams.stderr.write(text);
  const named = { ...io, program: "fleetctl", err: write };
  addLoginFlags(command).action(async (file: string | undefined, flags: LoginFlags) => {
    const request = await readLogin(named, file, flags).catch((error: NodeJS.ErrnoException) => {
      throw error.syscall === undefined ? error : new CommandError(`Error: ${error.message}`);
    });
    await (await import("@keelson/admin-client")).runLogin(named, env, request);
  });
}
