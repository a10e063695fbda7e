import { linesOf } from "@keelson/host/lines";
import { formatErrorChain } from "@keelson/types";
import type { Progress, TaskReport } from "../core/index.ts";
import { dispatchJob } from "./dispatch.ts";
import { isUrgent, type Job } from "./job.ts";
import { setWeight, WEIGHTS } from "./units.ts";

const PROGRESS_MS = 250;
/** Time for an interrupted task to clean up. */
const ABORT_MS = 30_000;

/** Carries out the jobs on standard input, one at a time. The input ends when fleetd cancels the job or dies, and the process then exits. */
export async function runWorker(): Promise<void> {
  const stopping = new AbortController();
  let running = Promise.resolve();
  const stop = async () => {
    stopping.abort(new Error("the task was interrupted"));
    setTimeout(() => process.exit(1), ABORT_MS);
    await running;
    process.stdout.write("", () => process.exit(0));
  };
  process.on("SIGTERM", () => void stop());
  // Writes fail after fleetd has died, but the task must still clean up.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
  try {
    for await (const line of linesOf(process.stdin))
      running = running.then(() => runJob(JSON.parse(line), stopping.signal));
  } catch {
    // The connection is reset if fleetd dies with unread output.
  }
  await stop();
}

async function runJob(job: Job, signal: AbortSignal): Promise<void> {
  const send = (report: TaskReport) => process.stdout.write(`${JSON.stringify(report)}\n`);
  let latest: Progress | undefined;
  let sent: Progress | undefined;
  const flush = () => {
    if (latest !== sent) send({ progress: latest });
    sent = latest;
  };
  using _ = setInterval(flush, PROGRESS_MS);
  const report = (progress: Progress) => {
    latest = progress;
    if (progress.activity !== sent?.activity) flush();
  };
  try {
    await setWeight(isUrgent(job) ? WEIGHTS.urgent : WEIGHTS.background);
    signal.throwIfAborted();
    send({ result: await dispatchJob({ ...job, signal, report }) });
  } catch (error) {
    send({ error: formatErrorChain(error) });
  }
}
