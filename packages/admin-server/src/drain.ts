import { ApiError } from "@keelson/fleet";
import { readOptional } from "@keelson/host/optional";
import { readBootId } from "@keelson/host/proc";
import { formatErrorChain, parseJsonObject } from "@keelson/types";
import {
  DRAIN_SETTINGS,
  Drain,
  type DrainSettings,
  drainFile,
  fleetDrainer,
  kubernetesDrainer,
} from "@keelson/update/drain";
import type { Call, Parts } from "./api/call.ts";

const UNDO_MS = 30_000;
/** Those of updated, for a machine on which it does not run. */
const DEFAULTS: DrainSettings = { fleet: "budgets", kubeconfig: "", node: "", timeoutMs: 600_000, blockedMs: 45_000 };

/** Returns the drain before a reboot or a shutdown, which is that of an update, with its settings. */
async function openDrain({ layout, fleetSocket, clock, logger }: Parts): Promise<Drain> {
  const settings: DrainSettings = { ...DEFAULTS, ...parseJsonObject((await readOptional(DRAIN_SETTINGS)) ?? "") };
  const { fleet: when, kubeconfig, node } = settings;
  const drainers = [fleetDrainer({ socketPath: fleetSocket, when, hasFleetd: true })];
  if (kubeconfig !== "") {
    const bootId = readBootId();
    drainers.push(kubernetesDrainer({ kubeconfig, node, bootId }));
  }
  const store = drainFile(
    layout.drain,
    drainers.map(({ name }) => name),
  );
  return new Drain({ ...settings, drainers, store, clock, logger });
}

/** Lets the machine take work again, and waits until what has left runs. @throws if that is not possible yet */
export async function endDrain(parts: Parts, signal: AbortSignal): Promise<void> {
  const record = parseJsonObject((await readOptional(parts.layout.drain)) ?? "") ?? {};
  // updated starts late in the boot, and only its settings say how to reach Kubernetes.
  if ("kubernetes" in record && (await readOptional(DRAIN_SETTINGS)) === undefined)
    throw new Error("updated has not started");
  await (await openDrain(parts)).finish((note) => parts.logger.debug("ending the drain", { note }), signal);
}

/** Moves the work off the machine, within its budgets, and then takes the machine down. If either fails, it takes work again. @throws ApiError */
export async function drainAnd(goDown: () => Promise<void>, call: Call, report: (note: string) => void): Promise<void> {
  const drain = await openDrain(call);
  try {
    const problem = await drain.run(report, { signal: call.signal, isForced: false }).catch(formatErrorChain);
    if (problem !== undefined)
      throw new ApiError(409, `the machine cannot be drained: ${problem}; --force goes on without a drain`);
    await goDown();
  } catch (error) {
    // The caller may be gone.
    await drain.undo(AbortSignal.timeout(UNDO_MS)).catch((cause: unknown) => {
      call.logger.error("the machine stays cordoned until fleetd starts again", { error: cause });
    });
    throw error;
  }
}
