import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";
import { EtcdClient } from "@keelson/etcd-client";
import { readOptional } from "@keelson/host/optional";
import type { QuorumSource, Semaphore } from "@keelson/locksmith";
import type { Parts } from "./api/call.ts";
import { bootId } from "./system.ts";
import { machineTls } from "./variables.ts";

const POLL_MS = 1_000;

/** Returns the cluster's reboot lock, and what tells whether etcd keeps its quorum without this machine. Loaded at first use. */
export async function rebootLock({
  etcd,
  store,
  layout,
  agent,
}: Parts): Promise<{ semaphore: Semaphore; quorum: QuorumSource }> {
  const locksmith = await import("@keelson/locksmith");
  const connect = (endpoints: readonly string[]) => new EtcdClient({ endpoints, tls: machineTls(layout) });
  const quorum = new locksmith.EtcdMembers({ client: etcd, connect, selfName: agent.machine.state.name });
  return { semaphore: new locksmith.Semaphore({ store }), quorum };
}

/**
 * Ends the drain of `osctl reboot` or `osctl shutdown`, also one that a crash has interrupted, and then releases the lock that was taken before this boot. Waits
 * until the machine is part of the cluster again. Never rejects.
 */
export async function releaseAfterReboot(parts: Parts, signal: AbortSignal): Promise<void> {
  const { layout, reconciler, machineId, logger } = parts;
  const before = await readOptional(layout.rebooting).catch(() => undefined);
  const isLocked = before !== undefined && before !== bootId();
  const isDrained = existsSync(layout.drain);
  while ((isLocked || isDrained) && !signal.aborted) {
    try {
      await setTimeout(POLL_MS, undefined, { signal });
      if (reconciler.problem !== undefined) continue;
      if (isDrained) await (await import("./drain.ts")).endDrain(parts, signal);
      if (!isLocked) return;
      const { semaphore, quorum } = await rebootLock(parts);
      const { members, self } = await quorum.look(signal);
      if (members.some(({ id, isHealthy }) => id === self && !isHealthy)) continue;
      await semaphore.unlockLeased(machineId, signal);
      return await rm(layout.rebooting, { force: true });
    } catch (error) {
      logger.debug("reboot lock not released yet", { error });
    }
  }
}
