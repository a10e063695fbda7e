import { sleep } from "@keelson/types";
import { Agent, type AgentOptions } from "../agent/agent.ts";
import { Registry } from "../registry/registry.ts";
import { LazyServices, type OpenServices, type ServicesContext } from "../services-port.ts";
import type { LastStateFiles } from "./files.ts";
import { openSavedStore } from "./saved-store.ts";

/** Time for which a machine waits for etcd before it starts what it ran before. */
const WAIT_MS = 60_000;

export interface ResumeOptions
  extends Omit<ServicesContext, "agent">,
    Pick<AgentOptions, "machine" | "memory" | "launchProof"> {
  readonly lastState: LastStateFiles;
  readonly openServices: OpenServices;
}

/**
 * Resolves when etcd has answered. If that takes more than a minute, a second agent runs the machine's last known state until then. It has a registry
 * of its own, so no other part of fleetd can act on the outdated records. The regular agent takes its units over, as after a restart of fleetd.
 */
export async function resumeUntilLoaded(options: ResumeOptions): Promise<void> {
  const { registry, clock, logger } = options;
  if (registry.revision > 0) return;
  const loaded = new AbortController();
  using _ = registry.subscribe(() => loaded.abort());
  const signal = AbortSignal.any([options.signal, loaded.signal]);
  await sleep(clock, WAIT_MS, signal);
  if (signal.aborted) return;
  await runLastState({ ...options, signal }).catch((error: unknown) => {
    logger.error("the last known state cannot be started", { error });
    loaded.abort();
  });
}

async function runLastState(options: ResumeOptions): Promise<void> {
  const { lastState, manager, machineId, logger, signal } = options;
  const store = openSavedStore(await lastState.load(), lastState);
  const registry = new Registry({ ...options, store, keyPrefix: options.registry.keys.prefix });
  await registry.sync();
  if (!registry.view.hasServices) return;
  // If only fleetd has restarted, the machine may have units that were not saved. They must not be stopped.
  for (const { name } of await manager.list()) {
    const saved = registry.view.unit(name);
    if (saved?.target !== machineId || saved.raw !== (await manager.content(name))) return;
  }
  logger.warn("etcd cannot be reached; starting the replicas that this machine ran before");
  const detached = { ...options, store, registry, isDetached: true };
  const services = new LazyServices(registry, () => options.openServices({ ...detached, agent }));
  const agent: Agent = new Agent({ ...detached, hooks: services });
  await Promise.all([agent.run(signal), services.run(signal)]);
}
