// Follows the operations that the cluster runs on volumes, such as backups and moves.
import { ApiError } from "@keelson/fleet/client";
import type { OperationEntity } from "@keelson/services/client";
import { formatErrorChain } from "@keelson/types";
import { CommandError, type Context } from "./io.ts";
import { Progress } from "./progress.ts";
import { describeActivity } from "./volume-text.ts";
import { POLL_MIN_MS, patiently } from "./wait.ts";

const POLL_MS = 100;
const EXIT_INTERRUPTED = 130;
const SEE_OPERATIONS = "(see: fleetctl volume operations)";

interface FollowOptions {
  /** Prints the results on standard error, because standard output carries data. */
  readonly quietStdout?: boolean;
  /** Default: true. */
  readonly isBlocking?: boolean;
}

/** Shows the progress of operations, prints their results in order, and returns the exit code. Ctrl-C cancels them. */
export async function followOperations(
  context: Context,
  operations: readonly OperationEntity[],
  { quietStdout = false, isBlocking = true }: FollowOptions = {},
): Promise<number> {
  const { io } = context;
  const print = (line: string) => (quietStdout ? io.err(line) : io.out(`${line}\n`));
  let exitCode = 0;
  const unfinished: OperationEntity[] = [];
  for (const started of operations) {
    const operation = isBlocking ? await waitForOperation(context, started) : started;
    const { id, subject, end } = operation;
    if (end?.isSuccess) print(`${subject}: ${end.message}`);
    else if (end !== undefined) {
      io.err(`${subject}: ${end.message}`);
      exitCode = 1;
    } else if (isBlocking) unfinished.push(operation);
    else print(`${subject}: operation ${id} has started ${SEE_OPERATIONS}`);
  }
  // The last one first, so that no queued operation starts in place of a cancelled one.
  for (const operation of unfinished.toReversed()) await abandonOperation(context, operation);
  return unfinished.length > 0 ? EXIT_INTERRUPTED : exitCode;
}

/** Shows an operation's progress until it ends, `isEnough` returns true, or the user interrupts. Returns its last state. @throws CommandError */
export async function waitForOperation(
  { io, services, env }: Context,
  started: OperationEntity,
  isEnough: (operation: OperationEntity) => boolean = () => false,
): Promise<OperationEntity> {
  const progress = new Progress(io, env["TERM"] !== "dumb");
  let operation = started;
  let pauseMs = POLL_MIN_MS;
  try {
    while (operation.end === undefined && !isEnough(operation) && !io.signal.aborted) {
      progress.show(`${operation.subject}: ${describeActivity(operation)}`);
      await io.sleep(pauseMs);
      pauseMs = Math.min(2 * pauseMs, POLL_MS);
      operation = await patiently(io, Number.POSITIVE_INFINITY, () => services.call("getOperation", {}, started.id));
    }
  } catch (error) {
    if (io.signal.aborted) return operation;
    if (!(error instanceof ApiError)) throw error;
    throw new CommandError(
      `${started.subject}: ${formatErrorChain(error)}. Operation ${started.id} may still be running ${SEE_OPERATIONS}`,
    );
  } finally {
    progress.clear();
  }
  return operation;
}

/** Cancels an operation that this command no longer waits for, if possible, and says what becomes of it. */
export async function abandonOperation(context: Context, { id, subject, cause }: OperationEntity): Promise<void> {
  const { io } = context;
  // A request can join an operation that is already under way, for example the backup that a deploy waits for.
  if (cause !== "user")
    return io.err(`${subject}: the cluster started operation ${id}, so it continues ${SEE_OPERATIONS}`);
  try {
    io.err((await cancelOperation(context, id)).line);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    io.err(`${subject}: could not cancel: ${formatErrorChain(error)}. To try again, run: fleetctl volume cancel ${id}`);
  }
}

/** Asks the cluster to cancel an operation. Returns whether it agreed, and a line for the user. @throws ApiError */
export async function cancelOperation(
  { services }: Context,
  id: string,
): Promise<{ isCancelled: boolean; line: string }> {
  const { subject, end, canCancel } = await services.call("getOperation", {}, id);
  const report = (isCancelled: boolean, text: string) => ({ isCancelled, line: `${subject}: operation ${id} ${text}` });
  if (end !== undefined) return report(false, `has already ended: ${end.message}`);
  try {
    if (canCancel) {
      await services.call("cancelOperation", {}, id);
      return report(true, `is being cancelled ${SEE_OPERATIONS}`);
    }
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 409) throw error;
  }
  return report(false, `can no longer be cancelled, and will finish by itself ${SEE_OPERATIONS}`);
}
