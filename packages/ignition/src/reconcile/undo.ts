import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "@keelson/host/command";
import { formatCommand } from "../core/reconcile/format.ts";
import type { Command } from "../core/reconcile/state.ts";
import { undoCommands } from "../core/reconcile/undo.ts";
import { Root } from "../stages/files/root.ts";
import { tryLock } from "./applied.ts";
import { type Backup, makeBackup, type Planned, readBackup, removeBackup, restoreFiles, saveBackup } from "./backup.ts";
import { writeArguments } from "./run-command.ts";
import { monotonicMs, Trial, UNDO_UNIT } from "./trial.ts";

const POLL_MS = 250;
const RETRY_MS = 5_000;
/** Longer than systemd's timeout for stopping a unit. */
const COMMAND_MS = 100_000;
/** Time for the commands of a change to take effect: systemd-networkd drops an address, or a service fails, after they have returned. */
const SETTLE_MS = 5_000;

/** Makes a change a trial. */
export interface TrialOptions {
  /** Chosen by the client, which learns the outcome by it. */
  readonly id: string;
  readonly timeoutMs: number;
}

/** Makes a change, as a trial if there are options for one. The caller has the lock. @throws Error if another trial is in the way */
export async function withTrial<T>(
  planned: Planned,
  options: TrialOptions | undefined,
  change: () => Promise<T>,
): Promise<T> {
  const { root, plan } = planned;
  const trial = new Trial(root.path);
  if (trial.isUndoing) throw new Error("an unconfirmed change is being undone: try again in a moment");
  if (options === undefined) {
    if (trial.isOpen) throw new Error("a change is on trial: first run osctl apply --confirm, or osctl apply --undo");
    return await change();
  }
  const isJoined = trial.isOpen;
  try {
    const backup = await makeBackup(trial, options.id, planned);
    // The timeout of the open trial may have ended during the copies.
    if (isJoined && (!trial.isOpen || trial.isUndoing)) throw new Error("the change that was on trial has just ended");
    trial.run = { ...options, pid: process.pid };
    trial.extend();
    await saveBackup(trial, backup);
    if (root.path === "/") await run(["systemctl", "restart", UNDO_UNIT], { timeoutMs: COMMAND_MS });
  } catch (cause) {
    if (!isJoined) {
      trial.run = { id: "", timeoutMs: 0 };
      await removeBackup(trial, root);
    }
    throw new Error("nothing was changed, since the undo cannot be prepared; --no-try applies without it", { cause });
  }
  try {
    const result = await change();
    trial.run = { ...options, settledMs: monotonicMs() + (isJoined || plan.commands.length > 0 ? SETTLE_MS : 0) };
    if (!trial.isUndoing) trial.extend();
    return result;
  } catch (error) {
    trial.expire();
    throw error;
  }
}

/** Waits for the end of a trial, undoes it unless it was confirmed, and deletes its backup. This is all that {@link UNDO_UNIT} does. */
export async function superviseTrial(path: string, log: (message: string) => void, signal: AbortSignal): Promise<void> {
  const [trial, root] = [new Trial(path), new Root(path)];
  for (; ; await sleep(POLL_MS, undefined, { signal })) {
    if (trial.isOpen && trial.leftMs > 0) continue;
    if (trial.isOpen) await trial.beginUndo();
    const isUndoing = existsSync(trial.recordIn("undoing"));
    using lock = await tryLock(root);
    if (lock === undefined) {
      // The change may wait for a unit that needs the network which it has cut.
      if (isUndoing) stopChange(trial);
      continue;
    }
    if (isUndoing) await undo(trial, root, log, signal);
    else if (trial.isOpen) continue;
    return await removeBackup(trial, root);
  }
}

function stopChange(trial: Trial): void {
  const pid = trial.run?.pid;
  try {
    if (pid !== undefined && pid !== process.pid) process.kill(pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

async function undo(trial: Trial, root: Root, log: (message: string) => void, signal: AbortSignal): Promise<void> {
  log("undoing a change that was not confirmed");
  const backup = await readBackup(trial.recordIn("undoing"));
  const { early, late } = undoCommands(backup.before);
  const runAll = async (commands: readonly Command[]) => {
    // The commands are for this system, not for one in a folder. One that fails must not keep the others from running.
    for (const command of root.path === "/" ? commands : []) {
      log(formatCommand(command));
      await run(command, { timeoutMs: COMMAND_MS }).catch((error: Error) => log(error.message));
    }
  };
  await runAll(early);
  let problems = await restoreFiles(root, backup);
  await restoreKernel(backup, log);
  await runAll(late);
  while (problems.length > 0) {
    log(`cannot restore ${problems.join("; ")}; retrying`);
    await sleep(RETRY_MS, undefined, { signal });
    problems = await restoreFiles(root, backup);
    if (problems.length === 0) await runAll(late);
  }
  trial.run = { id: backup.id, timeoutMs: 0, isUndone: true };
  log("the change is undone");
}

async function restoreKernel({ sysctl, kernelArguments }: Backup, log: (message: string) => void): Promise<void> {
  for (const [name, value] of Object.entries(sysctl))
    await writeFile(join("/proc/sys", name), value).catch((error: Error) => log(error.message));
  const problem = kernelArguments && (await writeArguments({ kernelArguments }));
  if (problem !== undefined) log(problem);
}
