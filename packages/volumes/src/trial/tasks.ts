// The second half of a restore test: the services must start on the restored data.
import { hash } from "node:crypto";
import { statSync } from "node:fs";
import { hostname, release } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { readOptional } from "@keelson/host/optional";
import { readBootId } from "@keelson/host/proc";
import { UnitValueError } from "@keelson/unit";
import type { TaskResult, Tasks, VolumeRef, VolumeUser } from "../core/index.ts";
import { isBelow, VOLUME_DIRECTORY } from "../core/paths.ts";
import { findIncoming, unsealIncoming } from "../files/layout.ts";
import { resolvePath } from "../files/resolve.ts";
import { whileRoom } from "../files/room.ts";
import type { TaskHandlers, Work } from "../worker/work.ts";
import { TrialContainer } from "./container.ts";
import { planTrial, type TrialMachine, type TrialPlan } from "./plan.ts";

const UNIT_DIRECTORY = "/run/fleet/units";
const POLL_MS = 500;
/** Time for which a copy without a health check must keep running. */
const SETTLE_MS = 5_000;
/** Time for a copy that may be unable to become ready on its own, and for retries of `RestoreCheck=`. */
const GRACE_MS = 45_000;

export const TRIAL_TASKS: TaskHandlers<"trial"> = { trial: runTrial };

/** Tests one user at a time, so that the machine needs memory for only one copy. A volume counts as tested if one of its users has run on it. */
async function runTrial({ volumes, users }: Tasks["trial"], work: Work): Promise<TaskResult> {
  // The copies write to the data, so it must never be installed.
  for (const volume of volumes) await unsealIncoming(volume, work);
  const machine = await describeMachine(volumes, work);
  const [disk = VOLUME_DIRECTORY] = machine.copies.values();
  const untested = new Set(machine.copies.keys());
  const reasons: string[] = [];
  for (const user of users) {
    const name = `restore-test-${hash("sha256", [user.unit, ...machine.copies.keys()].join()).slice(0, 12)}`;
    const plan = await readPlan(user, machine);
    const reason =
      typeof plan === "string"
        ? plan
        : await whileRoom(disk, work.signal, (signal) => testUser(name, user, plan, { ...work, signal }));
    if (reason !== undefined) reasons.push(`${user.unit} ${reason}`);
    else for (const { path } of user.mounts) untested.delete(path);
  }
  return untested.size === 0 ? {} : { filesOnly: reasons.join("; ") || "no service uses the volume" };
}

async function readPlan(user: VolumeUser, machine: TrialMachine): Promise<TrialPlan | string> {
  const content = await readOptional(join(UNIT_DIRECTORY, user.unit));
  try {
    return content === undefined ? "is not loaded on this machine" : planTrial(content, user, machine);
  } catch (error) {
    if (!(error instanceof UnitValueError)) throw error;
    return `cannot be copied: ${error.message}`;
  }
}

/** Returns the reason if the test says nothing about the data. @throws Error if the test fails */
async function testUser(
  name: string,
  user: VolumeUser,
  plan: TrialPlan,
  { signal, report }: Work,
): Promise<string | undefined> {
  const { unit, restoreCheck, timeoutMs } = user;
  const needs = [...(user.hasDependencies ? ["other services"] : []), ...plan.withheld];
  const isExcused = restoreCheck === undefined && needs.length > 0;
  report({ activity: `starting a copy of ${unit}` });
  await using copy = new TrialContainer(name, plan, signal);
  await copy.start(`restore test of ${unit}`);
  const { problem, isVerified } = await waitUntilReady(
    copy,
    user,
    isExcused ? Math.min(timeoutMs, GRACE_MS) : timeoutMs,
    signal,
  );
  if (problem !== undefined) {
    if (isExcused) return `does not become ready without ${needs.join(" and ")} (${problem})`;
    const output = await copy.readOutput();
    throw new Error(
      `${unit} does not become ready on the restored data: ${problem}${output && `. Its last output: ${output}`}`,
    );
  }
  if (restoreCheck === undefined) return undefined;
  report({ activity: `running RestoreCheck= of ${unit}` });
  // A database opens its port before its recovery has ended, and only a health check would have waited for that.
  const endMs = performance.now() + (isVerified ? 0 : Math.min(timeoutMs, GRACE_MS));
  for (;;) {
    const failure = await copy.check(restoreCheck);
    if (failure === undefined) return undefined;
    if (performance.now() >= endMs) throw new Error(`RestoreCheck= of ${unit} ${failure}`);
    await delay(SETTLE_MS, undefined, { signal });
  }
}

async function waitUntilReady(copy: TrialContainer, { probe }: VolumeUser, timeoutMs: number, signal: AbortSignal) {
  const endMs = performance.now() + timeoutMs;
  let upSinceMs: number | undefined;
  for (;;) {
    const [state, nowMs] = [await copy.inspect(probe), performance.now()];
    upSinceMs = state.problem === undefined ? (upSinceMs ?? nowMs) : undefined;
    if (upSinceMs === undefined ? state.hasEnded || nowMs >= endMs : state.isVerified || nowMs - upSinceMs >= SETTLE_MS)
      return state;
    await delay(POLL_MS, undefined, { signal });
  }
}

async function describeMachine(volumes: readonly VolumeRef[], work: Work): Promise<TrialMachine> {
  // rkt recognizes named volumes by this prefix, even if it is a link to another disk.
  const store = resolvePath(VOLUME_DIRECTORY);
  const spell = (path: string) => (isBelow(path, store) ? VOLUME_DIRECTORY + path.slice(store.length) : path);
  return {
    copies: new Map(volumes.map((volume) => [volume.path, spell(findIncoming(volume, work))])),
    inspect(path) {
      const found = statSync(path, { throwIfNoEntry: false });
      return found && (found.isDirectory() ? "directory" : found.isFile() ? "file" : "special");
    },
    specifiers: {
      hostname: hostname(),
      machineId: (await readOptional("/etc/machine-id"))?.trim(),
      bootId: readBootId().replaceAll("-", ""),
      kernelRelease: release(),
      runtimeDirectory: "/run",
      stateDirectory: "/var/lib",
      cacheDirectory: "/var/cache",
      logsDirectory: "/var/log",
      configDirectory: "/etc",
      temporaryDirectory: "/tmp",
      home: "/root",
      user: "root",
      userId: "0",
    },
  };
}
