import type { Command } from "commander";
import { MONITORING_HELP } from "../help/monitoring.ts";
import type { Io } from "../io.ts";
import { clusterCommand } from "../site/commands.ts";
import { joinCommand, leaveCommand } from "../site/join.ts";
import { accessCommands } from "./access.ts";
import { command, wholeNumber } from "./common.ts";
import { controlCommands } from "./control.ts";
import { debugCommand } from "./debug.ts";
import { execCommands } from "./exec.ts";
import { inspectCommands } from "./inspect.ts";
import { logsCommand } from "./logs.ts";
import { supportCommand } from "./support.ts";
import { trustCommand } from "./trust.ts";

/** Adds the commands that create and operate a cluster with mTLS. */
export function addAdminCommands(program: Command, io: Io): void {
  const page = command("console", MONITORING_HELP.console)
    .option("--port <n>", "port to listen on at 127.0.0.1 (default: any free port)", wholeNumber)
    .action(async ({ port = 0 }: { port?: number }) => await (await import("./console.ts")).serveConsole(io, port));
  const groups = {
    "Cluster commands:": [clusterCommand(io), joinCommand(io), leaveCommand(io)],
    "Monitoring commands:": [...inspectCommands(io), logsCommand(io), page, supportCommand(io)],
    "Machine commands:": [...controlCommands(io), ...execCommands(io), debugCommand(io)],
    "Access commands:": [...accessCommands(io), trustCommand(io)],
  };
  for (const [group, commands] of Object.entries(groups))
    for (const one of commands) program.addCommand(one.helpGroup(group));
}
