import { rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { listOptional } from "@keelson/host/optional";
import type { Logger } from "@keelson/types";
import { type GcAction, planGc } from "../core/gc.ts";
import { POD_FILES } from "../core/start-files.ts";
import { PHASE_OF, type Phase } from "../core/state.ts";
import { sliceName } from "../core/unit-names.ts";
import { readText } from "./files.ts";
import type { PodReader } from "./pod-reader.ts";
import type { PodPlace, PodStore } from "./pod-store.ts";
import { STOP_MS_MAX } from "./start-pod.ts";
import type { ServiceManager } from "./systemd.ts";

/** Options of a garbage collection. */
export interface GcSettings {
  readonly graceMs: number;
  readonly preparedMs: number;
  readonly isMarkOnly: boolean;
}

/** Parts of a {@link PodRuntime}. */
export interface CollectorContext {
  readonly pods: PodStore;
  readonly reader: PodReader;
  readonly services: ServiceManager;
  readonly runDirectory: string;
  readonly scripts: string;
  readonly logger: Logger;
}

/** Removes pods that have ended, with what they left on the machine. */
export class PodCollector {
  readonly #context: CollectorContext;

  constructor(context: CollectorContext) {
    this.#context = context;
  }

  /** Marks exited pods as garbage and deletes those marked before the grace period. Returns the actions taken. */
  async collect(settings: GcSettings, nowMs: number): Promise<GcAction[]> {
    const pods = await this.#context.reader.list();
    const byName = new Map([...(await this.#context.pods.names())].map(([name, uuid]) => [uuid, name] as const));
    const unitNames = [...byName.values()].map((name) => `${name}.service`);
    const units = await this.#context.services.show(unitNames);
    const gcPods = await Promise.all(
      pods.map(async ({ uuid, state, run: record, createdAtMs }) => {
        const name = byName.get(uuid);
        const isLoaded = name !== undefined && (units.get(`${name}.service`)?.loadState ?? "not-found") !== "not-found";
        const place = await this.#context.pods.find(uuid);
        // `rkt run` starts a pod a moment after it has prepared it.
        const isStarting = place?.phase === "prepared" && (await this.#context.pods.isBeingPrepared(place));
        return {
          uuid,
          state: isStarting ? ("preparing" as const) : state,
          sinceMs: place?.sinceMs ?? createdAtMs,
          isKept: record?.mode === "unit" && isLoaded,
        };
      }),
    );
    const states = new Map(pods.map(({ uuid, state }) => [uuid, state]));
    const taken: GcAction[] = [];
    for (const action of planGc(gcPods, { ...settings, nowMs })) {
      const state = states.get(action.uuid);
      if (state !== undefined && (await this.#act(action, PHASE_OF[state]))) taken.push(action);
    }
    await this.#freeForgottenNetworks();
    return taken;
  }

  /** Does what was decided for a pod in `phase`. Returns false when the pod has left it since, for example because it was started. */
  async #act(action: GcAction, phase: Phase): Promise<boolean> {
    try {
      return action.action === "delete"
        ? await this.delete(action.uuid)
        : await this.#context.pods.move(action.uuid, phase, action.to);
    } catch (error) {
      // A pod that cannot be collected must not block the others.
      this.#context.logger.warn("failed to collect pod", { uuid: action.uuid, error });
      return false;
    }
  }

  /** Deletes a pod that is garbage, and returns whether it was. */
  async delete(uuid: string): Promise<boolean> {
    const place = await this.#context.pods.find(uuid);
    if (place === undefined || !isGarbage(place)) return false;
    await this.#freeNetworks(place);
    for (const name of await listOptional(join(this.#context.runDirectory, "crun"))) {
      if (name.startsWith(`rkt-${uuid}-`)) await runCrun(this.#context.runDirectory, "delete", "--force", name);
    }
    for (const directory of ["rootfs", "streams"].map((name) => join(this.#context.runDirectory, name))) {
      for (const name of await listOptional(directory))
        if (name.startsWith(`rkt-${uuid}-`)) await rm(join(directory, name), { recursive: true, force: true });
    }
    const plan = await this.#context.pods.intactPlan(place);
    if (plan !== undefined && plan.apps.length > 1)
      await this.#context.services.stop([sliceName(plan)], false, STOP_MS_MAX);
    for (const [name, owner] of await this.#context.pods.names())
      if (owner === uuid) await this.#context.pods.releaseName(name, uuid);
    await this.#context.pods.remove(place);
    return true;
  }

  /** Frees the network resources of a pod whose process was killed before it could do so. */
  async #freeNetworks(place: PodPlace): Promise<void> {
    const held = await listOptional(join(this.#context.runDirectory, "net", place.uuid));
    if (held.length === 0 && (await isFree(place))) return;
    const { exitCode, stderr } = await run([join(this.#context.scripts, "rt-net"), "del", place.directory], {
      check: false,
      timeoutMs: 120_000,
    });
    if (exitCode !== 0) this.#context.logger.warn("failed to free the network of a pod", { uuid: place.uuid, stderr });
  }

  /** Removes the network records of pods that no longer exist, whose plugins cannot be called. */
  async #freeForgottenNetworks(): Promise<void> {
    for (const uuid of await listOptional(join(this.#context.runDirectory, "net"))) {
      // The sandboxes of crid have ids without dashes.
      if (uuid.includes("-") && (await this.#context.pods.find(uuid)) === undefined)
        await rm(join(this.#context.runDirectory, "net", uuid), { recursive: true, force: true });
    }
  }
}

/** Reports whether a pod without a network in this boot left nothing in one before, such as an address. */
async function isFree({ directory }: PodPlace): Promise<boolean> {
  const networks = (await listOptional(join(directory, "net"))).filter((name) => /^\d+-/.test(name));
  return networks.length === 0 || ((await readText(join(directory, POD_FILES.freeNetworks))) ?? "") !== "";
}

/** Reports whether a pod waits for its deletion. */
export function isGarbage({ phase }: PodPlace): boolean {
  return phase === "garbage" || phase === "exited-garbage";
}

/** Runs crun, and returns whether it succeeded. */
export async function runCrun(runDirectory: string, ...argv: readonly string[]): Promise<boolean> {
  const crun = ["crun", `--root=${runDirectory}/crun`, "--cgroup-manager=disabled"] as const;
  return (await run([...crun, ...argv], { check: false })).exitCode === 0;
}
