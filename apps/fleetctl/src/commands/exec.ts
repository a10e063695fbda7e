import { attachSession } from "@keelson/host/exec-session";
import type { ReplicaEntity } from "@keelson/services/client";
import { CommandError, type Context } from "../io.ts";
import { unitName } from "../names.ts";
import { findMachine } from "./machines.ts";
import { existingService } from "./services.ts";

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
  const machine = flags.machine === undefined ? undefined : findMachine(await client.machines(), flags.machine);
  const unit = await unitOf(context, target, machine?.name);
  const options = { hasTerminal: flags.hasTerminal, term: env["TERM"] };
  const exitCode = await attachSession(io.streams, options, (terminal, input) => {
    async function* request() {
      yield { argv, user: flags.user, ...terminal };
      yield* input;
    }
    return client.exec(unit, request(), { machineID: machine?.id, signal: io.signal });
  });
  return exitCode ?? 1;
}

/** Of a service it prefers a ready replica that is not the surge replica. */
async function unitOf(context: Context, target: string, machine: string | undefined): Promise<string> {
  if ((await context.client.unit(unitName(target))) !== undefined) return unitName(target);
  const { name, replicas } = await existingService(context, target);
  const rank = ({ condition, index }: ReplicaEntity) => (condition === "ready" ? 0 : 2) + (index === 0 ? 1 : 0);
  const [best] = replicas
    .filter((one) => one.machine !== undefined && one.machine === (machine ?? one.machine))
    .sort((a, b) => rank(a) - rank(b));
  if (best === undefined)
    throw new CommandError(`${name} has no replica on ${machine ?? "any machine"} (see: fleetctl status ${name})`);
  return best.unit;
}
