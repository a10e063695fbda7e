import { setTimeout as sleep } from "node:timers/promises";
import type { AdminClient } from "@keelson/admin-client";
import { EXIT, formatBytes } from "@keelson/cli";
import { ApiError, type ServiceCall } from "@keelson/fleet/client";
import { type CallInput, type CallResponse, ServicesClient, type VolumeEntity } from "@keelson/services/client";
import { say, until } from "../admin/common.ts";
import { fleetOf } from "../admin/fleet.ts";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";

const POLL_MS = 500;
const PROGRESS_MS = 10_000;
/** Bounds the wait for a restore that the cluster has announced, but does not begin. */
const START_MS = 600_000;

/** Reports whether a service waits for the restore of a volume. An unused volume counts as removed, and is not restored unasked. */
export const isAwaited = ({ state }: VolumeEntity): boolean => state === "lost";

/** A server of 0.5.0 does not say so, but it names a problem for every volume that it cannot restore yet. */
const isDue = ({ isRestoreDue, problems }: VolumeEntity): boolean => isRestoreDue ?? problems.length === 0;
const isBusy = ({ operation }: VolumeEntity): boolean => operation !== undefined && operation.end === undefined;

/** Makes a call that is safe to repeat, and waits for a fleetd that is still starting. */
export async function callServices<Call extends ServiceCall>(
  io: Io,
  client: AdminClient,
  call: Call,
  input: CallInput<Call>,
): Promise<CallResponse<Call>> {
  const answer = Promise.withResolvers<CallResponse<Call>>();
  await until(io, async () => {
    try {
      answer.resolve(await new ServicesClient(fleetOf(client)).call(call, input));
      return undefined;
    } catch (error) {
      if (error instanceof ApiError && [0, 503].includes(error.status)) return error.message;
      throw error;
    }
  });
  return await answer.promise;
}

/** Shows the restores that the cluster can do with its present machines, and then the next steps. A failed restore sets the exit code 1. */
export async function followRecovery(io: Io, client: AdminClient): Promise<void> {
  const { operations } = await callServices(io, client, "listOperations", {});
  const plans = operations.flatMap(({ cause, plan = [], end }) => (cause === "recovery" && !end ? plan : []));
  if (plans.length > 0) io.err(`${["Plan:", ...plans.map(printable)].join("\n  ")}\n`);
  const lost = await followRestores(io, client).catch((error: unknown) => {
    if (io.signal.aborted) io.err("The cluster continues to restore the volumes (see: fleetctl volume operations).\n");
    throw error;
  });
  for (const { severity, message } of lost.flatMap(({ problems }) => problems)) {
    io.err(`${printable(message)}\n`);
    if (severity === "error") process.exitCode = EXIT.failed;
  }
  if ((await callServices(io, client, "getBackupStatus", {})).isSuspended !== true) return;
  const names = printable(lost.map(({ name }) => name).join(", "));
  io.err(`${lost.length === 0 ? "The cluster and its volumes are restored." : `The cluster's state is restored. Still to be restored: ${names} (see: fleetctl volume list).`}
When all machines have joined:
  1. Check your application with fleetctl list-services, and point its DNS records at the new servers.
  2. Unless this is a drill, make this the real cluster: fleetctl backup resume > NEW_KEY_FILE
     Until then it runs no scheduled jobs, orders no certificates, sends no notifications and makes no backups.
`);
}

/** Returns the volumes that services still wait for when the cluster has done all that it can. */
async function followRestores(io: Io, client: AdminClient): Promise<VolumeEntity[]> {
  const shown = new Map<string, { activity: string; atMs: number }>();
  for (let activeMs = performance.now(); ; await sleep(POLL_MS, undefined, { signal: io.signal })) {
    const { volumes } = await callServices(io, client, "listVolumes", {});
    const { operations } = await callServices(io, client, "listOperations", {});
    const restores = operations.filter(({ cause }) => cause === "recovery");
    const nowMs = performance.now();
    for (const { id, subject, activity, doneBytes, plan, end } of restores) {
      const last = shown.get(id);
      // A project only waits for its volumes, which report their own progress. Its result is shown all the same.
      if (plan !== undefined && end === undefined && volumes.some(isAwaited)) {
        shown.set(id, { activity: "", atMs: nowMs });
        continue;
      }
      if (end !== undefined && shown.delete(id)) {
        say(io, `${subject}: ${end.message}`);
        if (!end.isSuccess) process.exitCode = EXIT.failed;
      }
      if (end !== undefined || (last?.activity === activity && nowMs - last.atMs < PROGRESS_MS)) continue;
      shown.set(id, { activity, atMs: nowMs });
      say(io, `${subject}: ${activity}${doneBytes === undefined ? "" : ` (${formatBytes(doneBytes)})`}`);
    }
    const lost = volumes.filter(isAwaited);
    if (lost.some(isBusy)) activeMs = nowMs;
    if (nowMs - activeMs > START_MS && lost.some(isDue))
      throw new Error("the cluster has not begun to restore its volumes. To find out why, run osctl status");
    // A service that has its volumes may be unable to start until the others are back, too.
    const isWorking =
      lost.length === 0 ? restores.some(({ end }) => end === undefined) : lost.some((one) => isBusy(one) || isDue(one));
    if (!isWorking) return lost;
  }
}
