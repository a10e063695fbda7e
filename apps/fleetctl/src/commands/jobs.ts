import { ApiError, ClusterJournal, JOURNAL_LINES_MAX } from "@keelson/fleet/client";
import type { RunEntity } from "@keelson/services/client";
import { describeFailure, type Following } from "../deploy/follow.ts";
import { CommandError, type Context } from "../io.ts";
import { resolveName } from "../resolve.ts";
import { patiently } from "../wait.ts";

const POLL_MS = 400;

/** Runs `fleetctl run` for a deployed job. */
export async function runJob(context: Context, arg: string, { isBlocking }: Following): Promise<number> {
  const { io, services } = context;
  const { name } = await resolveName(context, arg, { kinds: ["service"], isChanging: true });
  const number = await services.run(name);
  if (isBlocking) return await followRun(context, name, number);
  io.out(`${name}: run ${number} is requested\n`);
  return 0;
}

/** Prints the output of a run, and returns when it has succeeded. @throws CommandError with its exit code */
export async function followRun({ io, client, services }: Context, name: string, number: number): Promise<number> {
  let journal: ClusterJournal | undefined;
  const print = async (run: RunEntity) => {
    const sinceMs = journal === undefined ? await services.startOf(name, run) : undefined;
    if (sinceMs !== undefined)
      journal = new ClusterJournal(
        client,
        { units: [`${name}@1.service`], lines: JOURNAL_LINES_MAX, sinceMs },
        run.machineId,
      );
    const { entries = [], errors = new Map<string, Error>() } = (await journal?.next(io.signal)) ?? {};
    for (const { text, isManager } of entries) if (!isManager) io.out(`${text}\n`);
    for (const error of errors.values()) throw error;
  };
  while (!io.signal.aborted) {
    const service = await patiently(io, Number.POSITIVE_INFINITY, () => services.service(name));
    const run = service?.job?.runs.find((one) => one.number === number);
    if (run === undefined && service?.phase === "deploying") {
      await io.sleep(POLL_MS);
      continue;
    }
    if (run === undefined)
      throw new CommandError(
        service?.failure === undefined ? `${name} was destroyed` : `${name}: ${describeFailure(service)}`,
      );
    // Also after the end: the last lines reach the journal a moment later.
    await io.sleep(POLL_MS);
    try {
      if (run.machineId !== undefined) await print(run);
    } catch (error) {
      if (io.signal.aborted) break;
      if (!(error instanceof ApiError)) throw error;
      // Until the end, the next attempt reads them.
      if (run.end !== undefined) io.err(`WARNING: could not read the logs from ${run.machine}: ${error.message}`);
    }
    if (run.end === undefined) continue;
    if (run.end.failure === undefined) return 0;
    throw new CommandError(
      `${name}: run ${number}${run.machine === undefined ? "" : ` on ${run.machine}`} ${run.end.failure}`,
      run.end.exitCode,
    );
  }
  throw new CommandError(`interrupted, but the job keeps running. To stop it, run: fleetctl stop ${name}@1`, 130);
}
