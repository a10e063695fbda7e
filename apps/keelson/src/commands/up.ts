import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { addFlagAlias } from "@keelson/cli";
import {
  ClusterError,
  type ClusterHost,
  ControlClient,
  clusterDirectory,
  createPrivateDirectory,
  MACHINES_MAX,
  waitFor,
} from "@keelson/cluster";
import { Command, InvalidArgumentError, Option } from "commander";
import type { Io } from "../io.ts";
import { showChanges } from "../live-view.ts";
import { commandOf, IS_BUNDLE } from "../programs.ts";
import type { Kind } from "../providers.ts";
import { demoRuns, nextCommands, openSession, pageHint, webHint } from "../session.ts";
import { SystemWatch } from "../system-watch.ts";
import { look, render } from "../view.ts";
import { watchOfClient, watchTimes } from "./steer.ts";

interface UpOptions {
  readonly name: string;
  readonly machines: number;
  readonly container?: boolean;
  readonly vm?: boolean;
  readonly mtls?: boolean;
  readonly demo?: boolean;
  /** Set by `start`: a cluster of processes in a clone also gets `examples/web`. */
  readonly web?: boolean;
  readonly foreground?: boolean;
  readonly once?: boolean;
}

const START_TIMEOUT_MS = 1_800_000;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/** Exit code after an interrupted start, as shells use it for SIGINT. */
const INTERRUPTED = 130;

/** Creates `cluster up`, which starts the cluster in the background, or with --foreground with a live view. */
export function upCommand(defaultName: string, io: Io): Command {
  const up = new Command("up")
    .summary("start a cluster")
    .description("Start a cluster of machines and wait until etcd has a quorum and fleet sees every machine.")
    .option("--machines <n>", "number of machines", parseCount, 3)
    .option("--name <cluster>", "name of the cluster", defaultName)
    .addOption(new Option("--container", "machines with real systemd in namespaces (Linux, root)").conflicts("vm"))
    .addOption(new Option("--vm", "virtual machines booted from the image (QEMU)"))
    .addOption(
      new Option("--mtls", "VMs from osctl cluster create, whose ports need a certificate")
        .implies({ vm: true })
        .conflicts("container"),
    )
    .option("--demo", "start a demo unit: a web container on two VMs, else hello.service")
    .option("--foreground", "stay in the foreground with a live status; Ctrl-C stops the cluster")
    .option("--once", "with --foreground: stop as soon as everything runs, for tests and measurements")
    .addHelpText(
      "after",
      "\nExamples:\n  keelson cluster up --machines 5\n  keelson cluster up --vm --demo --foreground",
    )
    .action(async (opts: UpOptions) =>
      opts.foreground === true || opts.once === true ? inForeground(opts, io) : inBackground(opts, io),
    );
  return addFlagAlias(up, "closed", "mtls");
}

/** Creates `start`, which is `cluster up --foreground --demo`, and for VMs `--mtls`. */
export function startCommand(defaultName: string, io: Io): Command {
  return upCommand(defaultName, io)
    .name("start")
    .summary("start a cluster with a demo unit and show it until Ctrl-C")
    .description(
      "Start a cluster with a demo unit and show it until Ctrl-C: cluster up --foreground --demo, and for VMs --mtls.",
    )
    .setOptionValue("foreground", true)
    .setOptionValue("demo", true)
    .setOptionValue("web", true)
    .hook("preAction", (command) => void command.setOptionValue("mtls", command.opts<UpOptions>().vm));
}

function parseCount(value: string): number {
  const count = Number(value);
  if (!Number.isInteger(count) || count < 1 || count > MACHINES_MAX)
    throw new InvalidArgumentError(`give a whole number from 1 to ${MACHINES_MAX}`);
  return count;
}

function kindOf(opts: UpOptions): Kind {
  if (opts.vm === true) return "vm";
  return opts.container === true ? "container" : "process";
}

async function inForeground(opts: UpOptions, io: Io): Promise<void> {
  const end = new AbortController();
  // Not `once`: a second Ctrl-C must not kill this process before its machines.
  for (const signal of SIGNALS) process.on(signal, () => end.abort(new Error(`interrupted by ${signal}`)));
  // The terminal was closed, or `| head` has read enough. An unhandled error would end this process before its machines.
  for (const stream of [process.stdout, process.stderr])
    stream.on("error", (cause) => end.abort(new Error("output is closed", { cause })));
  const print = (text: string) => void process.stderr.write(`keelson: ${text}\n`);
  let host: ClusterHost | undefined;
  try {
    host = await openSession({
      name: opts.name,
      kind: kindOf(opts),
      machines: opts.machines,
      demo: opts.demo === true,
      mtls: opts.mtls === true,
      signal: end.signal,
      print,
      onDown: () => end.abort(new Error("ended by keelson cluster down")),
    });
    const hasWeb = opts.web === true && kindOf(opts) === "process" && !IS_BUNDLE;
    using web = hasWeb ? await (await import("../web-demo.ts")).startWebDemo(host, end.signal) : undefined;
    using watch = watchOfHost(host);
    // Loaded here only: other commands start faster without it.
    await using _ = await (await import("../console.ts")).openConsole(host, watch);
    const view = await look(host.info(), watch);
    io.out(`\n${render(view)}\n${nextCommands(host.info(), view, web?.url)}`);
    if (opts.once !== true) await liveView(host, watch, end.signal, io, web?.url);
  } catch (error) {
    if (!end.signal.aborted) throw error;
    if (end.signal.reason instanceof Error) print(end.signal.reason.message);
    process.exitCode = INTERRUPTED;
  } finally {
    if (host !== undefined) {
      print("ending the cluster");
      await host[Symbol.asyncDispose]();
    }
  }
}

