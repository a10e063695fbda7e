import { CommandError, run } from "@keelson/host/command";
import type { VolumeUser } from "../core/index.ts";
import { type Entry, prepareEntry } from "../files/enter.ts";
import { nameUnit, stopUnits, wrapInUnit } from "../worker/units.ts";
import type { Work } from "../worker/work.ts";

const TIMEOUT_MS = 45_000;
/** In a unit of its own, nothing of the command outlives it. It keeps the weight of a service, whose latest commits depend on it. */
const UNIT_FLAGS = ["--property=DevicePolicy=closed", "--property=TimeoutStopSec=5"];

/**
 * Runs the `BackupLogCommand=` of a unit, and returns why it has failed. A unit that is not running, or that stops
 * meanwhile, cannot say whether its log is complete. The last problem then stands.
 */
export async function runLogCommand(
  { unit, logCommand }: VolumeUser,
  lastProblem: string | undefined,
  work: Work,
): Promise<string | undefined> {
  if (logCommand === undefined) return undefined;
  const prepare = () => prepareEntry(unit, logCommand, "FLEET_BACKUP_LOG=1", work.runtimeDirectory);
  const entry = await prepare();
  if (entry === undefined) return lastProblem;
  const problem = await runInside(unit, entry, work);
  const hasStopped = problem !== undefined && (await prepare()) === undefined;
  return hasStopped ? lastProblem : problem;
}

async function runInside(unit: string, entry: Entry, work: Work): Promise<string | undefined> {
  work.report({ activity: "running BackupLogCommand=" });
  const [own, subject] = [nameUnit(), `BackupLogCommand= of ${unit}`];
  try {
    const { exitCode, lastOutput } = await run(wrapInUnit(own, `log command of ${unit}`, UNIT_FLAGS, entry.argv), {
      input: entry.input,
      signal: work.signal,
      check: false,
      timeoutMs: TIMEOUT_MS,
    });
    if (exitCode === 0) return undefined;
    return `${subject} failed with exit code ${exitCode}: ${lastOutput.trim().slice(-1_000) || "no output"}`;
  } catch (error) {
    await stopUnits(own);
    if (!(error instanceof CommandError && error.problem === "timeout")) throw error;
    return `${subject} did not finish within ${TIMEOUT_MS / 1_000} s`;
  }
}
