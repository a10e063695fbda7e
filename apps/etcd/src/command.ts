import { SERVER_VERSION } from "@keelson/etcd/version";
import { compileOnlyHotCode, shrinkHeapAtRest } from "@keelson/linux/heap-at-rest";
import { ServiceNotifier } from "@keelson/linux/notify";
import { setProcessName } from "@keelson/linux/process-name";
import { CoreError, formatErrorChain, type Logger } from "@keelson/types";
import { type ProgramConfig, toConfig } from "./config.ts";
import { completion, helpText } from "./help.ts";
import { JOURNAL } from "./logging/log-config.ts";
import { readValues } from "./read-values.ts";
import { UsageError } from "./usage.ts";

/** Time after which a member of a cluster with mTLS reports its start to systemd, even if it does not serve. */
const QUORUM_WAIT_MS = 15_000;
const ARCHITECTURE = process.arch === "x64" ? "amd64" : process.arch;
const VERSION_TEXT = `etcd Version: ${SERVER_VERSION}\nGit SHA: keelson\nGo Version: none (Node ${process.version})\nGo OS/Arch: ${process.platform}/${ARCHITECTURE}\n`;

/** Reports that a member serves clients at these URLs. */
export type OnReady = (logger: Logger, urls: readonly string[]) => void;

/** Exits with a line on standard error. */
function die(message: string, exitCode: number): never {
  process.stderr.write(`${message}\n`);
  process.exit(exitCode);
}

/** Reports whether the member stopped because it was removed from the cluster. That is not a failure, so systemd must not restart it. */
function isRemoved(error: unknown): boolean {
  return error instanceof CoreError && error.details["removed"] !== undefined;
}

// The reader of the help may have gone, as in `etcd --help | head`. A server whose log nobody reads goes on.
process.stdout.on("error", () => {});

async function main(onReady: OnReady): Promise<void> {
  const args = process.argv.slice(2);
  // The command line of upstream's program, so that `pgrep -f '^etcd'` finds this one. The title would also change the process name.
  process.title = ["etcd", ...args].join(" ");
  setProcessName("etcd");
  if (args[0] === "gateway") {
    const { runGateway } = await import("./gateway.ts");
    return runGateway(args.slice(1));
  }
  if (args[0] === "grpc-proxy") {
    const { runGrpcProxy } = await import("./grpc-proxy.ts");
    return runGrpcProxy(args.slice(1));
  }
  if (args[0] === "version") return void process.stdout.write(VERSION_TEXT);
  if (args[0] === "completion") return void process.stdout.write(completion(args[1]));
  const read = await readValues(args, process.env);
  if (read === "help") return void process.stdout.write(helpText());
  if (read === "version") return void process.stdout.write(VERSION_TEXT);
  const config = toConfig(read.values);
  // Loaded only here, which keeps `--version` and error messages fast.
  const [{ createLogger }, { openOutputs }] = await Promise.all([
    import("@keelson/log"),
    import("./logging/outputs.ts"),
  ]);
  const destination = openOutputs(config.log, process.env);
  const { level, outputs } = config.log;
  const journaldPriority = outputs.includes(JOURNAL);
  const logger = createLogger({ component: "etcd", level, caller: true, destination, journaldPriority });
  for (const { message, name } of read.notes) logger.warn(message, { name });
  for (const { flag, reason } of config.ignored) logger.warn("flag has no effect", { flag, reason });
  for (const { flag, note } of config.deprecated) logger.warn("flag is of an older version", { flag, note });
  const fail: Fail = (message, error) => {
    if (!isRemoved(error)) destination.write(fatalLine(message, error, journaldPriority));
  };
  await run(config, logger, onReady, fail).catch((error: unknown) => {
    fail("failed to start etcd", error);
    throw error;
  });
}

/**
 * Returns the last line of the log of a server that exits with an error. Tools raise an alert on its level, and scripts that wait for etcd read the log
 * until it appears.
 * @param isJournal whether the line begins with its priority for the journal
 */
function fatalLine(msg: string, error: unknown, isJournal: boolean): string {
  const fields = {
    level: "fatal",
    ts: new Date().toISOString(),
    caller: "etcd/main.ts",
    msg,
    error: formatErrorChain(error),
  };
  return `${isJournal ? "<2>" : ""}${JSON.stringify(fields)}\n`;
}

/** Logs the error that ends the program. */
type Fail = (message: string, error: unknown) => void;

async function run(config: ProgramConfig, logger: Logger, onReady: OnReady, fail: Fail): Promise<void> {
  logger.info("starting an etcd server", {
    "etcd-version": SERVER_VERSION,
    name: config.options.name,
    "data-dir": config.dataDir,
  });
  const systemd = ServiceNotifier.take(process.env);
  // Until the member runs there is nothing to close; its files survive a kill at any time.
  let close = async () => {};
  let stopping = false;
  const stop = (signal: string) => {
    if (stopping) return;
    stopping = true;
    logger.info("received signal; shutting down", { signal });
    void systemd.stopping();
    void close().then(() => process.exit(0));
  };
  // Installed before the start: PID 1 of a container ignores signals without a handler.
  process.on("SIGTERM", () => stop("terminated"));
  process.on("SIGINT", () => stop("interrupt"));
  compileOnlyHotCode();
  shrinkHeapAtRest();
  const { Etcd } = await import("@keelson/etcd");
  const { withInitialCluster } = await import("./discovery/initial-cluster.ts");
  const options = await withInitialCluster(config, logger);
  const { trust } = config;
  const mtls = trust && (await import("@keelson/trust/etcd")).mtlsMember(trust.directory, trust.socket, logger);
  const tlsPolicy = { ...options.tlsPolicy, ...mtls?.tlsPolicy };
  // fleetd starts after etcd, and without a quorum it is needed most: it renews certificates and serves osctl.
  const impatience = trust && setTimeout(() => void systemd.ready("waiting for a quorum"), QUORUM_WAIT_MS).unref();
  const etcd = await Etcd.start({ ...options, ...mtls, tlsPolicy, logger });
  close = () => etcd.close();
  void etcd.failed.then((error) => {
    if (stopping) return;
    fail("etcd has stopped", error);
    die(formatErrorChain(error), isRemoved(error) ? 0 : 1);
  });
  try {
    await etcd.ready;
  } catch {
    return; // stopped before it was ready; the reason is logged
  }
  clearTimeout(impatience);
  onReady(logger, etcd.clientUrls);
  const problem = await systemd.ready(`serving client requests on ${etcd.clientUrls.join(", ")}`);
  if (problem !== undefined) logger.warn("failed to notify systemd for readiness", { error: problem });
}

/** Runs the command line. */
export async function runEtcd(onReady: OnReady): Promise<void> {
  try {
    await main(onReady);
  } catch (error) {
    if (error instanceof UsageError)
      die(error.exitCode === 2 ? `${error.message}\nUsage: etcd --help` : error.message, error.exitCode);
    if (error instanceof CoreError && error.code === "ERR_ETCD_CONFIG")
      die(`error verifying flags, ${error.message}. See 'etcd --help'.`, 1);
    if (isRemoved(error)) die(formatErrorChain(error), 0);
    const reason = formatErrorChain(error);
    const hint = reason.includes("EADDRINUSE")
      ? " (is another etcd running? Choose other addresses with --listen-client-urls and --listen-peer-urls)"
      : "";
    die(`failed to start etcd: ${reason}${hint}`, 1);
  }
}