function watchOfHost(host: ClusterHost): SystemWatch {
  return new SystemWatch({
    ...watchTimes(host.info()),
    run: (name, command) => host.machine(name).exec(command),
  });
}

/** Shows the status after each change; the first one is on the screen already. */
async function liveView(
  host: ClusterHost,
  watch: SystemWatch,
  signal: AbortSignal,
  io: Io,
  webUrl?: string,
): Promise<void> {
  const isTerminal = process.stdout.isTTY === true;
  const hint = "\nCtrl-C stops the cluster.\n";
  io.out(hint);
  await showChanges({
    look: () => look(host.info(), watch),
    format: (view) => (isTerminal ? render(view) : `\n${render(view)}`),
    below: (view) => [
      `\n${nextCommands(host.info(), view, webUrl)}${hint}`,
      `\n${webHint(webUrl)}${pageHint(host.info())}${hint.trimStart()}`,
      hint,
    ],
    io,
    isTerminal,
    isShown: true,
    // Each look takes processor time from emulated machines, and nobody watches the log of a cluster in the background.
    intervalMs: Math.max(1_000, (isTerminal ? 300 : 1_000) * host.info().slowness),
    signal,
  });
}

async function inBackground(opts: UpOptions, io: Io): Promise<void> {
  const client = new ControlClient(opts.name);
  if (await client.isUp()) {
    const hint = `end it with "keelson cluster down --name ${opts.name}", or give another --name`;
    throw new ClusterError(`cluster ${opts.name} is running already: ${hint}`);
  }
  const logFile = `${clusterDirectory(opts.name)}.log`;
  await createPrivateDirectory(dirname(logFile));
  const child = spawnHost(opts, logFile);
  const ended = new AbortController();
  const showProgress = progressOf(logFile);
  child.once("exit", () => {
    showProgress();
    ended.abort(new ClusterError(`cluster ${opts.name} did not start: ${reasonIn(logFile)}`));
  });
  let isInterrupted = false;
  const interrupt = () => {
    isInterrupted = true;
    child.kill("SIGTERM");
  };
  for (const signal of SIGNALS) process.on(signal, interrupt);
  const isReady = async () => {
    showProgress();
    const info = await client.info();
    // The host serves its page when it has seen the cluster whole.
    if (info.page === undefined) return undefined;
    const view = await look(info);
    const hasDemo = opts.demo !== true || (await demoRuns(info, view));
    return hasDemo && view.hasQuorum && view.machines.every((m) => m.inFleet === true) ? view : undefined;
  };
  try {
    const wait = { timeoutMs: START_TIMEOUT_MS, signal: ended.signal, everyMs: 200 };
    await waitFor("a whole cluster", isReady, wait);
    const info = await client.info();
    using watch = watchOfClient(client, info);
    const view = await look(info, watch);
    io.out(`${render(view)}\n${nextCommands(info, view)}`);
  } catch (error) {
    child.kill("SIGTERM");
    if (!isInterrupted) throw error;
    process.exitCode = INTERRUPTED;
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupt);
    child.removeAllListeners("exit");
    child.unref();
  }
}

/** Starts `cluster up --foreground` as a process that outlives this one. */
function spawnHost(opts: UpOptions, logFile: string): ChildProcess {
  const log = openSync(logFile, "w", 0o600);
  const flags = ["--machines", String(opts.machines), "--name", opts.name];
  if (opts.vm === true) flags.push("--vm");
  if (opts.mtls === true) flags.push("--mtls");
  if (opts.container === true) flags.push("--container");
  if (opts.demo === true) flags.push("--demo");
  const [node, main] = commandOf("keelson");
  const child = spawn(node, [main, "cluster", "up", "--foreground", ...flags], {
    detached: true,
    stdio: ["ignore", log, log],
  });
  closeSync(log);
  return child;
}

/** Returns a function that prints the new steps in the host's log: a cluster of VMs starts for minutes. */
function progressOf(logFile: string): () => void {
  let shown = 0;
  return () => {
    const steps = readFileSync(logFile, "utf8").match(/^(keelson|image): .*\n/gm) ?? [];
    for (const step of steps.slice(shown)) process.stderr.write(step);
    shown = steps.length;
  };
}

/** Returns the last line of the host's log, which has the reason for its exit, unless it is printed as a step already. */
function reasonIn(logFile: string): string {
  const last = readFileSync(logFile, "utf8").trim().split("\n").at(-1) ?? "";
  if (last.startsWith("keelson: ")) return "see above";
  return last || `see ${logFile}`;
}
