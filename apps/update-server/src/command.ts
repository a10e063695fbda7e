import { stat } from "node:fs/promises";
import {
  addSettingOptions,
  addStandardCommands,
  EXIT,
  runCommander,
  SettingError,
  Settings,
  type SettingTable,
  settingsOfEnvironment,
  settingsOfFlags,
} from "@keelson/cli";
import { ignoreMissing } from "@keelson/host/optional";
import { createLogger, SystemClock, terminationSignal } from "@keelson/log";
import { formatErrorChain } from "@keelson/types";
import { UpdateServer } from "@keelson/update/server";
import { Command } from "commander";

const SETTINGS = {
  root: { kind: "string", help: "directory with releases/ and repo/, as osctl publish writes it (required)" },
  listen: { kind: "string", fallback: "127.0.0.1:8080", help: "HOST:PORT to listen on; port 0 picks a free one" },
  verbose: { kind: "bool", fallback: "false", help: "log details (level debug)" },
} as const satisfies SettingTable;

const NOTES = `
Every flag is also a variable: UPDATE_SERVER_ROOT is --root.

Requests:
  GET /v1/graph?stream=stable&basearch=x86_64[&node_uuid=…&rollout_wariness=0.5&group=…&os_version=…&os_checksum=…]
  GET /repo/…  /releases/…  /health  /metrics

Example:
  update-server --root /srv/updates --listen 127.0.0.1:8080

Exit codes: 0 after SIGTERM or SIGINT, 1 after an error, 2 for an invalid command line.`;

process.stdout.on("error", () => process.exit());
const program = new Command("update-server")
  .description("Serves releases that osctl publish writes: update graphs, and an OSTree repository.")
  .addHelpText("after", NOTES)
  .exitOverride()
  .allowExcessArguments(false)
  .action(serve);
addStandardCommands(addSettingOptions(program, SETTINGS));
try {
  process.exitCode = await runCommander(program, process.argv.slice(2));
} catch (error) {
  process.stderr.write(`update-server: ${formatErrorChain(error)}\n`);
  process.exitCode = error instanceof SettingError ? EXIT.usage : EXIT.failed;
}

async function serve(): Promise<void> {
  const { texts: variables } = settingsOfEnvironment(Object.keys(SETTINGS), "UPDATE_SERVER_", process.env);
  const texts = new Map([...variables].filter(([, text]) => text !== ""));
  const settings = new Settings<keyof typeof SETTINGS>(SETTINGS, [settingsOfFlags(program, SETTINGS), texts]);
  const root = settings.string("root");
  if (root === "") throw new SettingError("--root is required; see update-server --help");
  if ((await stat(root).catch(ignoreMissing))?.isDirectory() !== true) {
    throw new SettingError(`${root} is not a directory`);
  }
  const { host, port } = parseListen(settings.string("listen"));
  const logger = createLogger({ component: "update-server", level: settings.bool("verbose") ? "debug" : "info" });
  const ended = terminationSignal();
  await using server = await UpdateServer.start({ root, host, port, clock: new SystemClock(), logger });
  logger.info("update-server ready", { url: server.url, root });
  // Scripts that start it with port 0 read the address here.
  process.stdout.write(`${server.url}\n`);
  await ended;
}

function parseListen(text: string): { host: string; port: number } {
  const match = /^(?:\[([0-9a-fA-F:]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  if (match === null || port > 65_535) throw new SettingError(`--listen is not HOST:PORT: ${JSON.stringify(text)}`);
  return { host: match[1] ?? match[2] ?? "", port };
}
