// The bytes of the calls `files` and `tunnel`, which travel like the input and output of `exec`.
import { ApiError, type ExecInput } from "@keelson/fleet/client";
import { ifUnanswered } from "./if-unanswered.ts";
import { CommandError, type Context } from "./io.ts";
import type { RunningUnit } from "./resolve.ts";

const MESSAGE_LENGTH_MAX = 2_000;

export interface UnitCall {
  readonly call: "files" | "tunnel";
  readonly first?: ExecInput;
  readonly input?: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  readonly signal?: AbortSignal;
}

/**
 * Returns the error to report for a call that has failed. When fleetd refuses a call, it closes the connection, and input that is still being sent can
 * fail before the answer has been read. The usual reason is a unit that has just stopped.
 */
export async function explainBrokenPipe(
  client: Context["client"],
  { unit, machineID }: Pick<RunningUnit, "unit" | "machineID">,
  error: unknown,
): Promise<unknown> {
  const cause = error instanceof ApiError ? (error.cause as NodeJS.ErrnoException | undefined) : undefined;
  const status =
    cause?.code === "EPIPE" ? await client.status(unit, machineID).catch(ifUnanswered(undefined)) : undefined;
  if (status === undefined || status.mainPid !== undefined) return error;
  return new CommandError(`${unit} is not running (see: fleetctl status ${unit})`);
}

/** Yields the output of a call, and prints its warnings. Rejects if the far end fails, or if the input does. @throws CommandError, ApiError */
export async function* streamUnit(
  { client, io }: Context,
  { unit, machineID }: Pick<RunningUnit, "unit" | "machineID">,
  { call, first = {}, input = [], signal: given = io.signal }: UnitCall,
): AsyncGenerator<Buffer> {
  const failed = new AbortController();
  async function* request() {
    yield first;
    try {
      for await (const bytes of input)
        yield { stdin: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64") };
    } catch (error) {
      failed.abort(error);
    }
  }
  const signal = AbortSignal.any([given, failed.signal]);
  let [rest, message] = ["", ""];
  try {
    for await (const { stdout, stderr = "", exitCode = 0 } of client.exec(unit, request(), {
      machineID,
      signal,
      call,
    })) {
      if (stdout !== undefined) yield Buffer.from(stdout, "base64");
      const lines = (rest + Buffer.from(stderr, "base64").toString()).split("\n");
      rest = lines.pop()?.slice(0, MESSAGE_LENGTH_MAX) ?? "";
      for (const line of lines)
        if (line.startsWith("WARNING: ")) io.err(line);
        else message = `${message} ${line.replace(/^rkt: /, "")}`.slice(0, MESSAGE_LENGTH_MAX);
      if (exitCode !== 0)
        throw new CommandError(`${unit}:${message || ` the machine has failed with code ${exitCode}`}`);
    }
  } catch (error) {
    failed.signal.throwIfAborted();
    if (!(error instanceof ApiError) || error.status === 0)
      throw await explainBrokenPipe(client, { unit, machineID }, error);
    // No script expects upstream's prefix from these calls. An earlier fleetd does not know them, and gives no reason.
    const reason = error.message.replace(/^googleapi: Error \d+: */, "");
    if (error.status !== 404 || reason !== "") throw new ApiError(error.status, reason);
    throw new CommandError(`this command needs Keelson 0.6.0 at ${client.endpoint}, and on the machine of ${unit}`);
  }
}
