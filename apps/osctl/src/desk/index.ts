import type { Command } from "commander";
import type { Io } from "../io.ts";
import { clusterCommand } from "../site/commands.ts";
import { command, wholeNumber } from "./common.ts";
import { controlCommands } from "./control.ts";
import { execCommands } from "./exec.ts";
import { logsCommand } from "./logs.ts";
import { lookCommands } from "./look.ts";
import { peopleCommands } from "./people.ts";
import { supportCommand } from "./support.ts";
import { trustCommand } from "./trust.ts";

/** Adds the commands that operate a closed cluster from the operator's computer. */
export function addDeskCommands(program: Command, io: Io): void {
  const page = command("console", "serve the web page of the cluster on this computer, with what your role may do")
    .option("--port <n>", "port on 127.0.0.1 (default: a free one)", wholeNumber)
    .action(async ({ port = 0 }: { port?: number }) => await (await import("./console.ts")).serveConsole(io, port));
  const commands = [
    clusterCommand(io),
    ...lookCommands(io),
    logsCommand(io),
    page,
    ...controlCommands(io),
    ...execCommands(io),
    supportCommand(io),
    ...peopleCommands(io),
    trustCommand(io),
  ];
  for (const one of commands) program.addCommand(one);
}
