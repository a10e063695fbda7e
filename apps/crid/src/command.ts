import { setFlagsFromString } from "node:v8";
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
  VERSION,
} from "@keelson/cli";
import { NETWORK_DIRECTORY, SOCKET, startCriServer } from "@keelson/cri";
import { shrinkHeapAtRest } from "@keelson/linux/heap-at-rest";
import { ServiceNotifier } from "@keelson/linux/notify";
import { createLogger, terminationSignal } from "@keelson/log";
import { formatErrorChain } from "@keelson/types";
import { Command } from "commander";

const SETTINGS = {
  listen: {
    kind: "string",
    fallback: SOCKET,
    help: "path of the socket; with another, metrics lack the names of pods",
  },
  "cni-conf-dir": {
    kind: "string",
    fallback: NETWORK_DIRECTORY,
    help: "directory whose first file is the network of pods",
  },
  dir: { kind: "string", fallback: "/var/lib/rkt", help: "directory of images and pods, shared with rkt" },
  verbose: { kind: "bool", fallback: "false", help: "log each call (level debug)" },
} as const satisfies SettingTable;

const NOTES = `
Every flag is also a variable: CRID_LISTEN is --listen.

Example:
  systemctl enable --now crid
  kubelet --container-runtime-endpoint=unix://${SOCKET} …

Exit codes: 0 after SIGTERM or SIGINT, 1 after an error, 2 for an invalid command line. Pods run on without crid.`;

process.stdout.on("error", () => process.exit());
const program = new Command("crid")
  .description("Runs the pods of a kubelet as systemd services: the Container Runtime Interface of Kubernetes.")
  .addHelpText("after", NOTES)
  .exitOverride()
  .allowExcessArguments(false)
  .action(serve);
addStandardCommands(addSettingOptions(program, SETTINGS));
try {
  process.exitCode = await runCommander(program, process.argv.slice(2));
} catch (error) {
  process.stderr.write(`crid: ${formatErrorChain(error)}\n`);
  process.exitCode = error instanceof SettingError ? EXIT.usage : EXIT.failed;
}

async function serve(): Promise<void> {
  const { texts: variables } = settingsOfEnvironment(Object.keys(SETTINGS), "CRID_", process.env);
  const texts = new Map([...variables].filter(([, text]) => text !== ""));
  const settings = new Settings<keyof typeof SETTINGS>(SETTINGS, [settingsOfFlags(program, SETTINGS), texts]);
  const socket = settings.string("listen").replace(/^unix:(\/\/)?/, "");
  if (!socket.startsWith("/"))
    throw new SettingError(`--listen is not the absolute path of a socket: ${JSON.stringify(socket)}`);
  const notifier = ServiceNotifier.take(process.env);
  const logger = createLogger({ component: "crid", level: settings.bool("verbose") ? "debug" : "info" });
  const ended = terminationSignal();
  process.umask(0o022);
  // kubelet never lets crid rest, so V8 would keep a large space for young objects.
  setFlagsFromString("--semi-space-growth-factor=1");
  shrinkHeapAtRest();
  const server = await startCriServer({
    socket,
    networkDirectory: settings.string("cni-conf-dir"),
    root: settings.string("dir"),
    version: VERSION,
    logger,
  });
  await notifier.ready(`serving ${socket}`);
  await ended;
  await server[Symbol.asyncDispose]();
  // Commands in containers would keep this process alive.
  process.exit(0);
}
