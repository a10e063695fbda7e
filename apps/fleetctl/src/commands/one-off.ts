// The client's side of `fleetctl run SERVICE -- COMMAND`. The container waits for this process before it starts the command.
import { hash, randomBytes } from "node:crypto";
import { ApiError } from "@keelson/fleet/client";
import { attachSession } from "@keelson/host/exec-session";
import type { RunEntity } from "@keelson/services/client";
import { describeFailure, type Following } from "../deploy/follow.ts";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { hasLocalProject } from "../local-project.ts";
import { findByShortName, Resolver } from "../resolve.ts";
import { patiently } from "../wait.ts";
import { followRun } from "./jobs.ts";

const POLL_MS = 200;
/** As for a program that SIGINT or SIGPIPE has ended. */
const [EXIT_INTERRUPTED, EXIT_BROKEN_PIPE] = [130, 141];

export interface RunFlags extends Following {
  /** Default: whether standard input and output are terminals. */
  readonly hasTerminal: boolean | undefined;
}

/** Shows which client a command belongs to. Its unit has only the key, which is a hash of the token. */
interface Ticket {
  readonly token: string;
  readonly key: string;
}

/** Returns undefined if the command's output is to go to the journal. @throws CommandError if the journal would lose bytes that a program expects */
export async function drawTicket({ io, client }: Context, { isBlocking }: Following): Promise<Ticket | undefined> {
  if (!isBlocking) return undefined;
  if ((await client.features()).has("attachedCommands")) {
    const token = randomBytes(16).toString("hex");
    return { token, key: hash("sha256", token) };
  }
  const reason = "until all machines have Keelson 0.6.0, the command gets no input, and its output may be incomplete";
  if (io.streams?.stdin.isTTY !== true || !io.streams.stdout.isTTY)
    throw new CommandError(`${reason}. Use fleetctl exec, or add --no-block and read the journal`);
  io.err(`WARNING: ${reason}`);
  return undefined;
}

/** Outside of any project, the name of a service in its file is enough if only one project has such a service. */
async function findSource(context: Context, arg: string) {
  const resolver = new Resolver(context, { kinds: ["service"], isChanging: true });
  const found = await resolver.find(arg);
  if (found !== undefined) return found;
  const [only, other] = findByShortName(await resolver.services(), arg);
  const isClear = only !== undefined && other === undefined && !(await hasLocalProject(context));
  return isClear ? only : await resolver.resolve(arg);
}

/** Runs a command in a new container of a service. */
export async function runCommand(context: Context, [arg = "", ...command]: readonly string[], flags: RunFlags) {
  const { services } = context;
  const source = await findSource(context, arg);
  const ticket = await drawTicket(context, flags);
  const { changes } = await services.call("runCommand", { command, clientKey: ticket?.key }, source.name);
  return await followCommand(context, changes[0]?.name ?? "", { ...flags, ticket });
}

/**
 * Connects the standard streams with a one-off job, returns its exit code, and removes it. `onStart` is called before its first output.
 *
 * @throws CommandError
 */
export async function followCommand(
  context: Context,
  name: string,
  options: RunFlags & { readonly ticket: Ticket | undefined; readonly onStart?: () => void },
): Promise<number> {
  const { io, services } = context;
  const { isBlocking, ticket, onStart } = options;
  if (!isBlocking) {
    io.out(`${name} runs the command (see: fleetctl journal -f ${name})\n`);
    return 0;
  }
  let mayStillRun = false;
  try {
    if (ticket === undefined) return await followRun(context, name, 1);
    const isWaiting = async ({ machineId }: RunEntity) =>
      machineId !== undefined &&
      (await context.client.status(unitOf(name)).catch(ifUnanswered(undefined)))?.mainPid !== undefined;
    const started = await awaitRun(context, name, isWaiting);
    onStart?.();
    if (started.end !== undefined) {
      // The journal tells why the container was not created.
      await followRun({ ...context, io: { ...io, out: (text) => io.err(text.trimEnd()) } }, name, 1);
      throw new CommandError(`${name} has ended before this client could connect`);
    }
    const isComplete = await carryStreams(context, name, ticket, options.hasTerminal).catch((error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      mayStillRun = true;
      throw new CommandError(
        `${name}: ${error.message}. The output is incomplete, and the command may still run (see: fleetctl status ${name})`,
      );
    });
    if (!isComplete) return EXIT_BROKEN_PIPE;
    const { end, machine } = await awaitRun(context, name, async () => false);
    if (end?.failure === undefined) return 0;
    throw new CommandError(`${name} on ${machine} ${end.failure}`, end.exitCode);
  } catch (error) {
    if (!io.signal.aborted || ticket === undefined) throw error;
    mayStillRun = false;
    return EXIT_INTERRUPTED;
  } finally {
    // A command that has lost its client may be a migration. The cluster removes its job after its end.
    if (!mayStillRun && (ticket !== undefined || !io.signal.aborted))
      await services.destroy(name).catch(ifUnanswered(undefined));
  }
}

const unitOf = (name: string): string => `${name}@1.service`;

/** Returns the run of a one-off job once it has ended or passes a test. @throws CommandError */
async function awaitRun({ io, services }: Context, name: string, test: (run: RunEntity) => Promise<boolean>) {
  for (; ; await io.sleep(POLL_MS)) {
    io.signal.throwIfAborted();
    const service = await patiently(io, Number.POSITIVE_INFINITY, () => services.service(name));
    const run = service?.job?.runs[0];
    if (run !== undefined && (run.end !== undefined || (await test(run)))) return run;
    if (run === undefined && service?.phase !== "deploying")
      throw new CommandError(
        service?.failure === undefined ? `${name} was destroyed` : `${name}: ${describeFailure(service)}`,
      );
  }
}

/** Returns false if the reader of standard output has closed its pipe. @throws ApiError, CommandError */
async function carryStreams(
  { io, client, env }: Context,
  name: string,
  { token }: Ticket,
  hasTerminal: boolean | undefined,
): Promise<boolean> {
  const { streams } = io;
  if (streams === undefined) throw new CommandError("a command needs standard streams");
  const broken = new AbortController();
  // The usual handler ends this process at once, and would leave the command running.
  streams.stdout.removeAllListeners("error").on("error", (error) => broken.abort(error));
  const signal = AbortSignal.any([io.signal, broken.signal]);
  try {
    const exitCode = await attachSession(streams, { hasTerminal, term: env["TERM"] }, (terminal, input) => {
      async function* request() {
        yield { token, ...terminal };
        yield* input;
      }
      return client.exec(unitOf(name), request(), { signal, call: "attach" });
    });
    if (exitCode !== 0) throw new ApiError(0, "its machine has closed the connection");
    await new Promise<void>((resolve) =>
      streams.stdout.write("", (error) => resolve(error ? broken.abort(error) : undefined)),
    );
  } catch (error) {
    if (!broken.signal.aborted) throw error;
  }
  if (!broken.signal.aborted) return true;
  const { code, message } = broken.signal.reason as NodeJS.ErrnoException;
  if (code === "EPIPE") return false;
  throw new CommandError(`cannot write to standard output: ${message}`);
}
