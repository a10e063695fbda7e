import { attachSession } from "@keelson/host/exec-session";
import { CommandError, type Context } from "../io.ts";
import { resolveReplica } from "../resolve.ts";
import { explainBrokenPipe } from "../unit-stream.ts";

export interface ExecFlags {
  readonly user: string | undefined;
  readonly machine: string | undefined;
  /** Default: whether standard input and output are terminals. */
  readonly hasTerminal: boolean | undefined;
}

/** Runs `fleetctl exec`. */
export async function exec(
  context: Context,
  [target = "", ...argv]: readonly string[],
  flags: ExecFlags,
): Promise<number> {
  const { io, client, env } = context;
  if (argv.length === 0 || io.streams === undefined)
    throw new CommandError(`a command must be provided, such as: fleetctl exec ${target} -- sh`);
  const { unit, machineID } = await resolveReplica(context, target, { machine: flags.machine });
  const options = { hasTerminal: flags.hasTerminal, term: env["TERM"] || undefined };
  const exitCode = await attachSession(io.streams, options, (terminal, input) => {
    async function* request() {
      yield { argv, user: flags.user, ...terminal };
      yield* input;
    }
    return client.exec(unit, request(), { machineID, signal: io.signal });
  }).catch(async (error: unknown) => {
    throw await explainBrokenPipe(client, { unit, machineID }, error);
  });
  return exitCode ?? 1;
}
